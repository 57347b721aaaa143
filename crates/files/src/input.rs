//! Reads the files that a user names.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Stdin};
use std::path::{Path, PathBuf};

use encoding_rs_io::DecodeReaderBytesBuilder;
use rustix::event::PollFlags;

use crate::error::ReadError;
use crate::kind::FileKind;
use crate::overwrite_guard::note_input;
use crate::{diagnosis, streams};
use epaxos_observe::text::count::size;

/// The maximum length of a line of a trace, in bytes.
const TRACE_LINE_MAX: u64 = 16 << 20;

impl ReadError {
    fn unreadable(path: &Path, source: io::Error) -> Self {
        Self::Unreadable { name: name(path), source }
    }
}

/// Returns the name of a file, for error messages.
fn name(path: &Path) -> String {
    if path == Path::new("-") { "standard input".to_owned() } else { path.display().to_string() }
}

/// Opens a file as UTF-8 with the line ending `\n`.
fn open(path: &Path, kind: FileKind) -> Result<impl Read + use<>, ReadError> {
    let file: Box<dyn Read> = if path == Path::new("-") {
        Box::new(streams::stdin())
    } else {
        Box::new(File::open(path).map_err(|source| ReadError::unreadable(path, source))?)
    };
    note_input(path, kind);
    Ok(LineEndings { from: decoded(file), after_return: false })
}

/// Skips a byte order mark, and converts the UTF-16 that it announces to UTF-8. All other bytes pass unchanged.
fn decoded(bytes: impl Read) -> impl Read {
    DecodeReaderBytesBuilder::new().utf8_passthru(true).strip_bom(true).build(bytes)
}

/// Reads a whole file, or standard input if its name is `-`. The result may
/// contain invalid characters: a damaged
/// recording is valid up to the damage.
pub fn read_bytes(path: &Path, kind: FileKind) -> Result<Vec<u8>, ReadError> {
    let mut bytes = Vec::new();
    // One more byte shows that the file exceeds the limit.
    let read = open(path, kind)?.take(kind.limit() + 1).read_to_end(&mut bytes);
    read.map_err(|source| ReadError::unreadable(path, source))?;
    if bytes.len() as u64 > kind.limit() {
        return Err(ReadError::TooLarge { name: name(path), kind });
    }
    Ok(bytes)
}

/// Returns the paths in a folder, sorted.
pub fn list_folder(folder: &Path) -> Result<Vec<PathBuf>, ReadError> {
    let paths = std::fs::read_dir(folder).and_then(|all| all.map(|it| Ok(it?.path())).collect());
    let mut paths: Vec<_> = paths.map_err(|source| ReadError::unreadable(folder, source))?;
    paths.sort();
    Ok(paths)
}

/// Like [`read_bytes`], for files that must be valid text.
pub fn read_text(path: &Path, kind: FileKind) -> Result<String, ReadError> {
    let bytes = read_bytes(path, kind)?;
    let valid = bytes.utf8_chunks().next().map_or("", |chunk| chunk.valid());
    // A zero byte is valid UTF-8, but a parser would name it in a message that nobody can read.
    let text = valid.split('\0').next().unwrap_or_default();
    if text.len() == bytes.len() {
        return Ok(text.to_owned());
    }
    if let Some(reason) = diagnosis::compression(&bytes) {
        return Err(ReadError::unreadable(path, io::Error::other(reason)));
    }
    let last_line = text.rsplit('\n').next().unwrap_or_default();
    Err(ReadError::NotText {
        name: name(path),
        line: text.matches('\n').count() + 1,
        column: last_line.chars().count() + 1,
    })
}

/// Like [`read_bytes`], for files that are read line by line. Reading fails if a line or the file exceeds its limit.
pub fn open_lines(path: &Path, kind: FileKind) -> Result<impl BufRead, ReadError> {
    let (limit, line_limit) = (kind.limit(), TRACE_LINE_MAX);
    let from = open(path, kind)?;
    Ok(BufReader::new(Lines { from, read: 0, line: 0, limit, line_limit, kind }))
}

/// Like [`open_lines`] for standard input, whose next line may depend on the answer to this one. Waits for the
/// first bytes. The input may be endless.
pub fn open_dialogue() -> io::Result<impl BufRead> {
    let mut input = BufReader::new(streams::stdin());
    // The decoder waits for three bytes, which a typed answer such as `a` lacks. ASCII needs no decoder.
    let is_short_answer = input.fill_buf().map(|start| start.len() < 3 && start.is_ascii())?;
    let text: Box<dyn Read> =
        if is_short_answer { Box::new(input) } else { Box::new(decoded(input)) };
    let from = LineEndings { from: text, after_return: false };
    let kind = FileKind::Script;
    Ok(BufReader::new(Lines {
        from,
        read: 0,
        line: 0,
        limit: u64::MAX,
        line_limit: kind.limit(),
        kind,
    }))
}

/// Waits until standard input has bytes or ends. Returns whether it has any. No output may replace its file.
pub fn has_standard_input() -> bool {
    note_input(Path::new("-"), FileKind::Script);
    let has_bytes = |input: &mut Stdin| Ok(!input.lock().fill_buf()?.is_empty());
    streams::stdin().retry(PollFlags::IN, has_bytes).unwrap_or(false)
}

/// A reader that converts the line endings `\r\n` and `\r` to `\n`.
struct LineEndings<R> {
    from: R,
    /// Whether the last byte was `\r`. If `\n` follows, it belongs to the same line ending.
    after_return: bool,
}

impl<R: Read> Read for LineEndings<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            let count = self.from.read(buffer)?;
            if count == 0 || !self.after_return && !buffer[..count].contains(&b'\r') {
                return Ok(count);
            }
            let mut kept = 0;
            for index in 0..count {
                let byte = buffer[index];
                let is_same_ending = self.after_return && byte == b'\n';
                self.after_return = byte == b'\r';
                if !is_same_ending {
                    buffer[kept] = if byte == b'\r' { b'\n' } else { byte };
                    kept += 1;
                }
            }
            // An empty result would mean the end of the file.
            if kept > 0 {
                return Ok(kept);
            }
        }
    }
}

/// A reader that counts bytes and enforces the limits.
struct Lines<R> {
    from: R,
    read: u64,
    /// The length of the current line so far.
    line: u64,
    limit: u64,
    line_limit: u64,
    kind: FileKind,
}

impl<R: Read> Read for Lines<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.from.read(buffer)?;
        self.read += count as u64;
        let mut lines = buffer[..count].split(|byte| *byte == b'\n');
        // The first part continues the previous line.
        let mut longest = self.line + lines.next().map_or(0, <[u8]>::len) as u64;
        self.line = longest;
        for line in lines {
            self.line = line.len() as u64;
            longest = longest.max(self.line);
        }
        let kind = self.kind;
        let too_large = |what: &str, limit| {
            let message = format!("{what} exceeds the limit of {}", size(limit));
            Err(io::Error::new(io::ErrorKind::FileTooLarge, message))
        };
        if longest > self.line_limit {
            return too_large("a line", self.line_limit);
        }
        if self.read > self.limit {
            return too_large(&format!("the {kind}"), self.limit);
        }
        Ok(count)
    }
}

#[cfg(test)]
mod tests {
    use strum::VariantArray;

    use super::*;

    #[test]
    fn an_endless_file_is_rejected_for_every_purpose() {
        for &kind in FileKind::VARIANTS.iter().filter(|kind| kind.limit() <= 16 << 20) {
            let error = read_bytes(Path::new("/dev/zero"), kind).unwrap_err().to_string();
            let limit = kind.limit() >> 20;
            assert_eq!(
                error,
                format!("cannot read /dev/zero: it exceeds the limit of {limit} MiB for a {kind}")
            );
        }
    }

    #[test]
    fn a_file_of_the_largest_size_is_read() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("keys");
        let limit = FileKind::Keys.limit();
        std::fs::write(&file, vec![b'k'; usize::try_from(limit).unwrap()]).unwrap();
        assert_eq!(read_text(&file, FileKind::Keys).unwrap().len() as u64, limit);
        std::fs::write(&file, vec![b'k'; usize::try_from(limit + 1).unwrap()]).unwrap();
        assert!(matches!(read_text(&file, FileKind::Keys), Err(ReadError::TooLarge { .. })));
        std::fs::write(&file, [0xff]).unwrap();
        assert!(matches!(read_text(&file, FileKind::Keys), Err(ReadError::NotText { .. })));
    }

    /// Writes these bytes to a file, and reads it as a script.
    fn read(bytes: &[u8]) -> Result<String, String> {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("script");
        std::fs::write(&file, bytes).unwrap();
        let text = read_text(&file, FileKind::Script);
        text.map_err(|error| error.to_string().replace(&file.display().to_string(), "script"))
    }

    /// Every reader must return the same lines, also if a read ends within a line ending.
    #[test]
    fn every_reader_converts_line_endings() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("recording");
        std::fs::write(&file, "\u{feff}a\r\n\r\nb\rc\r\r\nd\n").unwrap();
        let expected = "a\n\nb\nc\n\nd\n";
        assert_eq!(read_bytes(&file, FileKind::Recording).unwrap(), expected.as_bytes());
        let lines = open_lines(&file, FileKind::Trace).unwrap().lines();
        assert!(lines.map(Result::unwrap).eq(expected.lines()));
        for size in 1..8 {
            let mut reader =
                LineEndings { from: "\r\nb\r\n\r\r\n".as_bytes(), after_return: false };
            let (mut text, mut buffer) = (Vec::<u8>::new(), vec![0; size]);
            while let count @ 1.. = reader.read(&mut buffer).unwrap() {
                text.extend(&buffer[..count]);
            }
            assert_eq!(text, b"\nb\n\n\n");
        }
    }

    #[test]
    fn line_endings_of_all_systems_are_accepted() {
        let text = "put x 1\nput é 2\n";
        let windows = text.replace('\n', "\r\n");
        let old_mac = text.replace('\n', "\r");
        for text in [text, &windows, &old_mac] {
            assert_eq!(read(text.as_bytes()).unwrap(), "put x 1\nput é 2\n");
            assert_eq!(read(format!("\u{feff}{text}").as_bytes()).unwrap(), "put x 1\nput é 2\n");
        }
        assert_eq!(read(b"\xef\xbb\xbf").unwrap(), "");
        assert_eq!(read(b"x").unwrap(), "x");
    }

    #[test]
    fn utf_16_with_a_byte_order_mark_is_read() {
        let units = || "\u{feff}put é 1\r\nget 😀\r\n".encode_utf16();
        let little: Vec<_> = units().flat_map(u16::to_le_bytes).collect();
        let big: Vec<_> = units().flat_map(u16::to_be_bytes).collect();
        for bytes in [little, big] {
            assert_eq!(read(&bytes).unwrap(), "put é 1\nget 😀\n");
        }
    }

    #[test]
    fn the_error_names_the_place_where_the_text_ends() {
        assert_eq!(
            read(b"p\0u\0t\0").unwrap_err(),
            "cannot read script: it is not UTF-8 text, see line 1, column 2; save it as UTF-8"
        );
        assert_eq!(
            read(b"put x 1\nput caf\xe9 2\n").unwrap_err(),
            "cannot read script: it is not UTF-8 text, see line 2, column 8; save it as UTF-8"
        );
    }

    fn lines(text: &str) -> Result<Vec<String>, String> {
        let from = text.as_bytes();
        let kind = FileKind::Trace;
        let lines = Lines { from, read: 0, line: 0, limit: 40, line_limit: 8, kind };
        // A small buffer splits the lines at any position.
        let lines = BufReader::with_capacity(3, lines);
        lines.lines().collect::<Result<_, _>>().map_err(|error| error.to_string())
    }

    #[test]
    fn long_lines_and_long_files_are_rejected() {
        assert_eq!(lines("12345678\n1\n12345678").unwrap(), ["12345678", "1", "12345678"]);
        assert!(lines("1\n123456789\n").unwrap_err().starts_with("a line exceeds the limit of "));
        assert!(lines(&"1234\n".repeat(9)).unwrap_err().starts_with("the trace exceeds the limit"));
        assert_eq!(lines(&"1234\n".repeat(8)).unwrap().len(), 8);
    }
}
