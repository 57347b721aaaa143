//! The glossary: the meaning of every abbreviation, column, letter and sign on the screen.
//!
//! `assets/glossary.txt` is the only source. The command `glossary` and the explanation of a pane show its
//! text. `docs/learn/glossary.md` has the main terms.

use crate::command::signs;

/// An entry of the glossary.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Term {
    /// The word or sign, as the screen shows it.
    pub term: &'static str,
    /// Its meaning, in a sentence or two.
    pub meaning: &'static str,
    /// The titles of the panes that show it, separated by commas. Empty for a term of the protocol.
    panes: &'static str,
}

impl Term {
    /// Returns the titles of the panes that show the term.
    pub fn panes(&self) -> impl Iterator<Item = &'static str> + use<> {
        self.panes.split(", ").filter(|pane| !pane.is_empty())
    }

    /// Whether a word in lower case is the term, or a part of it.
    fn has_word(&self, word: &str) -> bool {
        let name = self.term.to_lowercase();
        name.split(", ").any(|part| part == word)
            || name.split([' ', ',']).any(|part| part == word)
            || name == word
    }

    /// Returns the entry as one line of text.
    fn line(&self) -> String {
        format!("{}: {}", self.term, self.meaning)
    }
}

/// Returns all terms: first those of the protocol, then those of each pane.
pub fn terms() -> impl Iterator<Item = Term> {
    let lines = SOURCE.lines().filter(|line| !line.is_empty() && !line.starts_with("# "));
    lines.map(|line| {
        let mut fields = line.split('|').map(str::trim);
        let mut next = || fields.next().expect("each line has three fields");
        Term { term: next(), meaning: next(), panes: next() }
    })
}

/// Explains everything that the pane with these titles shows, one line a term. Terms that few other
/// panes show come first.
pub(crate) fn explain(titles: &[&str]) -> Vec<String> {
    let shows = |term: &Term| term.panes().any(|own| own == ALL || titles.contains(&own));
    let mut terms: Vec<Term> = terms().filter(shows).collect();
    terms.sort_by_key(|term| match term.panes {
        ALL => usize::MAX,
        _ => term.panes().count(),
    });
    terms.iter().map(Term::line).collect()
}

/// Explains a word: a sign, a term, part of one, or the title of a pane. Without a word, explains the terms of
/// the protocol. The error is a sentence for the prompt.
pub fn find(word: &str) -> Result<Vec<String>, String> {
    if let Some(line) = signs::explain(word.trim()) {
        return Ok(vec![line]);
    }
    let word = word.trim().to_lowercase();
    let other_number = word.strip_suffix('s').map_or_else(|| format!("{word}s"), str::to_owned);
    let tests: [&dyn Fn(&Term) -> bool; 5] = [
        &|term| word.is_empty() && term.panes().next().is_none(),
        &|term| term.has_word(&word),
        &|term| term.panes().any(|pane| pane.to_lowercase() == word),
        &|term| term.has_word(&other_number),
        &|term| term.line().to_lowercase().contains(&word),
    ];
    let found = tests.iter().map(|test| terms().filter(|term| test(term)).collect::<Vec<_>>());
    let found = found.into_iter().find(|found| !found.is_empty());
    let found = found.ok_or_else(|| {
        format!("unknown term \"{word}\"; 'glossary' lists the terms of the protocol")
    })?;
    Ok(found.iter().map(Term::line).collect())
}

/// Whether a word is a sign, a term, part of one, or the title of a pane.
pub(crate) fn has(word: &str) -> bool {
    let word = word.trim().to_lowercase();
    let is_title = |term: &Term| term.panes().any(|pane| pane.to_lowercase() == word);
    signs::explain(&word).is_some()
        || !word.is_empty() && terms().any(|term| term.has_word(&word) || is_title(&term))
}

/// The title that stands for every pane.
const ALL: &str = "all panes";

const SOURCE: &str = include_str!("../../assets/glossary.txt");

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_term_has_a_sentence_and_no_term_has_two_entries_for_a_pane() {
        let mut seen = std::collections::BTreeSet::new();
        for term in terms() {
            assert!(term.meaning.ends_with('.'), "{term:?}");
            assert!(seen.insert((term.term, term.panes)), "{term:?} comes twice");
        }
    }

    #[test]
    fn the_words_of_the_paper_and_the_signs_of_the_screen_are_known() {
        for (word, meaning) in [
            ("interference", "their order matters"),
            ("Prepare", "Recover and RecoverReply"),
            ("PrepareOK", "Recover and RecoverReply"),
            ("PreAcceptOK", "PreAcceptReply and AcceptReply"),
            ("AcceptOK", "PreAcceptReply and AcceptReply"),
            ("TryPreAccept", "Validate"),
            ("b3.R0", "Ballot number 3, owned by R0"),
            ("v1", "no instance conflicts with the proposal"),
            ("Q4", "enough replicas have the proposal"),
            ("R3.12", "slot 12 of the row that R3 leads"),
            ("+R1.0", "dependency on R1.0"),
            ("R2-7/1", "duplicate of message number 7"),
            ("#40", "Step number 40"),
            ("blips", "knew only as a dependency"),
        ] {
            assert!(
                has(word) && find(word).unwrap()[0].contains(meaning),
                "{word}: {:?}",
                find(word)
            );
        }
    }

    #[test]
    fn a_word_a_part_of_a_term_and_a_pane_are_explained() {
        let first = |word| find(word).expect("it is known")[0].clone();
        assert!(first("deps").starts_with("deps: The dependencies"));
        assert!(first("2 Down").starts_with("R1 R3 DOWN, 2 DOWN: These replicas"));
        assert!(first("Checks").contains(':'));
        assert!(first("vector clock").contains("vector clock"));
        assert!(first("").starts_with("replica: "));
        assert!(find("xyzzy").is_err());
    }
}
