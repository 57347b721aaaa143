use std::io::{Cursor, Write};

use flate2::Compression;
use flate2::write::GzEncoder;
use tar::EntryType::{Directory, Link, Regular, Symlink};
use tempfile::TempDir;
use zip::ZipWriter;
use zip::write::SimpleFileOptions;

use super::*;

/// The kind, the name, and the content or the target of a link.
type Entry = (EntryType, &'static str, &'static str);

fn header(kind: EntryType, name: &str, size: u64) -> tar::Header {
    let mut header = tar::Header::new_gnu();
    // The setter refuses the names that these tests need.
    header.as_old_mut().name[..name.len()].copy_from_slice(name.as_bytes());
    header.set_entry_type(kind);
    header.set_mode(0o4755);
    header.set_size(size);
    header.set_cksum();
    header
}

fn tar(entries: &[Entry]) -> Vec<u8> {
    let mut archive = tar::Builder::new(Vec::new());
    for &(kind, name, text) in entries {
        let content = if kind == Regular { text } else { "" };
        let mut header = header(kind, name, content.len() as u64);
        header.set_link_name_literal(if kind == Regular { "" } else { text }).unwrap();
        header.set_cksum();
        archive.append(&header, content.as_bytes()).unwrap();
    }
    archive.into_inner().unwrap()
}

fn tgz(entries: &[Entry]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
    encoder.write_all(&tar(entries)).unwrap();
    encoder.finish().unwrap()
}

fn zip(entries: &[Entry]) -> Vec<u8> {
    let mut archive = ZipWriter::new(Cursor::new(Vec::new()));
    let options = SimpleFileOptions::default().unix_permissions(0o755);
    for &(kind, name, text) in entries {
        if kind == Regular {
            archive.start_file(name, options).unwrap();
            archive.write_all(text.as_bytes()).unwrap();
        } else if kind == Directory {
            archive.add_directory(name, options).unwrap();
        } else {
            archive.add_symlink(name, text, options).unwrap();
        }
    }
    archive.finish().unwrap().into_inner()
}

/// Unpacks into `inner` of a new folder, and checks that nothing beside it has changed.
fn unpacked(bytes: &[u8]) -> Result<(TempDir, Vec<PathBuf>), String> {
    let outer = TempDir::new().unwrap();
    let archive = outer.path().join("archive");
    let inner = outer.path().join("inner");
    fs::write(&archive, bytes).unwrap();
    fs::create_dir(&inner).unwrap();
    let result = unpack(&archive, &inner, |name| name == ".venv", &mut Usage::default());
    assert_eq!(fs::read_dir(&outer).unwrap().count(), 2);
    assert_eq!(fs::read(archive).unwrap(), bytes);
    result.map(|left_out| (outer, left_out)).map_err(|error| error.to_string())
}

#[test]
fn files_and_inner_links_arrive() {
    let entries = [
        (Symlink, "partA/sub/start", "../run"),
        (Regular, "./partA/run", "text"),
        (Symlink, "partA/.#lock", "nowhere"),
        (Symlink, "partA/.venv/python", "/usr/bin/python3"),
    ];
    for pack in [tar, tgz, zip] {
        let (outer, _) = unpacked(&pack(&entries)).unwrap();
        let folder = outer.path().join("inner/partA");
        assert_eq!(fs::read_to_string(folder.join("sub/start")).unwrap(), "text");
        assert_eq!(fs::metadata(folder.join("run")).unwrap().permissions().mode() & 0o7777, 0o755);
        assert_eq!(fs::read_dir(folder).unwrap().count(), 2);
    }
    let (from_windows, _) = unpacked(&zip(&[(Regular, "partA\\run", "text")])).unwrap();
    assert!(from_windows.path().join("inner/partA/run").is_file());
}

#[test]
fn the_way_to_the_files_is_dropped_in_every_format() {
    for pack in [tar, tgz, zip] {
        for name in ["../lab/run", "../../lab/run", "./../lab/run", "/lab/run", "..\\lab\\run"] {
            let entries = [
                (Directory, "/", ""),
                (Directory, "../", ""),
                (Regular, name, "text"),
                (Regular, "report", "other"),
            ];
            let (outer, _) = unpacked(&pack(&entries)).unwrap();
            let read = |name| fs::read_to_string(outer.path().join("inner").join(name)).unwrap();
            assert_eq!([read("lab/run"), read("report")], ["text", "other"], "{name}");
        }
        let twice = [(Regular, "run", "text"), (Regular, "../run", "other")];
        assert!(unpacked(&pack(&twice)).unwrap_err().ends_with("both be unpacked as \"run\""));
    }
    let linked = [(Regular, "../lab/run", "text"), (Link, "../lab/start", "../lab/run")];
    let (outer, _) = unpacked(&tar(&linked)).unwrap();
    assert_eq!(fs::read_to_string(outer.path().join("inner/lab/start")).unwrap(), "text");
}

#[test]
fn nothing_leads_outside() {
    let links: [&[Entry]; 4] = [
        &[(Symlink, "a", "/dev/null")],
        &[(Symlink, "a", "../archive")],
        &[(Link, "a", "../archive")],
        &[(Symlink, "a", "here/.."), (Symlink, "here", ".")],
    ];
    for pack in [tar, zip] {
        for name in ["a/../../new", "../a/../../new", "a\\..\\..\\new"] {
            let error = unpacked(&pack(&[(Regular, name, "text")])).unwrap_err();
            assert!(error.ends_with("which leads outside its folder"), "{name}: {error}");
        }
        for (name, inside) in [("../archive", "archive"), ("/dev/null/new", "dev/null/new")] {
            let (outer, _) = unpacked(&pack(&[(Regular, name, "text")])).unwrap();
            assert!(outer.path().join("inner").join(inside).is_file(), "{name}");
        }
        for entries in links {
            let (outer, left_out) = unpacked(&pack(entries)).unwrap();
            assert_eq!(left_out, [Path::new("a")]);
            assert!(outer.path().join("inner/a").symlink_metadata().is_err(), "{entries:?}");
        }
        assert!(unpacked(&pack(&[(Symlink, "up", ".."), (Regular, "up/new", "text")])).is_err());
    }
}

#[test]
fn a_large_or_damaged_archive_is_refused() {
    let large = header(Regular, "large", BYTES_MAX + 1);
    assert!(unpacked(large.as_bytes()).unwrap_err().contains("more than 256 MiB"));
    let many = header(Regular, ".venv", 0).as_bytes().repeat(ENTRIES_MAX + 1);
    assert!(unpacked(&many).unwrap_err().contains("more than 20000 files"));
    for pack in [tgz, zip] {
        let whole = pack(&[(Regular, "run", "text")]);
        for length in [whole.len() / 2, whole.len() - 5] {
            assert!(unpacked(&whole[..length]).unwrap_err().starts_with("cannot be unpacked"));
        }
    }
}

#[test]
fn the_limits_hold_for_several_archives_in_sum() {
    let few_bytes = || Usage { bytes: BYTES_MAX - 5_000, entries: 0 };
    let few_entries = || Usage { bytes: 0, entries: ENTRIES_MAX - 1 };
    for pack in [tar, tgz, zip] {
        let archive = tempfile::NamedTempFile::new().unwrap();
        fs::write(&archive, pack(&[(Regular, "run", "x".repeat(3_000).leak())])).unwrap();
        for (mut usage, limit) in [(few_bytes(), "256 MiB"), (few_entries(), "20000 files")] {
            let mut next = || unpack(archive.path(), TempDir::new()?.path(), |_| false, &mut usage);
            next().unwrap();
            assert!(next().unwrap_err().to_string().contains(limit));
        }
    }
}

#[test]
fn gzip_may_have_several_members_and_padding() {
    let members = tar(&[(Regular, "run", "text")]);
    let members = members.chunks(514).flat_map(|piece| {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
        encoder.write_all(piece).unwrap();
        encoder.finish().unwrap()
    });
    let (outer, _) = unpacked(&members.chain([0; 100]).collect::<Vec<_>>()).unwrap();
    assert_eq!(fs::read_to_string(outer.path().join("inner/run")).unwrap(), "text");
}
