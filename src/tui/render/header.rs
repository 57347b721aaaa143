//! The two lines at the top: the state of the cluster, and the tabs of the screens.

use ratatui::Frame;
use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::text::{Line, Span};

use crate::epaxos::id::ReplicaId;
use crate::epaxos::quorum::ReplicaSet;
use crate::observe::count::counted;
use crate::observe::filter::Filter;
use crate::observe::links::{Delay, PerLink};
use crate::observe::view::ReplicaView;
use crate::script::topology;
use crate::script::words::delay_word;
use crate::timeline::tree::BranchId;
use crate::tui::context::{Context, ShownCluster};
use crate::tui::draw::text;
use crate::tui::draw::text::listed;
use crate::tui::glyphs;
use crate::tui::screens::layout::Screen;

/// Draws the state of the cluster.
pub fn render(frame: &mut Frame, area: Rect, cx: &Context) {
    let theme = cx.theme();
    let wide = area.width >= 100;
    let name = if wide { " epaxos-tui" } else { "" };
    let mut spans = vec![Span::styled(name, theme.strong())];
    let quorums = cx.view.config.options.quorums;
    let size = if wide {
        format!(
            "  N={} F={} fastQ={} slowQ={} ",
            quorums.replicas(),
            quorums.failures(),
            quorums.fast(),
            quorums.slow()
        )
    } else {
        format!(" N={} F={}", quorums.replicas(), quorums.failures())
    };
    spans.push(Span::styled(size, theme.dim()));
    let (state, style) = if let Some(place) = place(cx, wide) {
        (format!("  {} {place}", glyphs::BACK), theme.accent())
    } else if cx.playback.on {
        (format!("  {} PLAY {}", glyphs::RUNNING, cx.playback.rate()), theme.notable())
    } else if cx.view.conditions.paused {
        (format!("  {} PAUSED", glyphs::PAUSED), theme.notable())
    } else {
        (format!("  {} RUN", glyphs::RUNNING), theme.good())
    };
    spans.push(Span::styled(state, style.patch(theme.strong())));
    let left = usize::from(area.width).saturating_sub(Line::from(spans.clone()).width());
    spans.extend(fitting(cx, wide, left));
    frame.render_widget(Line::from(spans), area);
}

/// Returns the facts that fit into `room` columns. The result of the checks is always among them:
/// it matters most when there is much else to report.
fn fitting(cx: &Context, wide: bool, room: usize) -> Vec<Span<'static>> {
    let (checks, style) = checks(cx, wide);
    let needed = |fact: &str| text::width(fact) + 2;
    let mut left = room.saturating_sub(needed(&checks));
    let (mut facts, after) = facts(cx, wide);
    let before = facts.len();
    facts.extend(after);
    let mut fits = vec![false; facts.len()];
    // Faults come first if not all facts fit.
    for bad in [true, false] {
        for (fits, (fact, style)) in fits.iter_mut().zip(&facts) {
            if (*style == cx.theme().bad()) == bad && needed(fact) <= left {
                left -= needed(fact);
                *fits = true;
            }
        }
    }
    let shown = |(fact, style): (String, Style)| Span::styled(format!("  {fact}"), style);
    let mut fitting = facts.into_iter().zip(fits).map(|(fact, fits)| fits.then(|| shown(fact)));
    let mut spans: Vec<_> = fitting.by_ref().take(before).flatten().collect();
    spans.push(shown((checks, style)));
    spans.extend(fitting.flatten());
    spans
}

/// Returns the result of the checks.
fn checks(cx: &Context, wide: bool) -> (String, Style) {
    let theme = cx.theme();
    if let Some(violation) = cx.checks.violations().first() {
        return (format!("{} BROKEN", violation.property), theme.bad());
    }
    match cx.checks.checked() {
        None => ("checks ok".to_owned(), theme.good()),
        Some(0) if cx.checks.is_partial() => ("decisions ok".to_owned(), theme.good()),
        // A look back checks the run from its start, which takes too long for so many steps.
        Some(0) if cx.timeline.replay.is_some() && wide => {
            ("too many steps to check here".to_owned(), theme.notable())
        }
        Some(0) => ("unchecked".to_owned(), theme.notable()),
        Some(steps) if wide => (format!("checked up to #{}", steps - 1), theme.notable()),
        Some(steps) => (format!("checked to #{}", steps - 1), theme.notable()),
    }
}

/// Returns the branch and the last step on show; `None` while the screen shows the live cluster.
fn place(cx: &Context, wide: bool) -> Option<String> {
    cx.timeline.replay.as_ref()?;
    let (branch, steps) = cx.timeline.position();
    let name = &cx.timeline.branch().name;
    let shown = match (branch == BranchId::MAIN, wide) {
        // The list of lessons stands over an empty run.
        (true, _) if cx.settings.has_lessons && cx.timeline.branch().is_empty() => {
            return Some("LESSONS".to_owned());
        }
        (true, true) if cx.timeline.is_live() => "LOOKING BACK".to_owned(),
        (true, true) => "RECORDED".to_owned(),
        (true, false) => "BACK".to_owned(),
        (false, true) => format!("BRANCH {name}"),
        (false, false) => name.clone(),
    };
    let last = match (steps.checked_sub(1), wide) {
        (None, true) => "at the start".to_owned(),
        (None, false) => "start".to_owned(),
        (Some(last), true) => format!("after #{last}"),
        (Some(last), false) => format!("#{last}"),
    };
    let playing = if cx.playback.on { " PLAY" } else { "" };
    Some(format!("{shown} {last}{playing}"))
}

/// Facts in the header, each with its style.
type Facts = Vec<(String, Style)>;

/// Returns the facts to show before and after the result of the checks, the most important first.
fn facts(cx: &Context, wide: bool) -> (Facts, Facts) {
    let theme = cx.theme();
    let view = &cx.view;
    let mut facts = Vec::new();
    if let Some((command, waiting)) = cx.requests.busy_with() {
        let others = if waiting > 0 { format!(", {waiting} waiting") } else { String::new() };
        facts.push((format!("busy: {command}{others}"), theme.notable()));
    }
    if view.config.external {
        facts.push(("INFERRED".to_owned(), theme.accent()));
    }
    let steps = match cx.timeline.replay {
        Some(_) => {
            format!("{} of {}", view.log.len(), counted(cx.timeline.branch().len(), "step"))
        }
        None => counted(view.log.len(), "step"),
    };
    facts.push((steps, theme.text()));
    let flights = view.in_flight.len();
    facts.push((format!("{flights} in flight"), theme.text()));
    if let Some(stopped) = cx.timeline.stopped.as_ref().filter(|_| view.conditions.paused) {
        // A live cluster takes a few more steps before it stops.
        let later = view.log.len().saturating_sub(stopped.entry + 1);
        let later = match later {
            0 => String::new(),
            later => format!(", {} ago", counted(later, "step")),
        };
        facts.push((format!("{stopped}{later}"), theme.bad()));
    }
    facts.extend(view.load.map(|load| (format!("load {}", load.rate), theme.accent())));
    let holds: Vec<String> = view.conditions.holds.iter().map(name).collect();
    if !holds.is_empty() {
        let shown = format!("holding {}", holds.join(", "));
        let most = if wide { 40 } else { 22 };
        let brief = counted(holds.len(), "hold rule");
        let shown = if text::width(&shown) > most { brief } else { shown };
        facts.push((shown, theme.notable()));
    }
    if let Some(observer) = cx.selection.observer {
        facts.push((format!("as {observer} sees it"), theme.accent()));
    }
    facts.extend(faults(cx));
    if let Some(sites) = &view.conditions.topology {
        facts
            .push((topology::name_of(sites).unwrap_or("distant sites").to_owned(), theme.accent()));
    }
    match cx.settings.cluster {
        ShownCluster::Own => {}
        ShownCluster::Attached => facts.push(("ATTACHED".to_owned(), theme.accent())),
        ShownCluster::ReadOnly => facts.push(("READ-ONLY".to_owned(), theme.accent())),
    }
    if let Some(by) = &view.conditions_by {
        facts.push((format!("conditions set by {by}"), theme.notable()));
    }
    if cx.settings.insecure {
        facts.push(("INSECURE".to_owned(), theme.notable()));
    }
    let skipped = view.replicas.iter().filter_map(|replica| replica.throttled);
    if let Some(steps) = skipped.reduce(|sum, steps| sum + steps) {
        let shown = format!("EVENTS SKIPPED: {}", counted(steps, "step"));
        let shown = if wide { shown } else { "EVENTS SKIPPED".to_owned() };
        facts.push((shown, theme.notable()));
    }
    (facts, counts(cx))
}

/// Returns counters of the run.
fn counts(cx: &Context) -> Vec<(String, Style)> {
    let (theme, view) = (cx.theme(), &cx.view);
    let count = |pick: fn(&crate::observe::counters::Counters) -> u64| -> u64 {
        view.replicas.iter().map(|replica| pick(&replica.counters)).sum()
    };
    let fast = format!("fast {} slow {}", count(|c| c.fasts), count(|c| c.slows));
    let mut facts = vec![(fast, theme.text())];
    let truncated = view.replicas.iter().map(ReplicaView::instances_truncated).max().unwrap_or(0);
    if truncated > 0 {
        facts.push((format!("{} truncated", counted(truncated, "instance")), theme.dim()));
    }
    let truncated = view.log.truncated();
    if truncated > 0 {
        facts.push((format!("{} truncated", counted(truncated, "step")), theme.dim()));
    }
    facts
}

/// Returns the faults of replicas and links.
fn faults(cx: &Context) -> Vec<(String, Style)> {
    let theme = cx.theme();
    let conditions = &cx.view.conditions;
    let mut faults = Vec::new();
    let lagging = cx.view.replicas.iter().enumerate().filter(|(_, it)| it.lagging.is_some());
    for (id, _) in lagging {
        faults.push((format!("R{id} LAGGING: fetches a snapshot"), theme.bad()));
    }
    let unreachable =
        cx.view.replicas.iter().enumerate().filter(|(_, it)| it.unreachable.is_some());
    for (id, _) in unreachable {
        faults.push((format!("R{id} UNREACHABLE"), theme.bad()));
    }
    let down = |replica: &ReplicaView| !replica.up && replica.unreachable.is_none();
    let down: Vec<_> = cx.view.replicas.iter().enumerate().filter(|(_, it)| down(it)).collect();
    match down.as_slice() {
        [] => {}
        [(id, _)] => faults.push((format!("R{id} DOWN"), theme.bad())),
        several => faults.push((format!("{} DOWN", several.len()), theme.bad())),
    }
    match conditions.cuts.first() {
        None => {}
        Some(link) if conditions.cuts.len() == 1 => {
            faults.push((format!("{link} cut"), theme.bad()));
        }
        Some(_) => faults.push((format!("{} cut", links(conditions.cuts.len())), theme.bad())),
    }
    faults.extend(share(&conditions.loss, "lost").map(|share| (share, theme.bad())));
    let duplicated = share(&conditions.duplicates, "duplicated");
    faults.extend(duplicated.map(|share| (share, theme.notable())));
    let late =
        |(rule, delay): &(Filter, Delay)| format!("{} {} late", name(rule), delay_word(*delay));
    let delays: Vec<String> = conditions.delays.iter().map(late).collect();
    if !delays.is_empty() {
        faults.push((delays.join(", "), theme.notable()));
    }
    let late = match (conditions.link_delays.all(), conditions.link_delays.exceptions().count()) {
        (all, 0) if all.is_none() => None,
        (all, own) if all.is_none() => Some(format!("{} late", links(own))),
        (all, _) => Some(format!("{} late", delay_word(all))),
    };
    faults.extend(late.map(|late| (late, theme.notable())));
    // The header already names the replicas that are down.
    let silent = ReplicaId::all(cx.view.config.replicas()).filter(|id| {
        let mut others = cx.view.replicas.iter();
        cx.view.replica(*id).up && others.any(|other| other.silent.contains(*id))
    });
    let silent: ReplicaSet = silent.collect();
    if !silent.is_empty() {
        faults.push((format!("{} silent", listed(silent)), theme.notable()));
    }
    faults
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
pub fn render_tabs(frame: &mut Frame, area: Rect, shown: Screen, cx: &Context) {
    let theme = cx.theme();
    let mut spans = vec![Span::raw(" ")];
    for (screen, tab) in tabs(shown, area, cx) {
        let selected = screen == shown;
        let style = if selected { theme.accent().patch(theme.strong()) } else { theme.dim() };
        spans.push(Span::styled(tab, style));
        spans.push(Span::raw(" "));
    }
    let used = Line::from(spans.clone()).width();
    let room = usize::from(area.width).saturating_sub(used);
    let helps = ["? keys   : command   q quit ", "? keys  : command ", "? keys "];
    if let Some(help) = helps.into_iter().find(|help| room > text::width(help)) {
        spans.push(Span::styled(text::right(help, room), theme.dim()));
    }
    frame.render_widget(Line::from(spans), area);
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
    let mut tabs: Vec<_> = (1..).zip(Screen::ALL).map(tab).collect();
    if !cx.settings.has_lessons {
        return tabs;
    }
    tabs.push(tab((9, Screen::Lesson)));
    // If the tabs do not fit, those from 8 down to 4 lose their names, except the selected one.
    for number in (4..=8).rev() {
        let width: usize = tabs.iter().map(|(_, tab)| text::width(tab) + 1).sum();
        let (screen, name) = &mut tabs[number - 1];
        if width + 1 > usize::from(area.width) && *screen != shown {
            *name = number.to_string();
        }
    }
    tabs
}

/// Returns the screen whose tab is at a column.
pub fn tab_at(shown: Screen, x: u16, area: Rect, cx: &Context) -> Option<Screen> {
    let mut start = usize::from(area.x) + 1;
    for (screen, tab) in tabs(shown, area, cx) {
        let end = start + text::width(&tab);
        if (start..end).contains(&usize::from(x)) {
            return Some(screen);
        }
        start = end + 1;
    }
    None
}
