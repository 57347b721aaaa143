//! Exports of a run in formats of other programs.
//!
//! ```text
//!                        ┌─► shiviz    events with vector clocks, for ShiViz
//!   View, its log ──────►├─► mermaid   a sequence diagram, for Mermaid
//!                        ├─► html      a web page with every step
//!                        ├─► space_time, history   figures for slides and print
//!                        ├─► trace     its lines, with their times
//!                        │
//!   View, its replicas ─►├─► graph ──► dot, svg   the dependency graph
//!                        └─► csv       the counters
//! ```
//!
//! The module is pure: the same view gives the same text. An export leaves out what the view no
//! longer keeps and what exceeds the limits of the reading program. Each format states how much is
//! missing.

mod components; // The components of the instances in an exported graph
mod csv; // The counters as comma-separated values: one row per counter, one column per replica, and a total
mod dot; // The dependency graph for Graphviz, with every edge
mod figure; // Figures for print: black on white, in a standard font
mod file_name; // Keeps a file from getting the name of another format
mod graph; // The dependency graph, as far as any replica knows it
pub mod history; // The calls of the clients as a figure
pub mod html; // A run as one web page that needs no network
mod mermaid; // A sequence diagram for Mermaid: delivered messages, lost messages and messages in flight
mod shiviz; // A log for ShiViz: each entry with its vector clock, on two lines
pub mod space_time; // The space-time diagram for a slide
mod svg; // The dependency graph as a self-contained picture
pub mod trace; // The trace as text, with the time of each line and the gap since the line above

use std::fmt;

use strum::{Display, EnumCount, EnumString, IntoStaticStr, VariantArray};

use epaxos_observe::network::query::Query;
use epaxos_observe::view::View;

pub use self::file_name::check_file_name;

/// A format of an exported run.
#[derive(EnumCount, VariantArray, IntoStaticStr, Display, EnumString)]
#[strum(serialize_all = "kebab-case", parse_err_ty = UnknownFormat, parse_err_fn = UnknownFormat::new)]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Format {
    /// The log entries with their vector clocks.
    Shiviz,
    /// The log entries as a sequence diagram.
    Mermaid,
    /// The dependency graph, for a layout program.
    Dot,
    /// The dependency graph as a finished picture.
    Svg,
    /// The counters.
    Csv,
    /// A web page on which a reader steps through the run.
    Html,
    /// The space-time diagram as a picture.
    SpaceTime,
    /// The calls of the clients as a picture.
    History,
    /// The lines of the trace, with their times.
    Trace,
}

impl Format {
    /// All formats.
    pub const ALL: [Self; Self::COUNT] = *Self::VARIANTS.first_chunk().unwrap();

    /// Returns the name that commands and options use.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// Returns the file extension.
    pub fn extension(self) -> &'static str {
        match self {
            Self::Shiviz => "log",
            Self::Mermaid => "mmd",
            Self::Dot => "dot",
            Self::Svg | Self::SpaceTime | Self::History => "svg",
            Self::Html => "html",
            Self::Csv => "csv",
            Self::Trace => "txt",
        }
    }

    /// Returns a description in one line.
    pub fn about(self) -> &'static str {
        match self {
            Self::Shiviz => "the events with their vector clocks, for ShiViz",
            Self::Mermaid => "a sequence diagram, for Mermaid",
            Self::Dot => "the dependency graph, for Graphviz",
            Self::Svg => "the dependency graph, as a picture",
            Self::Csv => "the counters, as a table",
            Self::Html => "a web page to step through the run",
            Self::SpaceTime => "the space-time diagram, as a picture",
            Self::History => "the calls of the clients in a linear order, as a picture",
            Self::Trace => "the lines of the trace that match its filter, with their times",
        }
    }
}

/// The error for an unknown format name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnknownFormat(String);

impl UnknownFormat {
    fn new(name: &str) -> Self {
        Self(name.to_owned())
    }
}

impl fmt::Display for UnknownFormat {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names = Format::ALL.map(Format::name).join(", ");
        write!(f, "unknown format \"{}\"; the formats are {names}", self.0)
    }
}

impl std::error::Error for UnknownFormat {}

/// Returns a run in a format. `view` is the state of the cluster at the end, with the log of all steps.
pub fn export(format: Format, view: &View) -> String {
    match format {
        Format::Shiviz => shiviz::text(view),
        Format::Mermaid => mermaid::text(view),
        Format::Dot => dot::text(view),
        Format::Svg => svg::text(view),
        Format::Csv => csv::text(view),
        Format::Html => {
            html::page("A run of Egalitarian Paxos", &[("", view)], 0, &serde_json::Value::Null)
        }
        Format::SpaceTime => {
            let diagram = space_time::picture(view, &space_time::DiagramPart::default());
            diagram.expect("only a range can fail").svg
        }
        Format::History => history::of_run(view),
        Format::Trace => trace::text(view, &Query::default()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use epaxos_observe::events::cluster_event::ClusterConfig;

    #[test]
    fn formats_read_back_as_written() {
        for format in Format::ALL {
            assert_eq!(format.to_string().parse(), Ok(format));
        }
        let unknown = "png".parse::<Format>().unwrap_err();
        assert_eq!(
            unknown.to_string(),
            "unknown format \"png\"; the formats are shiviz, mermaid, dot, svg, csv, html, \
             space-time, history, trace"
        );
    }

    #[test]
    fn an_empty_run_exports_to_a_valid_text() {
        let view = View::new(ClusterConfig::new(3));
        for format in Format::ALL {
            assert!(export(format, &view).ends_with('\n'), "{format}");
        }
    }
}
