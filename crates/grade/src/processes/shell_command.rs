//! Fills paths into a shell command. A path stays one word whatever it contains, with or without
//! quotes around its placeholder.

use std::ffi::{OsStr, OsString};
use std::os::unix::ffi::{OsStrExt, OsStringExt};

/// The quotes around a position in a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Quoting {
    /// No quotes.
    Unquoted,
    /// `'...'`
    Single,
    /// `"..."`
    Double,
}

/// Replaces each placeholder in a command, such as `{config}`, with its value.
pub(crate) fn fill_in(command: &OsStr, values: &[(&str, OsString)]) -> OsString {
    let mut line = Vec::new();
    // The innermost level comes last. Within double quotes, `$(...)` starts unquoted text again.
    let mut quoting = vec![Quoting::Unquoted];
    let mut rest = command.as_bytes();
    while let [byte, others @ ..] = rest {
        let place = quoting.last().copied().unwrap_or(Quoting::Unquoted);
        let named = values.iter().find(|(name, _)| rest.starts_with(name.as_bytes()));
        if let Some((name, value)) = named {
            write(&mut line, value.as_bytes(), place);
            rest = &rest[name.len()..];
            continue;
        }
        line.push(*byte);
        rest = others;
        match (place, byte) {
            (Quoting::Unquoted | Quoting::Double, b'\\') => {
                if let [escaped, others @ ..] = rest {
                    line.push(*escaped);
                    rest = others;
                }
            }
            (Quoting::Unquoted, b'\'') => quoting.push(Quoting::Single),
            (Quoting::Unquoted, b'"') => quoting.push(Quoting::Double),
            (Quoting::Unquoted, b'(') => quoting.push(Quoting::Unquoted),
            (Quoting::Double, b'(') if line.ends_with(b"$(") => quoting.push(Quoting::Unquoted),
            (Quoting::Single, b'\'') | (Quoting::Double, b'"') => drop(quoting.pop()),
            (Quoting::Unquoted, b')') if quoting.len() > 1 => drop(quoting.pop()),
            _ => {}
        }
    }
    OsString::from_vec(line)
}

/// Writes a value so that the shell reads it back unchanged.
fn write(line: &mut Vec<u8>, value: &[u8], place: Quoting) {
    match place {
        Quoting::Unquoted => match shlex::bytes::try_quote(value) {
            Ok(quoted) => line.extend_from_slice(&quoted),
            // Paths and numbers contain no zero byte.
            Err(_) => line.extend_from_slice(value),
        },
        Quoting::Single => {
            for byte in value {
                match byte {
                    b'\'' => line.extend_from_slice(b"'\\''"),
                    byte => line.push(*byte),
                }
            }
        }
        Quoting::Double => {
            for byte in value {
                if b"\\\"$`".contains(byte) {
                    line.push(b'\\');
                }
                line.push(*byte);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    /// Returns the output of a shell command with this path filled in.
    fn words(command: &str, path: &OsStr) -> OsString {
        let line = fill_in(command.as_ref(), &[("{config}", path.to_owned())]);
        // In other locales, the `sed` of macOS refuses bytes that are not text.
        let output = Command::new("sh").env("LC_ALL", "C").arg("-c").arg(line).output().unwrap();
        OsString::from_vec(output.stdout)
    }

    #[test]
    fn a_path_stays_one_word() {
        let odd = OsStr::from_bytes(b"/tmp/l\xe9on");
        for path in ["/tmp/a", "/a  b/c", "it's", "\"$HOME\" `id` \\ *", "{id}", "ü;x\n"]
            .map(OsStr::new)
            .into_iter()
            .chain([odd])
        {
            for command in [
                "printf '%s|' -config {config}",
                "printf '%s|' -config '{config}'",
                "printf '%s|' -config \"{config}\"",
                "(printf '%s|' \\-config \"$(printf %s {config}x)\") | sed '$s/x|$/|/'",
                "printf \"%s|\" \"-config\" {config}",
            ] {
                let mut expected = OsString::from("-config|");
                expected.push(path);
                expected.push("|");
                assert_eq!(words(command, path), expected, "{command}");
            }
        }
        assert_eq!(words("printf '%s|' --config={config}", "a b".as_ref()), "--config=a b|");
    }
}
