//! `epaxos-tui backup` and `epaxos-tui restore`.

mod download;
mod folders;
mod progress;

use std::fmt::Display;
use std::io::{self, Write};
use std::path::Path;

use anyhow::Context;

use self::download::Target;
use self::progress::Progress;
use crate::cli::arguments::backup::{BackupArguments, RestoreArguments};
use crate::cli::cluster_options::{check_listed, read_config};
use crate::cli::files::write_error;
use crate::cli::output::print;
use epaxos_files::binary;
use epaxos_files::binary::NewFile;
use epaxos_files::streams;
use epaxos_server::net::formats::backup_file::{BackupHeader, BackupReader};
use epaxos_server::storage::identity::StorageIdentity;
use epaxos_server::storage::replica_storage::replica_folder;
use epaxos_server::storage::restore;

/// Writes a backup. A file gets its name only when it is complete and on the disk.
pub(crate) fn backup(arguments: &BackupArguments) -> anyhow::Result<()> {
    let path = &arguments.file;
    // This waits for the reader of a named pipe, so a signal must still end the process.
    let stream = binary::open_stream("the backup", path).map_err(write_error)?;
    let progress = Progress::new()?;
    let write = |target: Target<'_>| match &arguments.data {
        Some(data) => folders::back_up(data, target.file(), arguments.accept_loss, &progress),
        None => download::from_cluster(arguments, target, &progress),
    };
    let summary = |name: &dyn Display, (header, replica)| {
        format!("wrote {name} from {replica}: {}\n", describe(header))
    };
    if let Some(stream) = stream {
        let name = name(path, "standard output");
        let written = write(Target::Stream(&stream));
        let written = written.with_context(|| format!("no whole backup written to {name}"))?;
        drop(progress);
        write!(streams::stderr(), "{}", summary(&name, written)).ok();
        return Ok(());
    }
    let new = NewFile::begin(path).map_err(write_error)?;
    let written = write(Target::File(new.file()));
    let written = written.with_context(|| format!("{} not written", path.display()))?;
    new.finish().map_err(write_error)?;
    drop(progress);
    Ok(print(&summary(&path.display(), written))?)
}

/// Returns the name of a file for messages. `dash` is what `-` means.
fn name(path: &Path, dash: &str) -> String {
    if path == Path::new("-") { dash.to_owned() } else { path.display().to_string() }
}

/// Prepares a replica of a new cluster. Holds only one item of the backup in memory.
pub(crate) fn restore(arguments: &RestoreArguments) -> anyhow::Result<()> {
    let RestoreArguments { file, config, first, id, data } = arguments;
    let config = read_config(config, first.replicas)?;
    let replicas = config.endpoints.len();
    let replica = id.resolve(replicas)?;
    check_listed(&config, replica.0)?;
    let progress = Progress::new()?;
    let unreadable = || format!("cannot read {}", name(file, "standard input"));
    // A pipe can be read only once. Its damage shows while the files are still staged.
    if file.is_file() && file != Path::new("-") {
        verify(file, &progress).with_context(unreadable)?;
    }
    let mut reader = BackupReader::open(binary::open(file).with_context(unreadable)?)
        .with_context(unreadable)?;
    let header = reader.header();
    let items = std::iter::from_fn(|| reader.next_item().map_err(io::Error::other).transpose());
    let mut random = [0; size_of::<u128>()];
    getrandom::fill(&mut random).context("cannot choose an incarnation")?;
    let identity = StorageIdentity { replica, replicas, incarnation: u128::from_le_bytes(random) };
    let path = replica_folder(data, replica);
    let mebibytes = file.metadata().map_or(0, |it| it.len() >> 20);
    progress.begin(format!("writing {}", path.display()), mebibytes + 1);
    let is_cancelled = || progress.advance(1).is_err();
    if let Err(error) = restore::restore(data, identity, header.id, items, is_cancelled) {
        progress.interrupt.check()?;
        return Err(error.into());
    }
    drop(progress);
    let (path, backup) = (path.display(), describe(header));
    Ok(print(&format!("restored {replica} of {replicas} replicas in {path}: {backup}\n"))?)
}

fn verify(file: &Path, progress: &Progress) -> anyhow::Result<()> {
    let mut reader = BackupReader::open(binary::open(file)?)?;
    progress.begin(format!("reading {}", file.display()), reader.header().items());
    while reader.next_item()?.is_some() {
        progress.advance(1)?;
    }
    Ok(())
}

fn describe(header: BackupHeader) -> String {
    let BackupHeader { id, keys, .. } = header;
    let time = humantime::format_rfc3339_seconds(header.time());
    format!("backup {id:016x} of {time}, {keys} {}", if keys == 1 { "key" } else { "keys" })
}
