//! Completes words at the prompt.

use crate::command::front_end::FrontEnd;
use crate::command::help;
use crate::command::row::Row;
use crate::command::tab::{BegunLine, NAMES_MAX};
use epaxos_observe::text::quoting;
use epaxos_observe::text::quoting::Word;

pub use crate::command::tab::KnownNames;

/// Returns the byte at which the last word of `line` starts, and the possible completions of that
/// word.
pub fn candidates(line: &str, known: &KnownNames) -> (usize, Vec<String>) {
    let mut words: Vec<Word> = quoting::words(line).collect();
    let last = words.pop_if(|word| word.end() == line.len());
    let start = last.as_ref().map_or(line.len(), |word| word.start);
    let begun = last.map(|word| word.text().into_owned()).unwrap_or_default();
    let word = begun.as_str();
    let before: Vec<&str> = words.iter().map(|word| word.written).collect();
    let mut candidates = match before.as_slice() {
        [] if word.starts_with('@') => {
            (0..known.replicas).map(|index| format!("@R{index}")).collect()
        }
        [] => names(word, known),
        ["help"] => {
            let topics: Vec<String> =
                help::topics(FrontEnd::Terminal).into_iter().map(str::to_owned).collect();
            let commands = names(word, known).into_iter().filter(|name| !topics.contains(name));
            topics.iter().cloned().chain(commands).collect()
        }
        [command, given @ ..] => {
            let begun = BegunLine { given, word, known };
            let arguments = Row::named(command).map(|row| (row.completer)(&begun));
            // Some names have several words.
            let ends = names(line, known).into_iter().map(|name| name[start..].to_owned());
            arguments.into_iter().flatten().chain(ends).collect()
        }
    };
    // The user need not type the quotation marks of a key.
    let meaning = |candidate: &str| {
        quoting::words(candidate).map(|word| word.text().into_owned()).collect::<Vec<_>>().join(" ")
    };
    candidates
        .retain(|candidate| meaning(candidate).starts_with(word) && *candidate != line[start..]);
    candidates.truncate(NAMES_MAX);
    (start, candidates)
}

/// Returns the names that begin with a text: first those of scripts. An alias counts
/// only if no name does.
fn names(begun: &str, known: &KnownNames) -> Vec<String> {
    let is_offered = |row: &&Row| !known.withheld.contains(&row.name());
    let mut rows: Vec<&Row> =
        Row::all().filter(|row| row.name().starts_with(begun)).filter(is_offered).collect();
    if rows.is_empty() && !begun.ends_with(' ') {
        let aliases = Row::all().filter(is_offered).flat_map(|row| row.aliases.iter().copied());
        return aliases.filter(|alias| alias.starts_with(begun)).map(str::to_owned).collect();
    }
    rows.sort_by_key(|row| !row.is_script());
    rows.iter().map(|row| row.name().to_owned()).collect()
}

/// Returns the longest common prefix.
pub(crate) fn common_prefix(candidates: &[String]) -> String {
    let Some(first) = candidates.first() else { return String::new() };
    let mut common = first.as_str();
    for candidate in candidates {
        let shared = common.char_indices().zip(candidate.chars());
        let differs = shared.clone().find(|((_, mine), theirs)| mine != theirs);
        let end = match differs {
            Some(((byte, _), _)) => byte,
            None => common.len().min(candidate.len()),
        };
        common = &common[..end];
    }
    common.to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn offered(line: &str) -> Vec<String> {
        let known = KnownNames {
            withheld: &[],
            replicas: 3,
            keys: vec![
                "x".to_owned(),
                "xylophone".to_owned(),
                "ключ".to_owned(),
                "my key".to_owned(),
            ],
            instances: vec!["R0.1".to_owned(), "R0.0".to_owned()],
            messages: vec!["R0-5".to_owned()],
            rules: vec!["kind=Commit to=R1".to_owned()],
            bookmarks: vec!["slow path".to_owned(), "second".to_owned()],
            branches: vec!["main".to_owned(), "mine".to_owned()],
            runs: vec!["week 3".to_owned()],
        };
        candidates(line, &known).1
    }

    #[test]
    fn the_candidates_depend_on_the_command_and_the_position() {
        assert_eq!(offered("st"), ["step", "status", "stop", "start", "stage", "store"]);
        assert_eq!(offered("deliver a"), ["all"]);
        assert_eq!(offered("rew"), ["rewind"]);
        assert_eq!(offered("help fau"), ["faults"]);
        assert_eq!(offered("get x"), ["xylophone"]);
        assert_eq!(offered("get кл"), ["ключ"]);
        assert_eq!(offered("put x 1 "), ["@R0", "@R1", "@R2"]);
        assert_eq!(offered("put x 1 @R2"), Vec::<String>::new());
        assert_eq!(offered("cas --a"), ["--absent"]);
        assert_eq!(offered("cas x 1 2 @"), ["@R0", "@R1", "@R2"]);
        assert_eq!(offered("txn if x "), ["=", "!=", "absent", "exists"]);
        assert_eq!(offered("txn if x = 1 and xy"), ["xylophone"]);
        assert_eq!(offered("txn if x = 1 then put x 2 and "), ["put", "get", "del"]);
        assert_eq!(offered("list x "), ["after", "limit"]);
        assert_eq!(offered("watch o"), ["off"]);
        assert_eq!(offered("deliver R"), ["R0-5"]);
        assert_eq!(
            offered("drop kind=C"),
            ["kind=Commit", "kind=Close", "kind=CloseReply", "kind=Closed"]
        );
        assert_eq!(offered("replace "), ["R0", "R1", "R2"]);
        assert_eq!(offered("resize "), ["3", "5", "7", "9"]);
        assert_eq!(offered("hold to=R1 ins"), ["instance="]);
        assert_eq!(offered("release "), ["kind=Commit to=R1"]);
        assert_eq!(offered("wake "), ["R0", "R1", "R2"]);
        assert_eq!(offered("status "), ["R0.1", "R0.0"]);
        assert_eq!(offered("load o"), ["off"]);
        assert_eq!(offered("load 5/s "), ["conflict="]);
        assert_eq!(offered("load off "), Vec::<String>::new());
        assert_eq!(offered("loss "), ["10", "50", "0"]);
        assert_eq!(offered("loss 5 R0 "), ["R0", "R1", "R2"]);
        assert_eq!(offered("dup 5 "), ["R0", "R1", "R2"]);
        assert_eq!(offered("dup R0-5 "), ["kind=", "from=", "to=", "instance="]);
        assert_eq!(offered("delay 20ms R0 "), ["R0", "R1", "R2"]);
        assert_eq!(offered("delay 20ms f"), ["from="]);
        assert_eq!(offered("delay 20ms to=R1 ins"), ["instance="]);
        assert_eq!(offered("heal "), ["R0", "R1", "R2"]);
        assert_eq!(offered("why "), ["R0.1", "R0.0", "R0-5", "entry="]);
        assert_eq!(offered("why R0.1 be"), ["before="]);
        assert_eq!(offered("why R0.1 dep="), ["dep=R0.1", "dep=R0.0"]);
        assert_eq!(offered("why R0.1 @"), ["@R0", "@R1", "@R2"]);
        assert_eq!(offered("why R0-5 "), Vec::<String>::new());
        assert_eq!(offered("preview R0"), ["R0-5"]);
        assert_eq!(offered("break pa"), ["path="]);
        assert_eq!(offered("break path=s"), ["path=slow"]);
        assert_eq!(
            offered("break seq>3 key="),
            ["key=x", "key=xylophone", "key=ключ", r#"key="my key""#]
        );
        for line in ["get my", "get 'my k", r#"txn if "a b" = 1 and "m"#] {
            assert_eq!(offered(line), [r#""my key""#], "{line}");
        }
        assert_eq!(offered("put 'my key' 1 "), ["@R0", "@R1", "@R2"]);
        assert_eq!(offered("observer "), ["R0", "R1", "R2", "all"]);
        assert_eq!(offered("export s"), ["shiviz", "svg", "space-time", "script"]);
        assert_eq!(offered("theme c"), ["contrast"]);
        assert_eq!(offered("screen s"), ["space-time", "store"]);
        assert_eq!(offered("lea"), ["learn"]);
        assert_eq!(offered("learn cy"), ["cycle", "cycle-of-three"]);
        assert_eq!(offered("nonsense "), Vec::<String>::new());
    }

    #[test]
    fn the_names_that_the_user_has_given_are_completed() {
        assert_eq!(offered("goto s"), [r#""slow path""#, "second", "start"]);
        assert_eq!(offered("delete-bookmark se"), ["second"]);
        assert_eq!(offered("export space-time se"), ["second"]);
        assert_eq!(offered("export html start..se"), ["start..second"]);
        assert_eq!(offered("compare main mi"), ["mine"]);
        assert_eq!(offered("switch m"), ["main", "mine"]);
        assert_eq!(offered("save! w"), [r#""week 3""#]);
    }

    #[test]
    fn a_common_prefix_ends_between_characters() {
        let common = |words: [&str; 2]| common_prefix(&words.map(str::to_owned));
        assert_eq!(common(["ключ", "клад"]), "кл");
        assert_eq!(common(["step", "step"]), "step");
        assert_eq!(common(["é", "e"]), "");
    }
}
