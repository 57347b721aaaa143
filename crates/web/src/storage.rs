//! Reads what the browser has stored.

use serde::de::DeserializeOwned;

/// Parses the entry with a name, if there is one. The caller must not overwrite one that fails.
pub(crate) fn parse<T: DeserializeOwned>(
    name: &str,
    json: Option<&str>,
) -> Result<Option<T>, String> {
    json.map(serde_json::from_str).transpose().map_err(|_| {
        format!("the browser's store of {name} is damaged; clear this site's data to start again")
    })
}
