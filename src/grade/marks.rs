//! The result of one scenario, with its points and the evidence of its failures.

use std::fmt;

use serde_json::Value;

use crate::grade::evidence::Evidence;
use crate::grade::report::{ExpectationVerdict, GradeReport, JudgedExpectation};

/// A report, and what belongs to it.
#[derive(Clone, Debug, Default)]
pub struct Marks {
    /// The report. In that of a suite, each test is an expectation, with its number as the line.
    pub report: GradeReport,
    /// Whether the scenario is a suite.
    pub is_suite: bool,
    /// The points.
    pub points: u32,
    /// The evidence of the first failure of a lesson, or of each failed test.
    pub evidence: Vec<Evidence>,
}

impl Marks {
    /// Returns the marks for a lesson, which has all its points or none.
    pub fn of_lesson(report: GradeReport, maximum: u32) -> Self {
        let points = if report.is_passed() { maximum } else { 0 };
        Self { report, points, ..Self::default() }
    }

    /// Returns why the replicas failed, in one line.
    pub fn reason(&self) -> Option<String> {
        self.report.reason_by(self.unit())
    }

    /// Returns the marks for the scenario `name` as JSON.
    pub fn to_json(&self, name: &str) -> Value {
        let mut json = self.report.to_json(name);
        json["evidence"] = self.evidence.iter().map(Evidence::to_json).collect();
        json
    }

    /// Returns the tests of a suite that have not reached their situation.
    pub fn unreached(&self) -> impl Iterator<Item = &str> {
        let tests = if self.is_suite { &self.report.judged[..] } else { &[] };
        let unreached = tests.iter().filter(|test| test.verdict == ExpectationVerdict::NotSeen);
        unreached.map(|test| test.expected.as_str())
    }

    fn unit(&self) -> &'static str {
        if self.is_suite { "test" } else { "line" }
    }
}

impl fmt::Display for Marks {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let evidence = |f: &mut fmt::Formatter<'_>, line: usize| {
            let mut own = self.evidence.iter().filter(|evidence| evidence.line == line);
            own.try_for_each(|evidence| evidence.fmt(f))
        };
        for judged @ JudgedExpectation { line, verdict, .. } in &self.report.judged {
            judged.write(f, self.unit())?;
            if matches!(verdict, ExpectationVerdict::NotHeld(_)) {
                evidence(f, *line)?;
            }
        }
        self.report.write_violations(f)?;
        evidence(f, 0)?;
        self.report.write_summary(f)
    }
}
