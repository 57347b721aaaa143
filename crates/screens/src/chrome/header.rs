//! The two lines at the top: the state of the cluster, and the tabs of the screens.

use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::text::{Line, Span};

use crate::cells::area::split;
use crate::cells::glyphs;
use crate::cells::text;
use crate::cells::text::listed;
use crate::command::action::Action;
use crate::command::action::CourseAction;
use crate::command::action::ScreenAction;
use crate::command::ids::Screen;
use crate::command::offer::Offer;
use crate::model::connectivity;
use crate::model::context::Context;
use crate::model::context::RunKind;
use crate::model::course::animation::Quiz;
use crate::model::showing::Showing;
use crate::widgets::draw::fault_advice::spaced;
use crate::widgets::draw::{clock, members, offers, welcome};
use crate::widgets::draw_context::DrawContext;
use crate::widgets::frame::Frame;
use crate::widgets::prose::{Block, BlockKind, Piece};
use epaxos_core::script::topology;
use epaxos_core::timeline::tree::BranchId;
use epaxos_observe::metrics::counters::Counters;
use epaxos_observe::network::filter::Filter;
use epaxos_observe::network::links::{Delay, PerLink};
use epaxos_observe::text::count::counted;
use epaxos_observe::view::ReplicaView;
use epaxos_observe::view::epochs::MemberState;
use epaxos_protocol::rules::removed::RemovedRule;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::quorum::ReplicaSet;

/// Draws the state of the cluster.
pub(crate) fn render(frame: &mut Frame, area: Rect, cx: &Context) {
    let theme = cx.theme();
    let wide = area.width >= 100;
    let is_first_screen = cx.view().log.is_empty() && welcome::is_due(cx);
    let has_name = is_first_screen || (wide && !cx.front_end().is_in_browser());
    let name = if has_name { " epaxos-tui " } else { "" };
    let size = format!(" {}", counted(cx.view().quorums().replicas(), "replica"));
    let mut spans = vec![Span::styled(name, theme.strong()), Span::styled(size, theme.text())];
    // This stands first, where no other fact can push it out.
    if let Some(removed) = RemovedRule::of(cx.view().config.options.rules) {
        spans.push(Span::styled(
            format!("  RULE OFF: {removed}"),
            theme.bad().patch(theme.strong()),
        ));
    }
    let place = place(cx, wide).map(|place| format!("  {} {place}", glyphs::BACK));
    spans.extend(place.map(|place| Span::styled(place, theme.accent().patch(theme.strong()))));
    spans.extend(motion(cx).map(|motion| Span::styled(format!("  {motion}"), theme.strong())));
    let left = usize::from(area.width).saturating_sub(Line::from(spans.clone()).width());
    spans.extend(fitting(cx, wide, left));
    frame.render_widget(Line::from(spans), area);
}

/// Returns how the cluster moves. `None` at a position that the user only looks at.
fn motion(cx: &Context) -> Option<String> {
    let slow = cx.view().conditions.slow;
    if cx.playback.is_on() {
        Some(format!("{} PLAY {}", glyphs::RUNNING, cx.playback.rate_names(cx.showing())[0]))
    } else if cx.stands_still() {
        let is_at_end = cx.showing().is_live() || cx.player().is_speed_of_cluster();
        (is_at_end && cx.view().conditions.paused).then(|| format!("{} PAUSED", glyphs::PAUSED))
    } else if slow.is_off() {
        Some(format!("{} RUN", glyphs::RUNNING))
    } else {
        Some(format!("{} SLOW {slow}", glyphs::RUNNING))
    }
}

/// A fact in the header.
struct HeaderFact {
    /// Its wordings, the shortest first.
    forms: Vec<String>,
    style: Style,
    rank: Rank,
}

/// The order in which facts get room.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Rank {
    /// The result of the checks. It matters most when there is much else to report.
    Checks,
    /// A fault that stops replicas or messages.
    Fault,
    /// Anything else that is special about this cluster.
    Condition,
    /// The counts of the paths, once a recovery is among them.
    Recovery,
    Count,
    /// A fact that follows from the number of replicas, or that rarely matters.
    Detail,
}

impl HeaderFact {
    fn new(rank: Rank, text: impl Into<String>, style: Style) -> Self {
        Self { forms: vec![text.into()], style, rank }
    }

    /// Adds a wording for a header with more room.
    fn or(mut self, longer: impl Into<String>) -> Self {
        self.forms.push(longer.into());
        self
    }
}

/// Returns the facts that fit into `room` columns, each in the longest form that fits.
fn fitting(cx: &Context, wide: bool, room: usize) -> Vec<Span<'static>> {
    let (checks, style) = checks(cx, wide);
    let mut facts = facts(cx, wide);
    facts.push(HeaderFact::new(Rank::Checks, checks, style));
    facts.extend(counts(cx));
    let needed = |form: Option<&String>| form.map_or(0, |form| text::width(form) + 2);
    let (mut chosen, mut left) = (vec![None; facts.len()], room);
    for (rank, form) in PRIORITIES {
        for (chosen, fact) in chosen.iter_mut().zip(&facts).filter(|(_, it)| it.rank == rank) {
            let Some(form) = fact.forms.get(form) else { continue };
            let free = left + needed(*chosen);
            if needed(Some(form)) <= free || rank == Rank::Checks {
                (*chosen, left) = (Some(form), free.saturating_sub(needed(Some(form))));
            }
        }
    }
    let shown = chosen.into_iter().zip(&facts);
    shown
        .filter_map(|(form, fact)| Some(Span::styled(format!("  {}", form?), fact.style)))
        .collect()
}

/// The order in which the forms of the facts get room.
const PRIORITIES: [(Rank, usize); 14] = [
    (Rank::Checks, 0),
    (Rank::Fault, 0),
    (Rank::Fault, 1),
    (Rank::Condition, 0),
    (Rank::Fault, 2),
    (Rank::Recovery, 0),
    (Rank::Count, 0),
    (Rank::Recovery, 1),
    (Rank::Condition, 1),
    (Rank::Count, 1),
    (Rank::Recovery, 2),
    (Rank::Detail, 0),
    (Rank::Detail, 1),
    (Rank::Detail, 2),
];

/// Returns the result of the checks.
fn checks(cx: &Context, wide: bool) -> (String, Style) {
    let theme = cx.theme();
    if let Some(test) = &cx.failed_test {
        let rule = test.rule.as_ref().map(|rule| format!("FAILED: {rule}"));
        return (rule.unwrap_or_else(|| "TEST FAILED".to_owned()), theme.bad());
    }
    if let Some(violation) = cx.checks().violations().first() {
        return (format!("{} BROKEN", violation.property), theme.bad());
    }
    match cx.checks().checked() {
        None => ("checks ok".to_owned(), theme.text()),
        Some(0) if cx.checks().is_partial() => ("decisions ok".to_owned(), theme.text()),
        // A look back checks the run from its start, which takes too long for so many steps.
        Some(0) if !cx.showing().is_live() && wide => {
            ("too many steps to check here".to_owned(), theme.notable())
        }
        Some(0) => ("unchecked".to_owned(), theme.notable()),
        Some(steps) if wide => (format!("checked up to #{}", steps - 1), theme.notable()),
        Some(steps) => (format!("checked to #{}", steps - 1), theme.notable()),
    }
}

/// Returns the branch and the last step on show; `None` while the screen shows the live cluster.
fn place(cx: &Context, wide: bool) -> Option<String> {
    let (branch, steps) = cx.timeline.position();
    let name = &cx.timeline.branch().name;
    let shown = match (cx.showing(), wide) {
        (Showing::Live | Showing::Demo, _) => return None,
        (Showing::Lessons, _) => return Some("LESSONS".to_owned()),
        (Showing::Lesson(_), _) => return Some("LESSON".to_owned()),
        (Showing::Challenge | Showing::Solution, _) => return Some("CHALLENGE".to_owned()),
        (Showing::Past, true) => "LOOKING BACK".to_owned(),
        (Showing::Recording, true) => "RECORDED".to_owned(),
        (Showing::Past | Showing::Recording, false) => "BACK".to_owned(),
        (Showing::Branch, _) if cx.course.is_lesson_branch(branch) => "LESSON".to_owned(),
        (Showing::Branch, true) => format!("BRANCH {name}"),
        (Showing::Branch, false) => name.clone(),
    };
    let last = match (steps.checked_sub(1), wide) {
        (None, true) => "at the start".to_owned(),
        (None, false) => "start".to_owned(),
        (Some(last), true) => format!("after #{last}"),
        (Some(last), false) => format!("#{last}"),
    };
    Some(format!("{shown} {last}"))
}

/// Returns the facts to show before the result of the checks.
fn facts(cx: &Context, wide: bool) -> Vec<HeaderFact> {
    let (theme, view) = (cx.theme(), cx.view());
    let mut facts = Vec::from_iter(epoch(cx));
    let notable = |text: String| HeaderFact::new(Rank::Condition, text, theme.notable());
    let setting = |text: &str| HeaderFact::new(Rank::Condition, text, theme.strong());
    let activity = cx.requests().activity().or_else(|| cx.jobs.activity());
    facts.extend(activity.or_else(|| cx.timeline.live_or_shown().requests.activity()).map(notable));
    facts.extend(view.config.external.then(|| setting("INFERRED")));
    let steps = if cx.showing().is_live() {
        counted(view.log.len(), "step")
    } else {
        format!("{} of {}", view.log.len(), counted(cx.timeline.branch().len(), "step"))
    };
    // Under a load, the counts of the paths say more.
    let rank = if view.load.is_some() && !cx.is_stepping() { Rank::Detail } else { Rank::Count };
    facts.push(HeaderFact::new(rank, steps, theme.text()));
    facts.push(HeaderFact::new(
        Rank::Count,
        format!("{} in flight", view.in_flight.len()),
        theme.text(),
    ));
    if let Some(stopped) = cx.timeline.stopped().filter(|_| view.conditions.paused) {
        // A live cluster takes a few more steps before it stops.
        let later = view.log.len().saturating_sub(stopped.entry + 1);
        let later = match later {
            0 => String::new(),
            later => format!(", {} ago", counted(later, "step")),
        };
        facts.push(HeaderFact::new(Rank::Fault, format!("{stopped}{later}"), theme.bad()));
    }
    if let Some((replica, left)) = cx.waits().next_actor() {
        let next = format!("next: {replica} in {}", text::seconds_left(left));
        facts.push(HeaderFact::new(Rank::Fault, next, theme.notable()));
    }
    facts.extend(slow_motion(cx));
    facts.extend(view.load.map(|load| setting(&format!("load {}", load.rate))));
    let holds: Vec<String> = view.conditions.holds.iter().map(name).collect();
    if !holds.is_empty() {
        let shown = format!("holding {}", holds.join(", "));
        let most = if wide { 40 } else { 22 };
        let brief = counted(holds.len(), "hold rule");
        facts.push(notable(if text::width(&shown) > most { brief } else { shown }));
    }
    facts.extend(cx.selection.observer.map(|observer| setting(&format!("as {observer} sees it"))));
    facts.extend(faults(cx));
    if let Some(sites) = &view.conditions.topology {
        facts.push(setting(topology::name_of(sites).unwrap_or("distant sites")));
    }
    match cx.kind {
        RunKind::Attached => facts.push(setting("ATTACHED")),
        RunKind::ReadOnly => facts.push(setting("READ-ONLY")),
        _ => {}
    }
    // A branch runs in the simulator, and stores nothing.
    if cx.kind.hosting().has_data && cx.timeline.position().0 == BranchId::MAIN {
        facts.push(setting("ON DISK").or("DATA ON DISK"));
    }
    facts.extend(view.conditions_by.as_ref().map(|by| notable(format!("conditions set by {by}"))));
    facts.extend(cx.kind.hosting().insecure.then(|| notable("INSECURE".to_owned())));
    let skipped = view.replicas.iter().filter_map(|replica| replica.throttled);
    if let Some(steps) = skipped.reduce(|sum, steps| sum + steps) {
        let long = format!("EVENTS SKIPPED: {}", counted(steps, "step"));
        facts.push(notable("EVENTS SKIPPED".to_owned()).or(long));
    }
    facts
}

/// Returns what the state of the cluster does not say about its slow motion.
fn slow_motion(cx: &Context) -> Vec<HeaderFact> {
    let (theme, slow, mut facts) = (cx.theme(), cx.view().conditions.slow, Vec::new());
    if cx.player().is_speed_of_cluster() && cx.stands_still() && !slow.is_off() {
        facts.push(HeaderFact::new(Rank::Condition, format!("SLOW {slow}"), theme.text()));
    }
    // Timeouts take this much longer.
    if let Some(factor) = clock::slowdown(cx)
        && cx.player().is_speed_of_cluster()
        && !cx.waits().speed().is_off()
    {
        facts.push(HeaderFact::new(Rank::Detail, format!("clocks {factor}× slower"), theme.dim()));
    }
    facts
}

/// Returns the epoch and the phase of its change. `None` for a cluster that has never begun one.
fn epoch(cx: &Context) -> Option<HeaderFact> {
    let number = cx.view().epoch_number();
    let text = match cx.view().change_phase() {
        None if number == 0 => return None,
        None => format!("epoch {number}"),
        Some(phase) => format!("epoch {number} {}", phase.to_string().to_uppercase()),
    };
    Some(HeaderFact::new(Rank::Fault, text, cx.theme().membership()))
}

/// Returns the running replicas that have yet to enter the latest epoch.
fn newcomers(cx: &Context) -> impl Iterator<Item = HeaderFact> {
    [MemberState::Joining, MemberState::Fetching, MemberState::Outdated].into_iter().filter_map(
        |state| {
            let has = |id: &ReplicaId| {
                cx.view().replica(*id).is_available() && cx.view().member_state(*id) == Some(state)
            };
            let those: ReplicaSet = cx.view().ids().filter(has).collect();
            let (word, style) = members::state(cx, those.iter().next()?)?;
            Some(HeaderFact::new(Rank::Fault, format!("{} {word}", listed(those)), style))
        },
    )
}

/// Returns the facts to show after the result of the checks: counters and the sizes of quorums.
fn counts(cx: &Context) -> Vec<HeaderFact> {
    let (theme, view) = (cx.theme(), cx.view());
    let mut facts = vec![paths(cx)];
    let detail = |text: String| HeaderFact::new(Rank::Detail, text, theme.dim());
    let truncated = view
        .replicas
        .iter()
        .map(|it| it.truncated.slots_beyond(&it.membership.base()))
        .max()
        .unwrap_or(0);
    for (count, unit) in [(truncated, "instance"), (view.log.truncated(), "step")] {
        facts.extend((count > 0).then(|| detail(format!("{} truncated", counted(count, unit)))));
    }
    let quorums = view.quorums();
    let (failures, fast, slow) = (quorums.failures(), quorums.fast(), quorums.slow());
    let is_available = |id: &ReplicaId| view.replica(*id).is_available();
    let voters = connectivity::voters(view).iter().filter(is_available).count();
    let short = match voters.saturating_sub(slow) {
        _ if voters == quorums.replicas() => format!("{failures} may fail"),
        0 => "no more may fail".to_owned(),
        spare => format!("{spare} more may fail"),
    };
    let middle = format!("{short}, fast quorum {fast}");
    let long = format!("{middle}, slow quorum {slow}");
    let has_majority = voters >= slow && !connectivity::with_majority(view).is_empty();
    if cx.showing().quiz() == Quiz::Over && has_majority {
        facts.push(detail(short).or(middle).or(long));
    }
    facts
}

/// Returns the numbers of instances by path. No form leaves out a path that an instance has taken.
fn paths(cx: &Context) -> HeaderFact {
    let count = |pick: fn(&Counters) -> u64| -> u64 {
        cx.view().replicas.iter().map(|replica| pick(&replica.counters)).sum()
    };
    let fast = count(|counters| counters.fasts);
    let slow = count(|counters| counters.slows);
    let recovered = cx.view().recovered;
    let style = cx.theme().text();
    if recovered == 0 {
        let both = format!("fast {fast} slow {slow}");
        return HeaderFact::new(Rank::Count, &both, style).or(format!("instances: {both}"));
    }
    let counts = [("fast", fast), ("slow", slow), ("recovered", recovered)];
    let taken = counts.into_iter().filter(|(_, count)| *count > 0);
    let taken: Vec<_> = taken.map(|(path, count)| format!("{path} {count}")).collect();
    let all = format!("fast {fast} slow {slow} recovered {recovered}");
    HeaderFact::new(Rank::Recovery, taken.join(" "), style).or(&all).or(format!("instances: {all}"))
}

/// Returns the faults of replicas.
fn replica_faults(cx: &Context) -> Vec<HeaderFact> {
    let those = |has: fn(&ReplicaView) -> bool| -> ReplicaSet {
        let needed = cx.view().ids().filter(|id| {
            let replica = cx.view().replica(*id);
            id.index() < cx.view().quorums().replicas()
                || replica.membership.is_member() && cx.view().change_phase().is_some()
        });
        needed.filter(|id| has(cx.view().replica(*id))).collect()
    };
    let states = [
        (those(|it| it.lagging.is_some()), "LAGGING"),
        (those(|it| it.unreachable.is_some()), "UNREACHABLE"),
        (those(|it| !it.up && it.unreachable.is_none()), "DOWN"),
    ];
    let fact = |(replicas, state): (ReplicaSet, &str)| {
        let named = format!("{} {state}", listed(replicas));
        let fault = |text| HeaderFact::new(Rank::Fault, text, cx.theme().bad());
        match replicas.len() {
            0 => None,
            1 if state == "LAGGING" && cx.showing().quiz() != Quiz::Open => {
                Some(fault(named.clone()).or(named + ": fetches a snapshot"))
            }
            1 => Some(fault(named)),
            count => Some(fault(format!("{count} {state}")).or(named)),
        }
    };
    states.into_iter().filter_map(fact).chain(newcomers(cx)).collect()
}

/// Returns the faults of replicas and links.
fn faults(cx: &Context) -> Vec<HeaderFact> {
    let (theme, conditions) = (cx.theme(), &cx.view().conditions);
    let bad = |text: String| HeaderFact::new(Rank::Fault, text, theme.bad());
    let notable = |text: String| HeaderFact::new(Rank::Condition, text, theme.notable());
    let mut faults = replica_faults(cx);
    let has_majority = !connectivity::with_majority(cx.view()).is_empty();
    faults.splice(0..0, (!has_majority).then(|| bad("NO MAJORITY".to_owned())));
    faults.extend(cuts(cx));
    faults.extend(share(&conditions.loss, "lost").map(bad));
    faults.extend(share(&conditions.duplicates, "duplicated").map(notable));
    let late = |(rule, delay): &(Filter, Delay)| format!("{} {delay} late", name(rule));
    let delays: Vec<String> = conditions.delays.iter().map(late).collect();
    if !delays.is_empty() {
        faults.push(notable(delays.join(", ")));
    }
    let late = match (conditions.link_delays.all(), conditions.link_delays.exceptions().count()) {
        (all, 0) if all.is_none() => None,
        (all, own) if all.is_none() => Some(format!("{} late", links(own))),
        (all, _) => Some(format!("{all} late")),
    };
    faults.extend(late.map(notable));
    faults.extend(silences(cx).into_iter().map(|(silent, leaders)| {
        notable(format!("{} silent to {}", listed(silent), listed(leaders)))
    }));
    faults
}

/// Returns the sides of a partition, and the cut links that do not belong to it.
fn cuts(cx: &Context) -> Vec<HeaderFact> {
    let bad = |text: String| HeaderFact::new(Rank::Fault, text, cx.theme().bad());
    let (sides, mut facts) = (connectivity::sides(cx.view()), Vec::new());
    if !sides.is_empty() {
        let named = sides.iter().map(|side| spaced(*side)).collect::<Vec<_>>().join(" | ");
        let mut fact = bad("PARTITION".to_owned()).or(named.clone());
        let strong = connectivity::with_majority(cx.view());
        if let Some(side) = sides.iter().find(|side| !(**side & strong).is_empty()) {
            fact = fact.or(format!("{named}: majority at {}", spaced(*side)));
        }
        facts.push(fact);
    }
    let side = |id| sides.iter().position(|side| side.contains(id));
    let cuts = cx.view().conditions.cuts.iter().filter(|it| side(it.from) == side(it.to));
    match cuts.collect::<Vec<_>>()[..] {
        [] => {}
        [link] => facts.push(bad(format!("{link} cut"))),
        ref several => facts.push(bad(format!("{} cut", links(several.len())))),
    }
    facts
}

/// Returns the replicas for whose answers others have waited in vain, each group with these others. It
/// omits what the header explains already: replicas that are down, outside the epoch, or on another side.
fn silences(cx: &Context) -> Vec<(ReplicaSet, ReplicaSet)> {
    let mut groups: Vec<(ReplicaSet, ReplicaSet)> = Vec::new();
    let sides = connectivity::sides(cx.view());
    for leader in cx.view().ids() {
        let replica = cx.view().replica(leader);
        let is_news = |id: &ReplicaId| {
            members::should_answer(cx, *id)
                && sides.iter().all(|it| it.contains(leader) == it.contains(*id))
        };
        let silent: ReplicaSet = replica.unanswering().iter().filter(is_news).collect();
        if silent.is_empty() || !replica.is_available() || !replica.membership.is_member() {
            continue;
        }
        match groups.iter_mut().find(|(others, _)| *others == silent) {
            Some((_, leaders)) => _ = leaders.insert(leader),
            None => groups.push((silent, ReplicaSet::from_iter([leader]))),
        }
    }
    groups
}

/// Returns the share of messages that a fault affects, such as `10% lost`; `None` if it affects no
/// link.
fn share(shares: &PerLink<u32>, what: &str) -> Option<String> {
    match (shares.all(), shares.exceptions().count()) {
        (0, 0) => None,
        (0, own) => {
            let most = shares.exceptions().map(|(_, percent)| percent).max().unwrap_or(0);
            Some(format!("{most}% {what} on {}", links(own)))
        }
        (all, _) => Some(format!("{all}% {what}")),
    }
}

fn links(count: usize) -> String {
    counted(count, "link")
}

/// Returns a short description of the messages that a filter matches.
fn name(rule: &Filter) -> String {
    let kind = rule.kind.map_or_else(|| "all".to_owned(), |kind| kind.to_string());
    let instance = rule.instance.map(|instance| format!(" of {instance}"));
    let from = rule.from.map(|from| format!(" from {from}"));
    let to = rule.to.map(|to| format!(" to {to}"));
    [instance, from, to].into_iter().flatten().fold(kind, |name, more| name + &more)
}

/// Draws the tabs of the screens.
pub(crate) fn render_tabs(frame: &mut Frame, area: Rect, shown: Screen, cx: &DrawContext) {
    let theme = cx.theme();
    let mut rest = area;
    for (screen, tab) in tabs(shown, area, cx) {
        let selected = screen == shown;
        let style = if selected { theme.accent().patch(theme.strong()) } else { theme.dim() };
        let own;
        (own, rest) = split(split(rest, 1).1, offers::columns(&tab));
        frame.render_widget(Line::styled(tab, style), own);
        frame.add_offer(tab_offer(screen, cx), own);
    }
}

/// Returns the tabs, for a web page.
pub(crate) fn tab_block(shown: Screen, cx: &DrawContext) -> Block {
    let screens = tabs(shown, cx.surface.area, cx).into_iter().map(|(screen, _)| screen);
    Block::new(
        BlockKind::Offers,
        screens.map(|screen| Piece::selectable(tab_offer(screen, cx), screen == shown)),
    )
}

fn tab_offer(screen: Screen, cx: &DrawContext) -> Offer {
    let command = if screen == Screen::Lesson {
        Action::Course(CourseAction::Return)
    } else {
        Action::Screen(ScreenAction::Show(screen))
    };
    cx.offer(command, screen.name())
}

/// Returns the tabs as shown. They are closer together on a narrow screen.
fn tabs(shown: Screen, area: Rect, cx: &Context) -> Vec<(Screen, String)> {
    let space = if area.width >= 100 { " " } else { "" };
    let tab = |(number, screen): (usize, Screen)| {
        let name = format!("{number} {}", screen.name());
        let selected = screen == shown;
        let tab = if selected { format!("[{name}]") } else { format!("{space}{name}{space}") };
        (screen, tab)
    };
    let is_offered = |screen| cx.front_end().performs(&ScreenAction::Show(screen).into());
    let numbered: Vec<_> = (1..).zip(Screen::TABS).filter(|(_, it)| is_offered(*it)).collect();
    let mut tabs: Vec<_> = numbered.iter().copied().map(tab).collect();
    if !cx.kind.is_course() {
        return tabs;
    }
    tabs.push(tab((9, Screen::Lesson)));
    // If the tabs do not fit, those from 8 down to 4 lose their names, except the selected one.
    for (index, (number, _)) in numbered.into_iter().enumerate().skip(3).rev() {
        let width: usize = tabs.iter().map(|(_, tab)| text::width(tab) + 1).sum();
        let (screen, name) = &mut tabs[index];
        if width + 1 > usize::from(area.width) && *screen != shown {
            *name = number.to_string();
        }
    }
    tabs
}
