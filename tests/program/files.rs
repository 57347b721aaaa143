//! Input and output files: the program reads files from any system and with any name, and never
//! overwrites one file with another.

use std::ffi::OsStr;
use std::fs::{self, File};
use std::os::fd::AsFd;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::{Command, Stdio};

use tempfile::TempDir;

use crate::support::processes::program_path;

const PROGRAM: &str = env!("CARGO_BIN_EXE_epaxos-tui");

/// The result of a command: exit code, standard output and standard error.
type CommandResult = (Option<i32>, String, String);

fn run(folder: &TempDir, arguments: &[&str]) -> CommandResult {
    execute(
        Command::new(program_path())
            .current_dir(folder.path())
            .args(arguments)
            .stdin(Stdio::null()),
    )
}

fn execute(command: &mut Command) -> CommandResult {
    let output = command.output().unwrap();
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    (output.status.code(), text(&output.stdout), text(&output.stderr))
}

const LESSON: &str =
    "# A lesson\n\nreplicas: 3\n\nAbout.\n\n## Step\n\nNothing.\n\n> put x 1 @R0\n";

const LOG: &str = r#"[
  {"instance":"R0.0","seq":1,"deps":[-1,-1,-1],"command":{"put":["x","1"]}},
  {"instance":"R1.0","seq":2,"deps":[0,-1,-1],"command":{"get":"x"}}
]
"#;

const CONFIG: &str = "{\"Replicas\": [\n  {\"Host\": \"a\", \"Port\": 1},\n  {\"Host\": \"b\", \
                      \"Port\": 1},\n  {\"Host\": \"c\", \"Port\": 1}\n]}\n";

/// Returns a file of each kind that the program reads, and the command that reads it.
fn samples(folder: &TempDir) -> Vec<(&'static str, String, Vec<&'static str>)> {
    let recorded = ["sim", "--replicas", "3", "--seed", "3", "--record", "recording"];
    assert_eq!(run(folder, &recorded).0, Some(0));
    let recording = fs::read_to_string(folder.path().join("recording")).unwrap();
    fs::write(folder.path().join("script"), "put x 1\nsettle\n").unwrap();
    let traced = ["run", "script", "--replicas", "3", "--trace", "trace"];
    assert_eq!(run(folder, &traced).0, Some(0));
    let trace = fs::read_to_string(folder.path().join("trace")).unwrap();
    vec![
        ("lesson", LESSON.to_owned(), vec!["learn", "--check", "sample"]),
        ("log", LOG.to_owned(), vec!["order", "sample"]),
        ("recording", recording, vec!["replay", "--check", "sample"]),
        ("trace", trace, vec!["check", "sample"]),
        ("keys", "normal x step\n".to_owned(), vec!["--keys", "sample", "--print-keys"]),
        // The script has an error in its last line, and the configuration has a different size.
        ("script", "put x 1\nputt\n".to_owned(), vec!["run", "sample"]),
        ("config", CONFIG.to_owned(), vec!["run", "-", "--config", "sample", "--replicas", "5"]),
    ]
}

#[test]
fn files_saved_by_windows_are_read_like_others() {
    let folder = TempDir::new().unwrap();
    let sample = folder.path().join("sample");
    for (kind, text, arguments) in samples(&folder) {
        fs::write(&sample, &text).unwrap();
        let expected = run(&folder, &arguments);
        let (status, expected_error) = match kind {
            "script" => (1, "sample: line 2: "),
            "config" => (2, "--replicas is 5, but the configuration lists 3"),
            _ => (0, ""),
        };
        assert!(
            expected.0 == Some(status) && expected.2.contains(expected_error),
            "{kind}: {expected:?}"
        );
        let windows = text.replace('\n', "\r\n");
        for text in [format!("\u{feff}{text}"), windows.clone(), format!("\u{feff}{windows}")] {
            fs::write(&sample, &text).unwrap();
            assert_eq!(run(&folder, &arguments), expected, "{kind}: {:?}", &text[..20]);
        }
        let units = format!("\u{feff}{windows}")
            .encode_utf16()
            .flat_map(u16::to_le_bytes)
            .collect::<Vec<_>>();
        fs::write(&sample, units).unwrap();
        assert_eq!(run(&folder, &arguments), expected, "{kind} from PowerShell");
    }
}

#[test]
fn non_breaking_spaces_count_as_spaces() {
    let folder = TempDir::new().unwrap();
    let pasted = LESSON.replace("# ", "#\u{a0}").replace("> ", ">\u{a0}");
    assert!(pasted.matches('\u{a0}').count() == 3);
    fs::write(folder.path().join("sample"), pasted).unwrap();
    let (status, out, error) = run(&folder, &["learn", "--check", "sample"]);
    assert_eq!(status, Some(0), "{out}{error}");
}

#[test]
fn an_output_cannot_overwrite_another_file() {
    let folder = TempDir::new().unwrap();
    let at = |name: &str| folder.path().join(name);
    fs::write(at("script"), "put x 1\nsettle\n").unwrap();
    fs::write(at("config.json"), CONFIG).unwrap();
    fs::write(at("old"), "old").unwrap();
    fs::hard_link(at("old"), at("hard")).unwrap();
    symlink("script", at("soft")).unwrap();
    symlink("y", at("to-y")).unwrap();
    for (arguments, expected) in [
        (&["--export", "svg=y", "--export", "csv=./y"][..], "--export svg and --export csv name"),
        (
            &["--metrics", "y", "--export", "csv=to-y"],
            "--metrics and --export csv name the same file",
        ),
        (&["--trace", "old", "--metrics", "hard"], "--trace and --metrics name the same file"),
        (&["--trace", "soft"], "--trace would overwrite soft, the script that the program reads"),
        (
            &["--export", "dot=script"],
            "--export dot would overwrite script, the script that the program reads",
        ),
        (
            &["--config", "config.json", "--record", "./config.json"],
            "--record would overwrite ./config.json, the configuration that the program reads",
        ),
    ] {
        let (status, out, error) = run(&folder, &[&["run", "script"], arguments].concat());
        assert_eq!((status, out.as_str()), (Some(2), ""), "{arguments:?}: {error}");
        assert!(error.contains(expected), "{arguments:?}: {error}");
    }
    // The same applies to files that the shell connects with a standard stream.
    let mut command = Command::new(program_path());
    command.current_dir(folder.path()).args(["run", "-", "--trace", "script"]);
    let (status, _, error) = execute(command.stdin(File::open(at("script")).unwrap()));
    assert_eq!(status, Some(2), "{error}");
    let mut command = Command::new(program_path());
    command.current_dir(folder.path()).args(["run", "script", "--trace", "printed"]);
    command.stdout(File::create(at("printed")).unwrap()).stderr(Stdio::piped());
    let output = command.spawn().unwrap().wait_with_output().unwrap();
    let error = String::from_utf8(output.stderr).unwrap();
    assert!(error.contains("standard output and --trace name the same file"), "{error}");
    for (name, text) in [("script", "put x 1\nsettle\n"), ("config.json", CONFIG), ("old", "old")] {
        assert_eq!(fs::read_to_string(at(name)).unwrap(), text);
    }
    assert!(!at("y").exists());
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /dev/full")]
fn a_full_disk_causes_an_error_and_other_files_are_still_written() {
    let folder = TempDir::new().unwrap();
    fs::write(folder.path().join("script"), "put x 1\nsettle\n").unwrap();
    symlink("/dev/full", folder.path().join("full")).unwrap();
    let outputs = ["--trace", "full", "--record", "/dev/full", "--metrics", "/dev/full"];
    let more = ["--export", "dot=/dev/full", "--export", "csv=counters.csv"];
    let arguments = [&["run", "script", "--replicas", "3"][..], &outputs, &more].concat();
    let (status, out, error) = run(&folder, &arguments);
    assert_eq!(status, Some(1), "{error}");
    assert!(!out.contains("put x 1 = ok"), "the run has not stopped at once: {out}");
    let reason = "No space left on device (os error 28)";
    assert_eq!(error.matches(&format!("cannot write /dev/full: {reason}")).count(), 3, "{error}");
    assert!(error.contains(&format!("cannot write full: {reason}")), "{error}");
    let counters = fs::read_to_string(folder.path().join("counters.csv")).unwrap();
    assert!(counters.starts_with("counter,R0,R1,R2,total"), "{counters}");
}

#[test]
fn a_file_on_standard_output_follows_the_normal_output() {
    let folder = TempDir::new().unwrap();
    fs::write(folder.path().join("script"), "put x 1\nsettle\n").unwrap();
    let printed = folder.path().join("printed");
    for name in ["/dev/stdout", "-"] {
        let mut command = Command::new(program_path());
        command.current_dir(folder.path()).args([
            "run",
            "script",
            "--replicas",
            "3",
            "--metrics",
            name,
        ]);
        let status = command.stdout(File::create(&printed).unwrap()).status().unwrap();
        assert!(status.success());
        let text = fs::read_to_string(&printed).unwrap();
        let (trace, counters) = text.split_once("\n{\n").expect("the output and the counters");
        assert!(trace.ends_with("put x 1 = ok"), "{trace}");
        let counters: serde_json::Value = serde_json::from_str(&format!("{{{counters}")).unwrap();
        assert!(counters["replicas"].is_array() || counters.is_object(), "{counters}");
    }
}

#[test]
fn files_may_have_any_name() {
    let folder = TempDir::new().unwrap();
    let mut names = vec![&b"it's a \"file\" $x"[..], "schlüssel 日本".as_bytes()];
    // Names need not be valid text, except in the file system of macOS.
    if cfg!(not(target_os = "macos")) {
        names.push(b"l\xe9on");
    }
    for name in names {
        let own = folder.path().join(OsStr::from_bytes(name));
        fs::create_dir(&own).unwrap();
        let (lesson, log) = (own.join("lesson"), own.join("log"));
        fs::write(&lesson, LESSON).unwrap();
        fs::write(&log, LOG).unwrap();
        let (status, _, error) =
            execute(Command::new(program_path()).args(["learn", "--check"]).arg(&lesson));
        assert_eq!(status, Some(0), "{error}");
        assert_eq!(execute(Command::new(program_path()).arg("order").arg(&log)).0, Some(0));
        let script = own.join("script");
        fs::write(&script, "put x 1\nsettle\n").unwrap();
        let mut command = Command::new(program_path());
        command.args(["run", "--replicas", "3"]).arg(&script);
        command.arg("--export").arg(prefixed(b"csv=", &own.join("counters")));
        let (status, _, error) = execute(command.arg("--trace").arg(own.join("trace")));
        assert_eq!(status, Some(0), "{error}");
        assert!(own.join("counters").exists() && own.join("trace").exists());
    }
}

fn prefixed(prefix: &[u8], path: &Path) -> std::ffi::OsString {
    let bytes = [prefix, path.as_os_str().as_bytes()].concat();
    OsStr::from_bytes(&bytes).to_owned()
}

#[test]
fn inherited_open_files_count_towards_the_limit() {
    let folder = TempDir::new().unwrap();
    fs::write(folder.path().join("script"), "put x 1\nsettle\n").unwrap();
    let null = File::open("/dev/null").unwrap();
    // Unlike other files, child processes inherit these.
    let inherited: Vec<_> = (0..80).map(|_| rustix::io::dup(null.as_fd()).unwrap()).collect();
    let line = "ulimit -n 220; exec \"$0\" \"$@\"";
    let mut command = Command::new("sh");
    command.current_dir(folder.path()).args([
        "-c",
        line,
        PROGRAM,
        "run",
        "script",
        "--replicas",
        "9",
    ]);
    let (status, out, error) = execute(&mut command);
    drop(inherited);
    assert_eq!((status, out.as_str()), (Some(1), ""), "{error}");
    assert!(error.contains("this process may open 220 files and needs "), "{error}");
    assert!(error.contains("too many open files"), "{error}");
}

/// The default limit of macOS is 256, which the program raises as far as it needs.
#[test]
fn the_files_of_a_data_folder_count_towards_the_limit() {
    let folder = TempDir::new().unwrap();
    fs::write(folder.path().join("script"), "burst 9\nsettle\nanswered\n").unwrap();
    let line = "ulimit -Sn 64; exec \"$0\" run script --replicas 9 --data data";
    let (status, _, error) =
        execute(Command::new("sh").current_dir(folder.path()).args(["-c", line, PROGRAM]));
    assert_eq!((status, error.as_str()), (Some(0), ""));
}
