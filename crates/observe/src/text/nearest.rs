//! Finds the name that a misspelled word means.

/// Returns the candidate whose name is most like a word, if their similarity reaches `least`, from 0.25 to 1.
pub fn nearest<T, N: AsRef<str>>(
    word: &str,
    candidates: impl IntoIterator<Item = (N, T)>,
    least: f64,
) -> Option<T> {
    let length = word.chars().count();
    // The comparison takes long for a long word, and the lengths alone can rule a name out.
    let candidates = candidates.into_iter().filter(|(name, _)| length <= 4 * name.as_ref().len());
    let similarity = |name: N| strsim::normalized_damerau_levenshtein(word, name.as_ref());
    let rated = candidates.map(|(name, candidate)| (similarity(name), candidate));
    let (best, candidate) = rated.max_by(|(one, _), (other, _)| one.total_cmp(other))?;
    (best >= least).then_some(candidate)
}

/// Whether a word differs from a name by at most this many letters, or swaps of two.
pub fn is_near(word: &str, name: &str, edits: usize) -> bool {
    word.chars().count().abs_diff(name.chars().count()) <= edits
        && strsim::damerau_levenshtein(word, name) <= edits
}
