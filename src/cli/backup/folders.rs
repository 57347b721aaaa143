//! Backs up the folders of stopped replicas.

use std::fs::File;
use std::io::{BufWriter, Write};
use std::path::{Path, PathBuf};

use anyhow::{Context, bail};

use crate::cli::backup::progress::Progress;
use crate::cli::error::UsageError;
use epaxos_files::streams::Blocking;
use epaxos_protocol::terms::epoch::Standing;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::net::formats::backup_file::{BackupHeader, BackupItem, BackupWriter};
use epaxos_server::storage::error::{StorageCause, StorageError};
use epaxos_server::storage::offline_backup::{Salvage, Survivor};
use epaxos_server::storage::replica_storage::{has_data, replica_folders};

/// Writes the store of the replicas in `data`, which is a data folder or the folder of one replica.
pub(super) fn back_up(
    data: &Path,
    file: &File,
    accepts_loss: bool,
    progress: &Progress,
) -> anyhow::Result<(BackupHeader, ReplicaId)> {
    let (first, kin) = choose(data, progress)?;
    let salvage = first.salvage(kin)?;
    let losses = losses(&salvage);
    let Salvage { replica, contents, standing, .. } = salvage;
    if standing == Standing::Joining {
        bail!("{replica} waits to join, and has no data; use the directory of a member");
    }
    if !losses.is_empty() && !accepts_loss {
        let losses = losses.join("\n  ");
        bail!(
            "the backup may lack answered writes; if no other directory survives, add --accept-loss\n  {losses}"
        );
    }
    let header = BackupHeader::new(contents.values.len() as u64, contents.writes.len() as u64)?;
    progress.begin("writing".to_owned(), header.items());
    let mut writer = BackupWriter::begin(BufWriter::new(Blocking(file)), header)?;
    for item in BackupItem::all(contents.values, contents.writes) {
        progress.advance(1)?;
        writer.add(item)?;
    }
    writer.target.flush()?;
    for loss in &losses {
        progress.warn(loss);
    }
    Ok((header, replica))
}

/// Says in which ways a store may lack answered writes.
fn losses(salvage: &Salvage) -> Vec<String> {
    let Salvage { replica, blocked, undecided, standing, members, is_majority, .. } = salvage;
    let mut losses = Vec::new();
    if let Standing::Removed(by) = standing {
        losses.push(format!(
            "epoch {} has removed {replica}, so all later writes are missing",
            by.number
        ));
    }
    if !is_majority {
        let names: Vec<_> =
            (*members | (*replica).into()).iter().map(|id| id.to_string()).collect();
        losses.push(format!(
            "answered writes are missing if their commit has not reached {}; a majority of the directories, side \
             by side, has them all",
            names.join(" or ")
        ));
    }
    if blocked + undecided > 0 {
        losses.push(format!(
            "the backup leaves out writes in the log of {replica}: {undecided} undecided, and {blocked} \
             committed whose order depends on an undecided instance"
        ));
    }
    losses
}

/// Returns a replica of the cluster to back up, and the others beside it. Any of them may be ahead.
fn choose(data: &Path, progress: &Progress) -> anyhow::Result<(Survivor, Vec<Survivor>)> {
    let name = data.display();
    let unreadable = || format!("cannot read {name}");
    if has_data(data).with_context(unreadable)? {
        let named = read(data, progress)?;
        let siblings = read_all(&siblings_of(data).with_context(unreadable)?, progress)?;
        if !named.has_cluster()
            && !named.is_restored()
            && siblings.iter().any(Survivor::has_cluster)
        {
            bail!(
                "{name} has no data, unlike the directories beside it; use the directory of a member"
            );
        }
        let kin = siblings.into_iter().filter(|sibling| sibling.is_kin_of(&named)).collect();
        return Ok((named, kin));
    }
    let mut survivors = match &replica_folders(data).with_context(unreadable)?[..] {
        [] => bail!("{name} contains no data of a replica"),
        [only] => vec![read(only, progress)?],
        paths => read_all(paths, progress)?,
    };
    survivors.sort_by_key(|survivor| (survivor.has_cluster(), survivor.is_restored()));
    let first = survivors.pop().with_context(|| format!("{name} contains no valid directory"))?;
    survivors.retain(Survivor::has_cluster);
    if !survivors.iter().all(|survivor| survivor.is_kin_of(&first)) {
        bail!(UsageError(format!(
            "{name} contains replicas of several clusters; name the directory of one that you mean"
        )));
    }
    Ok((first, survivors))
}

/// Returns the folders of the other replicas beside this one.
fn siblings_of(path: &Path) -> std::io::Result<Vec<PathBuf>> {
    let own = path.canonicalize()?;
    // A replica's folder may be a link to another disk. Its siblings are then beside the link.
    let parent = if path.file_name().is_some() { path.parent() } else { own.parent() };
    let mut folders = parent.map_or(Ok(Vec::new()), replica_folders)?;
    // A copy such as replica-0.old has no siblings.
    if !folders.iter().any(|folder| folder.canonicalize().is_ok_and(|found| found == own)) {
        return Ok(Vec::new());
    }
    folders.retain(|folder| folder.canonicalize().is_ok_and(|found| found != own));
    Ok(folders)
}

/// Reads folders, and leaves out the damaged ones: they are the usual reason for this kind of backup.
fn read_all(paths: &[PathBuf], progress: &Progress) -> anyhow::Result<Vec<Survivor>> {
    let mut survivors = Vec::new();
    for path in paths {
        match read(path, progress) {
            Ok(survivor) => survivors.push(survivor),
            Err(error) if error.is::<StorageError>() => {
                progress.warn(&format!("left out: {error}"));
            }
            Err(error) => return Err(error),
        }
    }
    Ok(survivors)
}

fn read(path: &Path, progress: &Progress) -> anyhow::Result<Survivor> {
    progress.interrupt.check()?;
    progress.begin(format!("reading {}", path.display()), 1);
    match Survivor::read(path) {
        Err(error) if matches!(error.cause, StorageCause::InUse) => bail!(
            "another process uses {}; stop the replica, or copy the running cluster with --config",
            path.display()
        ),
        read => Ok(read?),
    }
}
