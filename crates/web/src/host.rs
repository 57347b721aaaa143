//! The functions of `page/host.js`.

use wasm_bindgen::prelude::wasm_bindgen;

#[wasm_bindgen(raw_module = "./host.js")]
extern "C" {
    /// Stops the page, and shows the reason.
    pub fn fail(reason: &str);

    /// Copies text to the clipboard, and then shows the message.
    pub fn copy(text: &str, message: &str);

    /// Copies the address of the page with a fragment, and shows it.
    #[wasm_bindgen(js_name = copyLink)]
    pub fn copy_link(fragment: &str);

    /// Offers a file for download, and then shows the message.
    pub fn download(name: &str, text: &str, message: &str);

    /// Scrolls the lesson or the window that has the focus.
    #[wasm_bindgen(js_name = scrollText)]
    pub fn scroll_text(lines: isize);

    /// Returns the address of the page, without a fragment.
    pub fn address() -> String;

    /// Returns what the browser has stored under a name.
    pub fn load(name: &str) -> Option<String>;

    /// Replaces it, if the browser allows that.
    pub fn store(name: &str, json: &str);
}

#[wasm_bindgen]
extern "C" {
    /// Asks a question in a dialog of the browser.
    pub fn confirm(question: &str) -> bool;
}
