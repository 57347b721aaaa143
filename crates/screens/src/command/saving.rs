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
    /// Checks a file name, whose extension determines the format.
    pub(crate) fn new(file: String, replace: bool) -> Result<Self, String> {
        let ending = file.rsplit_once('.').map(|(name, ending)| (name, ending.to_lowercase()));
        match ending {
            Some((name, ending)) if !name.is_empty() && ["txt", "svg"].contains(&&*ending) => {
                Ok(Self { file: Some(file), replace })
            }
            _ => Err(format!("\"{file}\" should end in .txt or .svg")),
        }
    }
}
