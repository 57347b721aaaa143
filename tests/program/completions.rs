//! The completion scripts in real shells: the words that a shell offers after Tab.

#![expect(clippy::disallowed_methods, reason = "waits for shells")]

use std::fs;
use std::io::{Read, Write};
use std::process::Command;
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant};

use portable_pty::{Child, CommandBuilder, PtySize, native_pty_system};
use tempfile::TempDir;

const PROGRAM: &str = env!("CARGO_BIN_EXE_epaxos-tui");

/// The name of a file in the shell's working directory.
const FILE: &str = "zz-some-file";

/// Command lines, and words that the shell must offer after each.
const OFFERED: [(&str, &[&str]); 19] = [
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
    ("completions ", &["bash", "elvish", "fish", "powershell", "zsh"]),
    ("propose --at 1 ", &["put", "get", "del", "cas", "txn", "list", "watch"]),
    ("", &["run", "learn", "sim", "bench", "status"]),
];

/// Command lines after which the shell must offer files.
const FILES: [&str; 6] =
    ["--trace ", "run ", "run x --config ", "check --json ", "--export dot=", "learn zz-"];

/// Creates a folder with a file and the completion script of a shell.
fn folder(shell: &str) -> TempDir {
    let folder = TempDir::new().expect("a folder");
    fs::write(folder.path().join(FILE), "").expect("a file");
    let script = Command::new(PROGRAM).args(["completions", shell]).output().expect("a script");
    // The script is a hidden file, so that the shell does not offer it.
    fs::write(folder.path().join(".script"), script.stdout).expect("a file");
    folder
}

/// An interactive shell in a terminal.
struct InteractiveShell {
    screen: Arc<Mutex<vt100::Parser>>,
    input: Box<dyn Write + Send>,
    shell: Box<dyn Child + Send + Sync>,
    _master: Box<dyn portable_pty::MasterPty + Send>,
    _folder: TempDir,
}

impl InteractiveShell {
    fn open(shell: &str, arguments: &[&str], setup: &str) -> Self {
        let folder = folder(shell);
        let size = PtySize { rows: 60, cols: 200, pixel_width: 0, pixel_height: 0 };
        let pair = native_pty_system().openpty(size).expect("a terminal");
        let mut command = CommandBuilder::new(shell);
        command.args(arguments);
        command.cwd(folder.path());
        command.env("TERM", "xterm");
        command.env("HOME", folder.path());
        let cells = |count| std::num::NonZero::new(count).unwrap();
        let screen = Arc::new(Mutex::new(vt100::Parser::new(cells(60), cells(200), 0)));
        let child = pair.slave.spawn_command(command).expect("the shell");
        let mut output = pair.master.try_clone_reader().expect("its output");
        let seen = screen.clone();
        thread::spawn(move || {
            let mut bytes = [0; 4096];
            while let Ok(count @ 1..) = output.read(&mut bytes) {
                seen.lock().unwrap().process(&bytes[..count]);
            }
        });
        let input = pair.master.take_writer().expect("its input");
        let mut terminal =
            Self { screen, input, shell: child, _master: pair.master, _folder: folder };
        terminal.keys(&format!("{setup}; . ./.script; PS1='ready> '; clear\r"));
        terminal.wait("the prompt", |shown| shown.trim() == "ready>");
        terminal
    }

    fn keys(&mut self, keys: &str) {
        self.input.write_all(keys.as_bytes()).expect("the shell reads its input");
    }

    /// Waits until the screen meets a condition. Fails with the contents of the screen after a
    /// timeout.
    fn wait(&self, what: &str, is_met: impl Fn(&str) -> bool) -> String {
        let start = Instant::now();
        loop {
            let shown = self.screen.lock().unwrap().screen().contents();
            if is_met(&shown) {
                return shown;
            }
            assert!(start.elapsed() < TIMEOUT, "timeout while waiting for {what}:\n{shown}");
            thread::sleep(Duration::from_millis(5));
        }
    }

    /// Types a command line, presses Tab, and waits for the expected words. Returns the contents of
    /// the screen.
    fn check(&mut self, line: &str, offered: &[&str]) -> String {
        self.keys(&format!("epaxos-tui {line}\t\t"));
        // The typed words do not count, except for the last one, which the shell may complete.
        let typed = line.rsplit_once(' ').map_or("", |(words, _)| words);
        let shown = self.wait(&format!("after '{line}', {offered:?}"), |shown| {
            let shown = shown.replace(&format!("epaxos-tui {typed}"), "> ");
            offered.iter().all(|word| shown.split_whitespace().any(|text| text.contains(word)))
        });
        // Deletes the line and closes a menu.
        self.keys("\x15clear\r");
        self.wait("the prompt", |shown| shown.trim() == "ready>");
        shown
    }

    fn check_all(&mut self) {
        for (line, offered) in OFFERED {
            let shown = self.check(line, offered);
            let can_be_file = ["learn ", "learn --check ", "grade conflict "].contains(&line);
            assert!(can_be_file || !shown.contains(FILE), "after '{line}', a file:\n{shown}");
        }
        for line in FILES {
            self.check(line, &[FILE]);
        }
    }
}

impl Drop for InteractiveShell {
    fn drop(&mut self) {
        self.shell.kill().ok();
    }
}

const TIMEOUT: Duration = Duration::from_secs(20);

#[test]
fn bash_offers_valid_words() {
    let setup = "bind 'set enable-bracketed-paste off'";
    InteractiveShell::open("bash", &["--norc", "--noprofile", "-i"], setup).check_all();
}

#[test]
#[ignore = "needs zsh"]
fn zsh_offers_valid_words() {
    let setup = "unsetopt zle_bracketed_paste prompt_sp; autoload -U compinit; compinit -D -u";
    InteractiveShell::open("zsh", &["-f", "-i"], setup).check_all();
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
        let can_be_file = ["learn ", "learn --check ", "grade conflict "].contains(&line);
        assert!(can_be_file || !words.iter().any(|own| own.contains(FILE)), "{line}: {words:?}");
    }
    for line in FILES {
        let words = offered(line);
        assert!(words.iter().any(|own| own.ends_with(FILE)), "after '{line}': {words:?}");
    }
}
