//! Copies text to the clipboard, with a tool of the system or through the terminal.

use std::env;
use std::io::Write;
use std::process::{Child, Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use ratatui::crossterm::Command as _;
use ratatui::crossterm::clipboard::CopyToClipboard;

/// A clipboard program that reads the text from its standard input, with its arguments.
type Tool = &'static [&'static str];

/// Copies text with the first clipboard tool that works, and returns the tool's name. Blocks for up
/// to 2 seconds per tool.
pub(crate) fn copy_with_tool(text: &str) -> Option<&'static str> {
    let tools = tools(is_set, env::consts::OS, text);
    tools.into_iter().find(|tool| run(tool, text)).map(|tool| tool[0])
}

fn is_set(variable: &str) -> bool {
    env::var_os(variable).is_some_and(|value| !value.is_empty())
}

/// Returns the tools that could exist on this system and can copy the text, the best first. `has` tells
/// whether an environment variable is set.
fn tools(has: impl Fn(&str) -> bool, system: &str, text: &str) -> Vec<Tool> {
    let mut tools: Vec<Tool> = Vec::new();
    if system == "macos" {
        tools.push(&["pbcopy"]);
    }
    // This tool reads the code page of the console, and not UTF-8. Windows Terminal supports OSC 52.
    if (has("WSL_DISTRO_NAME") || has("WSL_INTEROP")) && text.is_ascii() {
        tools.push(&["clip.exe"]);
    }
    if has("WAYLAND_DISPLAY") {
        tools.push(&["wl-copy"]);
    }
    if has("DISPLAY") {
        tools.push(&["xclip", "-selection", "clipboard"]);
        tools.push(&["xsel", "--clipboard", "--input"]);
    }
    // By default, tmux ignores the escape sequence of a program. Before version 3.2, it has only its own buffer.
    if has("TMUX") {
        tools.push(&["tmux", "load-buffer", "-w", "-"]);
        tools.push(&["tmux", "load-buffer", "-"]);
    }
    tools
}

/// Runs a tool. Returns whether it succeeded within [`TOOL_TIMEOUT`].
fn run(tool: Tool, text: &str) -> bool {
    let mut command = Command::new(tool[0]);
    command.args(&tool[1..]).stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
    // pbcopy takes the encoding from the locale.
    if tool[0] == "pbcopy" {
        command.env("LC_ALL", "en_US.UTF-8");
    }
    // Some tools stay alive to serve the text. A signal to the monitor's process group must not end
    // them.
    #[cfg(unix)]
    std::os::unix::process::CommandExt::process_group(&mut command, 0);
    let Ok(mut child) = command.spawn() else { return false };
    // A tool that does not read its input must not block the monitor.
    let (input, text) = (child.stdin.take(), text.to_owned());
    thread::spawn(move || input.map(|mut input| input.write_all(text.as_bytes())));
    succeeds(&mut child)
}

fn succeeds(child: &mut Child) -> bool {
    let start = Instant::now();
    loop {
        match child.try_wait() {
            Ok(Some(status)) => return status.success(),
            Ok(None) if start.elapsed() < TOOL_TIMEOUT => thread::sleep(POLL_INTERVAL),
            Ok(None) | Err(_) => {
                child.kill().ok();
                child.wait().ok();
                return false;
            }
        }
    }
}

/// Returns the escape sequence that makes the user's terminal copy text to the clipboard, or `None` if the text is too
/// long for a terminal.
pub(crate) fn copy_request(text: &str) -> Option<String> {
    let is_named_screen = env::var("TERM").is_ok_and(|name| name.starts_with("screen"));
    Some(for_terminal(osc52(text)?, is_set, is_named_screen))
}

/// Returns a sequence in the form that reaches the terminal. `has` tells whether an environment variable is set.
fn for_terminal(sequence: String, has: impl Fn(&str) -> bool, is_named_screen: bool) -> String {
    if has("STY") {
        through_screen(&sequence)
    } else if is_named_screen && !has("TMUX") {
        // Over SSH, GNU screen and tmux have the same name. tmux reads a wrapped sequence in part, so its form is last.
        through_screen(&sequence) + &sequence
    } else {
        sequence
    }
}

/// Wraps a sequence so that GNU screen passes it to the terminal. It would swallow a short one, and print most of a long
/// one.
fn through_screen(sequence: &str) -> String {
    // The usual end of the sequence would end its wrapping.
    let sequence = sequence.replace("\x1b\\", "\x07");
    let parts = sequence.as_bytes().chunks(SCREEN_STRING_MAX).map(String::from_utf8_lossy);
    parts.map(|part| ["\x1bP", &part, "\x1b\\"].concat()).collect()
}

fn osc52(text: &str) -> Option<String> {
    let mut sequence = String::new();
    CopyToClipboard::to_clipboard_from(text).write_ansi(&mut sequence).ok()?;
    (sequence.len() <= OSC52_MAX).then_some(sequence)
}

/// Old versions of GNU screen pass on only strings below 256 bytes.
const SCREEN_STRING_MAX: usize = 250;

/// The time limit for a tool.
const TOOL_TIMEOUT: Duration = Duration::from_secs(2);

/// The interval between two checks whether a tool has finished.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// The maximum length of the escape sequence, in bytes. It is the limit of xterm and other terminals.
const OSC52_MAX: usize = 75_003;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_environment_determines_the_tools() {
        let names = |set: &[&str], system| {
            let tools = tools(|name| set.contains(&name), system, "put x 1");
            tools.into_iter().map(|tool| tool[0]).collect::<Vec<_>>()
        };
        assert_eq!(names(&[], "linux"), Vec::<&str>::new());
        assert_eq!(names(&["DISPLAY"], "linux"), ["xclip", "xsel"]);
        assert_eq!(names(&["DISPLAY", "WAYLAND_DISPLAY"], "linux"), ["wl-copy", "xclip", "xsel"]);
        assert_eq!(names(&["WSL_INTEROP"], "linux"), ["clip.exe"]);
        assert_eq!(names(&[], "macos"), ["pbcopy"]);
        assert_eq!(names(&["TMUX", "DISPLAY"], "linux"), ["xclip", "xsel", "tmux", "tmux"]);
    }

    #[test]
    fn gnu_screen_gets_short_strings_that_form_the_sequence() {
        let wrapped = through_screen(&osc52(&"xxx".repeat(400)).unwrap());
        let parts = wrapped.split_terminator("\x1b\\");
        let parts: Vec<_> = parts.map(|part| part.strip_prefix("\x1bP").unwrap()).collect();
        assert!(parts.iter().all(|part| part.len() < 256));
        assert_eq!(parts.concat(), format!("\x1b]52;c;{}\x07", "eHh4".repeat(400)));
    }

    #[test]
    fn a_multiplexer_behind_ssh_gets_both_forms() {
        let plain = osc52("put x 1").unwrap();
        let wrapped = through_screen(&plain);
        let sent = |set: &[&str], is_named| {
            for_terminal(plain.clone(), |name| set.contains(&name), is_named)
        };
        assert_eq!(sent(&[], true), format!("{wrapped}{plain}"));
        assert_eq!(sent(&["STY"], true), wrapped);
        assert_eq!([sent(&["TMUX"], true), sent(&[], false)], [&*plain; 2]);
    }

    #[test]
    fn on_windows_only_the_terminal_copies_more_than_ascii() {
        assert_eq!(tools(|name| name == "WSL_INTEROP", "linux", "R0 → R1"), Vec::<Tool>::new());
    }

    #[test]
    fn text_that_is_too_long_for_a_terminal_has_no_escape_sequence() {
        assert_eq!(osc52("put x 1").as_deref(), Some("\x1b]52;c;cHV0IHggMQ==\x1b\\"));
        assert!(osc52(&"x".repeat(56_244)).is_some());
        assert!(osc52(&"x".repeat(56_250)).is_none());
    }

    #[test]
    fn a_failing_or_missing_tool_does_not_count() {
        assert!(run(&["cat"], "text"));
        assert!(!run(&["false"], "text"));
        assert!(!run(&["no-such-tool"], "text"));
    }
}
