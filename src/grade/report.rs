//! The report on one scenario.

use std::fmt;

use serde_json::{Value, json};

/// The result of an expectation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ExpectationVerdict {
    /// The expectation held.
    Held,
    /// The expectation did not hold, for this reason.
    NotHeld(String),
    /// The expectation concerns state that is not visible from outside.
    NotSeen,
}

/// An expectation with its result.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JudgedExpectation {
    /// The line in the scenario, from 1.
    pub line: usize,
    /// The text of the expectation.
    pub expected: String,
    /// The result.
    pub verdict: ExpectationVerdict,
}

/// The report on one scenario.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GradeReport {
    /// The title of the scenario.
    pub title: String,
    /// The checked expectations, in order.
    pub judged: Vec<JudgedExpectation>,
    /// The trace of each step, with the heading of the step.
    pub trace: Vec<(String, Vec<String>)>,
    /// The violated invariants, as the checkers describe them.
    pub violations: Vec<String>,
    /// The line of the command that failed, and the error. The scenario stopped there.
    pub stopped: Option<(usize, String)>,
}

impl GradeReport {
    /// Returns how many expectations held, did not hold, and were not visible.
    pub fn counts(&self) -> (usize, usize, usize) {
        let count = |is: fn(&ExpectationVerdict) -> bool| {
            self.judged.iter().filter(|judged| is(&judged.verdict)).count()
        };
        (
            count(|verdict| *verdict == ExpectationVerdict::Held),
            count(|verdict| matches!(verdict, ExpectationVerdict::NotHeld(_))),
            count(|verdict| *verdict == ExpectationVerdict::NotSeen),
        )
    }

    /// Returns whether the replicas passed the scenario.
    pub fn is_passed(&self) -> bool {
        self.counts().1 == 0 && self.violations.is_empty() && self.stopped.is_none()
    }

    /// Like [`reason`](Self::reason), with another word for the number of an expectation.
    pub(super) fn reason_by(&self, unit: &str) -> Option<String> {
        let not_held = self.judged.iter().find_map(|judged| match &judged.verdict {
            ExpectationVerdict::NotHeld(reason) => {
                Some(format!("{unit} {}: {}: {reason}", judged.line, judged.expected))
            }
            _ => None,
        });
        let stopped = self.stopped.as_ref().map(|(line, reason)| format!("line {line}: {reason}"));
        let violation = self.violations.first().cloned();
        let reasons: Vec<_> = [not_held, stopped, violation].into_iter().flatten().collect();
        (!reasons.is_empty()).then(|| reasons.join("; "))
    }

    /// Returns the report on the scenario `name` as JSON.
    pub fn to_json(&self, name: &str) -> Value {
        let judged = self.judged.iter().map(|JudgedExpectation { line, expected, verdict }| {
            let (verdict, reason) = match verdict {
                ExpectationVerdict::Held => ("held", None),
                ExpectationVerdict::NotHeld(reason) => ("not held", Some(reason)),
                ExpectationVerdict::NotSeen => ("not seen", None),
            };
            json!({"line": line, "expected": expected, "verdict": verdict, "reason": reason})
        });
        let stopped = self.stopped.as_ref();
        json!({
            "scenario": name,
            "title": self.title,
            "passed": self.is_passed(),
            "expectations": judged.collect::<Vec<_>>(),
            "violations": self.violations,
            "stopped": stopped.map(|(line, reason)| json!({"line": line, "reason": reason})),
        })
    }

    /// Writes the violations, and the error that stopped the scenario.
    pub(super) fn write_violations(&self, f: &mut dyn fmt::Write) -> fmt::Result {
        for violation in &self.violations {
            writeln!(f, "  VIOLATED  {violation}")?;
        }
        if let Some((line, reason)) = &self.stopped {
            writeln!(f, "  STOPPED   line {line}: {reason}")?;
        }
        Ok(())
    }

    /// Writes the last line.
    pub(super) fn write_summary(&self, f: &mut dyn fmt::Write) -> fmt::Result {
        let (held, not_held, not_seen) = self.counts();
        write!(f, "  {held} held, {not_held} not held")?;
        if not_seen > 0 {
            write!(f, ", {not_seen} not seen")?;
        }
        if !self.violations.is_empty() {
            write!(f, "; invariants violated")?;
        }
        f.write_str(if self.is_passed() { ": passed" } else { ": failed" })
    }
}

impl JudgedExpectation {
    /// Writes the verdict. `unit` is the word for the number of the expectation.
    pub(super) fn write(&self, f: &mut dyn fmt::Write, unit: &str) -> fmt::Result {
        let Self { line, expected, verdict } = self;
        match verdict {
            ExpectationVerdict::Held => writeln!(f, "  held      {unit} {line}: {expected}"),
            ExpectationVerdict::NotHeld(reason) => {
                let reason = reason.replace('\n', "\n          ");
                writeln!(f, "  NOT HELD  {unit} {line}: {expected}\n            {reason}")
            }
            ExpectationVerdict::NotSeen => writeln!(f, "  not seen  {unit} {line}: {expected}"),
        }
    }
}

impl fmt::Display for GradeReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.judged.iter().try_for_each(|judged| judged.write(f, "line"))?;
        self.write_violations(f)?;
        self.write_summary(f)
    }
}
