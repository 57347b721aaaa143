//! The files for pictures of the screen.

use crate::shell::exporting::unquoted;

/// A request to save a picture of the screen.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Save {
    /// The file name, with the extension `.txt` or `.svg`. None for a new, numbered file.
    pub file: Option<String>,
    /// Whether to overwrite an existing file.
    pub replace: bool,
}

impl Save {
    /// Parses a file name, whose extension determines the format.
    pub(crate) fn parse(file: &str, replace: bool) -> Result<Self, String> {
        let file = unquoted(file);
        let ending = file.rsplit_once('.').map(|(name, ending)| (name, ending.to_lowercase()));
        match ending {
            Some((name, ending)) if !name.is_empty() && ["txt", "svg"].contains(&&*ending) => {
                Ok(Self { file: Some(file), replace })
            }
            _ => Err(format!("\"{file}\" should end in .txt or .svg")),
        }
    }
}
