//! The results of several settings: a row for each, as a table, as CSV and as JSON.

use std::time::Duration;

use anyhow::Result;
use serde::Serialize;

use crate::bench::report::{Figures, grouped, time};
use crate::bench::wide_area::{SiteResult, single_leader};
use epaxos_observe::network::links::Delay;

/// One value of each option that takes a list. The names of the fields are those of CSV and JSON.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub(crate) struct Setting {
    pub replicas: usize,
    /// The shortest and the longest time of a message.
    pub delay_ms: Option<f64>,
    pub delay_max_ms: Option<f64>,
    pub loss_percent: Option<u32>,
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
    /// Empty without a topology.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub sites: Vec<SiteResult>,
}

/// The name of a figure of a site, and its value in milliseconds.
pub(crate) type SiteFigure = (&'static str, fn(&SiteResult) -> Option<f64>);

/// What a sweep shows of each site: the latency that the paper compares, and the tail that conflicts cause.
pub(crate) const SITE_FIGURES: [SiteFigure; 2] = [
    ("commit p50, ms", |site| site.commit_p50_ms),
    ("execute p99, ms", |site| site.execute_p99_ms),
];

/// The columns of each site in CSV.
const SITE_COLUMNS: [SiteFigure; 5] = [
    ("commit_p50_ms", |site| site.commit_p50_ms),
    ("commit_p99_ms", |site| site.commit_p99_ms),
    ("execute_p50_ms", |site| site.execute_p50_ms),
    ("execute_p99_ms", |site| site.execute_p99_ms),
    ("single_leader_ms", |site| Some(site.single_leader_ms)),
];

/// The name of an option, and its value in a setting.
pub(crate) type Parameter = (&'static str, fn(&Setting) -> Option<String>);

const PARAMETERS: [Parameter; 8] = [
    ("replicas", |setting| Some(setting.replicas.to_string())),
    ("delay", |setting| {
        let [min, max] = [setting.delay_ms?, setting.delay_max_ms?]
            .map(|ms| Duration::from_secs_f64(ms / 1000.0));
        Some(Delay { min, max }.to_string())
    }),
    ("loss", |setting| Some(format!("{} %", setting.loss_percent?))),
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
    /// The columns of each varied option.
    width: usize,
}

impl Grid {
    pub(crate) fn of(settings: &[Setting]) -> Self {
        let differs = |(_, value): &Parameter| {
            settings.windows(2).any(|pair| value(&pair[0]) != value(&pair[1]))
        };
        let (varied, fixed): (Vec<_>, Vec<_>) = PARAMETERS.into_iter().partition(differs);
        let fixed = settings.first().map(|first| describe(&fixed, first)).unwrap_or_default();
        let values = varied.iter().flat_map(|(_, value)| settings.iter().filter_map(value));
        let width = values.map(|value| value.chars().count()).fold(9, usize::max);
        Self { varied, fixed, width }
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

    /// Returns a table for each of [`SITE_FIGURES`], with a column for each site. Empty without a topology.
    pub(crate) fn site_tables(&self, rows: &[Row]) -> String {
        let Some(Row { sites, .. }) = rows.first().filter(|row| !row.sites.is_empty()) else {
            return String::new();
        };
        let cells = |sites: &[SiteResult], value: fn(&SiteResult) -> Option<f64>| -> Vec<String> {
            sites
                .iter()
                .map(|site| value(site).map_or("-".to_owned(), |ms| format!("{ms:.1}")))
                .collect()
        };
        let mut lines = Vec::new();
        for (name, value) in SITE_FIGURES {
            lines.push((String::new(), Vec::new()));
            lines.push((name.to_owned(), sites.iter().map(|site| site.site.clone()).collect()));
            lines.extend(
                rows.iter()
                    .map(|row| (describe(&self.varied, &row.setting), cells(&row.sites, value))),
            );
            lines.push((leader_name(sites), cells(sites, |site| Some(site.single_leader_ms))));
        }
        let names = lines.iter().map(|(name, _)| name.chars().count()).max().unwrap_or(0);
        let line = |(name, cells): &(String, Vec<String>)| {
            let widths = sites.iter().map(|site| site.site.chars().count().max(7));
            let cells: Vec<_> =
                cells.iter().zip(widths).map(|(cell, width)| format!("{cell:>width$}")).collect();
            format!("{name:names$} {}", cells.join(" ")).trim_end().to_owned() + "\n"
        };
        lines.iter().map(line).collect()
    }

    fn line(&self, parameter: impl Fn(&Parameter) -> String, figures: &[String; 6]) -> String {
        let parameters =
            self.varied.iter().map(|option| format!("{:>1$}", parameter(option), self.width));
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

/// Names the lower bound of a protocol with a single leader.
pub(crate) fn leader_name(sites: &[SiteResult]) -> String {
    format!("one leader in {}, at best", single_leader(sites))
}

/// Returns the rows as CSV, with a heading.
pub(crate) fn csv(rows: &[Row]) -> Result<Vec<u8>> {
    let mut fixed = csv::Writer::from_writer(Vec::new());
    // The writer cannot flatten a struct, but takes the names of several in a tuple.
    for row in rows {
        fixed.serialize((row.setting, row.figures, &row.conditions))?;
    }
    let fixed = fixed.into_inner()?;
    // No struct has the names of the sites, so their columns are appended.
    let names = rows
        .iter()
        .take(1)
        .map(|row| site_cells(row, |site, (name, _)| format!("{}_{name}", site.site)));
    let number = |site: &SiteResult, (_, value): SiteFigure| {
        value(site).map(|ms| ms.to_string()).unwrap_or_default()
    };
    let values = rows.iter().map(|row| site_cells(row, number));
    let mut reader = csv::ReaderBuilder::new().has_headers(false).from_reader(&fixed[..]);
    let mut writer = csv::Writer::from_writer(Vec::new());
    for (record, of_sites) in reader.records().zip(names.chain(values)) {
        writer.write_record(record?.iter().chain(of_sites.iter().map(String::as_str)))?;
    }
    Ok(writer.into_inner()?)
}

fn site_cells(row: &Row, cell: fn(&SiteResult, SiteFigure) -> String) -> Vec<String> {
    row.sites.iter().flat_map(|site| SITE_COLUMNS.map(|figure| cell(site, figure))).collect()
}
