//! The graph and the logs claim only what the trace says, at random steps of random runs.

use std::collections::{BTreeMap, BTreeSet};

use epaxos_protocol::terms::command::Payload;
use epaxos_protocol::terms::id::InstanceId;
use epaxos_protocol::terms::instance::Phase;
use epaxos_screens::app::screen_event::ScreenEvent;
use epaxos_screens::cells::area::inner;
use epaxos_screens::command::ids::PaneId;

use crate::graph::expected_logs::{Traced, TracedLog, component, has_edge};
use crate::graph::reader::{DrawnGraph, names, rows};
use crate::random_runs::generator::RandomRun;
use epaxos_testkit::size::seeds_from;

/// How often the search has met each case.
type Met = BTreeMap<&'static str, usize>;

fn meet(met: &mut Met, case: &'static str, is_met: bool) {
    *met.entry(case).or_default() += usize::from(is_met);
}

#[test]
fn scaled_the_graph_and_the_logs_agree_with_the_trace() {
    let mut met = Met::new();
    for seed in seeds_from(&[1, 2, 3, 4], 30) {
        let mut run = RandomRun::new(seed);
        for _ in 0..40 {
            run.advance();
            if run.random.u8(..3) > 0 {
                continue;
            }
            let logs = TracedLog::all(run.user.cluster.view());
            look_around(&mut run, &logs);
            // The lanes of the keys have a search of their own. A selection returns to the usual picture.
            if let Some(id) = run.user.app.context().selection.instance
                && run.user.text().contains("┊ waiting")
            {
                run.user.app.selection_mut().select(id);
            }
            if let Some(drawn) = DrawnGraph::of(&run.user) {
                let graph = TracedGraph::of(&run, &logs);
                graph.check_order(&drawn, &mut met);
                graph.check_counts(&drawn);
                graph.check_arrows(&drawn, &mut met);
                graph.check_frames(&drawn, &mut met);
            }
            check_logs(&run, &logs, &mut met);
        }
    }
    assert!(met.len() == 8 && met.values().all(|count| *count > 0), "{met:?}");
}

/// Chooses a screen, an observer and a selection.
fn look_around(run: &mut RandomRun, logs: &[TracedLog]) {
    let RandomRun { user, random, .. } = run;
    let observer = user.view().ids().nth(random.usize(..4 * logs.len()));
    let selection = user.app.selection_mut();
    selection.observer = observer;
    let log = &logs[random.usize(..logs.len())];
    let previous = log.previous.iter().flat_map(|it| it.instances.keys());
    match random.choice(log.instances.keys().chain(previous).collect::<Vec<_>>()) {
        Some(id) if random.u8(..3) > 0 => selection.select(*id),
        _ => selection.follow = true,
    }
    user.app.set_window(None);
    user.press(["1", "1", "3"][random.usize(..3)]);
    // The answer to a list would cover a part of the panes.
    user.app.set_window(None);
    user.send(ScreenEvent::Frame);
}

/// The graph that the pane should show a part of.
struct TracedGraph<'a> {
    run: &'a RandomRun,
    logs: &'a [TracedLog],
    /// The log whose order counts.
    executor: &'a TracedLog,
    /// The instances of its epoch, as the observer or the best informed replica has them.
    known: BTreeMap<InstanceId, &'a Traced>,
}

impl<'a> TracedGraph<'a> {
    fn of(run: &'a RandomRun, logs: &'a [TracedLog]) -> Self {
        let selection = &run.user.app.context().selection;
        let executor = &logs[selection.order_observer().index()];
        let is_source = |at: usize| selection.observer.is_none_or(|it| it.index() == at);
        let mut known = BTreeMap::<InstanceId, &Traced>::new();
        for (at, log) in
            logs.iter().enumerate().filter(|(at, it)| is_source(*at) && it.epoch == executor.epoch)
        {
            for (id, own) in &log.instances {
                let is_better =
                    |it: &&Traced| (own.phase, at == id.replica.index()) > (it.phase, false);
                if known.get(id).is_none_or(is_better) {
                    known.insert(*id, own);
                }
            }
        }
        Self { run, logs, executor, known }
    }

    /// Returns the log of the previous epoch, if an instance belongs to it.
    fn previous(&self, id: InstanceId) -> Option<&'a TracedLog> {
        let is_over = self.executor.base.contains(id) || self.executor.base.prefix(id.replica) == 0;
        self.executor.previous.as_deref().filter(|it| is_over && it.executed.contains(&id))
    }

    fn is_waiting(&self, id: InstanceId) -> bool {
        self.previous(id).is_none() && !self.executor.has_executed(id)
    }

    fn check_order(&self, drawn: &DrawnGraph, met: &mut Met) {
        let run = self.run;
        let place = |id: InstanceId| {
            let position = |log: &TracedLog| log.executed.iter().position(|it| *it == id);
            match self.previous(id) {
                Some(log) => (0, position(log)),
                None if self.is_waiting(id) => (2, None),
                None => (1, position(self.executor)),
            }
        };
        assert!(drawn.nodes.is_sorted_by_key(|node| place(node.id)), "the order: {run}");
        for node in &drawn.nodes {
            let is_previous = self.previous(node.id).is_some();
            assert_eq!(
                drawn.boundary.is_some_and(|x| node.area.x < x),
                is_previous,
                "{}: {run}",
                node.id
            );
            let Some(word) = node.label.split(' ').nth(1).filter(|_| !is_previous) else {
                continue;
            };
            let shown = ["P", "A", "C", "?", "~"].contains(&word).then(|| word.to_owned());
            let expected = match self.known.get(&node.id).map(|it| it.phase) {
                Some(Phase::Executed) => None,
                Some(phase) => Some(phase.letter().to_string()),
                None => Some(if self.is_waiting(node.id) { "?" } else { "~" }.to_owned()),
            };
            assert_eq!(shown, expected, "the phase of {}: {run}", node.id);
        }
        meet(met, "boundary", drawn.boundary.is_some());
    }

    fn check_counts(&self, drawn: &DrawnGraph) {
        let run = self.run;
        let shown =
            drawn.nodes.iter().map(|node| node.id).filter(|id| self.previous(*id).is_none());
        let (waiting, executed): (BTreeSet<_>, _) = shown.partition(|id| self.is_waiting(*id));
        let (earlier, rest) = drawn.outside();
        let executed = self.executor.installed + self.executor.executed.len() - executed.len();
        let known = self.known.iter().filter(|(id, _)| self.is_waiting(**id));
        let all = known.flat_map(|(id, own)| own.deps.iter().chain([*id]));
        let all: BTreeSet<_> = all.filter(|id| self.is_waiting(*id)).collect();
        let hidden = all.difference(&waiting).count();
        assert_eq!(earlier + rest, executed + hidden, "the instances outside: {run}");
        if drawn.footer().contains(" waiting ") {
            assert_eq!(drawn.number_before("waiting"), hidden, "the waiting instances: {run}");
        }
    }

    fn check_arrows(&self, drawn: &DrawnGraph, met: &mut Met) {
        let (run, selection) = (self.run, &self.run.user.app.context().selection);
        let selected = selection.instance.filter(|id| self.previous(*id).is_none());
        let Some((id, own)) = selected.and_then(|id| Some((id, self.known.get(&id)?))) else {
            return;
        };
        if self.executor.truncated.contains(id) {
            return;
        }
        assert!(drawn.nodes.iter().any(|node| node.id == id), "{id} is missing: {run}");
        for (to, is_named) in &drawn.arrows {
            assert!(has_edge(&self.known, id, *to), "no edge from {id} to {to}: {run}");
            assert_eq!(*is_named, own.deps.iter().any(|it| it == *to), "{id} to {to}: {run}");
            assert!(*is_named || drawn.rows[0].contains("indirect"), "no legend: {run}");
            meet(met, "dashed arrow", !is_named);
        }
        let view = run.user.view();
        let running = view.replicas_in(self.executor.epoch).filter(|at| view.replica(*at).up);
        let is_truncated =
            |on| running.clone().all(|at| self.logs[at.index()].truncated.contains(on));
        let listed =
            own.deps.iter().filter(|on| self.executor.base.contains(*on) || !is_truncated(*on));
        let (stubs, more) = drawn.stubs();
        let has_arrow = |on: &InstanceId| drawn.arrows.contains(&(*on, true));
        let missing = listed.filter(|on| !has_arrow(on) && !stubs.contains(on)).count();
        assert!(missing <= more, "{id} lists {}: {run}", own.deps);
        assert!(more == 0 || drawn.rows[0].chars().count() < 66, "stubs are cut: {run}");
        for stub in &stubs {
            assert!(own.deps.iter().any(|it| it == *stub) && !has_arrow(stub), "{stub}: {run}");
        }
        meet(met, "arrow", !drawn.arrows.is_empty());
        meet(met, "stub", !stubs.is_empty());
    }

    fn check_frames(&self, drawn: &DrawnGraph, met: &mut Met) {
        let (run, text) = (self.run, drawn.rows.concat());
        let mut waiting = self.known.clone();
        waiting.retain(|id, _| self.is_waiting(*id));
        for node in &drawn.nodes {
            let log = self.previous(node.id).unwrap_or(self.executor);
            let members: BTreeSet<InstanceId> = match log.instances.get(&node.id) {
                _ if self.is_waiting(node.id) => component(&waiting, node.id),
                Some(own) => own.component.iter().copied().collect(),
                None => continue,
            };
            let framed =
                drawn.nodes.iter().filter(|it| it.frame.is_some() && it.frame == node.frame);
            let framed: BTreeSet<InstanceId> = framed.map(|it| it.id).collect();
            let is_selected = run.user.app.context().selection.instance == Some(node.id);
            let is_whole = members.iter().all(|id| drawn.nodes.iter().any(|it| it.id == *id));
            let (shown, size) = (framed.len(), members.len());
            if node.frame.is_none() {
                let is_neighbour = !is_selected && drawn.rows[0].contains("only ");
                let is_excused = is_neighbour || waiting.len() > 48 && self.is_waiting(node.id);
                assert!(
                    size < 2 || !is_selected && !is_whole || is_excused,
                    "{} has no frame: {run}",
                    node.id
                );
                continue;
            }
            assert!(size > 1 && framed.is_subset(&members), "the frame of {}: {run}", node.id);
            let says = |size: String| {
                [" of ", ":"].iter().any(|it| text.contains(&format!("{shown}{it}{size}")))
            };
            let is_told =
                says(size.to_string()) || (shown..size).any(|least| says(format!("{least}+")));
            assert!(shown == size || is_told, "{shown} of {size} around {}: {run}", node.id);
            meet(met, "whole component", shown == size);
            meet(met, "part of a component", shown < size);
        }
    }
}

fn check_logs(run: &RandomRun, logs: &[TracedLog], met: &mut Met) {
    let Some(pane) = run.user.app.layout().pane(PaneId::Logs) else {
        return;
    };
    let lines = rows(&run.user.buffer(), inner(pane));
    if lines.concat().contains("put x 1 ") && logs.iter().all(|it| it.instances.is_empty()) {
        return;
    }
    let latest = logs.iter().map(|it| it.epoch).max().unwrap_or(0);
    let is_start = |line: &String| {
        latest > 0 && [" epoch ", " e"].iter().any(|it| line.contains(&format!("{it}{latest}")))
    };
    let start = lines.iter().position(is_start).unwrap_or(0);
    for (at, log) in logs.iter().enumerate() {
        let cell = |line: &String| {
            let [from, to] = [at, at + 1].map(|it| line.chars().count() * it / logs.len());
            line.chars().take(to).skip(from).collect::<String>()
        };
        let cells: Vec<String> = lines.iter().map(cell).collect();
        let stands_above = log.epoch < latest
            && !format!("{} ", cells[start]).contains(&format!("{} ", log.epoch))
            || cells[start].contains("cut")
            || cells[start].contains("limit");
        let above = if stands_above { Some(log) } else { log.previous.as_deref() };
        let above = check_column(run, logs, above, &cells[1..start.max(1)], met);
        let below = check_column(run, logs, Some(log), &cells[start + 1..], met);
        assert!(!stands_above || below == 0, "R{at} has entries on both sides: {run}");
        meet(met, "ended log", stands_above && above > 0);
    }
}

/// Checks the entries in some rows of a column, and returns their number.
fn check_column(
    run: &RandomRun,
    logs: &[TracedLog],
    log: Option<&TracedLog>,
    cells: &[String],
    met: &mut Met,
) -> usize {
    let selected = run.user.app.context().selection.instance;
    let holders = logs.iter().filter_map(|it| Some((it.epoch, it.instances.get(&selected?)?)));
    let holders: Vec<_> = holders.collect();
    let best = holders.iter().map(|(epoch, it)| (*epoch, it.phase)).max();
    let own =
        holders.iter().find(|(epoch, it)| Some((*epoch, it.phase)) == best).map(|it| &it.1.payload);
    let mut shown = Vec::new();
    for cell in cells {
        let Some(&id) = names(cell).first().filter(|_| cell.chars().nth(1) == Some('R')) else {
            continue;
        };
        let log = log.unwrap_or_else(|| panic!("{id} is in no log: {run}"));
        let known = log.instances.get(&id).unwrap_or_else(|| panic!("{id} is unknown: {run}"));
        assert_eq!(
            cell.split_whitespace().nth(1),
            Some(&*known.phase.letter().to_string()),
            "{id}: {run}"
        );
        if let Some(own) = own.filter(|_| !cell.starts_with('×') && selected != Some(id)) {
            let interferes = known.payload != Payload::Noop && own.interferes_with(&known.payload);
            assert_eq!(cell.starts_with('•'), interferes, "the mark of {id}: {run}");
            meet(met, "mark", interferes);
        }
        shown.push(id);
    }
    let Some(log) = log else { return 0 };
    let kept: Vec<_> = log.executed.iter().filter(|id| log.instances.contains_key(id)).collect();
    let (executed, waiting): (Vec<_>, Vec<_>) = shown.iter().partition(|id| log.has_executed(**id));
    assert!(shown.is_sorted_by_key(|id| !log.has_executed(*id)), "waiting ones come last: {run}");
    let before =
        executed.first().map_or(Some(kept.len()), |id| kept.iter().position(|it| it == id));
    let rest = &kept[before.expect("it is executed")..];
    assert!(rest.starts_with(&executed), "the order of {executed:?}: {run}");
    let more = cells
        .iter()
        .find_map(|it| it.trim().strip_prefix('+')?.strip_suffix(" more")?.parse::<usize>().ok());
    if let Some(more) = more.filter(|_| !executed.is_empty()) {
        let open = log.instances.values().filter(|it| it.phase != Phase::Executed).count();
        assert_eq!(rest.len() - executed.len() + open - waiting.len(), more, "+{more}: {run}");
    }
    shown.len()
}
