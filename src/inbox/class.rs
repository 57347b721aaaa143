//! Tells the work of several students from that of one.

use std::collections::BTreeSet;

use tempfile::TempDir;

use crate::inbox::archive::names_in_zip;
use crate::inbox::item::{Content, Item};
use crate::inbox::opener::{Notes, Opener};
use crate::inbox::sites;

/// Returns whether an item is a mailbox, a collection of mails, or the download from a course site.
pub fn is_class(item: &Item) -> bool {
    match item.content() {
        Content::Mailbox => true,
        // Its names also tell if it is too large to unpack.
        Content::Archive if is_zipped_download(item) => true,
        // Apple Mail exports a folder.
        Content::Folder if item.path.extension().is_some_and(|own| own == "mbox") => true,
        Content::Archive | Content::Folder => has_class(item).unwrap_or(false),
        _ => false,
    }
}

fn is_zipped_download(archive: &Item) -> bool {
    let paths = names_in_zip(&archive.path);
    let level = |depth| paths.iter().filter_map(move |path| path.split_terminator('/').nth(depth));
    sites::is_download(level(0)) || sites::is_download(level(1))
}

/// Looks into a folder or an archive, and keeps nothing that it has unpacked.
fn has_class(item: &Item) -> Option<bool> {
    let room = TempDir::with_prefix("epaxos-class-").ok()?;
    let mut opener = Opener::new(Some(room.path()), Notes::default());
    let folder = if item.path.is_dir() { item.clone() } else { opener.open(item, 0).ok()? };
    Some(is_download(&folder) || has_mails_of_class(&folder, &mut opener)?)
}

fn is_download(folder: &Item) -> bool {
    match &folder.children().unwrap_or_default()[..] {
        [only] if only.content() == Content::Folder => is_download(only),
        entries => sites::is_download(entries.iter().map(Item::name)),
    }
}

/// Most files must be mails, since a lab may have a few patches, which look the same.
fn has_mails_of_class(folder: &Item, opener: &mut Opener) -> Option<bool> {
    let mut files = Vec::new();
    for file in opener.files_below(folder) {
        if file.content() == Content::Mailbox {
            let mails = opener.open(&file, 1).ok()?;
            files.extend(opener.children(&mails));
        } else {
            files.push(file);
        }
    }
    let senders: Vec<_> =
        files.iter().filter_map(|file| Some(file.mail_head()?.sender?.key())).collect();
    Some(2 * senders.len() > files.len() && BTreeSet::from_iter(senders).len() > OWN_ADDRESSES_MAX)
}

/// A student may write from a private address too.
const OWN_ADDRESSES_MAX: usize = 2;
