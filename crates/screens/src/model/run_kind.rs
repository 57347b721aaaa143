//! What a run is. It does not change with the displayed position.

/// The kind of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RunKind {
    /// A cluster that ends with the monitor.
    Own(Hosting),
    /// A cluster in other processes, which continues without the monitor.
    Attached,
    /// The same, and this monitor cannot change anything.
    ReadOnly,
    /// A run whose cluster has ended.
    Recording,
    /// The lessons and the challenges.
    Course,
    /// The demo, on a cluster of its own.
    Demo,
}

/// How the front end has started a cluster.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Hosting {
    /// Whether processes on other hosts may connect to the replicas without a certificate.
    pub insecure: bool,
    /// Whether the replicas store their state in a data folder.
    pub has_data: bool,
    /// Whether options such as `--record` write the run to files.
    pub has_outputs: bool,
}

/// The purpose of a run. A monitor has at most one run for each.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Role {
    /// The user's cluster or recording.
    Home,
    Course,
    Demo,
}

impl Default for RunKind {
    fn default() -> Self {
        Self::Own(Hosting::default())
    }
}

impl RunKind {
    pub(crate) fn role(self) -> Role {
        match self {
            Self::Own(_) | Self::Attached | Self::ReadOnly | Self::Recording => Role::Home,
            Self::Course => Role::Course,
            Self::Demo => Role::Demo,
        }
    }

    pub(crate) fn is_course(self) -> bool {
        self == Self::Course
    }

    pub(crate) fn is_attached(self) -> bool {
        matches!(self, Self::Attached | Self::ReadOnly)
    }

    /// Returns the options of the user's own cluster. Other runs have none.
    pub(crate) fn hosting(self) -> Hosting {
        if let Self::Own(hosting) = self { hosting } else { Hosting::default() }
    }

    /// Names the run in a sentence.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Own(_) | Self::Attached | Self::ReadOnly => "your live cluster",
            Self::Recording => "your recording",
            Self::Course => "your lesson",
            Self::Demo => "the demo",
        }
    }
}
