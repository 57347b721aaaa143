//! The gradebook: the points of every submission in every scenario, as a table, as CSV, as JUnit XML
//! and as JSON.

pub mod sheet;
mod spreadsheet;
mod uncertain_marks;

use std::fmt;
use std::sync::Arc;

use quick_junit::{NonSuccessKind, Property, Report, TestCase, TestCaseStatus, TestSuite};
use serde_json::{Value, json};

use crate::class::{Class, FinishedScenario};
use crate::gradebook::sheet::{Mark, MarkSheet, SheetRow};
use crate::marks::Marks;
use epaxos_observe::text::count::counted;

/// The results of a class so far.
#[derive(Clone, Debug)]
pub struct Gradebook {
    class: Arc<Class>,
    /// For each submission, its result in each scenario; `None` if it has not finished.
    results: Vec<Vec<Option<Result<Marks, String>>>>,
}

impl Gradebook {
    /// Creates a gradebook without results.
    pub fn new(class: Arc<Class>) -> Self {
        let results = vec![vec![None; class.scenarios.len()]; class.submissions.len()];
        Self { class, results }
    }

    /// Records a result. Returns whether it was the last one of its submission.
    pub fn record(&mut self, mut finished: FinishedScenario) -> bool {
        // No output of a class has the trace, which is large.
        if let Ok(marks) = &mut finished.result {
            marks.trace = Vec::new();
        }
        self.results[finished.submission][finished.scenario] = Some(finished.result);
        self.has_finished(finished.submission)
    }

    /// Returns whether all submissions have finished all scenarios.
    pub fn is_complete(&self) -> bool {
        self.results.iter().flatten().all(Option::is_some)
    }

    /// Returns whether a submission has finished all scenarios.
    pub fn has_finished(&self, submission: usize) -> bool {
        self.results[submission].iter().all(Option::is_some)
    }

    /// Returns the number of submissions that have not passed all scenarios.
    pub fn failed(&self) -> usize {
        (0..self.results.len()).filter(|submission| !self.has_passed(*submission)).count()
    }

    /// Returns whether a submission has passed all scenarios.
    fn has_passed(&self, submission: usize) -> bool {
        self.results[submission].iter().all(|result| is_passed(result.as_ref()))
    }

    fn marks(&self, submission: usize, scenario: usize) -> Option<&Marks> {
        self.results[submission][scenario].as_ref()?.as_ref().ok()
    }

    /// Returns why the result of a scenario is no mark.
    fn doubts(&self, submission: usize, scenario: usize) -> Vec<String> {
        uncertain_marks::of(self.results[submission][scenario].as_ref())
    }

    fn mark(&self, submission: usize, scenario: usize) -> Mark {
        let marks = self.marks(submission, scenario);
        if self.doubts(submission, scenario).is_empty() {
            return marks.map_or(Mark::Missing, |marks| Mark::Points(marks.points));
        }
        // A test that was inconclusive has not earned its point yet.
        let earned = |marks: &Marks| marks.unreached().fold(marks.points, |points, _| points - 1);
        Mark::InDoubt(marks.map_or(0, earned))
    }

    /// Returns a line with the name of a submission and its points.
    pub fn headline(&self, submission: usize) -> String {
        let scenarios = self.class.scenarios.iter();
        let maximum: u32 = scenarios.map(|(_, scenario)| scenario.maximum()).sum();
        let row = self.row(submission);
        format!("{}: {} of {}", row.name, row.total(), counted(maximum, "point"))
    }

    /// Returns why a submission has not passed a scenario. Only the error output of a start adds lines.
    fn reason(&self, submission: usize, scenario: usize) -> Option<String> {
        match &self.results[submission][scenario] {
            None => Some(UNFINISHED.to_owned()),
            Some(Err(reason)) => Some(reason.clone()),
            Some(Ok(marks)) => marks.reason(),
        }
    }

    /// Returns why a submission has lost points. Each reason begins with the name of its scenario,
    /// unless it applies to all.
    fn reasons(&self, submission: usize) -> Vec<String> {
        let scenarios = 0..self.class.scenarios.len();
        let reasons: Vec<_> = scenarios.map(|index| self.reason(submission, index)).collect();
        if let [Some(first), others @ ..] = &reasons[..]
            && others.iter().all(|other| other.as_ref() == Some(first))
        {
            return vec![first.clone()];
        }
        let named = self.class.scenarios.iter().zip(reasons);
        named.filter_map(|((name, _), reason)| Some(format!("{name}: {}", reason?))).collect()
    }

    fn row(&self, submission: usize) -> SheetRow {
        let scenarios = self.class.scenarios.iter().enumerate();
        let doubts = scenarios.clone().flat_map(|(index, (name, _))| {
            self.doubts(submission, index).into_iter().map(move |doubt| format!("{name}: {doubt}"))
        });
        SheetRow {
            name: self.class.submissions[submission].name.clone(),
            points: scenarios.map(|(index, _)| self.mark(submission, index)).collect(),
            reasons: self.reasons(submission).into_iter().chain(doubts).collect(),
            notes: self.class.submissions[submission].notes.clone(),
            remarks: self.remarks(submission),
        }
    }

    /// Returns the command that opens the first failure of each scenario.
    fn remarks(&self, submission: usize) -> Vec<String> {
        let remarks = self.named_marks(submission).filter_map(|(name, marks)| {
            Some(format!("to see {name} fail: {}", marks.evidence.first()?.command()?))
        });
        remarks.collect()
    }

    /// Returns the scenarios that have run, by name.
    fn named_marks(&self, submission: usize) -> impl Iterator<Item = (&String, &Marks)> {
        let scenarios = self.class.scenarios.iter().enumerate();
        scenarios.filter_map(move |(index, (name, _))| Some((name, self.marks(submission, index)?)))
    }

    /// Returns the report for the author of a submission. Its paths begin in the folder of the submission's logs.
    pub fn report(&self, submission: usize) -> String {
        let folder = self.class.folder(submission).unwrap_or_default();
        let row = self.row(submission);
        let total = format!("{}\n", self.headline(submission));
        let scenarios = self.class.scenarios.iter().enumerate();
        let parts = scenarios.zip(row.marks()).map(|((index, (name, scenario)), mark)| {
            let result = match self.marks(submission, index) {
                Some(marks) => marks.clone().relative_to(&folder).to_string(),
                None => format!("  {}", self.reason(submission, index).unwrap_or_default()),
            };
            let points = if mark == Mark::Missing { Mark::Points(0) } else { mark };
            format!(
                "\n{name}: {} ({points} of {})\n{result}\n",
                scenario.title(),
                scenario.maximum()
            )
        });
        let doubt = row.total().certain().is_none().then(|| IN_DOUBT.to_owned());
        let notes = row.notes.all().map(|note| format!("  {note}\n"));
        std::iter::once(total).chain(doubt).chain(notes).chain(parts).collect()
    }

    /// Returns the marks of all submissions.
    pub fn sheet(&self) -> MarkSheet {
        let Class { submissions, scenarios, .. } = &*self.class;
        let rows = (0..submissions.len()).map(|index| self.row(index));
        let columns = scenarios.iter().map(|(name, scenario)| (name.clone(), scenario.maximum()));
        MarkSheet {
            columns: columns.collect(),
            rows: rows.collect(),
            unread: self.class.unread.clone(),
        }
    }

    /// Returns the gradebook as JUnit XML: a test suite for each submission, and in it a test case for
    /// each scenario.
    pub fn to_junit(&self) -> anyhow::Result<Vec<u8>> {
        let mut report = Report::new("epaxos-tui grade");
        for (index, submission) in self.class.submissions.iter().enumerate() {
            let mut suite = TestSuite::new(&submission.name);
            let row = self.row(index);
            let scenarios = self.class.scenarios.iter().enumerate();
            for ((own, (name, scenario)), mark) in scenarios.zip(row.marks()) {
                let status = match mark {
                    Mark::InDoubt(_) => in_doubt(&row),
                    _ => self.status(index, own),
                };
                let mut case = TestCase::new(name, status);
                case.set_classname(&submission.name);
                if let Some(points) = mark.certain() {
                    case.add_property(Property::new("points", points.to_string()));
                }
                case.add_property(Property::new("maximum", scenario.maximum().to_string()));
                suite.add_test_case(case);
            }
            report.add_test_suite(suite);
        }
        let mut text = Vec::new();
        report.serialize(&mut text)?;
        Ok(text)
    }

    fn status(&self, submission: usize, scenario: usize) -> TestCaseStatus {
        let Some(reason) = self.reason(submission, scenario) else {
            return TestCaseStatus::success();
        };
        let result = &self.results[submission][scenario];
        let kind = match result {
            Some(Ok(_)) => NonSuccessKind::Failure,
            Some(Err(_)) | None => NonSuccessKind::Error,
        };
        let mut status = TestCaseStatus::non_success(kind);
        status.set_message(reason);
        if let Some(Ok(marks)) = result {
            status.set_description(marks.to_string());
        }
        status
    }

    /// Returns the gradebook as JSON: one object for each submission and scenario.
    pub fn to_json(&self) -> Vec<Value> {
        let mut lines = Vec::new();
        for (index, submission) in self.class.submissions.iter().enumerate() {
            let row = self.row(index);
            let scenarios = self.class.scenarios.iter().enumerate();
            for ((own, (name, scenario)), mark) in scenarios.zip(row.marks()) {
                let doubts = [row.notes.doubts.clone(), self.doubts(index, own)].concat();
                let mut line = json!({
                    "submission": submission.name,
                    "points": mark.certain(),
                    "points_so_far": mark.so_far(),
                    "doubts": doubts,
                    "maximum": scenario.maximum(),
                    "notes": self.class.submissions[index].notes.all().collect::<Vec<_>>(),
                });
                let report = match &self.results[index][own] {
                    Some(Ok(marks)) => marks.to_json(name),
                    _ => json!({
                        "scenario": name,
                        "title": scenario.title(),
                        "passed": false,
                        "error": self.reason(index, own),
                    }),
                };
                if let (Value::Object(line), Value::Object(report)) = (&mut line, report) {
                    line.extend(report);
                }
                lines.push(line);
            }
        }
        lines
    }
}

impl fmt::Display for Gradebook {
    /// Writes a table of the points, and below it the reasons for lost points.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.sheet().fmt(f)
    }
}

fn in_doubt(row: &SheetRow) -> TestCaseStatus {
    let mut status = TestCaseStatus::non_success(NonSuccessKind::Error);
    status.set_message(row.sentences().join("; "));
    status
}

fn is_passed(result: Option<&Result<Marks, String>>) -> bool {
    matches!(result, Some(Ok(marks)) if marks.is_passed())
}

const UNFINISHED: &str = "grade ended before the scenario did";

const IN_DOUBT: &str = "  the mark is in doubt, and your teacher will settle it\n";
