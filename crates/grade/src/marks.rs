//! The result of one scenario, with its points and the evidence of its failures.

use std::fmt;
use std::path::Path;

use serde_json::{Value, json};

use crate::evidence::Evidence;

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

/// The result of one scenario.
#[derive(Clone, Debug, Default)]
pub struct Marks {
    /// The title of the scenario.
    pub title: String,
    /// The checked expectations, in order. In a suite, each test is one, with its number as the line.
    pub judged: Vec<JudgedExpectation>,
    /// The trace of each step, with the heading of the step.
    pub trace: Vec<(String, Vec<String>)>,
    /// The violated invariants, as the checkers describe them.
    pub violations: Vec<String>,
    /// The line of the command that failed, and the error. The scenario stopped there.
    pub stopped: Option<(usize, String)>,
    /// Whether the scenario is a suite.
    pub is_suite: bool,
    /// The points.
    pub points: u32,
    /// The evidence of the first failure of a lesson, or of each failed test.
    pub evidence: Vec<Evidence>,
}

impl Marks {
    /// Returns how many expectations held, did not hold, and were not visible.
    fn counts(&self) -> (usize, usize, usize) {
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

    /// Returns why the replicas failed the scenario, in one line: the first expectation that did not hold, the error
    /// that stopped the scenario, and the first violation.
    pub fn reason(&self) -> Option<String> {
        let unit = self.unit();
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
            "evidence": self.evidence.iter().map(Evidence::to_json).collect::<Vec<_>>(),
        })
    }

    /// Writes the violations, and the error that stopped the scenario.
    fn write_violations(&self, f: &mut dyn fmt::Write) -> fmt::Result {
        for violation in &self.violations {
            writeln!(f, "  VIOLATED  {violation}")?;
        }
        if let Some((line, reason)) = &self.stopped {
            writeln!(f, "  STOPPED   line {line}: {reason}")?;
        }
        Ok(())
    }

    /// Writes the last line.
    fn write_summary(&self, f: &mut dyn fmt::Write) -> fmt::Result {
        let (held, not_held, not_seen) = self.counts();
        write!(f, "  {held} passed, {not_held} failed")?;
        if not_seen > 0 {
            write!(f, ", {not_seen} inconclusive")?;
        }
        if !self.violations.is_empty() {
            write!(f, "; invariants violated")?;
        }
        f.write_str(if self.is_passed() { ": passed" } else { ": failed" })
    }

    /// Names the saved runs as seen from a folder that contains them.
    pub(crate) fn relative_to(mut self, folder: &Path) -> Self {
        for file in self.evidence.iter_mut().flat_map(|evidence| &mut evidence.file).flatten() {
            *file = file.strip_prefix(folder).unwrap_or(file).to_owned();
        }
        self
    }

    /// Returns the tests of a suite that have not reached their situation.
    pub(crate) fn unreached(&self) -> impl Iterator<Item = &JudgedExpectation> {
        let tests = if self.is_suite { &self.judged[..] } else { &[] };
        tests.iter().filter(|test| test.verdict == ExpectationVerdict::NotSeen)
    }

    /// Replaces the results of tests that were not seen by those of a further run.
    pub(crate) fn replace_unreached(&mut self, mut again: Self) {
        for judged in again.judged {
            self.points -= u32::from(matches!(judged.verdict, ExpectationVerdict::NotHeld(_)));
            if let Some(earlier) = self.judged.iter_mut().find(|own| own.line == judged.line) {
                *earlier = judged;
            }
        }
        self.evidence.append(&mut again.evidence);
    }

    /// Returns the lines of the report for an expectation or a test.
    pub fn entry(&self, judged: &JudgedExpectation) -> String {
        let mut text = String::new();
        self.write_entry(&mut text, judged).expect("a string takes any text");
        text
    }

    /// Returns the lines of the report after the last entry.
    pub fn ending(&self) -> String {
        let mut text = String::new();
        self.write_ending(&mut text).expect("a string takes any text");
        text
    }

    fn write_entry(&self, f: &mut dyn fmt::Write, judged: &JudgedExpectation) -> fmt::Result {
        judged.write(f, self.unit())?;
        if matches!(judged.verdict, ExpectationVerdict::NotHeld(_)) {
            self.write_evidence(f, judged.line)?;
        }
        Ok(())
    }

    fn write_ending(&self, f: &mut dyn fmt::Write) -> fmt::Result {
        self.write_violations(f)?;
        self.write_evidence(f, 0)?;
        self.write_summary(f)
    }

    fn write_evidence(&self, f: &mut dyn fmt::Write, line: usize) -> fmt::Result {
        let mut own = self.evidence.iter().filter(|evidence| evidence.line == line);
        own.try_for_each(|evidence| write!(f, "{evidence}"))
    }

    fn unit(&self) -> &'static str {
        if self.is_suite { "test" } else { "line" }
    }
}

impl JudgedExpectation {
    /// Writes the verdict. `unit` is the word for the number of the expectation.
    fn write(&self, f: &mut dyn fmt::Write, unit: &str) -> fmt::Result {
        let Self { line, expected, verdict } = self;
        match verdict {
            ExpectationVerdict::Held => writeln!(f, "  passed    {unit} {line}: {expected}"),
            ExpectationVerdict::NotHeld(reason) => {
                let reason = reason.replace('\n', "\n          ");
                writeln!(f, "  FAILED    {unit} {line}: {expected}\n            {reason}")
            }
            ExpectationVerdict::NotSeen => writeln!(f, "  inconclusive  {unit} {line}: {expected}"),
        }
    }
}

impl fmt::Display for Marks {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.judged.iter().try_for_each(|judged| self.write_entry(f, judged))?;
        self.write_ending(f)
    }
}
