//! `epaxos-tui order`: prints the execution order of a committed log.

use std::io::Write;
use std::path::Path;

use anyhow::Context;

use crate::cli::output::print;
use crate::tools::order;
use epaxos_files::streams;
use epaxos_files::{FileKind, read_text};

/// Prints the execution order of the log in `file`. Lists blocked instances on standard error.
pub(crate) fn run(file: &Path, json: bool) -> anyhow::Result<()> {
    let text = read_text(file, FileKind::Log)?;
    let log = order::parse(&text).with_context(|| format!("{} is not a log", file.display()))?;
    let order = order::order(&log);
    write!(streams::stderr(), "{}", order::blocked_text(&order)).ok();
    if json {
        print(&format!("{}\n", order::to_json(&order)))?;
    } else {
        print(&order::to_text(&log, &order))?;
    }
    Ok(())
}
