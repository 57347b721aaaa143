//! Changes that must not begin, and data that must not return.

use std::process::Command;

use epaxos_protocol::terms::epoch::ChangeRequest;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::message::MessageKind;
use epaxos_server::net::client::members::{MembersError, change};
use predicates::str::contains;

use super::Changing;
use epaxos_testkit::waiting::wait_for;

impl Changing {
    fn check_refusal(&self, change: &str, reason: &str) {
        self.run(&format!("members {change} --timeout 1s")).code(1).stderr(contains(reason));
    }
}

#[test]
#[ignore = "long"]
fn long_a_change_that_could_not_finish_is_refused_with_the_reason() {
    let mut cluster = Changing::start();
    cluster.check_refusal("replace R1", "R1 is not an empty replica that waits to join");
    cluster.check_refusal("replace R4", "has 3 members and no R4");
    cluster.check_refusal("apply five.json", "R3 is not an empty replica that waits to join");

    cluster.configure("other.json", &[3, 4, 5]);
    cluster.launch(5, 2, "other.json", "--join");
    cluster.configure("wrong.json", &[0, 1, 5]);
    cluster.check_refusal("apply wrong.json", "waits to join another cluster");

    let (at, members) = (cluster.address(0), cluster.state(0, 0).unwrap().members());
    let ask = |epoch, endpoint: &str| {
        let mut request = ChangeRequest { epoch, members: members.clone() };
        request.members[1].endpoint = endpoint.to_owned();
        cluster.runtime.block_on(change(&at, ReplicaId(0), None, &request)).unwrap_err()
    };
    assert!(matches!(ask(7, ""), MembersError::Overtaken(_)));
    assert!(ask(0, "no address").to_string().contains("is not an address"));
    assert!(ask(0, &at).to_string().contains("R0 and R1 have the same endpoint"));

    cluster.lose_disk(2);
    cluster.launch(2, 2, "config.json", "--join");
    cluster.hosts.kill(1);
    cluster.check_refusal("replace R2", "needs 2 working replicas");
    assert_eq!(cluster.state(0, 0).unwrap().membership.seal, None);
    cluster.hosts.kill(0);
    cluster.run("members").code(1).stderr(contains("no member has answered"));
}

#[test]
#[ignore = "long"]
fn long_the_loser_of_two_changes_names_the_winner() {
    let mut cluster = Changing::start();
    cluster.hold(3, &[MessageKind::CloseReply]);
    for (file, port) in [("one.json", 5), ("other.json", 6)] {
        cluster.configure(file, &[0, 1, port]);
        cluster.launch(port, 2, file, "--join");
    }
    cluster.check_refusal("apply one.json", "the change has not finished within 1s");
    wait_for("a vote", || cluster.state(1, 1)?.membership.seal.as_ref()?.vote.clone());
    let mut loser = cluster.in_background("members apply other.json");
    loser.wait_for_line("R1 voted");
    cluster.hold(3, &[]);
    assert_eq!(loser.wait_for_end().code(), Some(1));
    loser.wait_for_line("a concurrent change has won: epoch 1");
    loser.wait_for_line(&cluster.address(5));
    cluster.run("members apply one.json").success().stdout(contains("epoch 1"));
}

#[test]
fn a_copy_from_before_the_admission_is_an_old_copy() {
    let mut cluster = Changing::start();
    cluster.lose_disk(2);
    cluster.launch(2, 2, "config.json", "--join");
    let copied = Command::new("cp").arg("-r").args([cluster.disk(2), cluster.disk(5)]).status();
    assert!(copied.unwrap().success());
    cluster.run("members replace R2").success();
    for id in 0..2 {
        wait_for("all know the start", || {
            (cluster.state(id, id)?.membership.started.len() == 3).then_some(())
        });
    }
    cluster.hosts.kill(2);
    cluster.launch(5, 2, "config.json", "");
    cluster.wait_for_page(
        5,
        "/readyz",
        503,
        "knows that it has started epoch 1, and the copy has not",
    );
    cluster.hosts.kill(5);
    cluster.launch(2, 2, "config.json", "");
    cluster.check_store(2);
}
