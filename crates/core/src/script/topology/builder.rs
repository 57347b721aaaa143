//! Collects the round-trip times of a topology.

use std::collections::BTreeSet;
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

pub(super) fn too_many_sites() -> String {
    format!("a topology has at most {REPLICAS_MAX} sites; --sites A,B,C chooses some of a file")
}

/// An incomplete topology.
#[derive(Clone, Default)]
pub(super) struct Builder {
    pub topology: Topology,
    /// The directions that have a time.
    given: Vec<LinkId>,
    /// Whether the user has chosen the sites.
    has_choice: bool,
    /// The other sites of the file.
    passed_over: BTreeSet<String>,
}

impl Builder {
    /// Returns a builder that takes only these sites, or all if there are none.
    pub(super) fn of_sites(chosen: &[String]) -> Result<Self, String> {
        let mut builder = Self { has_choice: !chosen.is_empty(), ..Self::default() };
        for (index, name) in chosen.iter().enumerate() {
            if builder.site(&name.split_whitespace().collect::<Vec<_>>().join("_"))?.index()
                != index
            {
                return Err(format!("--sites has {name} twice"));
            }
        }
        Ok(builder)
    }

    pub(super) fn has_choice(&self) -> bool {
        self.has_choice
    }

    /// Returns the site that a label of the file stands for, or `None` if the user has not chosen it. Published
    /// tables have labels such as `EU (Paris) eu-west-3`, of which one word is enough.
    pub(super) fn chosen(&mut self, label: &str) -> Option<String> {
        if !self.has_choice {
            return Some(label.to_owned());
        }
        let is_word = |site: &&String| {
            label.split(['_', '(', ')']).any(|word| word.eq_ignore_ascii_case(site))
        };
        let sites = &self.topology.sites;
        let whole = sites.iter().find(|site| site.eq_ignore_ascii_case(label));
        let site = whole.or_else(|| sites.iter().find(is_word)).cloned();
        if site.is_none() && self.passed_over.len() < LISTED_MAX {
            self.passed_over.insert(label.chars().take(2 * NAME_MAX).collect());
        }
        site
    }

    /// Returns the topology, unless the file lacks a chosen site.
    pub(super) fn finish(self) -> Result<Topology, String> {
        let mut ids = ReplicaId::all(self.topology.sites.len());
        let is_missing =
            |id: &ReplicaId| self.given.iter().all(|link| link.from != *id && link.to != *id);
        match ids.find(is_missing).filter(|_id| self.has_choice) {
            Some(_) if self.given.is_empty() && self.passed_over.is_empty() => {
                Err("no row begins with the name of a site".to_owned())
            }
            Some(id) => Err(format!(
                "no time leads from {} to another chosen site; the other sites are {}",
                self.topology.site(id),
                Vec::from_iter(self.passed_over).join(", ")
            )),
            None => Ok(self.topology),
        }
    }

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
            return Err(too_many_sites());
        }
        sites.extend((index == sites.len()).then(|| name.to_owned()));
        Ok(ReplicaId::from_index(index))
    }
}

/// The longest name of a site.
pub(super) const NAME_MAX: usize = 32;

/// The most sites that an error lists.
const LISTED_MAX: usize = 100;
