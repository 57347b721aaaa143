//! The files with which a student begins: a replica that builds and starts, and the assignment.

use std::fs::{self, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use epaxos_grade::starter::Language;

/// A file of a starter.
#[derive(Clone, Copy, Debug)]
pub(crate) struct StarterFile {
    /// Its path in the folder of the starter.
    pub path: &'static str,
    /// Its content.
    pub text: &'static str,
}

impl StarterFile {
    /// Returns whether the file is a script.
    fn is_executable(&self) -> bool {
        self.text.starts_with("#!")
    }
}

/// Lists files of the package that keep their paths below a folder.
macro_rules! files {
    ($folder:literal as $prefix:literal: $($path:literal),+) => {
        [$(StarterFile {
            path: concat!($prefix, $path),
            text: include_str!(concat!("../../../../", $folder, $path)),
        }),+]
    };
}

/// Writes the starter into a folder.
pub(crate) fn write_to(language: Language, folder: &Path) -> io::Result<()> {
    for file in files(language) {
        let path = folder.join(file.path);
        fs::create_dir_all(path.parent().unwrap_or(folder))?;
        let mode = if file.is_executable() { 0o777 } else { 0o666 };
        let mut new = OpenOptions::new().write(true).create_new(true).mode(mode).open(path)?;
        new.write_all(file.text.as_bytes())?;
    }
    Ok(())
}

/// Returns the files of the starter.
pub(crate) fn files(language: Language) -> Vec<StarterFile> {
    let own = match language {
        Language::Go => &files!("assets/starters/go/" as "":
            "run", "go.mod", "go.sum", "config/config.go", "client/client.go", "replica/replica.go",
            "pb/codec.go", "pb/command.pb.go", "pb/dispatch.pb.go", "pb/instance.pb.go", "pb/recovery.pb.go",
            "pb/replica.pb.go", "pb/replica_grpc.pb.go")[..],
        Language::Python => &files!("assets/starters/python/" as "":
            "run", "requirements.txt", "config.py", "client/client.py", "replica/replica.py")[..],
    };
    [
        &files!("assets/starters/" as "": "ASSIGNMENT.md", "run-all")[..],
        // A package cannot contain a hidden file.
        &files!("assets/starters/" as ".": "gitignore"),
        &files!("" as "": "config.json"),
        &files!("assets/starters/pb/epaxos/v1/" as "pb/epaxos/v1/":
            "command.proto", "dispatch.proto", "instance.proto", "recovery.proto", "replica.proto"),
        own,
    ]
    .concat()
}
