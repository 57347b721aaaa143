//! Standard streams in non-blocking mode, and readers that leave early.

use std::fs;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::os::fd::AsFd;
use std::process::{Command, Stdio};
use std::thread;
use std::time::Duration;

use rustix::fs::{OFlags, fcntl_setfl};
use tempfile::TempDir;

use crate::support::processes::program_path;

fn program(home: &TempDir, arguments: &str) -> Command {
    let mut command = Command::new(program_path());
    command.current_dir(home.path()).args(arguments.split_whitespace());
    command.env("XDG_STATE_HOME", home.path()).env("XDG_CONFIG_HOME", home.path());
    command
}

fn with_input(home: &TempDir, arguments: &str, input: &str) -> Command {
    let file = home.path().join("input");
    fs::write(&file, input).unwrap();
    let mut command = program(home, arguments);
    command.stdin(fs::File::open(file).unwrap());
    command
}

/// Returns the status and both outputs of a command whose pipe is non-blocking and full at the start.
fn read_slowly(mut command: Command) -> (Option<i32>, String) {
    let (mut reader, mut writer) = io::pipe().unwrap();
    fcntl_setfl(writer.as_fd(), OFlags::NONBLOCK).unwrap();
    while writer.write(&[b' '; 512]).is_ok() {}
    let mut child = command.stdout(writer.try_clone().unwrap()).stderr(writer).spawn().unwrap();
    // The command has the other ends of the pipe.
    drop(command);
    thread::sleep(Duration::from_millis(300));
    let mut text = String::new();
    reader.read_to_string(&mut text).unwrap();
    (child.wait().unwrap().code(), text)
}

#[test]
fn a_slow_reader_of_a_non_blocking_pipe_gets_every_line() {
    let home = TempDir::new().unwrap();
    let puts = "put x 1\n".repeat(20);
    let (status, text) = read_slowly(with_input(&home, "", &format!("nonsense\n{puts}")));
    assert_eq!((status, text.matches("\nput x 1 = ok\n").count()), (Some(1), 20), "{text}");
    assert!(text.contains("Error: line 1: unknown command 'nonsense'"), "{text}");

    let script = format!("{puts}settle\n");
    let (status, text) = read_slowly(with_input(&home, "run - --json", &script));
    assert_eq!(status, Some(0), "{text}");
    assert!(text.lines().last().unwrap().starts_with(r#"{"event":"end""#), "{text}");

    let (status, text) = read_slowly(program(&home, "learn --list"));
    assert_eq!((status, text.contains("fast-path")), (Some(0), true), "{text}");
}

#[test]
fn a_slow_writer_of_a_non_blocking_pipe_is_awaited() {
    let home = TempDir::new().unwrap();
    for arguments in ["", "run -"] {
        let (reader, mut writer) = io::pipe().unwrap();
        fcntl_setfl(reader.as_fd(), OFlags::NONBLOCK).unwrap();
        let child = program(&home, arguments).stdin(reader).stdout(Stdio::piped()).spawn().unwrap();
        for line in ["put x 1\nsettle\n", "get x\nsettle\n"] {
            thread::sleep(Duration::from_millis(200));
            writer.write_all(line.as_bytes()).unwrap();
        }
        drop(writer);
        let output = child.wait_with_output().unwrap();
        let text = String::from_utf8(output.stdout).unwrap();
        assert!(output.status.success() && text.contains("get x = 1"), "{arguments}: {text}");
    }
}

#[test]
fn an_error_sets_the_status_although_the_reader_leaves() {
    let home = TempDir::new().unwrap();
    for (first, status) in [("nonsense", 1), ("get x", 0)] {
        let mut command = program(&home, "");
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
        let mut child = command.spawn().unwrap();
        let mut input = child.stdin.take().unwrap();
        writeln!(input, "{first}\nput x 1").unwrap();
        // This is what `grep -q` does.
        let mut lines = BufReader::new(child.stdout.take().unwrap()).lines();
        assert!(lines.any(|line| line.unwrap() == "put x 1 = ok"));
        drop(lines);
        writeln!(input, "put x 2").unwrap();
        drop(input);
        assert_eq!(child.wait().unwrap().code(), Some(status), "after {first}");
    }
}

#[test]
fn other_commands_report_their_error_although_the_reader_has_left() {
    let home = TempDir::new().unwrap();
    let folder = home.path().join("data/replica-0");
    let stored = with_input(&home, "run - --replicas 3 --data data", "settle\n").output().unwrap();
    assert!(stored.status.success());
    for file in fs::read_dir(folder).unwrap() {
        fs::write(file.unwrap().path(), "damaged").unwrap();
    }
    for (arguments, error) in [("run - --json", "line 1: "), ("data data", "data/replica-0")] {
        let (reader, writer) = io::pipe().unwrap();
        drop(reader);
        let output =
            with_input(&home, arguments, "deliver R0-7\n").stdout(writer).output().unwrap();
        let stderr = String::from_utf8(output.stderr).unwrap();
        assert_eq!(output.status.code(), Some(1), "{arguments}: {stderr}");
        assert!(stderr.contains(error), "{arguments}: {stderr}");
    }
}
