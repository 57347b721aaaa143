//! Recounts the dashboard from the trace of seeded runs. The test runs the cluster event by event, and so
//! knows the user's time of each step without the clock of the charts.

#![expect(clippy::cast_precision_loss, reason = "the runs are short")]

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Range, RangeBounds};
use std::time::Duration;

use epaxos_core::{Cluster, ClusterConfig, ScriptCommand, Session, SimulatedCluster};
use epaxos_observe::control::request::Report;
use epaxos_observe::control::stepwise::Stepwise;
use epaxos_observe::events::cluster_event::{Effect, StepInput};
use epaxos_protocol::event::Event;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::instance::Path;
use epaxos_protocol::terms::message::MessageKind;
use epaxos_screens::FrontEnd;
use epaxos_screens::PlainMonitor;
use epaxos_screens::app::App;
use epaxos_screens::app::Mode;
use epaxos_screens::app::screen_event::ScreenEvent;
use fastrand::Rng;

use super::reading::{Chart, Dashboard};
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;
use epaxos_testkit::size::seeds_from;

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
    /// When slow motion was turned on or off.
    slow: BTreeMap<u64, bool>,
}

impl TimedRun {
    fn new(replicas: usize) -> Self {
        let mut user = User::with(ScriptedCluster::new(replicas), (240, 70));
        user.cluster.settles = false;
        user.press("4 f");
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
            slow: BTreeMap::from([(0, false)]),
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
        self.slow.insert(self.now, !self.cluster.view().conditions.slow.is_off());
        self.time_steps();
        self.report();
    }

    fn is_slow_at(&self, at: u64) -> bool {
        *self.slow.range(..=at).next_back().unwrap().1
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
        self.user.set_clock(Duration::from_micros(self.now) + self.paused_for);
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
            6 => {
                // The others learn of the write, so that their own ones must wait for its recovery.
                self.enter(&put);
                self.enter(&format!("crash R{id}"));
                self.watch(SECOND / 10);
                self.enter(&format!("put x 2 @R{}", (id + 1) % 3));
            }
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

/// The request of a client.
struct Call {
    arrived: u64,
    /// When it was answered, or its replica crashed.
    ended: Option<u64>,
    is_answered: bool,
}

/// What the displayed steps say.
#[derive(Default)]
struct Recount {
    /// One for each command.
    commits: Vec<Commit>,
    instances: usize,
    /// When each message counts.
    messages: Vec<u64>,
    calls: Vec<Call>,
    /// The instances that are proposed, and not yet committed.
    undecided: BTreeSet<String>,
    led: BTreeMap<ReplicaId, u64>,
    by_kind: BTreeMap<(ReplicaId, usize), [u64; 2]>,
}

fn recount(run: &TimedRun) -> Recount {
    let mut count = Recount::default();
    let mut proposed = BTreeMap::new();
    let mut open = BTreeMap::new();
    let mut decided = BTreeMap::new();
    let mut sent = Vec::new();
    for (entry, &at) in run.user.view().log.iter().zip(&run.steps) {
        let id = entry.step.replica;
        match &entry.step.input {
            StepInput::Deliver(envelope) => {
                count.by_kind.entry((id, envelope.message.kind().index())).or_default()[1] += 1;
            }
            StepInput::Propose(commands) => {
                for command in commands {
                    open.insert((id, &command.request), count.calls.len());
                    count.calls.push(Call { arrived: at, ended: None, is_answered: false });
                }
            }
            StepInput::Crash => {
                for (_, index) in open.extract_if(.., |(replica, _), _| *replica == id) {
                    count.calls[index].ended = Some(at);
                }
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
                (Effect::Reply(reply), _) => {
                    let call =
                        &mut count.calls[open.remove(&(id, &reply.command.request)).unwrap()];
                    call.ended = Some(at);
                    call.is_answered = true;
                }
                _ => {}
            }
        }
    }
    let undecided = proposed.keys().filter(|instance| !decided.contains_key(instance));
    count.undecided = undecided.map(ToString::to_string).collect();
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

    /// Returns the latency of each answer in a period.
    fn answers(&self, run: &TimedRun, period: impl RangeBounds<u64>) -> Vec<Option<u64>> {
        let latency = |call: &Call| {
            let at = call.ended.filter(|at| call.is_answered && period.contains(at))?;
            Some(run.latency(call.arrived, at))
        };
        self.calls.iter().filter_map(latency).collect()
    }

    /// Returns how long each client has waited that has no answer at a time.
    fn waits(&self, at: u64) -> Vec<u64> {
        let is_open = |call: &&Call| call.arrived <= at && call.ended.is_none_or(|end| end > at);
        self.calls.iter().filter(is_open).map(|call| at - call.arrived).collect()
    }

    /// Returns the periods in which clients waited, and none got an answer.
    fn silences(&self, now: u64) -> Vec<Range<u64>> {
        let ends = self.calls.iter().filter_map(|call| call.ended);
        let times: BTreeSet<_> = self.calls.iter().map(|call| call.arrived).chain(ends).collect();
        let is_answer =
            |at| self.calls.iter().any(|call| call.is_answered && call.ended == Some(at));
        let mut silences = Vec::new();
        let mut start = None;
        for at in times {
            let is_empty = self.waits(at).is_empty();
            silences.extend(start.take_if(|_| is_empty || is_answer(at)).map(|start| start..at));
            start = start.or((!is_empty).then_some(at));
        }
        silences.extend(start.map(|start| start..now));
        silences
    }
}

fn latencies(commits: &[&Commit]) -> Vec<Option<u64>> {
    commits.iter().map(|commit| commit.latency).collect()
}

fn percentile(latencies: &[Option<u64>], percent: usize) -> Option<u64> {
    let mut latencies: Vec<_> = latencies.iter().flatten().copied().collect();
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

/// Checks the figures on a screen or in a text. Returns whether they name what clients wait for.
fn check_figures(run: &TimedRun, text: &str, count: &Recount, now: u64) -> bool {
    let words = text.split_whitespace().collect::<Vec<_>>().join(" ");
    let shows = |part: &str| assert!(words.contains(part), "{part}\n{text}");
    let waits = count.waits(now);
    let oldest = waits.iter().max().copied().filter(|wait| *wait > SECOND);
    let is_stalled = words.contains(" waiting up to ");
    // Slow motion alone needs no explanation.
    assert!(is_stalled == oldest.is_some() || !is_stalled && run.is_slow_at(now), "{text}");

    let window = |seconds: u64| (now / SECOND).saturating_sub(seconds - 1) * SECOND;
    let recent = window(if is_stalled { 2 } else { 10 });
    let span = now.saturating_sub(recent.max(count.commits[0].at)).max(SECOND);
    let last = if span >= 9 * SECOND { 10 } else { span.div_ceil(SECOND) };
    let rate = ratio(count.answers(run, recent..).len() * 1_000_000, span as f64);
    let start = format!("last {last}s: {rate} answers/s {} waiting", waits.len());

    let since = |from| count.select(|commit| commit.at >= from);
    let timed = |latencies: Vec<Option<u64>>| latencies.iter().flatten().count();
    let samples = timed(count.answers(run, window(10)..)).min(timed(latencies(&since(window(10)))));
    let (from, period) = match () {
        () if samples < 5 && count.commits[0].at < window(10) => (0, "whole run: "),
        () => (window(10), if is_stalled { "last 10s: " } else { "" }),
    };
    let answers = count.answers(run, from..);
    let failed = count.calls.iter().filter(|call| !call.is_answered && call.ended >= Some(from));
    let failed = Some(failed.count()).filter(|failed| *failed > 0);
    let rest = format!(
        "{period}p50 {} p99 {} {}{} messages per command",
        time(percentile(&answers, 50)),
        time(percentile(&answers, 99)),
        failed.map(|failed| format!("{failed} failed ")).unwrap_or_default(),
        ratio(count.messages.iter().filter(|at| **at >= from).count(), since(from).len() as f64),
    );
    if is_stalled {
        let start = format!("{start} up to {} for ", time(oldest));
        shows(&start);
        check_cause(run, words.split_once(&start).unwrap().1, count);
        shows(&rest);
    } else {
        shows(&format!("{start} {rest}"));
    }
    shows(&format!("batching: {} commands", ratio(count.commits.len(), count.instances as f64)));

    let on = |path| count.select(|commit| commit.at >= from && commit.path == path);
    let share = (100.0 * on(Path::Fast).len() as f64 / since(from).len() as f64).round();
    shows(&format!("{share}% fast path"));
    for (path, name) in Path::ALL.into_iter().zip(["fast", "slow", "recovered"]) {
        if let median @ Some(_) = percentile(&latencies(&on(path)), 50) {
            shows(&format!(" {name} {} ", time(median)));
        }
    }
    is_stalled
}

/// Checks words such as `R1.7 (R1 is down) why R1.7`.
fn check_cause(run: &TimedRun, words: &str, count: &Recount) {
    let (instance, rest) = words.split_once(" (").unwrap();
    let (cause, rest) = rest.split_once(") ").unwrap();
    assert!(rest.starts_with(&format!("why {instance} ")), "{words}");
    let view = run.user.view();
    let down: Vec<_> = view.ids().filter(|id| !view.replica(*id).up).collect();
    let leader = down.iter().find(|id| instance.starts_with(&format!("{id}.")));
    if 2 * down.len() > view.replicas.len() {
        assert!(cause == "no majority", "{words}");
    } else if cause != "no majority" || view.conditions.cuts.is_empty() {
        let expected = if count.undecided.contains(instance) { leader } else { None };
        let blamed = cause.strip_suffix(" is down").map(|id| id.parse::<ReplicaId>().unwrap());
        // A leader that runs may wait for the reply of a replica that is down.
        let mut losses = view.losses(instance.parse().unwrap());
        let is_asked = losses.any(|(_, lost)| Some(lost.to) == blamed && down.contains(&lost.to));
        assert!(blamed.as_ref() == expected || expected.is_none() && is_asked, "{words}");
    }
}

/// Checks the stalls of a text. They last a second, or longer in slow motion.
fn check_stalls(text: &str, count: &Recount, now: u64) {
    let line = |stall: &Range<u64>| {
        let length = time(Some(stall.end - stall.start));
        format!("from {}s: no answer for {length}", stall.start / SECOND)
    };
    let silences = count.silences(now);
    let longer =
        |seconds| silences.iter().filter(move |stall| stall.end - stall.start > seconds * SECOND);
    let shown: Vec<_> = text.lines().filter(|line| line.contains(": no answer for")).collect();
    assert!(shown.iter().all(|shown| longer(1).any(|stall| line(stall) == *shown)), "{text}");
    assert!(longer(4).all(|stall| shown.contains(&&*line(stall))), "{silences:?}\n{text}");
}

fn check_table(dashboard: &Dashboard, count: &Recount, replicas: usize) {
    let kinds: BTreeSet<_> = count.by_kind.keys().map(|(_, kind)| *kind).collect();
    let headings = dashboard.table[0].split_whitespace().skip(4);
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

/// Checks the lines of a second in its columns. The period includes its end.
fn check_lines(
    run: &TimedRun,
    dashboard: &Dashboard,
    count: &Recount,
    columns: &Range<usize>,
    period: Range<u64>,
) {
    let Dashboard { commands, latency, .. } = dashboard;
    let check = |chart: &Chart, value: Option<u64>, what: &str| {
        let holds = value.is_none_or(|value| chart.passes(value, columns.clone()));
        assert!(holds, "{what} {value:?} of {period:?}\n{}", run.user.text());
    };
    let answers = count.answers(run, period.start..=period.end);
    check(commands, Some(answers.len() as u64), "the answers");
    if let Some(shown) = columns.clone().find_map(|column| commands.overflow(column)) {
        assert_eq!(shown, answers.len().to_string(), "{}", run.user.text());
    }
    for path in [Path::Slow, Path::Recovery] {
        let on_path = count.select(|commit| {
            commit.path == path && (period.start..=period.end).contains(&commit.at)
        });
        check(commands, Some(on_path.len() as u64).filter(|number| *number > 0), path.name());
    }
    check(latency, percentile(&answers, 50), "the median");
    check(latency, percentile(&answers, 99), "the tail");
    let open = count.waits(period.end).into_iter().max();
    check(
        latency,
        open.filter(|wait| *wait > SECOND && run.user.view().conditions.slow.is_off()),
        "the oldest wait",
    );
}

fn check_columns(run: &TimedRun, dashboard: &Dashboard, count: &Recount, now: u64) {
    let commands = &dashboard.commands;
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
        // After a busy second, the present one waits for its end.
        let before = count.select(|commit| commit.at / SECOND + 1 == second).len();
        let is_filling = second == now / SECOND && before >= 3;
        if second > now / SECOND {
            check(commands.dots(column).is_empty(), "the future");
        } else if column % each == 0 && !is_filling && column + each <= commands.width() {
            let period = second * SECOND..now.min((second + 1) * SECOND - 1);
            check_lines(run, dashboard, count, &(column..column + each), period);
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
    check_figures(run, &run.user.text(), &count, now);
    check_table(&dashboard, &count, run.user.view().replicas.len());
    check_columns(run, &dashboard, &count, now);
    count
}

/// Checks a run on its way, then at a position in its past, and at last as text. Returns its recount, and how
/// often the figures have named an obstacle.
fn check_run(seed: u64, rounds: usize) -> (Recount, usize) {
    println!("seed {seed}");
    let mut random = Rng::with_seed(seed);
    let mut run = TimedRun::new([3, 5, 5, 7][random.usize(..4)]);
    run.enter("delay 3ms..20ms");
    run.enter("put x 0");
    run.watch(SECOND);
    let mut obstacles = 0;
    let mut earlier = 0;
    for _ in 0..rounds {
        earlier = run.steps.len();
        for _ in 0..7 {
            run.advance(&mut random);
            obstacles +=
                usize::from(check_figures(&run, &run.user.text(), &recount(&run), run.now));
        }
        check(&run, run.now);
    }
    let count = recount(&run);
    let position = random.usize(earlier - 1..run.steps.len());
    run.user.go_to(position as u64);
    run.user.send(ScreenEvent::ContinueJob);
    // A long sentence about the step would cover the lower edge.
    run.user.clear_message();
    check(&run, run.steps[position - 1]);

    let stand_in = User::new((80, 24)).app;
    let mut model = std::mem::replace(&mut run.user.app, stand_in).into_monitor();
    model.settings_mut().front_end = FrontEnd::Pipe;
    let mut monitor = PlainMonitor::new(model);
    monitor.enter(Some("now"));
    monitor.enter(Some("metrics"));
    let text = monitor.take_lines().join("\n");
    run.user.app = App::of(monitor.finish().0, Mode::Normal);
    check_figures(&run, &text, &count, run.now);
    check_stalls(&text, &count, run.now);
    (count, obstacles)
}

#[test]
fn scaled_every_figure_and_every_column_agrees_with_the_trace() {
    let (counts, obstacles): (Vec<_>, Vec<_>) =
        seeds_from(&[5], 20).map(|seed| check_run(seed, 2)).unzip();
    let commits: Vec<_> = counts.iter().flat_map(|count| &count.commits).collect();
    for path in Path::ALL {
        assert!(
            commits.iter().any(|commit| commit.path == path && commit.latency.is_some()),
            "{path}"
        );
    }
    assert!(commits.iter().any(|commit| commit.latency.is_none()));
    let mut calls = counts.iter().flat_map(|count| &count.calls);
    assert!(calls.any(|call| call.ended.is_some() && !call.is_answered));
    assert!(obstacles.iter().sum::<usize>() > 0);
}

#[test]
#[ignore = "long"]
fn long_runs_agree_with_the_trace_while_the_axis_scrolls() {
    for seed in 100..110 {
        assert!(check_run(seed, 12).0.commits.last().unwrap().at > 80 * SECOND);
    }
}
