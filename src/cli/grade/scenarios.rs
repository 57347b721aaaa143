//! Reads the scenarios that a command line names.

use std::path::Path;

use crate::cli::error::{UsageError, check_unambiguous};
use crate::cli::learn;
use crate::cli::output::warn_about;
use epaxos_grade::inbox::is_archive_name;
use epaxos_grade::scenario::Scenario;
use epaxos_grade::suites::Suite;

/// Reads a suite or a lesson. Refuses a lesson that external replicas cannot follow.
pub(crate) fn read(word: &Path) -> anyhow::Result<Scenario> {
    // A file keeps its meaning, even if it has the name of a suite.
    if let Some(suite) = word.to_str().and_then(Suite::named)
        && !word.is_file()
    {
        return Ok(Scenario::Suite(suite));
    }
    if let Some(name) = word.to_str().filter(|name| is_archive_name(name)) {
        return Err(UsageError(format!(
            "{name} is no suite; to grade an archive, put --submissions before it"
        ))
        .into());
    }
    let lesson = learn::read(word)?;
    check_unambiguous(word, &lesson).map_err(|error| UsageError(error.to_string()))?;
    let scenario = Scenario::of_lesson(lesson);
    if let Some(obstacle) = scenario.obstacle() {
        return Err(UsageError(format!("{}: {obstacle}", word.display())).into());
    }
    warn_about(word, scenario.warnings());
    Ok(scenario)
}

/// Returns the name of a scenario without its folder and its extension.
pub(crate) fn stem(scenario: &Path) -> String {
    scenario.file_stem().unwrap_or_default().to_string_lossy().into_owned()
}
