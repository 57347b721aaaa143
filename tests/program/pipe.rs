//! The monitor without a terminal, on real gRPC.

use std::fs;

use assert_cmd::Command;
use assert_cmd::assert::Assert;
use predicates::prelude::*;
use predicates::str::{contains, ends_with};
use tempfile::TempDir;

use epaxos_testkit::waiting::wait_for;

use crate::support::process_cluster::ProcessCluster;
use crate::support::processes::{program_path, search_path};

struct Home(TempDir);

impl Home {
    fn new() -> Self {
        Self(TempDir::new().unwrap())
    }

    fn command(&self, program: &str) -> Command {
        let mut command = Command::new(program);
        let folder = self.0.path();
        command.current_dir(folder).env("XDG_STATE_HOME", folder).env("XDG_CONFIG_HOME", folder);
        command
    }

    fn pipe(&self, input: impl Into<Vec<u8>>, arguments: &str) -> Assert {
        self.command(program_path()).args(arguments.split_whitespace()).write_stdin(input).assert()
    }

    fn state(&self) -> serde_json::Value {
        serde_json::from_slice(&fs::read(self.0.path().join("epaxos-tui/state.json")).unwrap())
            .unwrap()
    }
}

fn printed(ended: &Assert) -> String {
    String::from_utf8(ended.get_output().stdout.clone()).unwrap()
}

/// Returns the sum in the first row of `metrics` with this name.
fn sum(text: &str, name: &str) -> u64 {
    let row = text.lines().find_map(|line| line.strip_prefix(&format!("  {name} ")));
    row.map_or(0, |row| row.split_whitespace().next().unwrap().parse().unwrap())
}

#[test]
fn the_piped_line_of_the_readme_works_and_is_the_advice_without_input() {
    let home = Home::new();
    let line =
        include_str!("../../README.md").lines().find(|line| line.starts_with("printf")).unwrap();
    home.pipe("", "").code(2).stderr(contains(line.replace("cargo run --", "epaxos-tui")));
    // Cargo has built the program already.
    let script = format!("cargo() {{ shift 2; epaxos-tui \"$@\"; }}; {line}");
    let run = |_| {
        let ended = home.command("sh").env("PATH", search_path()).args(["-c", &script]).assert();
        let answers = contains("\nput x 1 = ok\n").and(contains("\nget x = 1\n"));
        printed(&ended.success().stderr("").stdout(answers))
    };
    // If the machine stalls, a timer adds messages.
    let text = (0..5).map(run).find(|text| sum(text, "timers") == 0).unwrap();
    assert!(text.starts_with("Step 0: R0 proposes put x 1"), "{text}");
    assert!(text.contains("put x 1 = ok\nStep 9: R3 proposes get x"), "{text}");
    assert_eq!([sum(&text, "PreAccept"), sum(&text, "Commit")], [4, 8], "{text}");
}

#[test]
fn the_rates_of_metrics_count_idle_time() {
    let text = printed(&Home::new().pipe("put x 1\nsleep 1500ms\nmetrics\n", "").success());
    assert!(text.contains("s: 0.") && !text.contains("last 1s"), "{text}");
}

#[test]
fn errors_name_their_lines_and_set_the_status() {
    let home = Home::new();
    home.pipe(b"\xef\xbb\xbfnonsense\r\n\xff\rcrash R4\nget x @R4\nput x 1\nsettle", "")
        .code(1)
        .stdout(ends_with(".\nput x 1 = ok\n").and(contains("Error").not()))
        .stderr(contains(
            "line 1: unknown command 'nonsense'\nError: line 2: the line is not UTF-8\n",
        ))
        .stderr(contains("line 4: R4 is down").and(ends_with("3 errors\n")));
    let from_powershell: Vec<_> =
        "\u{feff}put x é\r\n".encode_utf16().flat_map(u16::to_le_bytes).collect();
    home.pipe(from_powershell, "").success().stdout(ends_with("put x é = ok\n"));
    home.pipe("help\n", "--demo")
        .code(2)
        .stderr(contains("with --demo, the monitor needs a terminal"));
}

#[test]
fn the_demo_is_refused_without_waiting_for_input() {
    let (input, _open) = std::io::pipe().unwrap();
    let mut demo = std::process::Command::new(program_path());
    Assert::new(demo.arg("--demo").stdin(input).output().unwrap())
        .code(2)
        .stderr("epaxos-tui: with --demo, the monitor needs a terminal\n");
}

#[test]
fn no_pause_load_or_lost_majority_hangs_a_pipe() {
    let home = Home::new();
    home.pipe("pause\nput y 1\n", "").success().stderr(contains("the cluster is paused"));
    home.pipe("break kind=Commit\nput y 1\n", "")
        .success()
        .stdout(contains("break kind=commit at"));
    home.pipe("load 50/s\nput y 1\n", "").success().stdout(contains("\nput y 1 = ok\n"));
    home.pipe("partition R0\nput y 1\n", "").code(1).stderr(contains("R0 reaches no majority"));
}

#[test]
fn the_first_line_sees_the_state_of_an_attached_cluster() {
    let mut cluster = ProcessCluster::stopped(3);
    (0..3).for_each(|id| cluster.start_replica(id));
    cluster.answer(0, &["put", "x", "1"]);
    let home = Home::new();
    fs::copy(&cluster.config, home.0.path().join("config.json")).unwrap();
    home.pipe("logs\nget x\npause\n", "attach")
        .success()
        .stdout(contains("put x 1: executed").and(contains("\nget x = 1\n")))
        .stderr("");
    cluster.propose(0, &["put", "x", "2"]).expect("the pause has ended with the pipe");
}

#[test]
fn run_names_settle_and_the_option_for_metrics() {
    let home = Home::new();
    home.pipe("delay 1s\nput x 1\nget x\n", "run -")
        .success()
        .stderr(contains("ends with 2 open proposals (put x 1, ...); add settle"));
    for script in ["put x 1\nsettle\n", "pause\nput x 1\nstep all\n"] {
        home.pipe(script, "run -").success().stderr("");
    }
    home.pipe("metrics\n", "run -").code(1).stderr(contains("use --metrics FILE"));
    home.pipe("back\n", "run -").code(1).stderr(contains("only the monitor has back"));
}

#[test]
fn a_plain_run_is_saved_and_its_replay_takes_commands() {
    let home = Home::new();
    home.pipe("put x 1\n", "--plain --record a.rec")
        .success()
        .stderr(contains("The run is saved;"));
    assert_eq!(home.state()["history"][0], "put x 1");
    for arguments in ["resume --plain", "replay a.rec --plain", "replay a.rec"] {
        home.pipe("get x\n", arguments).success().stdout(contains("get x = 1 (simulated)"));
    }
}

#[test]
fn a_plain_lesson_keeps_its_place_and_its_score() {
    let home = Home::new();
    let learn = |input: &str| printed(&home.pipe(input, "learn 1 --plain").success());
    learn("b\nquit\n");
    let progress = home.state()["lessons"].clone();
    assert_eq!(progress["The fast path"]["answers"]["1"], 1);
    let rest = learn("");
    assert!(rest.contains("You continue at step") && rest.contains("Score: 1 of 4."), "{rest}");
    assert_eq!(home.state()["lessons"], progress, "reading is no progress");
    assert!(learn("again\na\n").contains("Score: 0 of 4."));
    assert_eq!(learn("b\n"), learn("b\n"), "a finished lesson starts again");
}

/// Returns the most instances that were proposed and not yet committed at their leaders.
fn most_open(text: &str) -> usize {
    let mut open = 0_usize;
    let counts = text.lines().map(|line| {
        open += usize::from(line.contains(" proposes "));
        open = open.saturating_sub(usize::from(line.contains(" commits ")));
        open
    });
    counts.max().unwrap()
}

#[test]
fn a_large_burst_follows_the_cluster_unless_its_messages_are_held() {
    let home = Home::new();
    let text = printed(&home.pipe("burst 100\n", "").success());
    assert_eq!(text.matches(" = ok\n").count(), 100);
    // Each open instance has a message in transit.
    assert!(most_open(&text) <= 40, "{}", most_open(&text));
    home.pipe("hold\nburst 60\n", "run -").success().stderr(contains("60 open proposals"));
}

#[test]
#[ignore = "long"]
fn long_resume_opens_a_long_run_at_its_last_step() {
    let home = Home::new();
    let input = "burst 900\n".repeat(3) + "put last 1\nbookmark here\n";
    home.pipe(input, "").success().stdout(contains("Step 24000: "));
    home.pipe("start\ngoto here\nget last\n", "resume").success().stdout(contains("get last = 1"));
}

impl Home {
    /// Like [`Self::pipe`], after `ulimit` with these options.
    fn pipe_with_limit(&self, limit: &str, input: &str, arguments: &str) -> Assert {
        let line = format!("ulimit {limit}; exec \"$0\" {arguments}");
        self.command("sh").args(["-c", &line, program_path()]).write_stdin(input).assert()
    }
}

#[test]
#[ignore = "long"]
fn long_resize_raises_the_limit_of_open_files() {
    let home = Home::new();
    let input = "resize 9\nsettle\nburst 9\nput x 1 @R8\nsettle\n";
    for arguments in ["", "run - --data data"] {
        home.pipe_with_limit("-Sn 40", input, arguments)
            .success()
            .stdout(contains("put x 1 = ok"))
            .stderr("");
    }
    // The folder has nine members, whatever the option says.
    home.pipe_with_limit("-Sn 40", "burst 9\nget x @R8\n", "--data data")
        .success()
        .stdout(contains("get x = 1"));
}

#[test]
fn a_resize_beyond_the_hard_limit_is_refused_and_costs_no_progress() {
    let home = Home::new();
    home.pipe("b\nquit\n", "learn 1 --plain").success();
    let progress = home.state()["lessons"].clone();
    let ended = home.pipe_with_limit("-n 150", "resize 9\nlogs\nput x 1\n", "");
    ended
        .code(1)
        .stderr(contains("line 1: this process may open 150 files and needs "))
        .stderr(ends_with("1 error\n").and(contains("state.json").not()))
        .stdout(contains("\nput x 1 = ok\n").and(contains("R5").not()));
    assert_eq!(home.state()["lessons"], progress);
}

#[test]
fn only_a_damaged_state_gets_the_advice_to_remove_it() {
    let home = Home::new();
    let file = home.0.path().join("epaxos-tui/state.json");
    // Not even root can read a folder as a file.
    fs::create_dir_all(&file).unwrap();
    home.pipe("put x 1\n", "").stderr(contains("cannot read").and(contains("remove").not()));
    fs::remove_dir(&file).unwrap();
    fs::write(&file, "{\"history\": [").unwrap();
    home.pipe("put x 1\n", "").stderr(contains("state.json is damaged; remove it to start again"));
}

#[test]
fn ascii_replaces_signs_and_escapes_the_users_text() {
    let input = "put x 'é\\\"→'\nget x\ncut R0 R1\noverview\nglossary header\nπ\n";
    for arguments in ["--ascii", "--ascii --plain"] {
        let ended = Home::new().pipe(input, arguments);
        let text = printed(&ended);
        assert!(text.is_ascii() && ended.get_output().stderr.is_ascii(), "{text}");
        assert!(text.contains(r#"get x = "\u{e9}\\\"\u{2192}""#), "{text}");
        let arrow = if arguments == "--ascii" { "<-" } else { "from" };
        assert!(text.contains(&format!("R1 {arrow} R0 PreAccept")), "{text}");
    }
}

#[test]
fn resume_says_if_no_run_was_typed() {
    let home = Home::new();
    home.pipe("put x 1\n", "").success();
    home.pipe("get x\n", "resume").success().stderr("");
    home.pipe("get x\n", "resume --typed").code(1).stderr(contains("no typed run is saved"));
}

#[test]
fn a_named_run_outlasts_all_others_and_opens_at_its_first_bookmark() {
    // On a busy machine, a timer may add steps to the 18 of two writes. Such a run is made again.
    let is_undisturbed = |text: &str| text.contains("Step 17: ") && !text.contains("Step 18: ");
    let lecture = "put x 1\nbookmark one\nput x 2\nwhat-if #10 drop\nbookmark two\nsave \"week 3\"\nsave talk.json\n";
    let (home, saved) = wait_for("a lecture without a timer", || {
        let home = Home::new();
        fs::create_dir(home.0.path().join("epaxos-tui")).unwrap();
        fs::write(home.0.path().join("epaxos-tui/config.toml"), "saved-runs = 1").unwrap();
        let saved = home.pipe(lecture, "");
        is_undisturbed(&printed(&saved)).then_some((home, saved))
    });
    saved.success().stdout(contains("resume \"week 3\" opens it"));
    home.pipe("put y 1\nsave \"week 3\"\n", "")
        .code(1)
        .stderr(contains("use save! \"week 3\" to replace it"));
    wait_for("a run without a timer", || {
        is_undisturbed(&printed(&home.pipe("put z 1\nput z 2\n", "").success())).then_some(())
    });

    let listed = printed(&home.pipe("", "resume --list").success());
    let rows: Vec<_> = listed.lines().skip(1).collect();
    assert!(
        rows[0].starts_with("week 3 ") && rows[0].ends_with("18 steps, 1 branch, 2 bookmarks"),
        "{listed}"
    );
    assert!(
        rows.len() == 2 && rows[1].starts_with("1 ") && rows[1].ends_with("18 steps, piped"),
        "{listed}"
    );
    home.command(program_path())
        .args(["resume", "week 3"])
        .write_stdin("logs\n")
        .assert()
        .success();
    home.pipe("get z\n", "resume 1").success().stdout(contains("get z = 2"));
    for arguments in [
        ["resume", "week 3"],
        ["replay", "week 3"],
        ["resume", "talk.json"],
        ["replay", "talk.json"],
    ] {
        let mut command = home.command(program_path());
        let shown = command.args(arguments).write_stdin("get x\nnext-bookmark\nget x\n").assert();
        shown
            .success()
            .stdout(contains("get x = 1").and(contains("2 of 2: two")).and(contains("get x = 2")));
    }
    home.pipe("", "replay talk.json --check")
        .success()
        .stdout(contains("every step of the saved run is possible"));
    home.pipe("", "resume week").code(1).stderr(contains("week is neither a saved run nor a file"));
    let saved = fs::read(home.0.path().join("talk.json")).unwrap();
    fs::write(home.0.path().join("cut.json"), &saved[..saved.len() / 2]).unwrap();
    home.pipe("", "replay cut.json").code(1).stderr(contains("cut.json: the saved run is damaged"));
}
