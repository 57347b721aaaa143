//! Descriptions of the faults of links and replicas.

use std::collections::BTreeSet;

use crate::model::context::Context;
use crate::model::faults::is_faulty;
use crate::widgets::draw::reason;
use epaxos_observe::network::filter::Filter;
use epaxos_observe::network::links::{Delay, LinkId};
use epaxos_observe::text::count::counted;
use epaxos_protocol::terms::id::ReplicaId;

/// Returns the number of faulty links and of replicas that are down.
pub(crate) fn in_short(cx: &Context) -> String {
    let replicas = cx.replicas();
    let links =
        LinkId::all(replicas).filter(|link| is_faulty(&cx.view().conditions, *link)).count();
    let down = cx.view().replicas.iter().filter(|replica| !replica.up).count();
    match (links, down) {
        (0, 0) => "no faults".to_owned(),
        (links, 0) => format!("{} faulty", counted(links, "link")),
        (0, down) => format!("{} down", counted(down, "replica")),
        (links, down) => {
            format!("{} faulty, {} down", counted(links, "link"), counted(down, "replica"))
        }
    }
}

/// Describes the selected link, or the replica if both ends are equal.
pub(crate) fn selected(link: LinkId, cx: &Context) -> String {
    if link.from == link.to {
        return replica(cx, link.from);
    }
    let waiting = cx.derived.held.on(link);
    let waiting = (waiting > 0).then(|| format!("{} held", counted(waiting, "message")));
    let down = [link.from, link.to].into_iter().filter(|id| !cx.view().replica(*id).up);
    let down = down.map(|id| format!("{id} is down"));
    let facts = std::iter::once(of_link(cx, link)).chain(waiting).chain(down);
    format!("{link}: {}.", facts.collect::<Vec<_>>().join("; "))
}

fn of_link(cx: &Context, link: LinkId) -> String {
    let conditions = &cx.view().conditions;
    let cut = conditions.cuts.contains(&link).then(|| "cut".to_owned());
    let lost = Some(conditions.loss.of(link)).filter(|lost| *lost > 0);
    let duplicated = Some(conditions.duplicates.of(link)).filter(|duplicated| *duplicated > 0);
    let late = Some(conditions.link_delays.of(link)).filter(|late| !late.is_none());
    let faults = [
        cut,
        lost.map(|lost| format!("loses {lost}%")),
        late.map(|late| format!("takes {}", longer(late))),
        duplicated.map(|duplicated| format!("duplicates {duplicated}%")),
    ];
    let faults: Vec<String> = faults.into_iter().flatten().collect();
    if faults.is_empty() { "no faults".to_owned() } else { faults.join(", ") }
}

fn replica(cx: &Context, id: ReplicaId) -> String {
    let replica = cx.view().replica(id);
    if !replica.up {
        return format!("{}.", reason::down(cx.view(), id));
    }
    let timer = match replica.timer {
        Some((_, timer)) => format!("next timer {timer}"),
        None if cx.view().config.external => "its timers are unknown".to_owned(),
        None => "no timer".to_owned(),
    };
    let held = match cx.derived.held.to(id) {
        0 => String::new(),
        inbox => format!("; {} to it", counted(inbox, "held message")),
    };
    let state = cx.view().member_state(id).map(|it| format!(" and {it}")).unwrap_or_default();
    format!("{id} is up{state}; {timer}{held}.")
}

/// Returns all faults and hold rules. The flag marks faults that stop a replica or a link
/// completely.
pub(crate) fn in_force(cx: &Context) -> Vec<(String, bool)> {
    let conditions = &cx.view().conditions;
    let all = ReplicaId::all(cx.replicas());
    let down =
        all.filter(|id| !cx.view().replica(*id).up).map(|id| (reason::down(cx.view(), id), true));
    let mut rules: Vec<(String, bool)> = down.collect();
    if let Some(sides) = sides(&conditions.cuts, cx.replicas()) {
        rules.push((format!("partitioned: {sides}"), true));
    } else if !conditions.cuts.is_empty() {
        let cuts: Vec<_> = conditions.cuts.iter().map(ToString::to_string).collect();
        rules.push((format!("cut: {}", cuts.join(" ")), true));
    }
    for (shares, what) in [(&conditions.loss, "lost"), (&conditions.duplicates, "duplicated")] {
        let usual = Some(shares.all()).filter(|all| *all > 0);
        let usual = usual.map(|all| format!("{all}% of all messages"));
        let own = shares.exceptions().map(|(link, percent)| format!("{percent}% on {link}"));
        rules.extend(with_exceptions(what, usual, &own.collect::<Vec<_>>()));
    }
    let shown = |late: Delay| if late.is_none() { "nothing".to_owned() } else { range(late) };
    let usual = Some(conditions.link_delays.all()).filter(|all| !all.is_none());
    let usual = usual.map(|all| format!("all messages by {}", range(all)));
    let own = conditions.link_delays.exceptions();
    let own = own.map(|(link, late)| format!("{} on {link}", shown(late)));
    rules.extend(with_exceptions("late", usual, &own.collect::<Vec<_>>()));
    for (filter, late) in &conditions.delays {
        rules.push((format!("{} take {}", messages(*filter), longer(*late)), false));
    }
    let holds = conditions.holds.iter();
    rules.extend(holds.map(|hold| (format!("{} are held", messages(*hold)), false)));
    if conditions.seed != 0 && !rules.is_empty() {
        rules.push((format!("random seed {}", conditions.seed), false));
    }
    rules
}

/// Returns the sides of a partition, or `None` if the cuts do not form a partition.
fn sides(cuts: &BTreeSet<LinkId>, replicas: usize) -> Option<String> {
    let mut sides: Vec<Vec<ReplicaId>> = Vec::new();
    for id in ReplicaId::all(replicas) {
        let reached = |side: &&mut Vec<ReplicaId>| {
            side.iter().all(|other| !cuts.contains(&LinkId { from: *other, to: id }))
        };
        match sides.iter_mut().find(reached) {
            Some(side) => side.push(id),
            None => sides.push(vec![id]),
        }
    }
    let side_of = |id: ReplicaId| sides.iter().position(|side| side.contains(&id));
    let between = LinkId::all(replicas).filter(|link| side_of(link.from) != side_of(link.to));
    if cuts.is_empty() || !between.eq(cuts.iter().copied()) {
        return None;
    }
    let named =
        |side: &Vec<ReplicaId>| side.iter().map(ToString::to_string).collect::<Vec<_>>().join(" ");
    Some(sides.iter().map(named).collect::<Vec<_>>().join(" / "))
}

fn messages(filter: Filter) -> String {
    if filter.is_any() { "all messages".to_owned() } else { format!("messages of {filter}") }
}

/// Describes a fault of all links with the links that differ, or a fault of some links.
fn with_exceptions(what: &str, usual: Option<String>, own: &[String]) -> Option<(String, bool)> {
    let own = own.join(", ");
    let links = match usual {
        None if own.is_empty() => return None,
        None => own,
        Some(usual) if own.is_empty() => usual,
        Some(usual) => format!("{usual}, but {own}"),
    };
    Some((format!("{what}: {links}"), false))
}

fn longer(late: Delay) -> String {
    format!("{} longer", range(late))
}

fn range(late: Delay) -> String {
    late.to_string().replace("..", " to ")
}
