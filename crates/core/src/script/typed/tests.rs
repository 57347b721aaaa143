//! Tests of lines as people type them.

use super::*;
use proptest::prelude::*;

fn typed(line: &str) -> TypedLine {
    TypedLine::parse(line).expect(line).expect("a command")
}

#[test]
fn a_line_with_one_reading_is_accepted() {
    for (line, meant) in [
        ("PUT X One", "put X One"),
        ("set x 1", "put x 1"),
        ("Delete x @R2", "del x @R2"),
        ("RECOVER R1", "restart R1"),
        ("put\u{a0}x\u{a0}1", "put x 1"),
        ("put x\u{202f}1", "put x 1"),
        ("put\u{3000}x 'a\u{a0}b'", "put x 'a\u{a0}b'"),
        ("\u{200b}settle", "settle"),
        ("put x “hello world”", "put x 'hello world'"),
        ("put „my key“ ‘it’s fine’ @R1;", "put 'my key' 'it’s fine' @R1"),
        ("put x “it's fine”", "put x \"it's fine\""),
        ("batch “SET x 1” “get y”", "batch 'put x 1' 'get y'"),
        ("settle;", "settle"),
        ("get x ; # a comment", "get x"),
        ("sleep 200 ms", "sleep 200ms"),
        ("delay 5 ms..40 ms R0 R1", "delay 5ms..40ms R0 R1"),
        ("loss 5 %", "loss 5"),
    ] {
        let command = typed(meant).command;
        assert_eq!(typed(line), TypedLine { command, warning: None }, "{line}");
    }
}

#[test]
fn a_doubtful_line_is_refused_with_its_quoted_form() {
    for (line, quoted, reason) in [
        ("put x @R2", r#"put x "@R2""#, "@R2 is a key or value here, not the replica"),
        ("get at=R2", r#"get "at=R2""#, "at=R2 is a key or value here, not the replica"),
        ("put x as=bob#7 @R1", r#"put x "as=bob#7" @R1"#, "not the name of the request"),
        ("get x;", r#"get "x;""#, "the semicolon is part of the text x;"),
        ("put x 'a b';", r#"put x "a b;""#, "the semicolon is part"),
        ("put x, 1;", r#"put "x," "1;""#, "the comma is part of the text x,"),
        ("put x “a”", r#"put x "“a”""#, "the typographic quotation mark is part of the text “a”"),
        ("get x\u{a0}@R1", r#"get "x\u{a0}@R1""#, "the special space U+00A0 is part of"),
        ("get x\u{200b}", r#"get "x\u{200b}""#, "the invisible character U+200B is part of"),
        ("break key=x;", r#"break "key=x;""#, "the semicolon is part"),
        (r"put x C:\tmp", r#"put x "C:\\tmp""#, "loses its backslash"),
        (r#"put x a="b""#, r#"put x "a=\"b\"""#, "loses its quotation marks"),
        (r#"put x "a","b""#, r#"put x "\"a\",\"b\"""#, "loses its quotation marks"),
        (r#"cas x a"b c""#, r#"cas x "a\"b" "c\"""#, "the quotation mark is part"),
    ] {
        let refusal = ScriptCommand::parse(line).expect_err(line).to_string();
        assert!(refusal.contains(reason) && refusal.ends_with(quoted), "{line}: {refusal}");
        ScriptCommand::parse(quoted).expect(quoted);
    }
    assert!(ScriptCommand::parse("batch 'get x;' 'get y'").is_err());
    for line in
        ["put x @R2 @R1", "put x @home", "put x a;b", "get x # y;", r"put x a\ b", "get l’a"]
    {
        ScriptCommand::parse(line).expect(line);
    }
}

#[test]
fn quotation_marks_within_a_word_are_text() {
    for value in [r#"{"port":80}"#, r#"["a","b"]"#, "it's"] {
        assert_eq!(
            typed(&format!("put x {value}")),
            typed(&format!("put x {}", shown::quoted(value)))
        );
    }
}

#[test]
fn an_error_names_the_cause() {
    let spaces = "quote a text with spaces";
    for (line, error) in [
        ("put x a b c @R1", &*format!("'b' is one word too many; {spaces}: put x \"a b c\" @R1")),
        ("put x 5 ms", &format!("'ms' is one word too many; {spaces}: put x \"5 ms\"")),
        ("get my key", &format!("'key' is one word too many; {spaces}: get \"my key\"")),
        ("put x 1 @R1 now", "'now' is one word too many"),
        ("put x “a b", "the quotation mark '“' is not closed"),
        ("put x 1; get x", "a line has one command; begin a new line before 'get'"),
        ("pause; step", "a line has one command; begin a new line before 'step'"),
        ("put x = 1", WITHOUT_EQUALS),
        ("put x=1", WITHOUT_EQUALS),
        ("put x #fff", "'#fff' begins a comment; put it in quotation marks: put x \"#fff\""),
        (
            "batch get x",
            "put each operation in quotation marks, such as batch \"put x 1\" \"get y\"",
        ),
        ("Settel", "unknown command 'Settel'; did you mean settle?"),
        ("read\u{a0}x", "unknown command 'read'; did you mean get?"),
        ("// two writes", "unknown command '//'; a comment begins with #"),
        ("propose x 1", "unknown command 'propose'; did you mean put?"),
        ("fly", "unknown command 'fly'"),
    ] {
        assert_eq!(TypedLine::parse(line).expect_err(line).to_string(), error);
    }
}

#[test]
fn a_guess_with_one_meaning_is_accepted() {
    for (guess, line) in [
        ("@R1 put a 'b  c' # note", "put a 'b  c' @R1"),
        ("@R1 txn put a 1 and get b", "txn put a 1 and get b @R1"),
        ("why #3 # note", "why entry=3"),
        ("partition R0 R1|R2 | R3/R4", "partition R0 R1 / R2 / R3 / R4"),
    ] {
        assert_eq!(typed(guess), typed(line));
    }
    for line in ["@R1 put a", "@R1 get", "@R1 put a 1 @R2", "@R1 pause", "@R1"] {
        TypedLine::parse(line).expect_err(line);
    }
}

#[test]
fn another_guess_gets_the_corrected_line() {
    for (guess, line) in [
        ("R2 put b 2", "put b 2 @R2"),
        ("R2> get b", "get b @R2"),
        ("put c 3 at R3", "put c 3 @R3"),
        ("put c 3 @ r3", "put c 3 @R3"),
        ("put R1 3 R3", "put R1 3 @R3"),
        ("put @R3 c 3", "put c 3 @R3"),
        ("crash @R1", "crash R1"),
        ("@R1 crash", "crash R1"),
        ("y = 7 @R2", "put y 7 @R2"),
    ] {
        let error = TypedLine::parse(guess).expect_err(guess).to_string();
        assert!(error.ends_with(&format!("did you mean {line}?")), "{guess}: {error}");
    }
}

proptest! {
    #[test]
    fn no_repair_changes_a_valid_line(line in "(put|get|sleep) [x1s “”'\";#@R\\\\\u{a0}\u{200b}]{0,12}") {
        if let Ok(literal) = TypedLine::word_for_word(line.trim()) {
            prop_assert_eq!(TypedLine::parse(&line), Ok(literal));
        }
    }
}

#[test]
fn only_a_slip_gets_the_suggestion_of_a_fault() {
    let error = |line| ScriptCommand::parse(line).unwrap_err().to_string();
    for line in
        ["graph R1", "logs 5", "less", "dump R0-1", "cat R0 R1", "replay R1", "pipe R1", "top"]
    {
        assert!(FAULTS.iter().all(|fault| !error(line).contains(fault)), "{}", error(line));
    }
    for (line, meant) in [("crahs R1", "crash"), ("dorp R0-1", "drop"), ("partion R0", "partition")]
    {
        assert!(error(line).ends_with(&format!("did you mean {meant}?")), "{}", error(line));
    }
}
