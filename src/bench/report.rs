//! Prints the results of a benchmark as a table or as JSON.

use std::fmt::Write;
use std::time::Duration;

use indicatif::HumanCount;
use serde::Serialize;
use serde_json::{Value, json};

use crate::bench::load::{CallMode, Limit, Load};
use crate::bench::pacing::Pace;
use crate::bench::sample::median;
use crate::bench::{BenchmarkPlan, Measurement, Round};
use epaxos_protocol::terms::instance::Path;
use epaxos_server::replica::stats::ReplicaStats;

/// The results of a benchmark. Each figure is the median over all rounds.
#[derive(Clone, Debug)]
pub(crate) struct BenchmarkReport<'a> {
    /// The plan of the benchmark.
    pub plan: &'a BenchmarkPlan,
    /// A description of the cluster.
    pub cluster: String,
    /// The results of the rounds.
    pub rounds: Vec<Round>,
    /// A description of the monitor's work, if the plan includes a monitor.
    pub screen: Option<String>,
    /// Whether the benchmark was ended early.
    pub interrupted: bool,
}

/// The main results, for a row among other settings.
/// A figure is `None` if no answer had it, or if the cluster runs elsewhere.
#[derive(Clone, Copy, Debug, Serialize)]
pub(crate) struct Figures {
    pub commands_per_second: f64,
    /// The time from a request to its answer.
    pub latency_p50_ms: Option<f64>,
    pub latency_p99_ms: Option<f64>,
    pub commit_p50_ms: Option<f64>,
    pub fast_path_percent: Option<f64>,
    pub messages_per_command: Option<f64>,
    pub held_percent: Option<f64>,
}

/// The reported latencies, as percentiles.
const PERCENTILES: [(f64, &str); 5] =
    [(50.0, "p50"), (90.0, "p90"), (99.0, "p99"), (99.9, "p99.9"), (100.0, "max")];

/// Selects one measurement of a round.
type Part = fn(&Round) -> Option<&Measurement>;

const CLUSTER: Part = |round| Some(&round.cluster);
const WATCHED: Part = |round| round.watched.as_ref();
const UNARY: Part = |round| round.bare.as_ref().map(|bare| &bare[0]);
const STREAM: Part = |round| round.bare.as_ref().map(|bare| &bare[1]);

impl BenchmarkReport<'_> {
    /// Returns the median of a figure over the rounds, or `None` if it was not measured.
    fn figure(&self, part: Part, figure: impl Fn(&Measurement) -> Option<f64>) -> Option<f64> {
        let figures: Option<Vec<_>> =
            self.rounds.iter().map(|round| part(round).and_then(&figure)).collect();
        figures.filter(|figures| !figures.is_empty()).map(median)
    }

    fn throughput(&self, part: Part) -> Option<f64> {
        self.figure(part, |measured| Some(measured.sample.throughput()))
    }

    /// Returns a percentile of the time to the answer, in seconds.
    fn latency(&self, part: Part, percent: f64) -> Option<f64> {
        self.figure(part, |measured| Some(seconds(measured.sample.percentile(percent))))
    }

    /// Returns the median over the rounds of the ratio between two throughputs.
    fn throughput_ratio(&self, of: Part, to: Part) -> Option<f64> {
        let ratio = |round| {
            let (mine, theirs) = (of(round)?, to(round)?);
            Some(mine.sample.throughput() / theirs.sample.throughput())
        };
        self.rounds.iter().map(ratio).collect::<Option<Vec<_>>>().map(median)
    }

    /// Returns the median over the rounds of the median latency of the cluster, relative to the sum
    /// of those of a bare unary call and a bare stream answer.
    fn latency_ratio(&self) -> Option<f64> {
        let p50 = |measured: &Measurement| seconds(measured.sample.percentile(50.0));
        let ratio = |round: &Round| {
            let [unary, stream] = round.bare.as_ref()?;
            Some(p50(&round.cluster) / (p50(unary) + p50(stream)))
        };
        self.rounds.iter().map(ratio).collect::<Option<Vec<_>>>().map(median)
    }

    /// Returns the report as a table.
    pub(crate) fn table(&self) -> String {
        let mut out = String::new();
        let _ = writeln!(out, "{}", self.cluster);
        let _ = writeln!(out, "{}\n", describe(&self.plan.load));
        let _ = write!(out, "{:<16}{:>13}", "", "throughput");
        for (_, name) in PERCENTILES {
            let _ = write!(out, "{name:>10}");
        }
        let _ = writeln!(out, "{:>12}", "CPU/command");
        for (name, part) in [
            ("bare unary", UNARY),
            ("bare stream", STREAM),
            ("cluster", CLUSTER),
            ("with monitor", WATCHED),
        ] {
            let Some(throughput) = self.throughput(part) else {
                continue;
            };
            let _ = write!(out, "{name:<16}{:>13}", format!("{}/s", grouped(throughput)));
            for (percent, _) in PERCENTILES {
                let latency = self.latency(part, percent);
                let _ = write!(out, "{:>10}", time(latency));
            }
            let _ = writeln!(out, "{:>12}", time(self.figure(part, cpu_per_command)));
        }
        self.write_ratios(&mut out);
        self.write_counts(&mut out);
        if self.interrupted {
            let _ = writeln!(out, "\ninterrupted after {}", self.measured());
        }
        out
    }

    /// Returns how much an interrupted benchmark has measured.
    fn measured(&self) -> String {
        match &self.rounds[..] {
            [round] => format!("{:.1} s", round.cluster.sample.time.as_secs_f64()),
            rounds => format!("{} rounds of {}", rounds.len(), self.plan.rounds),
        }
    }

    fn write_ratios(&self, out: &mut String) {
        if let Some(watched) = self.throughput_ratio(WATCHED, CLUSTER) {
            let _ = writeln!(out, "\nwith monitor: {watched:.2} of the throughput without one");
            let _ = writeln!(out, "{}", self.screen.as_deref().unwrap_or_default());
        }
        let (Some(unary), Some(stream)) =
            (self.throughput_ratio(CLUSTER, UNARY), self.throughput_ratio(CLUSTER, STREAM))
        else {
            return;
        };
        let _ = writeln!(
            out,
            "\nthroughput: {unary:.2} of bare unary calls, {stream:.2} of bare streams"
        );
        if let Some(latency) = self.latency_ratio() {
            let _ = writeln!(
                out,
                "median latency: {latency:.2} times that of a bare call plus a bare stream answer"
            );
        }
    }

    fn write_counts(&self, out: &mut String) {
        if self.figure(CLUSTER, |it| it.stats.as_ref().map(|_| 0.0)).is_none() {
            let _ = writeln!(out, "\nReplica statistics require a cluster in this process.");
            return;
        }
        let _ = writeln!(out);
        for (name, histogram) in [("commit", COMMIT), ("execute", EXECUTE)] {
            let _ = write!(out, "{:<16}{:>13}", format!("to {name}"), "");
            for (percent, _) in PERCENTILES {
                let latency = self.statistic(|stats| percentile(&histogram(stats), percent));
                let _ = write!(out, "{:>10}", time(latency));
            }
            let _ = writeln!(out);
        }
        let share = |count: f64| format!("{:.1} %", 100.0 * count);
        let [fast, slow, recovery] =
            Path::ALL.map(|path| self.statistic(|stats| path_share(stats, path)));
        let _ = writeln!(
            out,
            "\nfast {}, slow {}, recovery {}; {:.1} commands/instance, {:.2} messages/command",
            share(fast.unwrap_or(0.0)),
            share(slow.unwrap_or(0.0)),
            share(recovery.unwrap_or(0.0)),
            self.statistic(batch).unwrap_or(0.0),
            self.statistic(messages).unwrap_or(0.0),
        );
        out.push_str(&held_note(self.statistic(held_share).unwrap_or(0.0)));
    }

    /// Returns the median over the rounds of a figure from the replicas' statistics.
    fn statistic(&self, figure: impl Fn(&ReplicaStats) -> f64) -> Option<f64> {
        self.figure(CLUSTER, |it| it.stats.as_ref().map(&figure))
    }

    /// Returns the figures for a row among other settings, without digits that were not measured.
    pub(crate) fn figures(&self) -> Figures {
        let rounded = |figure: f64| (figure * 1000.0).round() / 1000.0;
        // Without an answer, a latency of 0 would look like the best result.
        let has_answers = self.rounds.iter().all(|round| round.cluster.sample.answered() > 0);
        let scaled = |figure: Option<f64>, unit: f64| {
            if has_answers { figure.map(|figure| rounded(figure * unit)) } else { None }
        };
        let commit = self.statistic(|stats| percentile(&COMMIT(stats), 50.0));
        // The histograms have three significant digits.
        let millis = |seconds: Option<f64>| {
            scaled(seconds, 1000.0).and_then(|millis| format!("{millis:.2e}").parse().ok())
        };
        Figures {
            commands_per_second: self.throughput(CLUSTER).map_or(0.0, rounded),
            latency_p50_ms: millis(self.latency(CLUSTER, 50.0)),
            latency_p99_ms: millis(self.latency(CLUSTER, 99.0)),
            commit_p50_ms: millis(commit),
            fast_path_percent: scaled(self.statistic(|stats| path_share(stats, Path::Fast)), 100.0),
            messages_per_command: scaled(self.statistic(messages), 1.0),
            held_percent: scaled(self.statistic(held_share), 100.0),
        }
    }

    /// Returns the report as JSON. Times are in microseconds.
    pub(crate) fn to_json(&self) -> Value {
        let part = |part: Part| {
            self.throughput(part).map(|throughput| {
                let latency = |percent| self.latency(part, percent).map(|seconds| seconds * 1e6);
                let latencies =
                    PERCENTILES.map(|(percent, name)| (name.to_owned(), json!(latency(percent))));
                json!({
                    "throughput": throughput,
                    "latency": Value::Object(latencies.into_iter().collect()),
                    "cpu_per_command": self.figure(part, cpu_per_command).map(|cpu| cpu * 1e6),
                })
            })
        };
        let histogram = |histogram: Latencies| {
            let latency =
                |percent| self.statistic(|stats| percentile(&histogram(stats), percent) * 1e6);
            PERCENTILES.map(|(percent, name)| (name.to_owned(), json!(latency(percent))))
        };
        json!({
            "cluster": self.cluster,
            "load": describe(&self.plan.load),
            "rounds": self.rounds.len(),
            "interrupted": self.interrupted,
            "bare_unary": part(UNARY),
            "bare_stream": part(STREAM),
            "measured": part(CLUSTER),
            "watched": part(WATCHED),
            "screen": self.screen,
            "ratio_of_watched": self.throughput_ratio(WATCHED, CLUSTER),
            "ratio_to_bare_unary": self.throughput_ratio(CLUSTER, UNARY),
            "ratio_to_bare_stream": self.throughput_ratio(CLUSTER, STREAM),
            "latency_ratio": self.latency_ratio(),
            "commit_latency": Value::Object(histogram(COMMIT).into_iter().collect()),
            "execute_latency": Value::Object(histogram(EXECUTE).into_iter().collect()),
            "fast": self.statistic(|stats| path_share(stats, Path::Fast)),
            "slow": self.statistic(|stats| path_share(stats, Path::Slow)),
            "recovery": self.statistic(|stats| path_share(stats, Path::Recovery)),
            "held": self.statistic(held_share),
            "commands_per_instance": self.statistic(batch),
            "messages_per_command": self.statistic(messages),
        })
    }
}

type Latencies = fn(&ReplicaStats) -> hdrhistogram::Histogram<u64>;

const COMMIT: Latencies = |stats| stats.commit.total();
const EXECUTE: Latencies = |stats| stats.execute.total();

/// Describes a load in one line.
fn describe(load: &Load) -> String {
    let Load { clients, call, pace, workload, warm_up, limit, .. } = load;
    let call = match call {
        CallMode::Unary => "with unary calls",
        CallMode::Stream => "on streams",
    };
    let pace = match pace {
        Pace::InFlight { max, think: Duration::ZERO } => format!("{max} in flight"),
        Pace::InFlight { max, think } => {
            format!("{max} in flight, {} after an answer,", humantime::format_duration(*think))
        }
        Pace::Rate(rate) => {
            format!("{} per second in an open loop,", grouped(*rate))
        }
    };
    let limit = match limit {
        Limit::Time(time) => format!("for {}", humantime::format_duration(*time)),
        Limit::Count(count) => format!("{count} commands"),
    };
    let keys = if workload.zipf > 0.0 {
        format!("{} keys, zipf {}", workload.keys, workload.zipf)
    } else {
        format!("{} keys", workload.keys)
    };
    format!(
        "{clients} clients, {pace} {call}, {limit} after {} of warm-up; {}-byte values, {keys}, \
         {} % on a shared key, {} % reads",
        humantime::format_duration(*warm_up),
        workload.value_size,
        workload.conflict,
        workload.reads,
    )
}

fn path_share(stats: &ReplicaStats, path: Path) -> f64 {
    ratio(stats.answered[path as usize], stats.commands())
}

/// Returns the share of the commands that their leaders have held back.
pub(crate) fn held_share(stats: &ReplicaStats) -> f64 {
    ratio(stats.held, stats.commands().max(stats.held).max(1))
}

/// Returns the line of a report about this share, or nothing if it is 0.
pub(crate) fn held_note(share: f64) -> String {
    if share > 0.0 {
        let percent = (100.0 * share).max(0.1);
        format!(
            "{percent:.1} % of the commands were deferred (--hold-after); only the time to execute includes that\n"
        )
    } else {
        String::new()
    }
}

fn batch(stats: &ReplicaStats) -> f64 {
    ratio(stats.commands(), stats.led)
}

fn messages(stats: &ReplicaStats) -> f64 {
    ratio(stats.messages, stats.commands())
}

#[expect(clippy::cast_precision_loss, reason = "the counts are small")]
fn ratio(part: u64, whole: u64) -> f64 {
    if whole == 0 { 0.0 } else { part as f64 / whole as f64 }
}

/// Returns the CPU time per command, on all cores, in seconds.
fn cpu_per_command(measured: &Measurement) -> Option<f64> {
    #[expect(clippy::cast_precision_loss, reason = "the counts are small")]
    let answered = measured.sample.answered() as f64;
    (answered > 0.0).then(|| measured.cpu.as_secs_f64() / answered)
}

fn seconds(time: Duration) -> f64 {
    time.as_secs_f64()
}

/// Returns a percentile of the replicas' latencies, in seconds. It rounds down, since that of the answers rounds up: a
/// commit must not look slower than its answer.
fn percentile(micros: &hdrhistogram::Histogram<u64>, percent: f64) -> f64 {
    seconds(Duration::from_micros(micros.lowest_equivalent(micros.value_at_percentile(percent))))
}

/// Formats a time with three digits and its unit.
pub(super) fn time(seconds: Option<f64>) -> String {
    let Some(seconds) = seconds else { return "–".to_owned() };
    let (value, unit) = match seconds {
        s if s < 1e-3 => (s * 1e6, "µs"),
        s if s < 1.0 => (s * 1e3, "ms"),
        s => (s, "s"),
    };
    let digits = match value {
        v if v < 10.0 => 2,
        v if v < 100.0 => 1,
        _ => 0,
    };
    format!("{value:.digits$} {unit}")
}

/// Formats a whole number with thousands separators.
#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "a rate or a count")]
pub(super) fn grouped(number: f64) -> String {
    HumanCount(number.round() as u64).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn figures_have_units_and_separators() {
        assert_eq!(grouped(1_234_567.4), "1,234,567");
        assert_eq!(grouped(12.0), "12");
        assert_eq!(time(Some(0.000_012_3)), "12.3 µs");
        assert_eq!(time(Some(0.001_5)), "1.50 ms");
        assert_eq!(time(Some(2.0)), "2.00 s");
        assert_eq!(time(None), "–");
    }
}
