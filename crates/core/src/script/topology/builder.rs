//! Collects the round-trip times of a topology.

use std::time::Duration;

use crate::script::words::duration;
use epaxos_observe::network::links::LinkId;
use epaxos_observe::network::topology::Topology;
use epaxos_observe::text::time::time_word;
use epaxos_protocol::round_trips::ROUND_TRIP_MAX;
use epaxos_protocol::terms::id::{REPLICAS_MAX, ReplicaId};

/// Parses a round-trip time or a jitter.
pub(super) fn time(text: &str) -> Result<Duration, String> {
    let time = duration(text)?;
    if time > ROUND_TRIP_MAX {
        return Err(format!("the maximum is {}", time_word(ROUND_TRIP_MAX)));
    }
    Ok(time)
}

/// An incomplete topology.
#[derive(Default)]
pub(super) struct Builder {
    pub topology: Topology,
    /// The directions that have a time.
    given: Vec<LinkId>,
}

impl Builder {
    /// Sets a round-trip time. Measurements from both ends differ a little, so it takes their mean.
    pub(crate) fn add(&mut self, from: &str, to: &str, time: Duration) -> Result<(), String> {
        let link = LinkId { from: self.site(from)?, to: self.site(to)? };
        if time.is_zero() || self.given.contains(&link) {
            return Err(format!("{from}-{to} needs exactly one round-trip time, above zero"));
        }
        self.given.push(link);
        let round_trips = &mut self.topology.round_trips;
        let back = round_trips.of(link);
        let time = if back.is_zero() { time } else { (time + back) / 2 };
        round_trips.set(Some(link), time);
        round_trips.set(Some(link.reversed()), time);
        Ok(())
    }

    /// Returns the replica at a site. A new site gets the next replica.
    pub(crate) fn site(&mut self, name: &str) -> Result<ReplicaId, String> {
        let is_plain = name.starts_with(char::is_alphanumeric)
            && !name.ends_with('-')
            && name.chars().all(|c| c.is_alphanumeric() || "-_.".contains(c));
        if !is_plain || name.chars().count() > NAME_MAX {
            return Err(format!(
                "\"{name}\" cannot name a site: use 1 to {NAME_MAX} letters and digits, with -, _ or . \
                 between them"
            ));
        }
        let sites = &mut self.topology.sites;
        let index = sites.iter().position(|own| own == name).unwrap_or(sites.len());
        if index == REPLICAS_MAX {
            return Err(format!("a topology has at most {REPLICAS_MAX} sites"));
        }
        sites.extend((index == sites.len()).then(|| name.to_owned()));
        Ok(ReplicaId::from_index(index))
    }
}

/// The longest name of a site.
pub(super) const NAME_MAX: usize = 32;
