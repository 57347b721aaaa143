use std::fs::Permissions;
use std::os::unix::fs::symlink;
use std::os::unix::fs::{MetadataExt, PermissionsExt};

use tempfile::TempDir;

use super::*;
use crate::{FileKind, read_text};

fn folder() -> TempDir {
    tempfile::tempdir().unwrap()
}

/// Returns the names in a folder.
fn names(folder: &TempDir) -> Vec<String> {
    let entries = fs::read_dir(folder.path()).unwrap();
    let mut names: Vec<_> =
        entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
    names.sort();
    names
}

fn write(path: &Path, existing: IfExists, text: &str) -> Result<(), WriteError> {
    Claim::new("save", path)?.file(existing)?.write(text.as_bytes())
}

#[test]
fn a_file_has_one_writer_for_all_spellings_of_its_path() {
    let folder = folder();
    let at = |name: &str| folder.path().join(name);
    fs::create_dir(at("sub")).unwrap();
    fs::write(at("old"), "old").unwrap();
    fs::hard_link(at("old"), at("hard")).unwrap();
    symlink(at("old"), at("soft")).unwrap();
    symlink("sub", at("door")).unwrap();
    symlink("new", at("to-new")).unwrap();
    for (one, spellings) in [
        // Existing and new files.
        ("old", vec!["old", "./old", "sub/../old", "soft", "hard", "door/../old"]),
        ("new", vec!["new", "./new", "sub/../new", "to-new"]),
        ("sub/new", vec!["door/new", "sub/./new"]),
    ] {
        let _claim = Claim::new("--trace", &at(one)).unwrap();
        for other in spellings {
            let error = Claim::new("--metrics", &at(other)).unwrap_err().to_string();
            assert_eq!(error, "--trace and --metrics name the same file", "{one} and {other}");
        }
        assert!(Claim::new("--metrics", &at("another")).is_ok());
        assert!(Claim::new("--metrics", &at("NEWER")).is_ok());
    }
    // The claim ends after the write.
    assert!(Claim::new("--metrics", &at("old")).is_ok());
    assert_eq!(names(&folder), ["door", "hard", "old", "soft", "sub", "to-new"]);
}

#[test]
fn an_input_is_not_overwritten() {
    let folder = folder();
    let (script, link) = (folder.path().join("script"), folder.path().join("link"));
    fs::write(&script, "put x 1\n").unwrap();
    symlink("script", &link).unwrap();
    read_text(&script, FileKind::Script).unwrap();
    let error = write(&link, IfExists::Replace, "other").unwrap_err().to_string();
    let link = link.display();
    let expected = format!("save would overwrite {link}, the script that the program reads");
    assert_eq!(error, expected);
    assert_eq!(fs::read_to_string(&script).unwrap(), "put x 1\n");
}

#[test]
fn any_number_of_outputs_may_go_to_a_device() {
    let claim = || Claim::new("--trace", Path::new("/dev/null")).unwrap();
    let (one, other) = (claim(), claim());
    one.file(IfExists::Keep).unwrap().write(b"text").unwrap();
    other.stream(IfExists::Replace).unwrap().write_all(b"text").unwrap();
}

#[test]
fn a_replacement_keeps_links_and_permissions() {
    let folder = folder();
    let (file, link) = (folder.path().join("file"), folder.path().join("link"));
    fs::write(&file, "old").unwrap();
    fs::set_permissions(&file, Permissions::from_mode(0o640)).unwrap();
    symlink("file", &link).unwrap();
    let whole = Claim::new("save", &link).unwrap().file(IfExists::Replace).unwrap();
    assert_eq!(fs::read_to_string(&file).unwrap(), "old", "the file changes only with the write");
    whole.write(b"new").unwrap();
    assert_eq!(fs::read_to_string(&file).unwrap(), "new");
    assert!(fs::symlink_metadata(&link).unwrap().is_symlink());
    assert_eq!(fs::metadata(&file).unwrap().mode() & 0o777, 0o640);
    assert!(matches!(write(&link, IfExists::Keep, "newer"), Err(WriteError::Exists(_))));
    assert_eq!(fs::read_to_string(&file).unwrap(), "new");
    assert_eq!(names(&folder), ["file", "link"]);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /dev/full")]
fn a_full_disk_is_an_error_that_names_the_file() {
    let full = Path::new("/dev/full");
    let expected = "cannot write /dev/full: No space left on device (os error 28)";
    assert_eq!(write(full, IfExists::Replace, "text").unwrap_err().to_string(), expected);
    let mut stream = Claim::new("--trace", full).unwrap().stream(IfExists::Replace).unwrap();
    assert_eq!(stream.write_all(b"text").unwrap_err().to_string(), expected);
}

#[test]
fn an_unwritable_path_is_detected_early() {
    let folder = folder();
    let nowhere = folder.path().join("nowhere/file");
    let expected = format!("cannot write {}: No such file or directory", nowhere.display());
    let error = Claim::new("--trace", &nowhere).unwrap_err().to_string();
    assert!(error.starts_with(&expected), "{error}");
    let error = Claim::new("save", folder.path()).unwrap().file(IfExists::Replace).unwrap_err();
    assert!(error.to_string().contains("Is a directory"), "{error}");
}

#[test]
fn numbered_files_are_never_overwritten() {
    let folder = folder();
    for number in 1..4 {
        let name = write_numbered(folder.path(), "epaxos", "svg", &number.to_string()).unwrap();
        assert!(name.ends_with(&format!("epaxos-{number}.svg")), "{name}");
    }
    assert_eq!(fs::read_to_string(folder.path().join("epaxos-1.svg")).unwrap(), "1");
}
