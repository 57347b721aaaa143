//! The settings of a load: commands that a cluster proposes by itself, at random times.

use std::fmt;

use serde::{Deserialize, Serialize};

/// The settings of a load.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LoadSettings {
    /// The mean rate of the whole cluster.
    pub rate: LoadRate,
    /// The percentage of the commands that use one shared key.
    pub conflict: u32,
}

/// A number of commands per second.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct LoadRate {
    /// The number of commands in 1,000 seconds.
    pub thousandths: u32,
}

/// Formats the arguments of the command `load`, such as `5/s conflict=20`.
impl fmt::Display for LoadSettings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.conflict {
            0 => self.rate.fmt(f),
            conflict => write!(f, "{} conflict={conflict}", self.rate),
        }
    }
}

impl fmt::Display for LoadRate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/s", f64::from(self.thousandths) / 1000.0)
    }
}
