//! The completion scripts in real shells: the words that a shell offers after Tab.

use std::cell::RefCell;
use std::fs;
use std::process::Command;
use std::time::Duration;

use portable_pty::CommandBuilder;
use tempfile::TempDir;

use crate::support::processes::{program_path, search_path};
use crate::support::terminal::Terminal;

/// The name of a file in the shell's working directory.
const FILE: &str = "zz-some-file";

/// Command lines, and words that the shell must offer after each.
const OFFERED: [(&str, &[&str]); 20] = [
    ("--replicas ", &["3", "5", "7", "9"]),
    ("run x --replicas ", &["3", "5", "7", "9"]),
    ("sim --replicas ", &["3", "5", "7", "9"]),
    ("bench --json --replicas ", &["3", "5", "7", "9"]),
    ("--theme ", &["dark", "light", "mono", "contrast"]),
    ("learn 1 --theme ", &["dark", "light", "mono", "contrast"]),
    ("replay x --theme ", &["dark", "light", "mono", "contrast"]),
    ("--reply-on ", &["execute", "commit"]),
    ("replica --reply-on ", &["execute", "commit"]),
    ("replica --debug ", &["0", "1", "2"]),
    ("bench --call ", &["unary", "stream"]),
    ("--export ", &["shiviz=", "mermaid=", "dot=", "svg=", "csv="]),
    ("run x --export ", &["shiviz=", "mermaid=", "dot=", "svg=", "csv="]),
    ("learn ", &["fast-path", "two-ballots"]),
    ("grade conflict ", &["fast-path", "two-ballots"]),
    ("learn --check ", &["fast-path", "two-ballots"]),
    ("resume ", &["kept-talk", FILE]),
    ("completions ", &["bash", "elvish", "fish", "powershell", "zsh"]),
    ("propose --at 1 ", &["put", "get", "del", "cas", "txn", "list", "watch"]),
    ("", &["run", "learn", "sim", "bench", "status"]),
];

/// Command lines after which the shell must offer files.
const FILES: [&str; 7] = [
    "--trace ",
    "run ",
    "run x --config ",
    "check --json ",
    "--export dot=",
    "learn zz-",
    "grade zz-",
];

/// Creates a folder with a file and the completion script of a shell.
fn folder(shell: &str) -> TempDir {
    let folder = TempDir::new().expect("a folder");
    fs::write(folder.path().join(FILE), "").expect("a file");
    let script =
        Command::new(program_path()).args(["completions", shell]).output().expect("a script");
    let kept = folder.path().join(".state/epaxos-tui/kept");
    fs::create_dir_all(&kept).expect("a folder");
    fs::write(kept.join("kept-talk.json"), "").expect("a file");
    // The script is a hidden file, so that the shell does not offer it.
    fs::write(folder.path().join(".script"), script.stdout).expect("a file");
    folder
}

/// Types command lines in an interactive shell, and checks what it offers.
fn check_shell(shell: &str, arguments: &[&str], setup: &str) {
    let folder = folder(shell);
    let mut command = CommandBuilder::new(shell);
    command.args(arguments);
    command.cwd(folder.path());
    command.env("HOME", folder.path());
    command.env("PATH", search_path());
    let mut terminal = Terminal::start(command, 200, 60);
    terminal.timeout = Duration::from_secs(20);
    terminal.keys(&format!(
        "{setup}; export XDG_STATE_HOME=$PWD/.state; . ./.script; PS1='ready> '; clear\r"
    ));
    terminal.wait_for_text("the prompt", |shown| shown.trim() == "ready>");
    terminal.check_all();
}

impl Terminal {
    /// Waits until the text of the screen meets a condition, and returns it.
    fn wait_for_text(&self, what: &str, is_met: impl Fn(&str) -> bool) -> String {
        let shown = RefCell::new(String::new());
        self.wait_until(what, |screen| {
            shown.replace(screen.contents());
            is_met(&shown.borrow())
        });
        shown.into_inner()
    }

    /// Types a command line, presses Tab, and waits for the expected words. Returns the contents of
    /// the screen.
    fn check(&mut self, line: &str, offered: &[&str]) -> String {
        self.keys(&format!("epaxos-tui {line}\t\t"));
        // The typed words do not count, except for the last one, which the shell may complete.
        let typed = line.rsplit_once(' ').map_or("", |(words, _)| words);
        let shown = self.wait_for_text(&format!("after '{line}', {offered:?}"), |shown| {
            let shown = shown.replace(&format!("epaxos-tui {typed}"), "> ");
            offered.iter().all(|word| shown.split_whitespace().any(|text| text.contains(word)))
        });
        // Deletes the line and closes a menu.
        self.keys("\x15clear\r");
        self.wait_for_text("the prompt", |shown| shown.trim() == "ready>");
        shown
    }

    fn check_all(&mut self) {
        for (line, offered) in OFFERED {
            let shown = self.check(line, offered);
            let can_be_file =
                ["learn ", "learn --check ", "grade conflict ", "resume "].contains(&line);
            assert!(can_be_file || !shown.contains(FILE), "after '{line}', a file:\n{shown}");
        }
        for line in FILES {
            self.check(line, &[FILE]);
        }
    }
}

#[test]
fn bash_offers_valid_words() {
    let setup = "bind 'set enable-bracketed-paste off'";
    check_shell("bash", &["--norc", "--noprofile", "-i"], setup);
}

#[test]
#[ignore = "needs zsh"]
fn zsh_offers_valid_words() {
    let setup = "unsetopt zle_bracketed_paste prompt_sp; autoload -U compinit; compinit -D -u";
    check_shell("zsh", &["-f", "-i"], setup);
}

/// Fish can print the words that it would offer.
#[test]
#[ignore = "needs fish"]
fn fish_offers_valid_words() {
    let folder = folder("fish");
    let offered = |line: &str| {
        let line = format!("source .script; complete -C 'epaxos-tui {line}'");
        let output = Command::new("fish")
            .args(["--no-config", "-c", &line])
            .current_dir(folder.path())
            .env("XDG_STATE_HOME", folder.path().join(".state"))
            .env("PATH", search_path())
            .output()
            .expect("fish runs");
        assert!(output.stderr.is_empty(), "{}", String::from_utf8_lossy(&output.stderr));
        let text = String::from_utf8(output.stdout).expect("text");
        let words = text.lines().map(|line| line.split('\t').next().unwrap_or_default().to_owned());
        words.collect::<Vec<_>>()
    };
    for (line, expected) in OFFERED {
        let words = offered(line);
        for word in expected {
            assert!(words.iter().any(|own| own == word), "after '{line}': {words:?}");
        }
        let can_be_file =
            ["learn ", "learn --check ", "grade conflict ", "resume "].contains(&line);
        assert!(can_be_file || !words.iter().any(|own| own.contains(FILE)), "{line}: {words:?}");
    }
    for line in FILES {
        let words = offered(line);
        assert!(words.iter().any(|own| own.ends_with(FILE)), "after '{line}': {words:?}");
    }
}
