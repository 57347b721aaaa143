//! Recounts the dashboard from the trace of seeded runs. The test runs the cluster event by event, and so
//! knows the user's time of each step without the clock of the charts.

#![expect(clippy::cast_precision_loss, reason = "the runs are short")]

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use epaxos_core::control::request::Report;
use epaxos_core::control::stepwise::Stepwise;
use epaxos_core::observe::cluster_event::{Effect, StepInput};
use epaxos_core::timeline::tree::BranchId;
use epaxos_core::{Cluster, ClusterConfig, ScriptCommand, Session, SimulatedCluster};
use epaxos_protocol::event::Event;
use epaxos_protocol::id::ReplicaId;
use epaxos_protocol::instance::Path;
use epaxos_protocol::message::MessageKind;
use epaxos_screens::screen_event::ScreenEvent;
use fastrand::Rng;

use super::reading::{Chart, Dashboard, assert_shows};
use crate::scripted_cluster::ScriptedCluster;
use crate::size::seeds_from;
use crate::user::User;

const SECOND: u64 = 1_000_000;

/// All times are microseconds on the user's clock, without the pauses.
struct TimedRun {
    user: User,
    cluster: SimulatedCluster,
    now: u64,
    paused_for: Duration,
    /// The time of each step.
    steps: Vec<u64>,
    pauses: Vec<u64>,
    /// The seconds that need a mark.
    marks: BTreeSet<u64>,
}

impl TimedRun {
    fn new(replicas: usize) -> Self {
        let mut user = User::with(ScriptedCluster::new(replicas), (240, 70));
        user.cluster.settles = false;
        user.press("4");
        let mut cluster = SimulatedCluster::new(ClusterConfig::new(replicas));
        cluster.record_events();
        Self {
            user,
            cluster,
            now: 0,
            paused_for: Duration::ZERO,
            steps: Vec::new(),
            pauses: Vec::new(),
            marks: BTreeSet::new(),
        }
    }

    fn enter(&mut self, line: &str) {
        let state = |cluster: &SimulatedCluster| {
            let view = cluster.view();
            (
                view.conditions.clone(),
                view.load,
                view.replicas.iter().filter(|replica| replica.up).count(),
            )
        };
        let before = state(&self.cluster);
        let command = ScriptCommand::parse(line).unwrap().unwrap();
        Session::default().perform(&mut self.cluster, &command).ok();
        if line != "run" && state(&self.cluster) != before {
            self.marks.insert(self.now / SECOND);
        }
        self.time_steps();
        self.report();
    }

    fn pause(&mut self, line: &str) {
        self.enter("pause");
        self.pauses.push(self.now);
        self.paused_for += Duration::from_millis(2_345);
        self.enter(line);
        self.enter("run");
    }

    fn watch(&mut self, micros: u64) {
        let end = self.now + micros;
        self.cluster.run_for(Duration::ZERO).unwrap();
        self.time_steps();
        while self.now < end {
            let frame = self.now + SECOND / 10;
            while self.now < frame {
                let next = self
                    .cluster
                    .next_due()
                    .map_or(Duration::MAX, |(due, _)| due.since(self.cluster.now()));
                let slice =
                    self.cluster.view().pace().in_real_time(next.min(Duration::from_millis(25)));
                self.cluster.run_for(slice).unwrap();
                self.now += u64::try_from(slice.as_micros()).unwrap();
                self.time_steps();
            }
            self.report();
        }
    }

    fn time_steps(&mut self) {
        self.steps.resize(self.cluster.view().log.iter().len(), self.now);
    }

    fn report(&mut self) {
        self.user.app.context.clock = Some(Duration::from_micros(self.now) + self.paused_for);
        let reports = self.cluster.take_events().into_iter().map(Report::Event).collect();
        self.user.app.update(ScreenEvent::Reports(reports));
    }

    fn advance(&mut self, random: &mut Rng) {
        let id = random.usize(..3);
        let put = format!("put x 1 @R{id}");
        match random.u8(..12) {
            0 | 1 => self.enter(&format!("load {}/s conflict=70", random.u8(1..6))),
            2 => self.enter("load off"),
            3 | 4 => self.enter(["slow", "slow 200ms", "slow off"][id]),
            5 => self.pause(&put),
            6 => [put, format!("crash R{id}")].iter().for_each(|line| self.enter(line)),
            7 => (0..3).for_each(|id| self.enter(&format!("restart R{id}"))),
            8 => self.enter(["cut R0 R1", "loss 10", "dup 20"][id]),
            9 => ["heal", "delay 3ms..20ms"].iter().for_each(|line| self.enter(line)),
            10 => self.enter("batch 'put x 1' 'get y' 'put z 1'"),
            _ => self.enter("burst 4 conflict=100"),
        }
        self.watch(random.u64(1..4 * SECOND));
    }

    fn latency(&self, from: u64, to: u64) -> Option<u64> {
        (!self.pauses.iter().any(|pause| (from..to).contains(pause))).then_some(to - from)
    }
}

struct Commit {
    at: u64,
    path: Path,
    latency: Option<u64>,
}

/// What the displayed steps say.
#[derive(Default)]
struct Recount {
    /// One for each command.
    commits: Vec<Commit>,
    instances: usize,
    /// When each message counts.
    messages: Vec<u64>,
    /// The slowest execution of each second.
    slowest: BTreeMap<u64, u64>,
    led: BTreeMap<ReplicaId, u64>,
    by_kind: BTreeMap<(ReplicaId, usize), [u64; 2]>,
}

fn recount(run: &TimedRun) -> Recount {
    let mut count = Recount::default();
    let mut proposed = BTreeMap::new();
    let mut arrived = BTreeMap::new();
    let mut decided = BTreeMap::new();
    let mut sent = Vec::new();
    for (entry, &at) in run.user.view().log.iter().zip(&run.steps) {
        let id = entry.step.replica;
        match &entry.step.input {
            StepInput::Deliver(envelope) => {
                count.by_kind.entry((id, envelope.message.kind().index())).or_default()[1] += 1;
            }
            StepInput::Propose(commands) => {
                arrived.extend(commands.iter().map(|command| (&command.request, at)));
            }
            _ => {}
        }
        for effect in &entry.step.effects {
            match (effect, effect.event()) {
                (Effect::Send(envelope), _) => {
                    count.by_kind.entry((id, envelope.message.kind().index())).or_default()[0] += 1;
                    sent.push((at, envelope.message.instance()));
                }
                (_, Some(Event::Proposed { instance, commands, .. })) => {
                    proposed.insert(*instance, at);
                    *count.led.entry(id).or_default() += commands.len() as u64;
                }
                (_, Some(Event::Status(change))) if !decided.contains_key(&change.instance) => {
                    let Some(path) = change.path() else { continue };
                    decided.insert(change.instance, at);
                    count.instances += usize::from(!change.payload.commands().is_empty());
                    for _ in change.payload.commands() {
                        let latency = run.latency(proposed[&change.instance], at);
                        count.commits.push(Commit { at, path, latency });
                    }
                }
                (_, Some(Event::Executed { payload, results, .. })) => {
                    let all = payload.commands().iter().zip(results);
                    let own = all.filter(|(_, result)| result.latency.is_some());
                    for took in
                        own.filter_map(|(command, _)| run.latency(arrived[&command.request], at))
                    {
                        let slowest = count.slowest.entry(at / SECOND).or_default();
                        *slowest = took.max(*slowest);
                    }
                }
                _ => {}
            }
        }
    }
    for (at, instance) in sent {
        let is_own = proposed.get(&instance).is_some_and(|proposed| *proposed <= at);
        let counted =
            if is_own { decided.get(&instance).map(|commit| at.max(*commit)) } else { Some(at) };
        count.messages.extend(counted);
    }
    count
}

impl Recount {
    fn select(&self, wanted: impl Fn(&Commit) -> bool) -> Vec<&Commit> {
        self.commits.iter().filter(|commit| wanted(commit)).collect()
    }
}

fn percentile(commits: &[&Commit], percent: usize) -> Option<u64> {
    let mut latencies: Vec<_> = commits.iter().filter_map(|commit| commit.latency).collect();
    latencies.sort_unstable();
    latencies.get((latencies.len() * percent).div_ceil(100).checked_sub(1)?).copied()
}

fn time(micros: Option<u64>) -> String {
    match micros {
        None => "-".to_owned(),
        Some(micros @ ..10_000) => format!("{:.1}ms", (micros / 100) as f64 / 10.0),
        Some(micros @ ..SECOND) => format!("{}ms", micros / 1_000),
        Some(micros @ ..10_000_000) => format!("{:.1}s", (micros / 100_000) as f64 / 10.0),
        Some(micros) => format!("{}s", micros / SECOND),
    }
}

fn ratio(amount: usize, per: f64) -> String {
    let ratio = amount as f64 / per;
    if amount == 0 || ratio >= 100.0 { format!("{ratio:.0}") } else { format!("{ratio:.1}") }
}

fn check_figures(user: &User, count: &Recount, now: u64) {
    let window = (now / SECOND).saturating_sub(9) * SECOND;
    let recent = count.select(|commit| commit.at >= window).len();
    let span = (now - window.max(count.commits[0].at)).max(SECOND);
    let (from, period) = if recent == 0 { (0, "whole run: ") } else { (window, "") };
    let commits = count.select(|commit| commit.at >= from);
    let on = |path, from| count.select(|commit| commit.at >= from && commit.path == path);
    let last = format!("last {}s", if span >= 9 * SECOND { 10 } else { span.div_ceil(SECOND) });
    let line = format!(
        "{last}: {} commands/s {period}{}% fast path commit p50 {} p99 {} {} messages per command",
        ratio(recent * 1_000_000, span as f64),
        (100.0 * on(Path::Fast, from).len() as f64 / commits.len() as f64).round(),
        time(percentile(&commits, 50)),
        time(percentile(&commits, 99)),
        ratio(count.messages.iter().filter(|at| **at >= from).count(), commits.len() as f64),
    );
    let size = format!("batching: {} commands", ratio(count.commits.len(), count.instances as f64));
    assert_shows(user, &[&line, &size]);

    let from = if user.text().contains("s (whole run)") { 0 } else { window };
    for (path, name) in Path::ALL.into_iter().zip(["fast", "slow", "recovered"]) {
        if let median @ Some(_) = percentile(&on(path, from), 50) {
            assert_shows(user, &[&format!(" {name} {} ", time(median))]);
        }
    }
}

fn check_table(dashboard: &Dashboard, count: &Recount, replicas: usize) {
    let kinds: BTreeSet<_> = count.by_kind.keys().map(|(_, kind)| *kind).collect();
    let headings = dashboard.table[0].split_whitespace().skip(3);
    assert!(headings.zip(&kinds).all(|(heading, kind)| heading == MessageKind::ALL[*kind].name()));
    let sum =
        |[sent, got]: [u64; 2], [more_sent, more_got]: [u64; 2]| [sent + more_sent, got + more_got];
    let each = ReplicaId::all(replicas).map(|id| (id.to_string(), vec![id]));
    for (name, ids) in each.chain([("all".to_owned(), ReplicaId::all(replicas).collect())]) {
        let cell = |kind: &usize| {
            ids.iter().filter_map(|id| count.by_kind.get(&(*id, *kind)).copied()).fold([0, 0], sum)
        };
        let mut cells: Vec<_> = kinds.iter().map(cell).collect();
        cells.push(cells.iter().copied().fold([0, 0], sum));
        let led = ids.iter().filter_map(|id| count.led.get(id)).sum();
        assert_eq!(dashboard.work(&name), (led, cells), "{name}");
    }
}

/// Returns the eighths of a row that a value has on the labelled scale.
fn height(chart: &Chart, value: u64) -> f64 {
    let [low, high] = chart.ends().unwrap();
    let share = if low > 0.0 { (value as f64 / low).log(high / low) } else { value as f64 / high };
    share.max(0.0) * chart.full() as f64
}

fn check_columns(run: &TimedRun, dashboard: &Dashboard, count: &Recount, now: u64) {
    let Dashboard { commands, latency, .. } = dashboard;
    // The axis is that of the live cluster.
    let seconds = usize::try_from(run.now / SECOND).unwrap() + 1;
    let each = commands.width() / seconds.clamp(20, 60);
    let first = seconds.saturating_sub(commands.width() / each);
    let text = run.user.text();
    for column in 0..commands.width() {
        let second = (first + column / each) as u64;
        let check = |holds: bool, what: &str| assert!(holds, "{what} of second {second}\n{text}");
        let commits = count.select(|commit| commit.at / SECOND == second);
        let counts = Path::ALL
            .map(|path| commits.iter().filter(|commit| commit.path == path).count() as u64);
        let tally = run.user.view().series.tally(second);
        check(tally.map_or([0; 3], |tally| tally.commands) == counts, "the count");
        // The top cell of a bar can show only one boundary.
        let tolerance = if counts.contains(&(commits.len() as u64)) { 0.5 } else { 4.5 };
        for (drawn, count) in commands.paths(column).into_iter().zip(counts) {
            check((drawn as f64 - height(commands, count)).abs() <= tolerance + 1e-9, "a path");
        }
        let bar = latency.eighths(column).len();
        let median = percentile(&commits, 50);
        let expected = median.map_or(0.0, |median| height(latency, median));
        // Latencies have three digits.
        check((bar as f64 - expected).abs() < 2.0 && (bar > 0) == median.is_some(), "the median");
        if column % each == (each - 1) / 2 {
            let dot = latency.row_of("•", column);
            let slowest = count.slowest.get(&second).copied().max(percentile(&commits, 100));
            let slowest = slowest.map(|took| height(latency, took));
            let is_right = match (dot, slowest) {
                (Some(row), Some(top)) => (top - (8 * row + 4) as f64).abs() < 6.0,
                (None, Some(top)) => top < (bar.next_multiple_of(8) + 2) as f64,
                (dot, None) => dot.is_none(),
            };
            check(is_right, "the slowest command");
        }
        if second < now / SECOND || now == run.now {
            let is_marked = column % each == 0 && run.marks.contains(&second);
            check((dashboard.marks[column] == '▲') == is_marked, "the mark");
        }
    }
}

fn check(run: &TimedRun, now: u64) -> Recount {
    let count = recount(run);
    let dashboard = Dashboard::of(&run.user);
    check_figures(&run.user, &count, now);
    check_table(&dashboard, &count, run.user.view().replicas.len());
    check_columns(run, &dashboard, &count, now);
    count
}

/// Checks a run on its way, and then at a position in its past. Returns its commits.
fn check_run(seed: u64, rounds: usize) -> Vec<Commit> {
    println!("seed {seed}");
    let mut random = Rng::with_seed(seed);
    let mut run = TimedRun::new([3, 5, 5, 7][random.usize(..4)]);
    run.enter("delay 3ms..20ms");
    run.enter("put x 0");
    run.watch(SECOND);
    let mut commits = Vec::new();
    let mut earlier = 0;
    for _ in 0..rounds {
        earlier = run.steps.len();
        (0..7).for_each(|_| run.advance(&mut random));
        commits = check(&run, run.now).commits;
    }
    let position = random.usize(earlier - 1..run.steps.len());
    run.user.app.context.go_to_and_report(BranchId::MAIN, position as u64);
    run.user.send(ScreenEvent::ContinueJob);
    // A long sentence about the step would cover the lower edge.
    run.user.app.context.feedback.message = None;
    check(&run, run.steps[position - 1]);
    commits
}

#[test]
fn every_figure_and_every_column_agrees_with_the_trace() {
    let commits: Vec<_> = seeds_from(&[5], 20).flat_map(|seed| check_run(seed, 2)).collect();
    for path in Path::ALL {
        assert!(
            commits.iter().any(|commit| commit.path == path && commit.latency.is_some()),
            "{path}"
        );
    }
    assert!(commits.iter().any(|commit| commit.latency.is_none()));
}

#[test]
#[ignore = "long"]
fn long_runs_agree_with_the_trace_while_the_axis_scrolls() {
    for seed in 100..110 {
        assert!(check_run(seed, 12).last().unwrap().at > 80 * SECOND);
    }
}
