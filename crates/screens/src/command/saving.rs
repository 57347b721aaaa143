//! The files for pictures of the screen.

/// A request to save a picture of the screen.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Save {
    /// The file name, with the extension `.txt` or `.svg`. None for a new, numbered file.
    pub file: Option<String>,
    /// Whether to overwrite an existing file.
    pub replace: bool,
}

impl Save {
    /// Returns the request if the extension of the file is that of a picture.
    pub(crate) fn new(file: &str, replace: bool) -> Option<Self> {
        let (name, ending) = file.rsplit_once('.')?;
        let is_picture = !name.is_empty() && ["txt", "svg"].contains(&&*ending.to_lowercase());
        is_picture.then(|| Self { file: Some(file.to_owned()), replace })
    }
}
