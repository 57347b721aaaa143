//! The names of the screens and of the panes. Commands and keys need them, but no layout.

/// The screens.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Screen {
    /// The cluster, its logs, the dependencies, the messages and the trace.
    #[default]
    Overview,
    /// The space-time diagram: all events, and the messages between the replicas.
    SpaceTime,
    /// The dependency graph and the execution order.
    Graph,
    /// Counters and charts.
    Metrics,
    /// The stores of the replicas, side by side.
    Store,
    /// The log of this program.
    Debug,
    /// The links and the replicas, with commands to cause and remove faults.
    Faults,
    /// The safety properties, and whether the run violates them.
    Checks,
    /// A lesson, or the list of lessons.
    Lesson,
}

impl Screen {
    /// The screens that have a numbered tab, in that order.
    pub const TABS: [Screen; 8] = [
        Self::Overview,
        Self::SpaceTime,
        Self::Graph,
        Self::Metrics,
        Self::Store,
        Self::Debug,
        Self::Faults,
        Self::Checks,
    ];

    /// The screen's name.
    pub fn name(self) -> &'static str {
        match self {
            Self::Overview => "Overview",
            Self::SpaceTime => "Space-time",
            Self::Graph => "Graph",
            Self::Metrics => "Metrics",
            Self::Store => "Store",
            Self::Debug => "Debug",
            Self::Faults => "Faults",
            Self::Checks => "Checks",
            Self::Lesson => "Lesson",
        }
    }

    /// Returns the screen with this name. Ignores case.
    pub fn parse(name: &str) -> Option<Self> {
        Self::TABS.into_iter().find(|screen| screen.name().eq_ignore_ascii_case(name))
    }
}

/// Passes the list of all panes to another macro. Each has its ID and its type, and then the names and the description
/// of the command that enlarges it, unless a screen or another command has its title.
macro_rules! with_panes {
    ($define:ident) => {
        $define! {
            Replicas replicas::ReplicasPane ["replicas", "replicas and instances"] "Show the state of each replica";
            Instances instances::InstancesPane ["instances"] "Show the instances by leader and slot";
            Messages deliverable::DeliverablePane ["deliverable"] "Show the held messages and the timers";
            Trace trace::TracePane ["trace"] "Show each step with its effect";
            Detail detail::DetailPane ["instance"] "Show the selected instance";
            SpaceTime space_time::SpaceTimePane;
            Event event::EventPane ["event"] "Show the selected event";
            Graph graph::GraphPane ["dependencies", "component", "search for components"]
                "Show the picture of the dependency graph";
            Execution execution::ExecutionPane ["execution order"] "Show the order in which instances are executed";
            Why why::WhyPane;
            Metrics metrics::MetricsPane;
            Charts charts::ChartsPane ["charts"] "Show the metrics over time";
            Sites sites::SitesPane ["sites"] "Show the latencies at distant sites";
            TimeScale time_scale::TimeScalePane ["to scale"] "Show the selected instance on a time axis";
            Store store::StorePane;
            Clients clients::ClientsPane ["clients"] "List the slowest or the newest requests, with their causes";
            Debug debug_log::LogPane;
            Faults faults::FaultsPane;
            Checks checks::ChecksPane;
            Lesson lesson::LessonPane;
            Cluster cluster::ClusterPane ["cluster"] "Show the replicas with their links";
            Logs logs::LogsPane ["logs", "log"] "Show the log of each replica";
            Counters counters::CountersPane ["messages", "counters", "message counters"]
                "Show how many messages were sent";
        }
    };
}

pub(crate) use with_panes;

macro_rules! pane_ids {
    ($($id:ident $module:ident::$pane:ident $([$($name:literal),*] $about:literal)?;)*) => {
        /// A part of the screen that can have the focus.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        #[expect(missing_docs, reason = "the module of each pane describes it")]
        pub enum PaneId {
            $($id),*
        }

        impl PaneId {
            /// All panes.
            pub const ALL: &[PaneId] = &[$(Self::$id),*];
        }
    };
}

with_panes!(pane_ids);
