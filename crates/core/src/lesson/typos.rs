//! Finds lines of prose that their author probably meant as an expectation, a setting or a command.

use crate::lesson::LessonError;
use crate::lesson::expectation::Expectation;
use crate::script::command::ScriptCommand;
use epaxos_observe::text::nearest::is_near;

/// Returns a warning about a line that the parser takes for prose.
pub(super) fn near_miss(text: &str) -> Option<String> {
    let advice = if is_like_expectation(text.trim_start_matches("- ")) {
        "an expectation is written as: expect [no|NUMBER] SOURCE: TEXT".to_owned()
    } else if let Some(name) = like_setting(text) {
        format!(
            "a setting is written as \"{name}: VALUE\", before the first step and not within a paragraph"
        )
    } else if is_like_command(text) {
        "a command needs a space after >".to_owned()
    } else if text.strip_prefix("##").is_some_and(|rest| rest.starts_with(char::is_alphanumeric)) {
        "a step needs a space after ##".to_owned()
    } else if text.starts_with("```") {
        "a lesson has no code blocks, so a command between these signs still runs".to_owned()
    } else {
        return None;
    };
    Some(format!("this line counts as text; {advice}"))
}

/// Warns of each expectation about the trace whose arrow is typed with two signs.
pub(crate) fn typed_arrows(text: &str) -> impl Iterator<Item = LessonError> {
    let has_arrow = |line: &str| {
        let claim = line.trim().strip_prefix("expect").and_then(|rest| rest.split_once("trace:"));
        claim.is_some_and(|(_, claim)| claim.split(' ').any(|word| word == "->" || word == "<-"))
    };
    let lines = (1..).zip(text.lines()).filter(move |(_, line)| has_arrow(line));
    lines.map(|(number, _)| LessonError::new(number, "the trace writes its arrows as → and ←"))
}

fn is_like_expectation(text: &str) -> bool {
    let end = text.find([' ', '\t', ':']).unwrap_or(text.len());
    let (first, rest) = text.split_at(end);
    let first = first.to_lowercase();
    let claim = rest.trim_start_matches([' ', '\t', ':']);
    // The source may be capitalized too, or lack the space after its colon.
    let tidied = claim.split_once(':').map(|(of, text)| format!("{}: {text}", of.trim()));
    let parses = |claim: &str| Expectation::parse(0, claim).is_ok();
    let has_claim = || tidied.is_some_and(|claim| parses(&claim) || parses(&claim.to_lowercase()));
    is_near(&first, "expect", 2) && has_claim() || first == "expect" && rest.starts_with(':')
}

/// Returns the name of the setting that a line resembles: a name and one word.
fn like_setting(text: &str) -> Option<&'static str> {
    let (name, value) = resembled_setting(text, &SETTINGS)?;
    (!value.is_empty() && value.chars().all(char::is_alphanumeric)).then_some(name)
}

/// Returns the name that a line nearly has before `:` or `=`, and the rest of the line.
pub(crate) fn resembled_setting<'a>(
    text: &'a str,
    names: &[&'static str],
) -> Option<(&'static str, &'a str)> {
    let (name, value) = text.split_once([':', '='])?;
    // The name may be an item of a list, or bold.
    let name = name.trim_matches(|sign: char| !sign.is_alphabetic()).to_lowercase();
    let name = name.replace([' ', '_'], "-");
    let known = names.iter().find(|known| is_near(&name, known, 1))?;
    Some((known, value.trim_start_matches('*').trim()))
}

fn is_like_command(text: &str) -> bool {
    text.strip_prefix('>').is_some_and(|rest| matches!(ScriptCommand::parse(rest), Ok(Some(_))))
}

/// The settings that change a run or its points.
const SETTINGS: [&str; 7] =
    ["replicas", "thrifty", "quorum", "reply-on", "max-lag", "hold-after", "points"];

#[cfg(test)]
mod tests {
    use crate::lesson::{BUILT_IN, Lesson};

    /// Parses a lesson with a line in its introduction and in its step.
    fn with_line(line: &str) -> Lesson {
        Lesson::parse(&format!("# Title\n\nAbout.\n{line}\n\n## Step\n\nText.\n{line}\n")).unwrap()
    }

    #[test]
    fn a_near_miss_stays_text_and_gets_a_warning() {
        for (line, advice) in [
            ("Expect said: get x = 1", "an expectation"),
            ("EXPECT NO TRACE: Commit", "an expectation"),
            ("expect: get x = 1", "an expectation"),
            ("expects 2 trace:Commit", "an expectation"),
            ("exepct status R0.0: executed", "an expectation"),
            ("Replicas: 3", "\"replicas: VALUE\""),
            ("replicas: 3", "\"replicas: VALUE\""),
            ("replica = 3", "\"replicas: VALUE\""),
            ("Reply on : commit", "\"reply-on: VALUE\""),
            (">put x 1", "a space after >"),
            ("```sh", "no code blocks"),
            ("##Next", "a space after ##"),
        ] {
            let lesson = with_line(line);
            let lines: Vec<_> = lesson.warnings.iter().map(|warning| warning.line).collect();
            assert_eq!(lines, [4, 9], "{line}");
            assert!(lesson.warnings[0].reason.contains(advice), "{}", lesson.warnings[0]);
            assert_eq!(lesson.steps[0].narration, [format!("Text. {line}")]);
            assert_eq!(lesson.config.replicas(), 5);
        }
    }

    #[test]
    fn a_stored_lesson_opens_with_a_condition_that_never_matches() {
        for line in ["break kind=Commit or kind=Accept", "break comitted", "hold from=R1 to=R1"] {
            let lesson =
                Lesson::parse(&format!("# Title\n\nAbout.\n\n## Step\n\nText.\n\n> {line}\n"));
            assert_eq!(lesson.expect(line).warnings.len(), 1, "{line}");
        }
    }

    #[test]
    fn prose_gets_no_warning() {
        let prose = ["Expect a conflict: R1 knows more.", "Quorum: three of five.", ">3 is rare."];
        for line in prose {
            assert_eq!(with_line(line).warnings, [], "{line}");
        }
        for lesson in BUILT_IN {
            assert_eq!(Lesson::parse(lesson.text).unwrap().warnings, [], "{}", lesson.name);
        }
    }
}
