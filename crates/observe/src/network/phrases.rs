//! Joins the words of a condition into terms, as people write them: `seq > 1`, `seq>=2`, `kind != Commit`, `not key=x`,
//! `if seq>1`.

/// Returns one term for each condition. A term has no spaces around its sign, and `!` in front if it is negated.
pub fn terms(words: impl IntoIterator<Item = String>) -> Vec<String> {
    let mut terms: Vec<String> = Vec::new();
    for word in words {
        match terms.last_mut() {
            Some(last) if awaits_value(last) || continues(last, &word) => last.push_str(&word),
            _ => terms.push(word),
        }
    }
    let mut is_negated = false;
    let mut result = Vec::new();
    let count = terms.len();
    for (index, term) in terms.into_iter().enumerate() {
        // At either end, these words can only be text.
        let has_next = index + 1 < count;
        match term.to_lowercase().as_str() {
            "and" | "&&" if index > 0 && has_next => {}
            "if" | "when" | "where" | "with" | "on" if has_next => {}
            "not" | "!" if has_next => is_negated = !is_negated,
            _ => result.push(plain_term(&term, std::mem::take(&mut is_negated))),
        }
    }
    result
}

/// Whether a word is the name of a term with its sign, and lacks the value.
fn awaits_value(word: &str) -> bool {
    let name = word.trim_end_matches(SIGNS);
    name.len() < word.len() && is_name(name)
}

fn continues(last: &str, word: &str) -> bool {
    is_name(last) && (word.starts_with([':', '=', '<', '>']) || word.starts_with("!="))
}

fn is_name(word: &str) -> bool {
    let word = word.strip_prefix('!').unwrap_or(word);
    NAMES.iter().any(|name| name.eq_ignore_ascii_case(word))
}

/// Replaces a sign of two characters by one of a single character.
fn plain_term(term: &str, is_negated: bool) -> String {
    let (term, is_negated) = match term.strip_prefix('!').filter(|rest| !rest.is_empty()) {
        Some(rest) => (rest, !is_negated),
        None => (term, is_negated),
    };
    let (name, rest) = term.split_at(term.find(SIGNS).unwrap_or(term.len()));
    let (sign, value) = rest.split_at_checked(2).filter(|_| is_name(name)).unwrap_or_default();
    let number = value.parse::<u64>().ok();
    let (term, is_negated) = match (sign, number) {
        ("!=", _) => (format!("{name}={value}"), !is_negated),
        ("==", _) if name != "key" => (format!("{name}={value}"), is_negated),
        (">=", Some(least @ 1..)) => (format!("{name}>{}", least - 1), is_negated),
        ("<=", Some(most)) => (format!("{name}<{}", most.saturating_add(1)), is_negated),
        _ => (term.to_owned(), is_negated),
    };
    if is_negated { format!("!{term}") } else { term }
}

/// The names of all terms.
pub(super) const NAMES: [&str; 14] = [
    "kind",
    "from",
    "to",
    "event",
    "path",
    "phase",
    "key",
    "replica",
    "leader",
    "instance",
    "since",
    "component",
    "seq",
    "answer",
];

const SIGNS: [char; 5] = [':', '=', '<', '>', '!'];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spaces_and_usual_signs_are_understood() {
        for (typed, meant) in [
            ("seq > 1", "seq>1"),
            ("seq >1 kind= Commit", "seq>1,kind=Commit"),
            ("seq >= 2 and component<=3", "seq>1,component<4"),
            ("kind != Commit", "!kind=Commit"),
            ("not kind==Commit", "!kind=Commit"),
            ("not !key=x", "key=x"),
            ("on commit if seq > 1", "commit,seq>1"),
            ("key=>=2 a>=1", "key=>=2,a>=1"),
            ("and x = 1 not", "and,x,=,1,not"),
        ] {
            assert_eq!(terms(typed.split(' ').map(str::to_owned)).join(","), meant);
        }
    }
}
