//! Other users and other hosts stay out, and a monitor leaves nothing behind.

use std::fs::{self, File, Permissions};
use std::io::Write;
use std::os::unix::fs::{MetadataExt, PermissionsExt, chown};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use assert_cmd::assert::OutputAssertExt;
use predicates::str::contains;
use rustix::process::{Signal, geteuid};

use crate::deployment::metrics_address;
use crate::support::process_cluster::ProcessCluster;
use crate::support::processes::{Process, config, program_path};
use epaxos_testkit::waiting::wait_for;

/// Returns a command that runs the program as a second user. Only root can, so others start a second process.
fn stranger(folder: &Path, line: &str) -> Command {
    set_mode(folder, 0o755);
    // The folders above the program may be closed to that user.
    let mut command = Command::new("/proc/self/fd/0");
    command.stdin(File::open(program_path()).unwrap()).current_dir(folder).args(line.split(' '));
    if geteuid().is_root() {
        command.uid(NOBODY).gid(NOBODY);
    }
    command
}

const NOBODY: u32 = 65534;

fn set_mode(path: &Path, mode: u32) {
    fs::set_permissions(path, Permissions::from_mode(mode)).unwrap();
}

/// Returns the addresses at which a process listens.
fn listening(process: &Process) -> Vec<String> {
    let descriptors = fs::read_dir(format!("/proc/{}/fd", process.child.id())).unwrap().flatten();
    let open: Vec<_> = descriptors.filter_map(|entry| fs::read_link(entry.path()).ok()).collect();
    let table = fs::read_to_string("/proc/net/tcp").unwrap();
    let rows = table.lines().map(|line| line.split_whitespace().collect::<Vec<_>>());
    let own =
        rows.filter(|row| row[3] == "0A" && open.contains(&format!("socket:[{}]", row[9]).into()));
    let port = |row: Vec<&str>| u16::from_str_radix(&row[1][9..], 16).unwrap();
    own.map(|row| format!("127.0.0.1:{}", port(row))).collect()
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
fn only_a_configuration_and_an_option_open_the_replicas_of_a_monitor_to_others() {
    // Without root, the stranger is a second process of the same user.
    let is_same_user = !geteuid().is_root();
    for (options, is_open) in [
        ("--replicas 3", false),
        ("--config config.json", is_same_user),
        ("--config config.json --insecure", true),
    ] {
        let cluster = ProcessCluster::stopped(3);
        let folder = cluster.folder.path();
        let mut command = Command::new(program_path());
        command.current_dir(folder).env("XDG_STATE_HOME", folder).args(options.split(' '));
        let mut monitor =
            Process::with_streams(command.stdin(Stdio::piped()).stdout(Stdio::piped()));
        writeln!(monitor.child.stdin.as_ref().unwrap(), "put x secret").unwrap();
        wait_for("an answer", || monitor.stdout().contains("put x secret = ok").then_some(()));

        // The table can skip a line while other tests open connections.
        let ports =
            wait_for("the ports", || Some(listening(&monitor)).filter(|ports| ports.len() == 3));
        set_mode(&config(folder, "found.json", &ports), 0o644);
        let timeout = if is_open { "1m" } else { "500ms" };
        let line = format!("propose --config found.json --timeout {timeout} get x");
        let read = stranger(folder, &line).output().unwrap();
        assert_eq!(String::from_utf8_lossy(&read.stdout).contains("secret"), is_open, "{read:?}");
        drop(monitor.child.stdin.take());
        assert!(monitor.wait_for_end().success());
    }
}

/// Whether a test can have a second user.
fn is_root() -> bool {
    let is_root = geteuid().is_root();
    if !is_root {
        eprintln!("not tested, because only root can be a second user");
    }
    is_root
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
fn a_replica_refuses_other_users_unless_it_is_insecure() {
    if !is_root() {
        return;
    }
    let cluster = ProcessCluster::start(3);
    let folder = cluster.folder.path();
    cluster.answer(0, &["put", "x", "secret"]);
    for line in ["propose list", "propose del x", "backup -", "status", "members"] {
        let refused = stranger(folder, line).output().unwrap();
        let said = String::from_utf8_lossy(&[refused.stdout, refused.stderr].concat()).into_owned();
        assert!(
            said.contains("serves only its own user and root") && !said.contains("secret"),
            "{line}: {said}"
        );
        assert_eq!(refused.status.code(), Some(1), "{line}");
    }
    assert!(cluster.answer(1, &["get", "x"]).contains("secret"));

    let open = ProcessCluster::start_with(3, &["--insecure"]);
    stranger(open.folder.path(), "propose put x 1").assert().success();
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
fn a_replica_of_another_user_serves_that_user_and_root() {
    let cluster = ProcessCluster::stopped(3);
    let folder = cluster.folder.path();
    let start = |id| {
        let mut command =
            stranger(folder, &format!("replica --id {id} --config config.json --in-memory"));
        Process::with_streams(command.stdout(Stdio::piped()).stderr(Stdio::piped()))
    };
    let _replicas = [0, 1, 2].map(start);
    stranger(folder, "propose --timeout 1m put x theirs").assert().success();
    assert!(cluster.answer(1, &["get", "x"]).contains("theirs"));
}

/// Returns a folder and all that it contains.
fn tree(path: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(path).into_iter().flatten().flatten();
    entries.flat_map(|entry| tree(&entry.path())).chain([path.to_owned()]).collect()
}

#[track_caller]
fn assert_private(folder: &Path) {
    for path in tree(folder) {
        let mode = fs::metadata(&path).unwrap().permissions().mode();
        assert_eq!(mode & 0o077, 0, "{} has the mode {mode:o}", path.display());
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
fn data_and_state_are_private_also_if_they_were_not() {
    let cluster = ProcessCluster::stopped(3);
    let folder = cluster.folder.path();
    let monitor = || {
        let mut monitor = cluster.command("--replicas 3 --data data");
        monitor.env("XDG_STATE_HOME", folder).write_stdin("put x secret\n").assert().success();
    };
    monitor();
    cluster.command("backup copy --data data").assert().success();
    cluster.command("restore copy --config config.json --id 0 --data restored").assert().success();
    for name in ["data", "restored", "epaxos-tui"] {
        assert_private(&folder.join(name));
    }

    for path in tree(&cluster.data()) {
        set_mode(&path, if path.is_dir() { 0o755 } else { 0o644 });
    }
    set_mode(&folder.join("epaxos-tui"), 0o755);
    stranger(folder, "data data").assert().success();
    monitor();
    assert_private(&cluster.data());
    assert_private(&folder.join("epaxos-tui"));
    if geteuid().is_root() {
        stranger(folder, "data data").assert().code(1).stderr(contains("Permission denied"));
    }
}

fn mode(path: &Path) -> u32 {
    fs::metadata(path).unwrap().permissions().mode() & 0o777
}

#[test]
fn the_outputs_of_an_attached_or_stored_cluster_are_private() {
    let cluster = ProcessCluster::start(3);
    let folder = cluster.folder.path();
    cluster.answer(0, &["put", "x", "secret"]);
    cluster.write_file("script", "get x\nsettle");
    let usual = mode(&folder.join("script"));
    for (name, start, expected) in [
        ("attached", "attach", 0o600),
        ("script", "run script --attach config.json", 0o600),
        ("stored", "--replicas 3 --data stored", 0o600),
        ("own", "--replicas 3", usual),
    ] {
        // Two of the files replace older ones.
        for old in ["trace", "dot"] {
            cluster.write_file(&format!("{name}.{old}"), "old");
        }
        let outputs = "--record N.recording --trace N.trace --export dot=N.dot --metrics N.metrics";
        let typed = "get x\nsave N.json\nexport html N.html\n";
        cluster
            .piped(&format!("{start} {}", outputs.replace('N', name)), &typed.replace('N', name))
            .success();
        cluster
            .piped(&format!("replay {name}.recording"), &format!("export svg {name}.svg\n"))
            .success();
        let typed: &[_] = if name == "script" { &[] } else { &["json", "html"] };
        for kind in ["recording", "trace", "dot", "svg"].iter().chain(typed) {
            assert_eq!(mode(&folder.join(format!("{name}.{kind}"))), expected, "{name}.{kind}");
        }
        assert_eq!(mode(&folder.join(format!("{name}.metrics"))), usual);
    }
    // The state folder keeps every run private, so there the content decides.
    for (start, expected) in [("--replicas 3", usual), ("--replicas 3 --data stored", 0o600)] {
        cluster.piped(start, "put y 1\n").success();
        cluster.piped("resume", &format!("export html resumed-{expected:o}.html\n")).success();
        assert_eq!(mode(&folder.join(format!("resumed-{expected:o}.html"))), expected);
        fs::remove_file(folder.join(format!("resumed-{expected:o}.html"))).unwrap();
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
fn the_replaced_file_of_a_colleague_keeps_its_owner() {
    if !is_root() {
        return;
    }
    let cluster = ProcessCluster::stopped(3);
    let folder = cluster.folder.path();
    let teacher = 4321;
    let shared = folder.join("shared");
    fs::create_dir(&shared).unwrap();
    set_mode(&shared, 0o777);
    let file = shared.join("marks.csv");
    fs::write(&file, "an old row\n".repeat(1000)).unwrap();
    chown(&file, Some(teacher), Some(NOBODY)).unwrap();
    set_mode(&file, 0o660);
    stranger(folder, "bench --virtual --delay 50ms --duration 1s --csv shared/marks.csv")
        .assert()
        .success();
    let now = fs::metadata(&file).unwrap();
    assert_eq!((now.uid(), now.gid(), mode(&file)), (teacher, NOBODY, 0o660));
    assert_eq!(cluster.read_file("shared/marks.csv").lines().count(), 2);
    assert_eq!(tree(&shared), [file, shared.clone()]);
}

#[test]
fn a_folder_with_other_files_keeps_its_mode() {
    let cluster = ProcessCluster::stopped(3);
    set_mode(cluster.folder.path(), 0o755);
    cluster.spawn("replica --id 0 --config config.json --data .").wait_for_line(" listens at ");
    assert_private(&cluster.folder.path().join("replica-0"));
    assert_eq!(fs::metadata(cluster.folder.path()).unwrap().permissions().mode() & 0o777, 0o755);
}

#[test]
#[ignore = "long"]
fn long_a_pause_and_faults_end_with_a_script_however_it_ends() {
    let cluster = ProcessCluster::start(3);
    let check_serves = || {
        for id in 0..3 {
            cluster.propose(id, &["put", "x", "1"]).unwrap();
        }
    };
    cluster.write_file("fails", "crash R1\nloss 100\npause\nrestart R2");
    cluster.command("run fails --attach config.json").assert().code(1).stderr(contains("line 4"));
    check_serves();
    let mut pipe = cluster.command("attach");
    pipe.env("XDG_STATE_HOME", cluster.folder.path())
        .write_stdin("crash R0\nhold\n")
        .assert()
        .success();
    check_serves();
    cluster.write_file("waits", "pause\nsleep 10m");
    let mut script = cluster.spawn("run waits --attach config.json");
    wait_for("the pause", || cluster.command("status").ok().is_err().then_some(()));
    script.signal(Signal::INT);
    script.wait_for_end();
    check_serves();
}

#[test]
#[ignore = "long"]
fn long_a_pause_ends_while_its_monitor_is_stopped() {
    let cluster = ProcessCluster::start(3);
    cluster.write_file("waits", "pause\nsleep 10m");
    let script = cluster.spawn("run waits --attach config.json");
    wait_for("the pause", || cluster.command("status").ok().is_err().then_some(()));
    script.signal(Signal::STOP);
    cluster.command("propose --timeout 2m put x 1").assert().success();
}

#[test]
fn the_metrics_of_a_loopback_replica_stay_on_loopback() {
    let cluster = ProcessCluster::stopped(3);
    let replica = cluster.spawn("replica --id 0 --config config.json --metrics-listen 0");
    assert!(metrics_address(&replica).starts_with("127.0.0.1:"), "{}", replica.stderr());
}
