//! Finds the results that say more about the grading than about the submission.

use crate::marks::Marks;

/// Returns why the result of a scenario is no mark. `None` stands for one that has not finished.
pub(super) fn of(result: Option<&Result<Marks, String>>) -> Vec<String> {
    match result {
        None => vec!["it was not graded to its end".to_owned()],
        Some(Err(reason)) => Vec::from_iter(of_machine(reason)),
        Some(Ok(marks)) => {
            let unreached = marks
                .unreached()
                .map(|test| format!("test {} was inconclusive: {}", test.line, test.expected));
            let machine = if marks.is_passed() { None } else { of_machine(&marks.to_string()) };
            unreached.chain(machine).collect()
        }
    }
}

fn of_machine(report: &str) -> Option<String> {
    let lower = report.to_lowercase();
    let sign = MACHINE_SIGNS.iter().find(|sign| lower.contains(&sign.to_lowercase()))?;
    Some(format!("this machine or its sandbox may have caused the failure, which says \"{sign}\""))
}

/// Words of the system, of the starters and of `grade`. A submission that prints them gains no point, only a look by
/// the teacher.
const MACHINE_SIGNS: [&str; 15] = [
    "Permission denied",
    "No space left on device",
    "Too many open files",
    // The shell has not found a compiler or an interpreter.
    "exit status: 127",
    // Python and Node say the same of a module that is missing and of one that the sandbox hides.
    "No module named",
    "Cannot find module",
    "this lab needs Go",
    "Go cannot get its modules",
    "neither gRPC nor pip",
    "pip has failed",
    "cannot confine",
    "cannot reserve ports",
    "cannot write to",
    "stop the process that listens there",
    "grade itself failed",
];
