//! Names what makes a file unreadable, where the message of its parser would mislead.

/// Says how to unpack a file that begins with these bytes, if it is compressed.
pub fn compression(start: &[u8]) -> Option<String> {
    let formats: [(&[u8], _, _); 5] = [
        (b"\x1f\x8b", "gzip", "gunzip"),
        (b"PK\x03\x04", "zip", "unzip"),
        (b"\xfd7zXZ", "xz", "unxz"),
        (b"\x28\xb5\x2f\xfd", "zstd", "unzstd"),
        (b"BZh91AY", "bzip2", "bunzip2"),
    ];
    let (_, format, tool) = formats.iter().find(|(magic, ..)| start.starts_with(magic))?;
    Some(format!("it is compressed with {format}; unpack it with {tool}"))
}

/// Names the first character of an invalid line that looks like another one, or like none. Web pages and word
/// processors insert these.
pub fn look_alike(line: &str) -> Option<String> {
    line.chars().zip(1..).find_map(|(sign, column)| {
        let (name, remedy) = match sign {
            '\u{a0}' | '\u{202f}' => ("a no-break space", "type a plain space"),
            '\u{200b}'..='\u{200f}' | '\u{2060}' | '\u{feff}' => ("invisible", "delete it"),
            '“' | '”' | '„' | '‘' | '’' => {
                ("a curly quotation mark", "type a straight one")
            }
            _ if sign.is_whitespace() && !sign.is_ascii() => {
                ("a special space", "type a plain one")
            }
            _ => return None,
        };
        Some(format!("column {column} is {name} (U+{:04X}); {remedy}", u32::from(sign)))
    })
}
