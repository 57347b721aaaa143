//! The result of one scenario, with its points and the evidence of its failures.

use std::fmt;
use std::path::Path;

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

    /// Names the saved runs as seen from a folder that contains them.
    pub fn relative_to(mut self, folder: &Path) -> Self {
        for file in self.evidence.iter_mut().flat_map(|evidence| &mut evidence.file).flatten() {
            *file = file.strip_prefix(folder).unwrap_or(file).to_owned();
        }
        self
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
        self.report.write_violations(f)?;
        self.write_evidence(f, 0)?;
        self.report.write_summary(f)
    }

    fn write_evidence(&self, f: &mut dyn fmt::Write, line: usize) -> fmt::Result {
        let mut own = self.evidence.iter().filter(|evidence| evidence.line == line);
        own.try_for_each(|evidence| write!(f, "{evidence}"))
    }

    fn unit(&self) -> &'static str {
        if self.is_suite { "test" } else { "line" }
    }
}

impl fmt::Display for Marks {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.report.judged.iter().try_for_each(|judged| self.write_entry(f, judged))?;
        self.write_ending(f)
    }
}
