//! The procedures of the manual, as they are written.

use assert_cmd::assert::Assert;
use predicates::prelude::PredicateBooleanExt;
use predicates::str::contains;

use super::Changing;
use crate::recipes::{self, run_documented};

fn procedure(heading: &str) -> String {
    recipes::procedure("operate/membership.md", heading)
}

/// Starts three replicas in a shell, and runs these commands after it.
fn follow(cluster: &Changing, commands: &[&str]) -> Assert {
    let start = "for id in 0 1 2; do epaxos-tui replica --id $id --config config.json --data data & done\n\
                 for id in 0 1 2; do until epaxos-tui propose --at $id put x kept; do sleep 0.1; done; done";
    let block = format!("{start}\n{}", commands.join("\n"));
    Assert::new(run_documented(&block, cluster.hosts.folder.path())).success()
}

const STOP_R2: &str = "kill $!; wait $!";

const READ_AT_R2: &str = "epaxos-tui propose --at R2 --timeout 2m list";

#[test]
fn a_lost_disk_is_replaced() {
    let steps = [STOP_R2, "rm -r data/replica-2", &procedure("## Replace a lost disk"), READ_AT_R2];
    follow(&Changing::stopped(), &steps).stdout(contains("epoch 1").and(contains("x\tkept")));
}

#[test]
fn a_replica_is_moved() {
    let cluster = Changing::stopped();
    cluster.configure("new.json", &[0, 1, 5]);
    let moved = follow(&cluster, &[STOP_R2, &procedure("## Move a replica"), READ_AT_R2]);
    moved.stdout(contains(cluster.address(5)).and(contains("x\tkept")));
}

#[test]
fn a_cluster_grows_and_shrinks() {
    let cluster = Changing::stopped();
    cluster.configure("three.json", &[0, 1, 2]);
    let write = "epaxos-tui propose --at R4 --timeout 2m cas x kept changed";
    let steps = [&procedure("## Grow"), write, &procedure("## Shrink"), READ_AT_R2];
    follow(&cluster, &steps).stdout(contains("epoch 2").and(contains("x\tchanged")));
}

#[test]
#[ignore = "long"]
fn long_with_tls_only_an_operator_changes_the_members() {
    let cluster = Changing::stopped();
    let block = r#"
        as() { epaxos-tui "${@:2}" --tls-ca certs/ca.pem --tls-cert certs/$1.pem --tls-key certs/$1.key; }
        start() {
            epaxos-tui replica --id "$@" --tls-ca certs/ca.pem --tls-cert certs/replica-$1.pem --tls-key certs/replica-$1.key &
        }
        epaxos-tui certs certs --config config.json
        for id in 0 1 2; do start $id --config config.json; done
        as client propose --timeout 2m put x kept
        for id in 3 4; do epaxos-tui certs certs --config five.json --id $id; done
        epaxos-tui certs certs --config five.json --id 4 --renew
        for id in 3 4; do start $id --config five.json --join; done
        for other in client replica-0; do as $other members apply five.json && exit 1; done
        as client members
        as operator members apply five.json
        as client propose --at R4 --timeout 2m list
        printf 'resize 3\nsettle\n' > shrink
        as client run shrink --attach five.json && exit 1
        as operator run shrink --attach five.json
        until as client members | grep '^epoch 2'; do sleep 0.1; done"#;
    Assert::new(run_documented(block, cluster.hosts.folder.path()))
        .success()
        .stderr(contains("a change needs the certificate of an operator").count(2))
        .stdout(
            contains("epoch 0")
                .and(contains("epoch 1"))
                .and(contains("epoch 2"))
                .and(contains("x\tkept")),
        );
}
