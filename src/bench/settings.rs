//! The results of several settings: a row for each, as a table, as CSV and as JSON.

use std::time::Duration;

use anyhow::Result;
use serde::Serialize;

use crate::bench::report::{Figures, grouped, time};
use epaxos_observe::text::time::time_word;

/// One value of each option that takes a list. The names of the fields are those of CSV and JSON.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub(crate) struct Setting {
    pub replicas: usize,
    pub delay_ms: Option<f64>,
    /// `None` for a cluster that runs elsewhere, like `batching`.
    pub thrifty: Option<bool>,
    pub batching: Option<bool>,
    pub in_flight: Option<u64>,
    pub rate: Option<f64>,
    pub conflict_percent: f64,
}

/// The other options on which the figures depend. Those of the replicas are `None` for a cluster that runs elsewhere.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Conditions {
    #[serde(rename = "virtual")]
    pub is_virtual: bool,
    pub topology: Option<String>,
    pub reply_on: Option<String>,
    pub quorum: Option<String>,
    pub single_acceptor: Option<bool>,
    pub hold_after: Option<u64>,
    pub commit_delay_ms: Option<f64>,
    pub on_disk: Option<bool>,
    pub clients: usize,
    pub call: &'static str,
    pub think_ms: f64,
    pub reads_percent: f64,
    pub zipf: f64,
    pub keys: usize,
    pub value_bytes: usize,
    pub warm_up_ms: f64,
    pub duration_ms: Option<f64>,
    pub count: Option<u64>,
    pub seed: u64,
}

#[derive(Clone, Debug, Serialize)]
pub(crate) struct Row {
    #[serde(flatten)]
    pub setting: Setting,
    #[serde(flatten)]
    pub figures: Figures,
    #[serde(flatten)]
    pub conditions: Conditions,
}

/// The name of an option, and its value in a setting.
pub(crate) type Parameter = (&'static str, fn(&Setting) -> Option<String>);

const PARAMETERS: [Parameter; 7] = [
    ("replicas", |setting| Some(setting.replicas.to_string())),
    ("delay", |setting| Some(time_word(Duration::from_secs_f64(setting.delay_ms? / 1000.0)))),
    ("thrifty", |setting| setting.thrifty.map(switch)),
    ("batching", |setting| setting.batching.map(switch)),
    ("in flight", |setting| Some(setting.in_flight?.to_string())),
    ("rate", |setting| Some(format!("{}/s", setting.rate?))),
    ("conflict", |setting| Some(format!("{} %", setting.conflict_percent))),
];

fn switch(is_on: bool) -> String {
    if is_on { "on" } else { "off" }.to_owned()
}

/// Some settings, and the options in which they differ.
pub(crate) struct Grid {
    /// The last one changes from row to row.
    pub varied: Vec<Parameter>,
    /// The values of the other options, in words.
    pub fixed: String,
}

impl Grid {
    pub(crate) fn of(settings: &[Setting]) -> Self {
        let differs = |(_, value): &Parameter| {
            settings.windows(2).any(|pair| value(&pair[0]) != value(&pair[1]))
        };
        let (varied, fixed): (Vec<_>, Vec<_>) = PARAMETERS.into_iter().partition(differs);
        let fixed = settings.first().map(|first| describe(&fixed, first)).unwrap_or_default();
        Self { varied, fixed }
    }

    pub(crate) fn heading(&self) -> String {
        let figures = ["commands/s", "p50", "p99", "commit p50", "fast path", "msgs/cmd"];
        self.line(|(name, _)| (*name).to_owned(), &figures.map(str::to_owned))
    }

    pub(crate) fn row(&self, Row { setting, figures, .. }: &Row) -> String {
        let millis = |figure: Option<f64>| time(figure.map(|millis| millis / 1000.0));
        let or_dash = |words: Option<String>| words.unwrap_or_else(|| time(None));
        let cells = [
            grouped(figures.commands_per_second),
            millis(figures.latency_p50_ms),
            millis(figures.latency_p99_ms),
            millis(figures.commit_p50_ms),
            or_dash(figures.fast_path_percent.map(|percent| format!("{percent:.1} %"))),
            or_dash(figures.messages_per_command.map(|count| format!("{count:.2}"))),
        ];
        self.line(|(_, value)| or_dash(value(setting)), &cells)
    }

    fn line(&self, parameter: impl Fn(&Parameter) -> String, figures: &[String; 6]) -> String {
        let parameters = self.varied.iter().map(|option| format!("{:>9}", parameter(option)));
        let figures =
            figures.iter().zip([11, 7, 7, 10, 9, 8]).map(|(cell, width)| format!("{cell:>width$}"));
        parameters.chain(figures).collect::<Vec<_>>().join(" ") + "\n"
    }
}

/// Returns the values of some options, as in `replicas 3, conflict 25 %`.
pub(crate) fn describe(parameters: &[Parameter], setting: &Setting) -> String {
    let words =
        parameters.iter().filter_map(|(name, value)| Some(format!("{name} {}", value(setting)?)));
    words.collect::<Vec<_>>().join(", ")
}

/// Returns the rows as CSV, with a heading.
pub(crate) fn csv(rows: &[Row]) -> Result<Vec<u8>> {
    let mut writer = csv::Writer::from_writer(Vec::new());
    // The writer cannot flatten a struct, but takes the names of several in a tuple.
    for row in rows {
        writer.serialize((row.setting, row.figures, &row.conditions))?;
    }
    Ok(writer.into_inner()?)
}
