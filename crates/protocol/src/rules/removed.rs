//! The rules that a challenge can remove. **Replicas without one of them are not safe**, so only the
//! simulator runs them.

use strum::{Display, EnumString, VariantArray};

use crate::rules::Rules;
use crate::store::keys::KeyAccess;
use crate::terms::instance::Phase;

/// A rule that replicas in the simulator can go without.
#[derive(Display, EnumString, VariantArray)]
#[strum(serialize_all = "kebab-case")]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum RemovedRule {
    /// A read gets no dependencies.
    FreeReads,
    /// On the slow path, a leader keeps its own attributes.
    NoUnion,
    /// One ballot serves as promise and as vote: a replica reports its vote in a ballot that it joined
    /// later.
    SingleBallot,
}

impl RemovedRule {
    /// Returns the rule with this name, or a sentence that lists the names.
    pub fn named(name: &str) -> Result<Self, String> {
        name.parse().map_err(|_| {
            let names: Vec<_> = Self::VARIANTS.iter().map(ToString::to_string).collect();
            format!("unknown rule \"{name}\"; the rules are {}", names.join(", "))
        })
    }

    /// Returns the rule that a set lacks, if the set is one of [`RemovedRule::rules`].
    pub fn of(rules: &Rules) -> Option<Self> {
        Self::VARIANTS.iter().copied().find(|removed| removed.rules() == rules)
    }

    /// Returns the standard rules without this one.
    pub const fn rules(self) -> &'static Rules {
        match self {
            Self::FreeReads => &FREE_READS,
            Self::NoUnion => &NO_UNION,
            Self::SingleBallot => &SINGLE_BALLOT,
        }
    }

    /// Returns what the real rule says.
    pub fn statement(self) -> &'static str {
        match self {
            Self::FreeReads => "reads have dependencies",
            Self::NoUnion => "the slow path merges the replies",
            Self::SingleBallot => "a promise is not a vote",
        }
    }

    /// Returns why nothing but the simulator can repeat a run without this rule.
    pub fn refusal(self) -> String {
        format!("only the simulator runs replicas with a rule off ({self})")
    }
}

const FREE_READS: Rules = Rules {
    name: "rule-off: free-reads",
    attributes: |known, accesses, leader| {
        let writes: Vec<KeyAccess> =
            accesses.iter().copied().filter(|access| access.write).collect();
        (Rules::STANDARD.attributes)(known, &writes, leader)
    },
    ..Rules::STANDARD
};

const NO_UNION: Rules =
    Rules { name: "rule-off: no-union", slow_path: |tally| tally.votes()[0].1, ..Rules::STANDARD };

const SINGLE_BALLOT: Rules = Rules {
    name: "rule-off: single-ballot",
    records_promise: |known, ballot| {
        if known.phase == Phase::Accepted {
            known.accepted_ballot = known.ballot;
        }
        known.join(ballot);
    },
    ..Rules::STANDARD
};
