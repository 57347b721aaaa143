//! Numbers with nouns.

use std::fmt::Display;

/// Returns a number with its noun: `1 key`, `2 keys`, `0 entries`.
pub fn counted<N: Copy + Display + PartialEq + From<u8>>(count: N, thing: &str) -> String {
    let noun = noun(&count, thing);
    format!("{count} {noun}")
}

/// Returns the noun in the singular or plural, as the number requires.
pub fn noun<N: PartialEq + From<u8>>(count: &N, thing: &str) -> String {
    if *count == N::from(1) { thing.to_owned() } else { plural(thing) }
}

/// Returns the plural of a regular noun, or of a phrase that ends in one.
fn plural(thing: &str) -> String {
    let after_vowel = |stem: &str| stem.ends_with(['a', 'e', 'i', 'o', 'u']);
    match thing.strip_suffix('y') {
        Some(stem) if !after_vowel(stem) => format!("{stem}ies"),
        _ if ["s", "x", "ch", "sh"].iter().any(|end| thing.ends_with(end)) => format!("{thing}es"),
        _ => format!("{thing}s"),
    }
}

/// Formats a quotient with a few digits.
#[expect(clippy::cast_precision_loss, reason = "a ratio is shown to a few digits")]
pub fn ratio(amount: u64, per: u64) -> String {
    match amount as f64 / per as f64 {
        _ if per == 0 => "-".to_owned(),
        ratio @ (0.0 | 100.0..) => format!("{ratio:.0}"),
        ratio @ ..0.1 => format!("{ratio:.3}"),
        ratio => format!("{ratio:.1}"),
    }
}

/// Formats a size limit: `16 MiB`, `1 GiB`.
pub fn size(bytes: u64) -> String {
    if bytes >= 1 << 30 && bytes.is_multiple_of(1 << 30) {
        format!("{} GiB", bytes >> 30)
    } else {
        format!("{} MiB", bytes >> 20)
    }
}

/// Describes what the monitor lacks of a large replica.
pub(crate) fn left_out(omitted: &epaxos_protocol::state::snapshot::Omitted) -> String {
    let (keys, instances) = (counted(omitted.keys, "key"), counted(omitted.instances, "instance"));
    format!("the monitor shows a part, without {keys} and {instances}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_noun_agrees_with_the_number() {
        assert_eq!(counted(1u64, "timer"), "1 timer");
        assert_eq!(counted(0usize, "key"), "0 keys");
        assert_eq!(counted(2u32, "more entry"), "2 more entries");
        assert_eq!(counted(3u64, "branch"), "3 branches");
        assert_eq!(noun(&1u64, "message"), "message");
    }
}
