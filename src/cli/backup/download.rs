//! Fetches a backup from the first replica that delivers a whole one.

use std::fs::File;
use std::io::{BufReader, Seek, Write};
use std::time::Duration;

use anyhow::bail;
use futures::TryStreamExt;
use tokio::time::{Instant, sleep};

use crate::cli::arguments::backup::BackupArguments;
use crate::cli::backup::progress::Progress;
use crate::cli::cluster_options::read_config;
use crate::cli::resources;
use epaxos_files::streams::Blocking;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::client::find_members;
use epaxos_server::net::client::backup::take_backup;
use epaxos_server::net::client::{CallError, in_time};
use epaxos_server::net::formats::backup_file::{BackupHeader, BackupReader};
use epaxos_server::security::credentials::Credentials;

/// Where a backup goes.
#[derive(Clone, Copy)]
pub(crate) enum Target<'a> {
    File(&'a File),
    /// It takes no byte back.
    Stream(&'a File),
}

impl<'a> Target<'a> {
    pub(crate) fn file(self) -> &'a File {
        let (Self::File(file) | Self::Stream(file)) = self;
        file
    }
}

/// Writes a backup, and verifies it if it is in a file. Returns its header and its sender.
pub(crate) fn from_cluster(
    arguments: &BackupArguments,
    target: Target<'_>,
    progress: &Progress,
) -> anyhow::Result<(BackupHeader, ReplicaId)> {
    let credentials = arguments.tls.credentials()?;
    let addresses = read_config(&arguments.config, arguments.first.replicas)?.addresses();
    let runtime = resources::runtime_here(resources::client_files(addresses.len()))?;
    let download = Download { credentials, limit: arguments.timeout, target, progress };
    let sender = runtime.block_on(async {
        tokio::select! {
            sender = download.ask_all(&addresses) => sender,
            signal = progress.interrupt.wait() => Err(signal.into()),
        }
    });
    // A name lookup may outlast the time limit.
    runtime.shutdown_background();
    let (header, sender) = sender?;
    let Target::File(mut file) = target else { return Ok((header, sender)) };
    file.rewind()?;
    let mut reader = BackupReader::open(BufReader::new(file))?;
    progress.begin("verifying".to_owned(), reader.header().items());
    while reader.next_item()?.is_some() {
        progress.advance(1)?;
    }
    Ok((reader.header(), sender))
}

struct Download<'a> {
    credentials: Option<Credentials>,
    /// The longest silence of a replica.
    limit: Duration,
    target: Target<'a>,
    progress: &'a Progress,
}

impl Download<'_> {
    /// Asks each replica in turn. Begins again within the time limit, since a cluster may just be starting.
    async fn ask_all(&self, addresses: &[String]) -> anyhow::Result<(BackupHeader, ReplicaId)> {
        let (addresses, strangers) = &find_members(addresses, self.credentials.as_ref()).await;
        let start = Instant::now();
        loop {
            let (mut reasons, mut may_help) = (Vec::new(), false);
            for (id, address) in ReplicaId::all(addresses.len()).zip(addresses) {
                if strangers.contains(id) {
                    reasons.push(format!("{id} at {address}: it has the data of another cluster"));
                    continue;
                }
                let mut header = None;
                let error: CallError = match self.ask(id, address, &mut header).await {
                    Ok(header) => {
                        for reason in &reasons {
                            self.progress.warn(&format!("skipped {reason}"));
                        }
                        return Ok((header, id));
                    }
                    // Another replica does not help against a full disk.
                    Err(error) => error.downcast()?,
                };
                if header.is_some() && matches!(self.target, Target::Stream(_)) {
                    bail!("{id} at {address}: {error}; discard the output, and begin again");
                }
                may_help |= !matches!(error, CallError::Untrusted(_) | CallError::Rejected(_));
                reasons.push(format!("{id} at {address}: {error}"));
            }
            let reasons = reasons.join("\n  ");
            if !may_help {
                bail!("all replicas refuse a backup\n  {reasons}");
            }
            if start.elapsed() >= self.limit {
                bail!(
                    "no replica has sent a backup; if the majority is lost, stop a replica and pass its \
                     directory to --data\n  {reasons}"
                );
            }
            sleep(RETRY_PAUSE).await;
        }
    }

    /// Sets `header` when the first bytes arrive.
    async fn ask(
        &self,
        id: ReplicaId,
        address: &str,
        header: &mut Option<BackupHeader>,
    ) -> anyhow::Result<BackupHeader> {
        let Self { target, progress, .. } = *self;
        if let Target::File(mut file) = target {
            file.set_len(0).and_then(|()| file.rewind())?;
        }
        progress.begin(format!("asking {id}"), 1);
        let mut chunks =
            in_time(self.limit, take_backup(address, id, self.credentials.as_ref())).await?;
        let mut left = None;
        while let Some((chunk, remaining)) = in_time(self.limit, chunks.try_next()).await? {
            if header.is_none() {
                *header = Some(BackupReader::open(&chunk[..])?.header());
            }
            Blocking(target.file()).write_all(&chunk)?;
            match left.replace(remaining) {
                None => progress.begin(format!("copying from {id}"), remaining),
                Some(before) => progress.advance(before.saturating_sub(remaining))?,
            }
        }
        let early = || CallError::Unreachable("the backup has ended early".to_owned());
        Ok(header.filter(|_| left == Some(0)).ok_or_else(early)?)
    }
}

const RETRY_PAUSE: Duration = Duration::from_millis(200);
