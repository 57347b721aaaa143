//! A small module that unpacks the monitor's module. A browser knows only DEFLATE, with which the download would
//! be a third larger.

use std::io::Read;

use lzma_rust2::XzReader;
use wasm_bindgen::JsError;
use wasm_bindgen::prelude::wasm_bindgen;

/// Returns the content of a file in the format of xz.
#[wasm_bindgen]
pub fn unpack(packed: &[u8]) -> Result<Vec<u8>, JsError> {
    let mut content = Vec::new();
    match XzReader::new(packed, false).read_to_end(&mut content) {
        Ok(_) => Ok(content),
        Err(error) => Err(JsError::new(&format!("Its download is corrupt: {error}."))),
    }
}

fn main() {}
