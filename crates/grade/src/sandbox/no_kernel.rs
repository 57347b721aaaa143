//! A system without Landlock, which cannot confine a process.

use std::path::PathBuf;

/// Fails with the reason.
pub fn check_support() -> Result<(), String> {
    Err("the sandbox needs Linux".to_owned())
}

pub(super) fn confine(
    _listable: &[PathBuf],
    _readable: &[PathBuf],
    _writable: &[PathBuf],
) -> anyhow::Result<()> {
    check_support().map_err(anyhow::Error::msg)
}
