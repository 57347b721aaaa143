//! Mistakes of an operator around a change: wrong configurations, and copied folders.

use std::process::Command;

use predicates::str::contains;

use super::Changing;
use epaxos_testkit::waiting::wait_for;
use rustix::process::Signal;

impl Changing {
    fn grown() -> Self {
        let mut cluster = Self::start();
        (3..5).for_each(|id| cluster.launch(id, id, "five.json", "--join"));
        cluster.run("members apply five.json").success();
        cluster
    }

    fn replace(&mut self, id: usize) {
        self.lose_disk(id);
        self.launch(id, id, "config.json", "--join");
        self.run(&format!("members replace {id}")).success();
    }
}

#[test]
#[ignore = "long"]
fn long_empty_founders_with_the_first_configuration_stop_when_they_meet_the_grown_cluster() {
    let mut cluster = Changing::grown();
    cluster.check_store(2);
    cluster.hosts.kill_all();
    for id in 0..2 {
        cluster.lose_disk(id);
        cluster.launch(id, id, "config.json", "");
    }
    cluster.wait_for_page(0, "/readyz", 503, "R0 waits for R2: ");
    (2..5).for_each(|id| cluster.launch(id, id, "five.json", ""));
    (0..2)
        .for_each(|id| cluster.wait_for_page(id, "/readyz", 503, "lacks the data of its cluster"));
    cluster.run("propose --timeout 100s list").success().stdout("x\tkept\n");
    cluster.replace(0);
    cluster.check_store(0);
}

#[test]
#[ignore = "long"]
fn long_a_copy_takes_no_part_beside_its_original() {
    for has_changed in [false, true] {
        let mut cluster = Changing::start();
        if has_changed {
            cluster.replace(0);
        }
        (0..3).for_each(|id| {
            cluster.wait_for_page(id, "/metrics", 200, "epaxos_connected_peers 2\n");
        });
        cluster.hosts.signal(2, Signal::STOP);
        let copied = Command::new("cp").arg("-r").args([cluster.disk(2), cluster.disk(5)]).status();
        assert!(copied.unwrap().success());
        cluster.hosts.signal(2, Signal::CONT);
        cluster.configure("new.json", &[0, 1, 5]);
        cluster.launch(5, 2, "new.json", "");
        let reason = if has_changed { "a copy of the same data directory" } else { "to move it" };
        cluster.wait_for_page(5, "/readyz", 503, reason);
        cluster
            .run("members apply new.json --timeout 1s")
            .code(1)
            .stderr(contains("R2 still runs at"));
        cluster.check_store(2);
    }
}

#[test]
#[ignore = "long"]
fn long_apply_changes_only_the_cluster_of_its_configuration() {
    let (meant, other) = (Changing::start(), Changing::grown());
    let mut apply = meant.hosts.command("members --config config.json --timeout 1s apply");
    apply.arg(&other.hosts.config).assert().code(1).stderr(contains("belongs to another cluster"));
    other.run("members").success().stdout(contains("epoch 1"));
}

#[test]
#[ignore = "long"]
fn long_tools_avoid_a_stranger_at_the_address_of_a_member() {
    let mut cluster = Changing::start();
    cluster.replace(2);
    cluster.lose_disk(0);
    cluster.configure("other.json", &[0, 5, 6]);
    cluster.launch(0, 0, "other.json", "");
    cluster.launch(5, 1, "other.json", "");
    cluster.launch(6, 2, "other.json", "");
    cluster.wait_for_page(0, "/readyz", 200, "ok");
    cluster.run("status").failure().stdout(contains("it has the data of another cluster"));
    let backup = wait_for("a backup", || cluster.hosts.command("backup copy").ok().ok());
    assert_cmd::assert::Assert::new(backup)
        .stdout(contains(", 1 key"))
        .stderr(contains("skipped R0"));
    cluster.run("propose --at 0 watch").code(1).stderr(contains("R0 is not a member"));
}

#[test]
fn a_second_replacement_needs_its_new_replica() {
    let mut cluster = Changing::start();
    cluster.replace(2);
    cluster.run("members replace 2").success().stderr(contains("nothing to change"));
    cluster.configure("new.json", &[0, 1, 5]);
    let early = cluster.run("members replace 2 --config new.json --timeout 1s");
    early.code(1).stderr(contains("R2 is not an empty replica"));
}
