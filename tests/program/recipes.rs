//! Runs the shell recipes of the manual: the blocks that are marked `sh`.

use std::fs;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::path::Path;
use std::process::{Command, Output, Stdio};
use std::sync::mpsc;
use std::time::Duration;

use assert_cmd::assert::Assert;
use predicates::str::contains;
use rustix::process::{Pid, Signal, kill_process_group};
use tempfile::TempDir;

use crate::support::documents;
use crate::support::processes::search_path;
use epaxos_testkit::waiting::TIMEOUT;

/// Returns the commands of a procedure: the last block below its heading. Earlier ones set the scene.
pub fn procedure(page: &str, heading: &str) -> String {
    let document = documents::read(page);
    let blocks = documents::blocks(documents::section(&document, heading), "sh");
    (*blocks.last().expect(heading)).to_owned()
}

/// Runs a block of the documentation in an empty folder, and then ends the replicas that it has
/// started. The block uses fixed ports, so it runs in a network of its own if that is permitted.
pub fn run_documented(block: &str, folder: &Path) -> Output {
    run_within(2 * TIMEOUT, block, folder)
}

/// Like [`run_documented`]. After `limit`, it kills the shell and all that it has started.
fn run_within(limit: Duration, block: &str, folder: &Path) -> Output {
    fs::write(folder.join("block.sh"), block).expect("a file");
    let script = "trap 'kill $(jobs -p) 2> /dev/null || true; wait' EXIT; set -e; . ./block.sh";
    let isolated = "ip link set lo up && exec bash -c \"$0\"";
    let mut command = Command::new("unshare");
    command.args(["--map-root-user", "--net", "sh", "-c"]);
    let is_permitted =
        command.arg("ip link set lo up").output().is_ok_and(|it| it.status.success());
    let mut command = Command::new(if is_permitted { "unshare" } else { "bash" });
    if is_permitted {
        command.args(["--map-root-user", "--net", "sh", "-c", isolated, script]);
    } else {
        command.args(["-c", script]);
    }
    command.current_dir(folder).env("PATH", search_path());
    command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let shell = command.process_group(0).spawn().expect("a shell");
    let group = Pid::from_child(&shell);
    let (sender, ended) = mpsc::channel();
    std::thread::spawn(move || sender.send(shell.wait_with_output()));
    let output = ended.recv_timeout(limit).or_else(|_| {
        kill_process_group(group, Signal::KILL).ok();
        ended.recv_timeout(TIMEOUT)
    });
    // A recipe that has failed may leave processes that are no jobs of its shell.
    kill_process_group(group, Signal::KILL).ok();
    output.expect("the shell ends").expect("its output is readable")
}

#[test]
fn a_block_that_waits_forever_fails() {
    let folder = TempDir::new().unwrap();
    let block = "sleep 1000 & until false; do sleep 0.1; done";
    let output = run_within(Duration::from_millis(200), block, folder.path());
    assert_eq!(output.status.signal(), Some(Signal::KILL.as_raw()));
}

/// Stands in for other hosts: each has a folder, and an address on the loopback interface.
const OTHER_HOSTS: &str = r#"
export XDG_STATE_HOME=$PWD/state XDG_CONFIG_HOME=$PWD/settings
scp() { local host=${!#}; mkdir -p "${host%:}" && cp "${@:1:$#-1}" "${host%:}"; }
ssh() { (cd "$1" && bash -c "$2"); }
"#;

/// A reader follows one guide after the other in the folder of the source, with the same ports.
#[test]
#[ignore = "long"]
fn long_the_recipes_of_all_guides_run_in_order() {
    let folder = TempDir::new().unwrap();
    let tracked = include_str!("../../config.json");
    fs::write(folder.path().join("config.json"), tracked).unwrap();
    let mut script = vec![OTHER_HOSTS.to_owned()];
    for guide in documents::guides() {
        let page = documents::read(&guide);
        assert!(!page.contains("\n```\nepaxos-tui"), "{guide}: mark each recipe as sh or shell");
        script.push(format!("echo '== {guide}' >&2"));
        script.extend(
            documents::blocks(&page, "sh").iter().map(|block| block.replace("10.0.0.", "127.0.0.")),
        );
        // Each guide stops its replicas, and returns to the first folder.
        script.push("test -z \"$(jobs -p)\"; test -f block.sh".to_owned());
    }
    assert!(script.len() > 2 * documents::guides().len() + 30, "recipes are missing");
    let output = run_within(Duration::from_mins(5), &script.join("\n"), folder.path());
    Assert::new(output).success().stdout(contains("jobs/2\tready")).stdout(contains("epoch 4"));
    assert_eq!(fs::read_to_string(folder.path().join("config.json")).unwrap(), tracked);
}
