//! The forms in which files travel.

use std::io::{Cursor, Write};

use base64::prelude::{BASE64_STANDARD, Engine};
use flate2::Compression;
use flate2::write::GzEncoder;
use zip::ZipWriter;
use zip::write::SimpleFileOptions;

/// A path and its content. In an archive, a content after [`LINK_TO`] makes a symbolic link.
pub type File = (String, Vec<u8>);

pub const LINK_TO: &str = "link to ";

pub fn file(name: &str, content: impl AsRef<[u8]>) -> File {
    (name.to_owned(), content.as_ref().to_vec())
}

fn link_target(content: &[u8]) -> Option<&str> {
    str::from_utf8(content).ok()?.strip_prefix(LINK_TO)
}

pub fn tar(files: &[File]) -> Vec<u8> {
    let mut archive = tar::Builder::new(Vec::new());
    for (name, content) in files {
        let mut header = tar::Header::new_gnu();
        header.set_mode(0o644);
        if let Some(target) = link_target(content) {
            header.set_size(0);
            header.set_entry_type(tar::EntryType::Symlink);
            archive.append_link(&mut header, name, target).unwrap();
        } else {
            header.set_size(content.len() as u64);
            archive.append_data(&mut header, name, &content[..]).unwrap();
        }
    }
    archive.into_inner().unwrap()
}

pub fn gzip(content: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
    encoder.write_all(content).unwrap();
    encoder.finish().unwrap()
}

pub fn zip(files: &[File]) -> Vec<u8> {
    let mut archive = ZipWriter::new(Cursor::new(Vec::new()));
    for (name, content) in files {
        if let Some(target) = link_target(content) {
            archive.add_symlink(name, target, SimpleFileOptions::default()).unwrap();
        } else {
            archive.start_file(name, SimpleFileOptions::default()).unwrap();
            archive.write_all(content).unwrap();
        }
    }
    archive.finish().unwrap().into_inner()
}

pub fn pieces(text: &str, width: usize) -> Vec<String> {
    text.as_bytes().chunks(width).map(|piece| String::from_utf8_lossy(piece).into()).collect()
}

/// Word splits a text wherever its format or its spell check changes.
pub fn docx(text: &str) -> Vec<u8> {
    let run = |piece: String| {
        format!("<w:r><w:t xml:space=\"preserve\">{}</w:t></w:r>", html_escape::encode_text(&piece))
    };
    let runs: String = pieces(text, 37).into_iter().map(run).collect();
    zip(&[
        file("[Content_Types].xml", "<Types/>"),
        file("word/document.xml", format!("<w:p>{runs}</w:p>")),
    ])
}

pub fn mail(sender: &str, attachments: &[File]) -> String {
    let part = |(name, content): &File| {
        format!(
            "--edge\nContent-Type: application/octet-stream; name=\"{name}\"\n\
             Content-Transfer-Encoding: base64\n\n{}\n",
            pieces(&BASE64_STANDARD.encode(content), 76).join("\n")
        )
    };
    let parts: String = attachments.iter().map(part).collect();
    format!(
        "From: {sender}\nSubject: Re: Week 1\nContent-Type: multipart/mixed; boundary=edge\n\n\
         --edge\n\nHello,\n\nFrom my laptop:\n{parts}--edge--\n"
    )
}

pub fn in_mailbox(mail: &str) -> String {
    format!("From - Mon Oct  5 12:00:00 2026\n{mail}\n")
}
