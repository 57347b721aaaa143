//! Tells the work of several students from that of one.

use std::collections::BTreeSet;
use std::path::PathBuf;

use crate::inbox::archive::{first_paths_in_tar, paths_in_zip};
use crate::inbox::item::{Content, Item};
use crate::inbox::opener::{Notes, Opener};
use crate::inbox::sites;
use crate::inbox::temporary_folder::Room;

/// Returns whether an item is a mailbox, a collection of mails, or the download from a course site.
pub fn is_class(item: &Item, room: Option<&Room>) -> bool {
    let mut opener = Opener::new(room, Notes::default());
    match item.content() {
        Content::Mailbox => true,
        // The paths also tell if an archive is too large to unpack.
        Content::Archive if are_of_download(&paths_in_zip(&item.path)) => true,
        Content::Archive => match opener.preview(item) {
            Some(folder) => has_class(&folder, &mut opener),
            None => are_of_download(&first_paths_in_tar(&item.path)),
        },
        // Apple Mail exports a folder.
        Content::Folder if item.path.extension().is_some_and(|own| own == "mbox") => true,
        Content::Folder => has_class(item, &mut opener),
        _ => false,
    }
}

fn are_of_download(paths: &[PathBuf]) -> bool {
    let level = |depth| paths.iter().filter_map(move |path| path.iter().nth(depth)?.to_str());
    sites::is_download(level(0)) || sites::is_download(level(1))
}

fn has_class(folder: &Item, opener: &mut Opener) -> bool {
    is_download(folder) || has_mails_of_class(folder, opener).unwrap_or(false)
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
            let mails = opener.preview(&file)?;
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
