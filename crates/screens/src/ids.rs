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

/// A part of the screen that can have the focus.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum PaneId {
    /// The replicas.
    Replicas,
    /// The grid of instances.
    Instances,
    /// The held messages and the timers.
    #[default]
    Messages,
    /// The trace.
    Trace,
    /// The selected instance.
    Detail,
    /// The space-time diagram, with a row for each event and a lane for each replica.
    SpaceTime,
    /// The selected event.
    Event,
    /// The dependencies between the instances around the selected one.
    Graph,
    /// The executed instances in execution order, and the waiting ones.
    Execution,
    /// The answer to a question.
    Why,
    /// The metrics as charts.
    Charts,
    /// The metrics as numbers.
    Metrics,
    /// The sites of a topology, with their latencies and distances.
    Sites,
    /// The selected instance at all sites, to the scale of time.
    TimeScale,
    /// The stores of the replicas.
    Store,
    /// The clients with their requests.
    Clients,
    /// The log of this program.
    Debug,
    /// The links and the replicas with their faults.
    Faults,
    /// The safety properties and their results.
    Checks,
    /// A lesson, or the list of lessons.
    Lesson,
    /// The picture of the replicas and their links.
    Cluster,
    /// The logs of the replicas, side by side.
    Logs,
    /// The counters of messages.
    Counters,
}

impl PaneId {
    /// All panes.
    pub const ALL: [PaneId; 23] = [
        Self::Replicas,
        Self::Instances,
        Self::Messages,
        Self::Trace,
        Self::Detail,
        Self::SpaceTime,
        Self::Event,
        Self::Graph,
        Self::Execution,
        Self::Why,
        Self::Metrics,
        Self::Charts,
        Self::Sites,
        Self::TimeScale,
        Self::Store,
        Self::Clients,
        Self::Debug,
        Self::Faults,
        Self::Checks,
        Self::Lesson,
        Self::Cluster,
        Self::Logs,
        Self::Counters,
    ];
}
