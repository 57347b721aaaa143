//! What the selected replica, message or link offers, and what a person can try next.

use crate::cells::glyphs;
use crate::command::action::ScreenAction;
use crate::command::offer::{ClusterPart, Offer};
use crate::command::pane_key::PaneKey;
use crate::model::connectivity;
use crate::model::context::Context;
use crate::widgets::draw::values;
use crate::widgets::draw::values::KEY;
use crate::widgets::draw::{fault_advice, welcome};
use crate::widgets::draw_context::DrawContext;
use epaxos_observe::control::pending_input::PendingInput;
use epaxos_observe::network::links::LinkId;
use epaxos_protocol::terms::id::ReplicaId;

/// Returns the name of a part, and its offers. The keys are those of the pane that has selected it.
pub(crate) fn offers(part: ClusterPart, cx: &DrawContext) -> (String, Vec<Offer>) {
    match part {
        ClusterPart::Link(_) if cx.challenge_in_force().is_some() => Default::default(),
        ClusterPart::Replica(id) => (id.to_string(), of_replica(id, cx)),
        ClusterPart::Input(PendingInput::Wake(id)) => {
            (id.to_string(), vec![cx.offer(PaneKey::Open, "fire the timer")])
        }
        ClusterPart::Input(PendingInput::Deliver(id)) => {
            let mut offers = vec![
                cx.offer(PaneKey::Open, "deliver"),
                cx.offer(PaneKey::Drop, "drop"),
                cx.offer(PaneKey::Duplicate, "duplicate"),
                Offer::typed("why", [format!("why {id}")]),
            ];
            offers.retain(|offer| offer.command().is_none_or(|own| cx.allows(own)));
            (id.to_string(), offers)
        }
        ClusterPart::Link(link) => (format!("link {} {}", link.from, link.to), of_link(link, cx)),
    }
}

/// The row of these offers ends at the edge of the screen. The timer comes and goes, so it stands first,
/// where it moves no other offer.
fn of_replica(id: ReplicaId, cx: &DrawContext) -> Vec<Offer> {
    if let Some(active) = cx.challenge_in_force() {
        let own = active.possible().iter().filter(|line| line.ends_with(&id.to_string()));
        return own.map(|line| Offer::line(line)).collect();
    }
    let replica = cx.view().replica(id);
    if replica.is_removed() || replica.unreachable.is_some() {
        return Vec::new();
    }
    if !replica.up {
        return vec![cx.offer(ScreenAction::CrashOrRestart, "restart")];
    }
    let has_timer = replica.timer.is_some() && (cx.view().load.is_none() || cx.is_stepping());
    let mut offers = Vec::from_iter(has_timer.then(|| cx.offer(ScreenAction::Wake, "fire timer")));
    if replica.serves(id) {
        let value = values::next(cx.view());
        offers.push(Offer::typed("write", [format!("put {KEY} {value} @{id}")]));
        offers.push(Offer::typed("read", [format!("get {KEY} @{id}")]));
        offers.extend(conflict(id, value, cx));
    }
    offers.push(cx.offer(ScreenAction::CrashOrRestart, "crash"));
    offers
}

/// Offers two writes at once: at a replica, and at the first one that it asks. Their messages must take
/// time, or the first would commit before the second begins.
fn conflict(id: ReplicaId, value: u64, cx: &Context) -> Option<Offer> {
    let view = cx.view();
    let other = connectivity::next_serving(view, id)?;
    let brake = match () {
        () if view.conditions.paused => None,
        () if !cx.showing().is_live() && !cx.has_real_time() => Some("pause"),
        () => (!view.conditions.delays_any()).then_some("slow"),
    };
    // The last write is the one that the screen follows.
    let writes = [(value, other), (value.saturating_add(1), id)];
    let writes = writes.map(|(value, at)| format!("put {KEY} {value} @{at}"));
    Some(Offer::typed("conflict", brake.map(str::to_owned).into_iter().chain(writes)))
}

fn of_link(link: LinkId, cx: &Context) -> Vec<Offer> {
    let is_cut = |link: &LinkId| cx.view().conditions.cuts.contains(link);
    let (cut, working): (Vec<_>, Vec<_>) = [link, link.reversed()].into_iter().partition(is_cut);
    let offer = |label, verb, links: Vec<LinkId>| {
        let lines = links.iter().map(|link| format!("{verb} {} {}", link.from, link.to));
        (!links.is_empty()).then(|| Offer::typed(label, lines))
    };
    offer("cut", "cut", working).into_iter().chain(offer("heal", "heal", cut)).collect()
}

/// Returns what a person can try next, the most important step first.
pub(crate) fn next_steps(cx: &DrawContext) -> Vec<Offer> {
    if cx.kind.is_course() {
        return Vec::new();
    }
    let suggest = |line: &str| Offer::typed(format!("{} {line}", glyphs::TO), [line.to_owned()]);
    if !cx.showing().is_live() {
        // At full speed, a branch is over before the user has seen it.
        let is_fast =
            cx.has_real_time() && cx.view().conditions.slow.is_off() && !cx.view().config.external;
        return Vec::from_iter(is_fast.then(|| suggest("slow")));
    }
    let conditions = &cx.view().conditions;
    let has_slow_path = cx.view().replicas.iter().any(|replica| replica.counters.slows > 0);
    let experiment = match () {
        () if cx.is_elsewhere() || cx.is_stepping() => None,
        () if cx.view().load.is_some() => Some("load off"),
        () => (!conditions.slow.is_off() && !has_slow_path).then_some(welcome::LOAD),
    };
    let remedy = fault_advice::remedy(cx);
    let mut steps = Vec::from_iter(remedy.as_deref().or(experiment).map(suggest));
    // A terminal has these on its first screen. A web page needs them as buttons.
    if cx.front_end().is_in_browser() {
        steps.push(suggest("learn"));
        steps.extend(
            (!cx.settings.presenting).then(|| cx.offer(ScreenAction::ToggleStage, "stage")),
        );
    }
    steps
}
