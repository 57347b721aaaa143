//! Finds the name that a misspelled word means.

/// Returns the candidate whose name is most like a word, if their similarity reaches `least`, from 0 to 1.
pub fn nearest<T, N: AsRef<str>>(
    word: &str,
    candidates: impl IntoIterator<Item = (N, T)>,
    least: f64,
) -> Option<T> {
    let similarity = |name: N| strsim::normalized_damerau_levenshtein(word, name.as_ref());
    let rated = candidates.into_iter().map(|(name, candidate)| (similarity(name), candidate));
    let (best, candidate) = rated.max_by(|(one, _), (other, _)| one.total_cmp(other))?;
    (best >= least).then_some(candidate)
}
