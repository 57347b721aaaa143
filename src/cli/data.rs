//! `epaxos-tui data`: verifies the stored state of replicas, and prints a summary.

use std::path::Path;

use anyhow::{Context, anyhow};

use crate::cli::output::print;
use epaxos_server::storage::replica_storage::{has_data, replica_folders};
use epaxos_server::storage::summary::StorageSummary;

/// Verifies each file of a replica in `folder`, which may be the folder of one replica. Prints the
/// summaries of the valid ones, and returns an error if there is no file or an invalid one.
pub(crate) fn run(folder: &Path, json: bool) -> anyhow::Result<()> {
    let unreadable = || format!("cannot read {}", folder.display());
    let mut files = replica_folders(folder).with_context(unreadable)?;
    if has_data(folder).with_context(unreadable)? {
        files.insert(0, folder.to_owned());
    }
    if files.is_empty() {
        return Err(anyhow!("{} contains no data of a replica", folder.display()));
    }
    let (mut text, mut errors) = (String::new(), Vec::new());
    for file in &files {
        match StorageSummary::read(file) {
            Ok(summary) if json => text.extend([summary.to_json().to_string(), "\n".to_owned()]),
            Ok(summary) => text.push_str(&summary.to_text()),
            Err(error) => errors.push(error.to_string()),
        }
    }
    let printed = print(&text);
    if errors.is_empty() { Ok(printed?) } else { Err(anyhow!(errors.join("\n"))) }
}
