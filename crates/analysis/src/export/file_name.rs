//! Keeps a file from getting the name of another format.

use std::path::Path;

/// Fails if the extension of a file promises another format than the one with the extension `own`.
pub fn check_file_name(file: &Path, own: &str) -> Result<(), String> {
    let extension = file.extension().unwrap_or_default().to_string_lossy().to_lowercase();
    if extension == own || !FORMATS.split(' ').any(|format| format == extension) {
        return Ok(());
    }
    let fitting = file.with_extension(own);
    Err(format!(
        "the content would be {}, not {}; name the file {}",
        own.to_uppercase(),
        extension.to_uppercase(),
        fitting.display()
    ))
}

/// The extensions by which programs choose how to open a file. Others, such as `txt`, fit any text.
const FORMATS: &str = "png jpg jpeg gif webp bmp tiff eps pdf svg html csv mp4 webm \
                       doc docx ppt pptx xls xlsx ods zip gz xz zst";
