//! Round-trip times as words, such as `VA-CA=64ms` or `eu-west-1/us-east-1=68ms`.

use std::collections::BTreeSet;

use super::builder::{Builder, time};

/// Adds the words, each with the place that its errors begin with.
pub(super) fn add(builder: &mut Builder, words: &[(String, String)]) -> Result<(), String> {
    let names = words.iter().filter_map(|(_, word)| Some(word.split_once('=')?.0));
    let sites = sites(&names.filter(|name| *name != "jitter").collect::<Vec<_>>());
    words.iter().try_for_each(|(place, word)| {
        add_word(builder, word, &sites).map_err(|reason| format!("{place}{reason}"))
    })
}

fn add_word(builder: &mut Builder, word: &str, sites: &BTreeSet<&str>) -> Result<(), String> {
    let expected = || format!("expected two sites and a time, such as VA-CA=64ms, not \"{word}\"");
    let (name, text) = word.split_once('=').ok_or_else(expected)?;
    let time = time(text).map_err(|reason| format!("{word}: {reason}"))?;
    if name == "jitter" {
        builder.topology.jitter = time;
        return Ok(());
    }
    let (from, to) = match splits(name).as_slice() {
        [] => return Err(expected()),
        [only] => *only,
        several => only_within(several, sites).ok_or_else(|| {
            format!("{name} has several hyphens; put / between its two sites, as in eu-1/us-1")
        })?,
    };
    if from == to {
        return Err(expected());
    }
    match [from, to].map(|label| builder.chosen(label)) {
        [Some(from), Some(to)] => builder.add(&from, &to, time),
        _ => Ok(()),
    }
}

/// Returns the words of a line. Spaces around a sign and before a unit separate nothing.
pub(super) fn words(line: &str) -> Vec<String> {
    joined_at(&SIGNS, line)
}

/// Like [`words`], with other signs.
pub(super) fn joined_at(signs: &[char], line: &str) -> Vec<String> {
    let mut words: Vec<String> = Vec::new();
    for part in line.split_whitespace() {
        let is_unit = ["us", "µs", "ms", "s"].contains(&part);
        match words.last_mut() {
            Some(last)
                if is_unit && last.ends_with(|sign: char| sign.is_ascii_digit())
                    || last.ends_with(signs)
                    || part.starts_with(signs) =>
            {
                last.push_str(part);
            }
            _ => words.push(part.to_owned()),
        }
    }
    words
}

/// Returns all ways to read a text as two sites.
fn splits(pair: &str) -> Vec<(&str, &str)> {
    if let Some(sites) = pair.split_once(['/', '–']) {
        return vec![sites];
    }
    let hyphens = pair.match_indices('-').take(2 * super::builder::NAME_MAX);
    hyphens.map(|(at, _)| (&pair[..at], &pair[at + 1..])).collect()
}

fn only_within<'a>(
    splits: &[(&'a str, &'a str)],
    sites: &BTreeSet<&str>,
) -> Option<(&'a str, &'a str)> {
    let mut within = splits.iter().filter(|(from, to)| sites.contains(from) && sites.contains(to));
    within.next().copied().filter(|_| within.next().is_none())
}

/// Returns the sites, if only one set of names explains all pairs. The first site has a pair with
/// each other one, so each reading of its name gives one candidate.
fn sites<'a>(pairs: &[&'a str]) -> BTreeSet<&'a str> {
    let pairs: Vec<_> = pairs.iter().map(|pair| splits(pair)).collect();
    let candidates = pairs.first().into_iter().flatten().map(|(first, _)| {
        let own = pairs.iter().flatten().filter(|(from, to)| from == first || to == first);
        own.flat_map(|(from, to)| [*from, *to]).collect::<BTreeSet<_>>()
    });
    let mut fitting =
        candidates.filter(|sites| pairs.iter().all(|pair| only_within(pair, sites).is_some()));
    fitting.next().filter(|_| fitting.next().is_none()).unwrap_or_default()
}

const SIGNS: [char; 4] = ['=', '-', '–', '/'];
