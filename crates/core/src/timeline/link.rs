//! Links to the web page of the monitor. The part after `#` says what the page opens; a browser sends it to no
//! server.

mod fragment;
mod short_run;

use crate::timeline::branch_format::recording_of;
use crate::timeline::link::fragment::{BRACKETS, Fragment};
use crate::timeline::packed::Allowance;
use crate::timeline::packed_run::{self, Refusal, RunLimits};
use crate::timeline::tree::{Branch, BranchId, RunTree};
use epaxos_protocol::terms::command::shown;
use epaxos_protocol::terms::quorum::CLUSTER_SIZES;

/// What a link opens.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Link {
    /// Nothing in particular.
    Start,
    /// `#lesson=3`: the lesson with this number or name.
    Lesson(String),
    /// `#replicas=7`: an empty cluster of this size.
    Cluster(usize),
    /// `#at=12&run=…`: this recording, after so many steps.
    Run(String, u64),
    /// `#lessons`: the list of lessons.
    Lessons,
    /// `#challenges`: the list of challenges.
    Challenges,
    /// `#play`: the visitor's own cluster.
    Play,
}

/// The lesson or the challenge that the run in a link belongs to: `lesson=3&step=2`.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct LinkedLesson {
    /// Its number or name.
    pub name: String,
    /// The step of a lesson, from 1.
    pub step: Option<usize>,
}

impl LinkedLesson {
    /// Names a lesson with its step, or a challenge.
    pub fn new(name: String, step: Option<usize>) -> Self {
        Self { name, step }
    }

    /// Returns the one that a link names.
    pub fn of(link: &str) -> Option<Self> {
        let fragment = Fragment::of(link);
        let name = fragment.value("lesson")?.chars().take(WORD_MAX).collect();
        Some(Self { name, step: fragment.value("step").and_then(|step| step.parse().ok()) })
    }

    /// Adds it to a result of [`fragment_of`]. The run stays last, so a link that is cut off is damaged.
    pub fn added_to(&self, fragment: &str) -> String {
        let step = self.step.map(|step| format!("&step={step}")).unwrap_or_default();
        fragment.replacen('&', &format!("&lesson={}{step}&", self.name), 1)
    }
}

impl Link {
    /// Whether a text starts like a link.
    pub fn is_one(text: &str) -> bool {
        let text = text.trim_start().trim_start_matches(BRACKETS.map(|(opening, _)| opening));
        ["https://", "http://", "#at="].iter().any(|start| text.starts_with(start))
    }

    /// Reads a link, or its end from `#` on. Ignores unknown names, which other sites may have added.
    pub fn parse(link: &str) -> Result<Self, String> {
        let fragment = Fragment::of(link);
        if fragment.len() > LENGTH_MAX {
            return Err(format!("the link is too long: the limit is {LENGTH_MAX} characters"));
        }
        let value = |name| fragment.value(name);
        match (value("run"), value("lesson"), value("replicas")) {
            (Some(run), ..) => read_run(run, value("at")).map_err(|it| it.sentence("link")),
            _ if value("at").is_some() => Err(Refusal::Damaged.sentence("link")),
            (_, Some(name), _) => Ok(Self::Lesson(name.chars().take(WORD_MAX).collect())),
            (.., Some(size)) => read_size(size),
            _ => read_place(fragment.first()),
        }
    }
}

/// Returns the end of a link, from `#` on, that opens a branch after `at` steps. It has the later steps too,
/// if they fit.
pub fn fragment_of(run_tree: &RunTree, branch: BranchId, at: u64) -> Result<String, String> {
    let advice = "use export recording, or reset and repeat what matters";
    if at > STEPS_MAX {
        return Err(format!("a link can have {STEPS_MAX} steps, and this run has {at}; {advice}"));
    }
    let len = run_tree.get(branch).map_or(0, Branch::len);
    for steps in [len, at].into_iter().filter(|steps| *steps <= STEPS_MAX) {
        let run = short_run::pack(&recording_of(run_tree, branch, steps)?);
        let fragment = format!("#at={at}&run={run}");
        if Link::parse(&fragment).is_ok() {
            return Ok(fragment);
        }
    }
    Err(format!("the run is too large for a link; {advice}"))
}

fn read_run(run: &str, at: Option<&str>) -> Result<Link, Refusal> {
    let at = at.map_or(Ok(u64::MAX), str::parse).map_err(|_| Refusal::Damaged)?;
    // A link opens with one click, so its limits do not grow with its length.
    let limits = RunLimits { steps: STEPS_MAX, bytes: BYTES_MAX, allowance: Allowance::of(0) };
    let recording = match run.strip_prefix(short_run::PREFIX) {
        Some(word) => short_run::unpack(word, limits)?,
        None => packed_run::unpack(run, limits)?,
    };
    Ok(Link::Run(recording, at))
}

fn read_place(word: &str) -> Result<Link, String> {
    match word {
        "" => Ok(Link::Start),
        "lessons" => Ok(Link::Lessons),
        "challenges" => Ok(Link::Challenges),
        "play" => Ok(Link::Play),
        _ => Err("the link names no lesson, cluster or run; try #lesson=3 or #replicas=7".into()),
    }
}

fn read_size(word: &str) -> Result<Link, String> {
    let size = word.parse().ok().filter(|size| CLUSTER_SIZES.contains(size));
    size.map(Link::Cluster).ok_or_else(|| {
        let word = shown::quoted(word.chars().take(WORD_MAX).collect::<String>());
        format!("a cluster has 3, 5, 7 or 9 replicas, and the link asks for {word}")
    })
}

/// The most characters after `#`. Linux passes an argument of up to 128 KiB to a program.
const LENGTH_MAX: usize = 100_000;

const STEPS_MAX: u64 = 3_000;

/// The longest recording in a link, in bytes.
const BYTES_MAX: usize = 1_000_000;

/// The most characters of a name or a number that count.
const WORD_MAX: usize = 100;
