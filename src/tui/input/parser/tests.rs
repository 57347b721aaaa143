//! Tests with complete and split sequences, with and without a timeout between the pieces.

use ratatui::crossterm::event::{KeyCode, KeyEvent, KeyModifiers, MouseButton, MouseEventKind};

use super::*;

/// Reports of terminals, with and without a query.
const REPORTS: [&str; 33] = [
    "\x1b]10;rgb:ffff/ffff/ffff\x1b\\",
    "\x1b]10;rgb:ffff/ffff/ffff\x07",
    "\x1b]4;1;rgb:cdcd/0000/0000\x07",
    "\x1b]52;c;cHV0IHggMQ==\x1b\\",
    "\x1b]99;i=1:p=?;\x1b\\",
    "\x1b]ltitle\x1b\\",
    "\x1bP1$r0m\x1b\\",
    "\x1bP1+r544e=787465726d\x1b\\",
    "\x1bP>|XTerm(390)\x1b\\",
    "\x1bP!|7E565445\x1b\\",
    "\x1b_Gi=31;OK\x1b\\",
    "\x1b_tmux\x1b\\",
    "\x1b^a private message\x1b\\",
    "\x1bXa string\x1b\\",
    "\x1b[?62;1;6;22c",
    "\x1b[?1;2c",
    "\x1b[>41;390;0c",
    "\x1b[=1c",
    "\x1b[0n",
    "\x1b[?997;1n",
    "\x1b[12;40R",
    "\x1b[1;1R",
    "\x1b[?12;40;1R",
    "\x1b[?2026;2$y",
    "\x1b[4;2$y",
    "\x1b[I",
    "\x1b[O",
    "\x1b[48;40;120;800;1200t",
    "\x1b[8;40;120t",
    "\x1b[3;10;20t",
    "\x1b[1t",
    "\x1b[2;1;1;128;128;1;0x",
    "\x1b[?2;0;800;600S",
];

fn key(code: KeyCode) -> TerminalInput {
    let shift = matches!(code, KeyCode::Char(c) if c.is_uppercase());
    let modifiers = if shift { KeyModifiers::SHIFT } else { KeyModifiers::NONE };
    TerminalInput::Event(Event::Key(KeyEvent::new(code, modifiers)))
}

fn keys(text: &str) -> Vec<TerminalInput> {
    text.chars().map(|c| key(if c == '\x1b' { KeyCode::Esc } else { KeyCode::Char(c) })).collect()
}

fn with(code: KeyCode, modifiers: KeyModifiers) -> Vec<TerminalInput> {
    vec![TerminalInput::Event(Event::Key(KeyEvent::new(code, modifiers)))]
}

/// Parses bytes that no other bytes follow.
fn read(bytes: &[u8]) -> Vec<TerminalInput> {
    let mut parser = Parser::default();
    let mut inputs = parser.take(bytes);
    inputs.extend(finish(&mut parser));
    inputs
}

/// Waits for every timeout, and returns the resulting inputs.
fn finish(parser: &mut Parser) -> Vec<TerminalInput> {
    let mut inputs = Vec::new();
    while parser.timeout().is_some() {
        inputs.extend(parser.time_out());
    }
    inputs
}

#[test]
fn a_report_is_never_a_key_even_if_it_is_split() {
    for report in REPORTS {
        let bytes = format!("a{report}b");
        let bytes = bytes.as_bytes();
        assert_eq!(read(bytes), keys("ab"), "{report:?}");
        for split in 0..=bytes.len() {
            for second in split..=bytes.len() {
                let mut parser = Parser::default();
                let mut inputs = parser.take(&bytes[..split]);
                inputs.extend(parser.take(&bytes[split..second]));
                inputs.extend(parser.take(&bytes[second..]));
                assert_eq!(inputs, keys("ab"), "{report:?} at {split} and {second}");
            }
        }
        let mut parser = Parser::default();
        let inputs: Vec<_> = bytes.iter().flat_map(|byte| parser.take(&[*byte])).collect();
        assert_eq!(inputs, keys("ab"), "{report:?} byte by byte");
    }
}

/// If the connection stalls after the Esc of a report, the Esc acts as a key. No other byte does.
#[test]
fn a_report_whose_rest_is_late_causes_at_most_an_escape() {
    for report in REPORTS {
        let bytes = report.as_bytes();
        for split in 1..bytes.len() {
            let mut parser = Parser::default();
            let mut inputs = parser.take(&bytes[..split]);
            // The pause is long enough for the timeout of an Esc, but not for the other timeouts.
            if parser.timeout() == Some(ESCAPE_TIMEOUT) {
                inputs.extend(parser.time_out());
            }
            inputs.extend(parser.take(&bytes[split..]));
            inputs.extend(parser.take(b"b"));
            let expected = if split == 1 { "\x1bb" } else { "b" };
            assert_eq!(inputs, keys(expected), "{report:?} at {split}");
        }
    }
}

#[test]
fn the_background_is_recognized() {
    assert_eq!(read(b"\x1b]11;rgb:0000/0000/0000\x07"), [TerminalInput::Background(0.0)]);
    let inputs = read(b"\x1b]11;rgb:ff/ff/ff\x1b\\");
    let [TerminalInput::Background(white)] = inputs[..] else { panic!("{inputs:?}") };
    assert!(white > 0.99, "{white}");
}

#[test]
fn an_escape_acts_after_its_timeout_and_later_keys_are_independent() {
    let mut parser = Parser::default();
    assert_eq!(parser.take(b"\x1b"), []);
    assert_eq!(parser.timeout(), Some(ESCAPE_TIMEOUT));
    assert_eq!(parser.time_out(), keys("\x1b"));
    // A bracket after the Esc could be the rest of a sequence, so it needs a timeout too.
    assert_eq!(parser.take(b"["), []);
    assert_eq!(parser.timeout(), Some(ESCAPE_TIMEOUT));
    assert_eq!(parser.time_out(), keys("["));
    assert_eq!(parser.take(b"["), keys("["));
    assert_eq!(parser.timeout(), None);
}

#[test]
fn typed_text_that_resembles_a_sequence_is_kept() {
    for text in ["\x1b[", "\x1b]", "\x1bP", "\x1bO", "\x1b[p", "\x1b[[[", "\x1b\x1b", "\x1b]jk"] {
        assert_eq!(read(text.as_bytes()), keys(text), "{text:?}");
    }
    // A key held down after an Esc acts before its release.
    let mut parser = Parser::default();
    parser.take(b"\x1b");
    parser.time_out();
    assert_eq!(parser.take(b"]"), []);
    assert_eq!(parser.take(b"]"), keys("]]"));
    // A control character ends a string and acts as a key.
    assert_eq!(read(b"\x1b]1\rj"), [key(KeyCode::Enter), key(KeyCode::Char('j'))]);
    assert_eq!(read(b"\x1b]10;rgb\x03"), with(KeyCode::Char('c'), KeyModifiers::CONTROL));
}

#[test]
fn all_kinds_of_keys_are_recognized() {
    let none = KeyModifiers::NONE;
    let cases: [(&[u8], KeyCode, KeyModifiers); 20] = [
        (b"\x1b[A", KeyCode::Up, none),
        (b"\x1bOB", KeyCode::Down, none),
        (b"\x1b[1;5C", KeyCode::Right, KeyModifiers::CONTROL),
        (b"\x1b[H", KeyCode::Home, none),
        (b"\x1b[4~", KeyCode::End, none),
        (b"\x1b[5~", KeyCode::PageUp, none),
        (b"\x1b[3;2~", KeyCode::Delete, KeyModifiers::SHIFT),
        (b"\x1b[Z", KeyCode::BackTab, KeyModifiers::SHIFT),
        (b"\x1bOP", KeyCode::F(1), none),
        (b"\x1b[[A", KeyCode::F(1), none),
        (b"\x1b[15~", KeyCode::F(5), none),
        (b"\x1b[27u", KeyCode::Esc, none),
        (b"\x1b[99;5u", KeyCode::Char('c'), KeyModifiers::CONTROL),
        (b"\x1bb", KeyCode::Char('b'), KeyModifiers::ALT),
        ("\x1bé".as_bytes(), KeyCode::Char('é'), KeyModifiers::ALT),
        (b"\r", KeyCode::Enter, none),
        (b"\t", KeyCode::Tab, none),
        (b"\x7f", KeyCode::Backspace, none),
        (b"\x1a", KeyCode::Char('z'), KeyModifiers::CONTROL),
        ("漢".as_bytes(), KeyCode::Char('漢'), none),
    ];
    for (bytes, code, modifiers) in cases {
        for split in 0..bytes.len() {
            let mut parser = Parser::default();
            let mut inputs = parser.take(&bytes[..split]);
            inputs.extend(parser.take(&bytes[split..]));
            inputs.extend(finish(&mut parser));
            assert_eq!(inputs, with(code, modifiers), "{bytes:?} at {split}");
        }
    }
}

#[test]
fn mouse_events_need_a_valid_position() {
    for bytes in [&b"\x1b[<0;121;41M"[..], b"\x1b[32;121;41M", b"\x1b[M \x99\x49"] {
        let [TerminalInput::Event(Event::Mouse(mouse))] = read(bytes)[..] else {
            panic!("{bytes:?}")
        };
        assert_eq!(mouse.kind, MouseEventKind::Down(MouseButton::Left));
        assert_eq!((mouse.column, mouse.row), (120, 40));
    }
    for bytes in [&b"\x1b[<0;0;0M"[..], b"\x1b[<0;5;00M", b"\x1b[32;0;1M", b"\x1b[M   "] {
        assert_eq!(read(bytes), [], "{bytes:?}");
    }
}

#[test]
fn a_paste_with_any_content_is_one_input() {
    let text = "put x 1\r\x1b]10;?\x07 é".repeat(100);
    let bytes = format!("\x1b[200~{text}\x1b[201~q");
    let bytes = bytes.as_bytes();
    let expected = [TerminalInput::Event(Event::Paste(text)), key(KeyCode::Char('q'))];
    for piece in [1, 7, 1_000, bytes.len()] {
        let mut parser = Parser::default();
        let inputs: Vec<_> = bytes.chunks(piece).flat_map(|part| parser.take(part)).collect();
        assert_eq!(inputs, expected, "in pieces of {piece}");
    }
}

#[test]
fn the_position_of_a_key_is_recognized() {
    let position = TerminalInput::Position { typed: 'й', english: 'q' };
    let key = with(KeyCode::Char('й'), KeyModifiers::CONTROL);
    let expected: Vec<_> = std::iter::once(position).chain(key).collect();
    assert_eq!(read(b"\x1b[1081::113;5u"), expected);
}

#[test]
fn with_a_distinct_escape_key_the_escape_byte_starts_a_sequence() {
    let mut parser = Parser::default();
    let yes = TerminalInput::Keyboard { distinct_escape: true };
    assert_eq!(parser.take(b"\x1b[?5u\x1b"), [yes]);
    assert_eq!(parser.timeout(), Some(SEQUENCE_TIMEOUT));
    assert_eq!(parser.take(b"[A"), [key(KeyCode::Up)]);
}

#[test]
fn invalid_bytes_have_no_effect() {
    assert_eq!(read(b"\xff\xc3(\x80a"), keys("(a"));
    let mut parser = Parser::default();
    let mut state = 7u32;
    for _ in 0..200_000 {
        state = state.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
        let byte = state.to_be_bytes()[0];
        parser.take(&[if byte < 64 { ESC } else { byte & 0x7f }]);
    }
}

#[test]
fn ctrl_bracket_is_esc_under_the_kitty_protocol_too() {
    let last = |bytes: &str| Parser::default().take(bytes.as_bytes()).pop().unwrap();
    for (with_control, key) in [("91", "27"), ("1093::91", "27"), ("105", "9"), ("109", "13")] {
        assert_eq!(last(&format!("\x1b[{with_control};5u")), last(&format!("\x1b[{key}u")));
    }
    assert_ne!(last("\x1b[91u"), last("\x1b[27u"));
}
