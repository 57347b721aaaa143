//! A command is right, or fails and names the cause.

use std::fs;
use std::io::Write;
use std::sync::atomic::{AtomicBool, Ordering};

use portable_pty::CommandBuilder;
use predicates::prelude::*;
use predicates::str::contains;
use serde_json::Value;

use crate::support::process_cluster::ProcessCluster;
use crate::support::processes::program_path;
use crate::support::terminal::Terminal;

impl ProcessCluster {
    fn on_screen(&self, arguments: &[&str]) -> Terminal {
        let mut command = CommandBuilder::new(program_path());
        command.cwd(self.folder.path());
        command.args([&["--replicas", "3"], arguments].concat());
        let terminal = Terminal::start(command, 120, 40);
        terminal.wait("Overview");
        terminal
    }
}

#[test]
fn a_transaction_with_an_omitted_read_fails() {
    let cluster = ProcessCluster::start(3);
    let job = "j".repeat(2000);
    cluster.answer(0, &["put", "job", &job]);
    let take = "propose --as ann#1 txn get job and del job";
    cluster.command(take).assert().success().stdout(contains(job));
    cluster.command(take).assert().code(1).stderr(contains("lacks the value of \"job\""));
}

#[test]
#[ignore = "long"]
fn long_a_list_of_many_pages_shows_one_moment() {
    let cluster = ProcessCluster::start(3);
    for hundred in 0..40 {
        let puts: Vec<_> = (0..100).map(|key| format!("put m{hundred}-{key} 0")).collect();
        cluster.command(&format!("propose txn {}", puts.join(" and "))).assert().success();
    }
    let transfer = |share: u32| {
        let line = format!("propose --at 1 txn put a {share} and put z {}", 100 - share);
        cluster.command(&line).assert().success();
    };
    transfer(0);
    let is_done = AtomicBool::new(false);
    let lists: Vec<_> = std::thread::scope(|scope| {
        scope.spawn(|| {
            while !is_done.load(Ordering::Relaxed) {
                (0..10).for_each(transfer);
            }
        });
        let lists = (0..20).map(|_| cluster.command("propose list").output()).collect();
        is_done.store(true, Ordering::Relaxed);
        lists
    });
    for list in lists {
        let text = String::from_utf8(list.unwrap().stdout).unwrap();
        let values =
            text.lines().map(|line| line.split_once('\t').unwrap().1.parse::<u32>().unwrap());
        assert_eq!((values.sum::<u32>(), text.lines().count()), (100, 4002));
    }
}

#[test]
fn a_script_on_a_lasting_store_waits_for_its_answers_and_needs_them() {
    let cluster = ProcessCluster::start(3);
    for target in ["--attach config.json", "--replicas 3 --data own"] {
        let run = |script| cluster.piped(&format!("run - {target}"), script);
        run("delay 50ms\nput x 1\n").success().stdout(contains("reply")).stderr("");
        run("pause\nput y 1\n").code(1).stderr(contains("1 proposal got no answer (put y 1)"));
        run("hold kind=PreAccept\nput z 1\ncrash R0\nsettle\n")
            .code(1)
            .stderr(contains("(put z 1)"));
    }
}

#[test]
fn a_trace_after_a_stored_state_is_undecided() {
    let cluster = ProcessCluster::stopped(3);
    let run = |script| cluster.piped("run - --replicas 3 --data own --json", script).success();
    run("put x 1\nsettle\n");
    let trace = String::from_utf8(run("get x\nsettle\n").get_output().stdout.clone()).unwrap();
    let undecided = contains("?    answers          undecided").and(contains("ok ").not());
    cluster.piped("check -", &trace).code(3).stdout(undecided);
    cluster.piped("check - --json", &trace).code(3).stdout(contains("\"properties\":[],"));
}

#[test]
fn an_unreadable_file_gets_its_real_cause() {
    let cluster = ProcessCluster::stopped(3);
    let mut packed = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    packed.write_all(b"{:process 0 :type :invoke :f :read}").unwrap();
    fs::write(cluster.folder.path().join("packed"), packed.finish().unwrap()).unwrap();
    cluster.write_file("empty", "\n");
    cluster.write_file("settings", "\nmouse\u{a0}= false\n");
    cluster.write_file("curly", "{“Replicas”: []}");
    for (line, cause) in [
        ("check packed", "it is compressed with gzip; unpack it with gunzip"),
        ("run packed", "it is compressed with gzip"),
        ("check empty", "it is empty"),
        ("--config-file settings", "line 2: column 6 is a no-break space (U+00A0)"),
        ("status --config curly", "line 1: column 2 is a curly quotation mark"),
    ] {
        cluster.command(line).assert().failure().stderr(contains(cause));
    }
}

#[test]
fn a_file_gets_no_name_of_another_format() {
    let cluster = ProcessCluster::stopped(3);
    for (line, advice) in [
        ("--export space-time=slide.png", "would be SVG, not PNG; name the file slide.svg"),
        ("--export dot=graph.SVG", "name the file graph.dot"),
        ("check trace --plot calls.pdf", "name the file calls.svg"),
        ("learn --check inbox --csv marks.xlsx", "name the file marks.csv"),
    ] {
        cluster.command(line).assert().code(2).stderr(contains(advice));
    }
    let mut terminal = cluster.on_screen(&[]);
    terminal.keys("export space-time slide.png\r");
    terminal.wait("name the file slide.svg");
}

#[test]
fn quit_finishes_an_export_or_fails() {
    let cluster = ProcessCluster::stopped(3);
    for (file, status) in [("run.html", 0), ("absent/run.html", 1)] {
        let mut terminal = cluster.on_screen(&[]);
        terminal.keys("put x 1\r");
        terminal.wait("put x 1 = ok");
        // In a paste, no frame comes between the two.
        terminal.keys(&format!("\x1b[200~export html {file}\nquit\n\x1b[201~"));
        assert_eq!(terminal.status(), status, "{}", terminal.contents());
        terminal.wait(file);
    }
    assert!(cluster.read_file("run.html").ends_with("</html>\n"));
}

#[test]
fn the_counters_are_those_of_the_branch_in_which_the_input_ends() {
    let cluster = ProcessCluster::stopped(3);
    let input = "branch other\nput x 1\nput y 1\nsettle\n";
    cluster.piped("--replicas 3 --metrics m.json --export csv=m.csv", input).success();
    let metrics: Value = serde_json::from_str(&cluster.read_file("m.json")).unwrap();
    assert_eq!(metrics["total"]["proposals"], 2);
    assert!(cluster.read_file("m.csv").contains("proposals,2,0,0,2\n"));
    cluster.piped("--trace t.jsonl", input).code(1).stderr(contains("have only main"));
    cluster.piped("--trace t.jsonl", &format!("{input}switch main\n")).success();
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /dev/full")]
fn a_full_disk_shows_at_once() {
    let cluster = ProcessCluster::stopped(3);
    let cause = "cannot write /dev/full: No space left";
    for line in ["--record /dev/full", "run - --trace /dev/full"] {
        cluster.piped(line, "put x 1\nsleep 1h\n").code(1).stderr(contains(cause));
    }
    let mut terminal = cluster.on_screen(&["--record", "/dev/full"]);
    terminal.keys("put x 1\r");
    terminal.wait(cause);
}

#[test]
fn a_write_error_stays_on_the_screen_and_takes_no_key() {
    for option in ["--record", "--record-screen"] {
        let folder = tempfile::tempdir().unwrap();
        // The header of the file fits, and little more.
        let line = format!("trap '' XFSZ; ulimit -f 1; exec \"$0\" --replicas 3 {option} out");
        let mut command = CommandBuilder::new("sh");
        command.cwd(folder.path());
        command.args(["-c", &line, program_path()]);
        let mut terminal = Terminal::start(command, 80, 24);
        terminal.wait("Overview");
        terminal.keys("put x 1\r");
        terminal.wait("File too large");
        terminal.keys("get x\r");
        terminal.wait_until("the answer and the error", |screen| {
            ["get x = 1", "File too large"].iter().all(|text| screen.contents().contains(text))
        });
    }
}

#[test]
fn a_run_that_the_state_folder_cannot_take_is_a_failure() {
    let cluster = ProcessCluster::stopped(3);
    let mut limited = assert_cmd::Command::new("sh");
    limited.args(["-c", "trap '' XFSZ; ulimit -f 0; exec \"$0\"", program_path()]);
    limited.env("XDG_STATE_HOME", cluster.folder.path()).write_stdin("put x 1\n");
    limited.assert().code(1).stdout(contains("put x 1 = ok")).stderr(contains("cannot save to"));
}

#[test]
fn a_burst_leaves_out_a_replica_that_is_down() {
    let cluster = ProcessCluster::stopped(3);
    cluster.piped("run - --metrics m.json", "crash R4\npause\nburst 20\n").success();
    let metrics: Value = serde_json::from_str(&cluster.read_file("m.json")).unwrap();
    assert_eq!(metrics["total"]["proposals"], 20);
}
