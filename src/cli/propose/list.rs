//! `propose list`: prints the keys with a prefix, as they were at one moment.

use std::io::{BufRead, BufReader, Seek, Write};
use std::time::Duration;

use anyhow::{Context, bail};
use futures::TryStreamExt;
use tempfile::SpooledTempFile;
use tokio::time::{Instant, sleep};

use crate::cli::output::{print, print_bytes};
use crate::cli::propose::answer::{Form, page_text};
use crate::cli::propose::session::Session;
use epaxos_protocol::terms::command::{Listing, Outcome, PAGE_KEYS_MAX};
use epaxos_server::net::client::list_all::list_all;
use epaxos_server::net::client::{CallError, in_time};
use epaxos_server::security::credentials::Credentials;

/// A list that may have several pages.
pub(super) struct List<'a> {
    pub first: &'a Listing,
    /// The most keys to print.
    pub limit: usize,
    pub form: Form,
    pub credentials: Option<&'a Credentials>,
    /// The longest silence of a replica.
    pub timeout: Duration,
}

impl List<'_> {
    /// Prints the whole list or nothing. The first page finds a replica that works, and is often the only one.
    pub(super) async fn print(&self, session: &mut Session) -> anyhow::Result<()> {
        let listing = Listing { limit: self.limit.min(PAGE_KEYS_MAX), ..self.first.clone() };
        let mut first_failure = None;
        loop {
            let answer = session.propose(listing.clone().into()).await?;
            let Outcome::Listed(page) = answer.outcome else { bail!(CallError::InvalidAnswer) };
            if !page.has_more || page.entries.len() == self.limit {
                return Ok(print(&page_text(&page, self.form))?);
            }
            let error: CallError = match self.download(&session.endpoint(answer.replica)).await {
                Ok(lines) => return print_file(lines),
                // Another attempt does not help against a full disk.
                Err(error) => error.downcast()?,
            };
            let is_late = first_failure.get_or_insert_with(Instant::now).elapsed() >= self.timeout;
            if is_late || matches!(error, CallError::Rejected(_) | CallError::Untrusted(_)) {
                bail!(
                    "{} cannot list all keys at one moment: {error}; for pages of different moments, \
                     use --limit {PAGE_KEYS_MAX} and --after",
                    answer.replica
                );
            }
            sleep(RETRY).await;
        }
    }

    /// Collects the lines first: the replica keeps memory for an open list, and the reader may be slow.
    async fn download(&self, endpoint: &str) -> anyhow::Result<SpooledTempFile> {
        let call = list_all(endpoint, self.first, self.credentials);
        let mut pages = in_time(self.timeout, call).await?;
        let mut lines = SpooledTempFile::new(MEMORY_BYTES_MAX);
        let mut left = self.limit;
        while let Some(mut page) = in_time(self.timeout, pages.try_next()).await? {
            page.entries.truncate(left);
            left -= page.entries.len();
            let written = lines.write_all(page_text(&page, self.form).as_bytes());
            written.context("cannot write the list to a temporary file")?;
            if !page.has_more || left == 0 {
                return Ok(lines);
            }
        }
        bail!(CallError::Unreachable("the list has ended early".to_owned()))
    }
}

fn print_file(mut file: SpooledTempFile) -> anyhow::Result<()> {
    file.rewind()?;
    let mut reader = BufReader::new(file);
    while let bytes @ [_, ..] = reader.fill_buf()? {
        let length = bytes.len();
        print_bytes(bytes)?;
        reader.consume(length);
    }
    Ok(())
}

/// A longer list waits in a temporary file.
const MEMORY_BYTES_MAX: usize = 64 << 20;

/// The delay before another attempt.
const RETRY: Duration = Duration::from_millis(100);
