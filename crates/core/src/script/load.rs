//! The command `load`: its arguments, and its output.

use std::str::FromStr;

use crate::script::words::percent;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::control::load::LoadProgress;
use epaxos_observe::network::load::LoadRate;
use epaxos_observe::text::count::counted;

/// The first argument of `load`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LoadWord {
    /// Start a load with this rate.
    Rate(LoadRate),
    /// Stop the load.
    Off,
}

impl FromStr for LoadWord {
    type Err = String;

    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "the rate is within its bounds"
    )]
    fn from_str(text: &str) -> Result<Self, String> {
        if text == "off" {
            return Ok(Self::Off);
        }
        let error = match text.strip_suffix("/s").unwrap_or(text).parse::<f64>() {
            Ok(rate) if (RATE_MIN..=RATE_MAX).contains(&rate) => {
                return Ok(Self::Rate(LoadRate { thousandths: (rate * 1000.0).round() as u32 }));
            }
            Ok(rate) if rate > RATE_MAX => {
                format!("the maximum is {RATE_MAX}/s; for more, use burst or epaxos-tui bench")
            }
            Ok(rate) if rate < RATE_MIN => {
                format!("the minimum is {RATE_MIN}/s; load off stops the load")
            }
            _ => "expected commands per second, such as 5/s or 0.5/s, or off".to_owned(),
        };
        Err(error)
    }
}

/// The percentage of a load that uses the shared key, written `conflict=20`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct ConflictWord(pub u32);

impl FromStr for ConflictWord {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let share = text.strip_prefix("conflict=");
        percent(share.ok_or("expected conflict=P, such as conflict=20")?).map(Self)
    }
}

pub(super) fn describe(cluster: &impl Cluster) -> String {
    let Some((load, generator)) = cluster.view().load.zip(cluster.load_generator()) else {
        return "no load runs; load 5/s conflict=20 starts one".to_owned();
    };
    let LoadProgress { proposed, skipped, failed, last_error } = generator.progress();
    let parts = [
        Some(format!("{} proposed", counted(*proposed, "command"))),
        (generator.open() > 0).then(|| format!("{} without an answer", generator.open())),
        (*skipped > 0).then(|| format!("{skipped} skipped while no replica could take more")),
        last_error.as_ref().map(|error| format!("{failed} failed (the last: {error})")),
    ];
    let parts: Vec<_> = parts.into_iter().flatten().collect();
    let paused = if cluster.view().conditions.paused { "; it continues after run" } else { "" };
    format!("load {load}: {}{paused}", parts.join(", "))
}

/// The bounds of a rate, in commands per second.
const RATE_MIN: f64 = 0.01;
const RATE_MAX: f64 = 1000.0;
