//! Changes of the members and of their addresses, with one fault each.

use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::message::MessageKind;
use tokio::time::sleep;

use crate::cluster::{Machine, Origin, default_options};
use crate::log;
use crate::network::OUTSIDE;
use crate::operator::status;
use crate::scene::{millis, play, within};
use epaxos_testkit::faulty_disk::Image;

#[test]
fn all_members_follow_new_addresses_after_a_change() {
    play(default_options(3), async |scene| {
        scene.put(0, "key", "1").await;
        let third = scene.migrate(2).await;
        for host in scene.relocate([0, 1, third]).await {
            assert_eq!(within(3000, scene.get(host, "key")).await.unwrap(), "1");
        }
        let order = scene.apply();
        assert_eq!(scene.succeed(order).await, 2);
    });
}

#[test]
#[ignore = "long"]
fn long_the_replaced_member_helps_to_finish_its_epoch() {
    use MessageKind::{Close, Closed, Seal};
    for (kind, victim) in [Seal, Close, Closed].into_iter().flat_map(|it| [(it, 0), (it, 1)]) {
        play(default_options(3), async |scene| {
            let joiner = scene.add_joiner(2);
            // The instances of the victim stay open for a while.
            scene.set_delay(victim, 2, millis(20));
            scene.network.change(1 - victim, victim, |route| route.delay = millis(20));
            let _writers = [0, 1, 2].map(|host| scene.keep_writing(host, "key"));
            let (message, _order) = (scene.next(kind), scene.replace(2));
            message.await;
            sleep(millis(3)).await;
            scene.kill(victim).await;
            for host in [1 - victim, joiner] {
                within(10_000, scene.put(host, "other", "1")).await;
            }
        });
    }
}

#[test]
fn a_moved_member_helps_to_decide_its_move_even_if_it_moves_again() {
    for moves_again in [false, true] {
        play(default_options(3), async |scene| {
            let [mut moved] = scene.relocate([2]).await;
            let (seal, _order) = (scene.next(MessageKind::Seal), scene.apply());
            seal.await;
            sleep(millis(1)).await;
            scene.kill(0).await;
            if moves_again {
                [moved] = scene.relocate([moved]).await;
            }
            for host in [1, moved] {
                within(10_000, scene.put(host, "key", "1")).await;
            }
        });
    }
}

#[test]
fn a_new_member_can_move_before_it_has_started() {
    play(default_options(3), async |scene| {
        scene.put(0, "key", "1").await;
        scene.kill(2).await;
        let joiner = scene.add_joiner(2);
        let (seal, order) = (scene.next(MessageKind::Seal), scene.replace(2));
        seal.await;
        order.process.kill();
        let [moved] = scene.relocate([joiner]).await;
        sleep(millis(1000)).await;
        let order = scene.apply();
        assert_eq!(scene.succeed(order).await, 2);
        assert_eq!(within(1000, scene.get(moved, "key")).await.unwrap(), "1");
    });
}

#[test]
fn apply_moves_a_member_that_no_peer_has_rejected_yet() {
    for host in 0..3 {
        play(default_options(3), async |scene| {
            let [moved] = scene.relocate([host]).await;
            (0..3).for_each(|peer| scene.set_delay(moved, peer, millis(20)));
            let order = scene.apply();
            assert_eq!(scene.succeed(order).await, 1);
        });
    }
}

#[test]
#[ignore = "long"]
fn long_two_founders_that_have_moved_together_wait_for_their_operator() {
    play(default_options(5), async |scene| {
        let moved = scene.relocate([0, 1]).await;
        sleep(millis(10_000)).await;
        let order = scene.apply();
        assert_eq!(scene.succeed(order).await, 1);
        within(1000, scene.put(moved[1], "key", "1")).await;
    });
}

#[test]
#[ignore = "long"]
fn long_a_move_with_an_old_copy_fails_and_says_why() {
    for pause in [0, 1000] {
        play(default_options(3), async |scene| {
            scene.put(2, "key", "1").await;
            let copy = scene.machines[&2].image();
            for _ in 0..2000 {
                scene.put(2, "key", "2").await;
            }
            scene.kill(2).await;
            scene.machine(2).restore(copy);
            let [moved] = scene.relocate([2]).await;
            sleep(millis(pause)).await;
            let old_copy = "R2 has a stale copy of its data";
            assert!(scene.apply().exit().await.unwrap_err().contains(old_copy));
            assert!(scene.trouble(moved).await.contains(old_copy));
            assert!(log::count(moved, old_copy) > 0);
            let members = scene.client.run(status(scene.config.clone())).await;
            assert!(members[2].1.as_ref().unwrap().contains(old_copy));
            assert_eq!(within(1000, scene.get(0, "key")).await.unwrap(), "2");
        });
    }
}

#[test]
fn replace_admits_the_configured_replica_once() {
    for pause in [0, 10, 1000] {
        play(default_options(3), async |scene| {
            scene.migrate(1).await;
            scene.kill(2).await;
            let empty = Machine::new(ReplicaId(2), Origin::Joiner, &scene.config, Image::default());
            scene.install(2, empty);
            sleep(millis(pause)).await;
            let joiner = scene.add_joiner(2);
            let order = scene.replace(2);
            assert_eq!(scene.succeed(order).await, 2);
            within(1000, scene.put(joiner, "key", "1")).await;
        });
    }
}

#[test]
fn a_waiting_replace_does_not_undo_the_same_command_of_another_operator() {
    play(default_options(3), async |scene| {
        let second = scene.migrate(1).await;
        scene.kill(second).await;
        scene.kill(2).await;
        let empty = Machine::new(ReplicaId(2), Origin::Joiner, &scene.config, Image::default());
        scene.install(2, empty);
        scene.add_joiner(2);
        let waiting = scene.replace(2);
        sleep(millis(1000)).await;
        waiting.process.freeze();
        scene.restart(second);
        let quick = scene.replace(2);
        assert_eq!(scene.succeed(quick).await, 2);
        waiting.process.thaw();
        assert_eq!(scene.succeed(waiting).await, 2);
    });
}

#[test]
#[ignore = "long"]
fn long_a_lost_report_of_the_start_is_repeated() {
    play(default_options(3), async |scene| {
        // The link stays cut for longer than R0 asks who has started.
        let (reply, joiner) = (scene.next(MessageKind::CloseReply), scene.add_joiner(2));
        let _order = scene.replace(2);
        reply.await;
        scene.set_cut(joiner, 0, true);
        sleep(millis(30_000)).await;
        assert_eq!(log::count(joiner, "is in epoch 1"), 1);
        scene.kill(1).await;
        sleep(millis(200_000)).await;
        scene.set_cut(joiner, 0, false);
        sleep(millis(10_000)).await;
        assert_eq!(scene.trouble(0).await, "");
    });
}

#[test]
fn an_outdated_configuration_does_not_lead_to_the_folder_that_a_move_has_left_behind() {
    // The configuration may also have an earlier port of R0 itself.
    for own in ["h0:7000", "h0:6000"] {
        play(default_options(3), async |scene| {
            let mut outdated = scene.config.clone();
            let left =
                Machine::new(ReplicaId(2), Origin::Copy, &outdated, scene.machines[&2].image());
            let [moved] = scene.relocate([2]).await;
            scene.cut(1, 2);
            scene.cut(moved, 2);
            let (seal, _order) = (scene.next(MessageKind::Seal), scene.apply());
            seal.await;
            scene.cut(0, moved);
            sleep(millis(100)).await;
            scene.cut(0, 1);
            scene.kill(0).await;
            own.clone_into(&mut outdated[0]);
            scene.restart_with(0, outdated);
            scene.install(2, left);
            sleep(millis(10_000)).await;
            // R0 says so again after its restart.
            assert_eq!([0, 2].map(|host| log::count(host, "is in epoch 1")), [2, 0]);
            assert!(scene.trouble(0).await.contains("R0 reaches 0 other replicas"));
        });
    }
}

#[test]
fn a_member_that_has_missed_a_change_follows_the_others_to_new_addresses() {
    play(default_options(3), async |scene| {
        let third = scene.add_joiner(2);
        let (seal, order) = (scene.next(MessageKind::Seal), scene.replace(2));
        seal.await;
        scene.kill(1).await;
        scene.succeed(order).await;
        scene.put(0, "key", "1").await;
        let [first, second, third] = scene.relocate([0, 1, third]).await;
        scene.kill(third).await;
        for host in [first, second] {
            assert_eq!(within(10_000, scene.get(host, "key")).await.unwrap(), "1");
        }
    });
}

#[test]
#[ignore = "long"]
fn long_a_moved_member_is_found_while_its_messages_keep_arriving() {
    play(default_options(3), async |scene| {
        let second = scene.migrate(1).await;
        scene.kill(second).await;
        let [moved] = scene.relocate([2]).await;
        scene.set_cut(0, moved, true);
        scene.kill(0).await;
        scene.machine(0).config = scene.config.clone();
        scene.restart(0);
        let mut puts = Vec::new();
        for number in 0..600 {
            if number == 400 {
                scene.set_cut(0, moved, false);
            }
            puts.push(scene.put(moved, &format!("key-{number}"), "1"));
            sleep(millis(20)).await;
        }
        assert_eq!(log::count(0, "R0 finds R2"), 1);
        within(5000, futures::future::join_all(puts)).await;
    });
}

#[test]
fn apply_does_not_succeed_on_the_word_of_a_minority() {
    play(default_options(3), async |scene| {
        (1..3).for_each(|host| scene.set_cut(OUTSIDE, host, true));
        assert!(scene.apply().exit().await.unwrap_err().starts_with("no majority has answered"));
    });
}

#[test]
fn a_member_that_has_joined_learns_that_it_is_replaced_although_no_link_reaches_it() {
    play(default_options(3), async |scene| {
        // Its streams are from the time when it joined.
        let old = scene.migrate(2).await;
        let (_, watch) = scene.watch(old);
        (0..2).for_each(|host| scene.set_cut(host, old, true));
        scene.migrate(2).await;
        within(15_000, watch).await;
        assert!(scene.trouble(old).await.contains("R2 is no longer a member"));
    });
}
