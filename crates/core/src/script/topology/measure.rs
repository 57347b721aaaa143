//! What the numbers of a table measure, as its headings and titles say.

use std::time::Duration;

use super::builder::time;

/// The meaning of a number in a table.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Measure {
    /// The milliseconds in one unit, if the table names one.
    unit: Option<f64>,
    /// Whether the times are those of one direction.
    is_one_way: bool,
}

impl Measure {
    /// Takes in a heading, a title or a comment, such as `RTT (µs)` or `one-way ms`.
    pub(super) fn read(&mut self, label: &str) -> Result<(), String> {
        let lower = label.to_lowercase().replace(['-', '_'], " ");
        let is_one_way = ["one way", "oneway", "1 way"].iter().any(|name| lower.contains(name))
            || tokens(&lower).any(|token| token == "owd");
        if is_one_way && (lower.contains("rtt") || lower.contains("round")) {
            return Err(format!(
                "\"{}\" names round trips and one-way times; keep one of them",
                label.trim()
            ));
        }
        self.is_one_way |= is_one_way;
        for unit in units(label) {
            if self.unit.replace(unit).is_some_and(|before| before.total_cmp(&unit).is_ne()) {
                return Err(format!("\"{}\" names a second unit; keep one of them", label.trim()));
            }
        }
        Ok(())
    }

    /// Parses a cell as a round-trip time. Without a unit anywhere, it counts milliseconds.
    pub(super) fn round_trip(self, cell: &str) -> Result<Duration, String> {
        let unit = self.unit.unwrap_or(1.0);
        let text: String = cell.split_whitespace().collect();
        let number = text.trim_end_matches(char::is_alphabetic);
        let is_group =
            |digits: &str| digits.len() == 3 && digits.bytes().all(|digit| digit.is_ascii_digit());
        let is_grouped = |sign| number.split_once(sign).is_some_and(|(_, rest)| is_group(rest));
        if unit < 1.0 && (is_grouped(',') || is_grouped('.')) {
            return Err("the sign may mark thousands or decimals; write a whole number without it"
                .to_owned());
        }
        // Thousands of milliseconds exceed the maximum, except for the first.
        if is_grouped(',') && number.starts_with("1,") {
            return Err(
                "the comma may mark thousands or decimals; omit it, or write a point".to_owned()
            );
        }
        let text = text.replace(',', ".");
        let with_unit =
            text.parse::<f64>().map_or(text.clone(), |number| format!("{:.3}ms", number * unit));
        let written = time(&with_unit)?;
        if self.is_one_way { time(&format!("{}us", 2 * written.as_micros())) } else { Ok(written) }
    }
}

/// Whether a cell is a time in some unit.
pub(super) fn is_time(cell: &str) -> bool {
    let number = cell.trim_end_matches(|sign: char| sign.is_alphabetic() || sign.is_whitespace());
    let is_number = number.replace(',', ".").parse::<f64>().is_ok_and(f64::is_finite);
    number.len() == cell.len() && is_number || Measure::default().round_trip(cell).is_ok()
}

/// Whether a label speaks of times.
pub(super) fn names_times(label: &str) -> bool {
    const STEMS: [&str; 8] = ["rtt", "latenc", "ping", "delay", "time", "trip", "way", "owd"];
    tokens(&label.to_lowercase()).any(|token| STEMS.iter().any(|stem| token.starts_with(stem)))
}

fn tokens(text: &str) -> impl DoubleEndedIterator<Item = &str> {
    text.split(|sign: char| !sign.is_alphanumeric() && sign != '\'')
        .filter(|token| !token.is_empty())
}

/// Returns the units that a label gives its times, in milliseconds.
fn units(label: &str) -> Vec<f64> {
    let words: Vec<_> =
        label.split_whitespace().filter(|word| !["#", "in"].contains(word)).collect();
    let unit_at = |at: usize| {
        let word = words[at];
        let last = tokens(word).next_back()?;
        // The end of a site such as central-us is no unit, and neither is that of "for 60 s".
        let is_alone = tokens(word).count() == 1;
        let follows_number = at > 0 && words[at - 1].parse::<f64>().is_ok();
        let is_about_times =
            names_times(word) || is_alone && (words.len() == 1 || names_times(label));
        let stands_out = at + 1 == words.len() || word.ends_with([')', ']', ',', ':']);
        let unit = match last.to_lowercase().as_str() {
            "sec" | "secs" | "seconds" => 1000.0,
            "ms" | "msec" | "msecs" | "millis" | "milliseconds" => 1.0,
            "µs" | "μs" | "usec" | "usecs" | "µsec" | "μsec" | "micros" | "microseconds" => {
                0.001
            }
            "ns" | "nsec" | "nanos" | "nanoseconds" => 0.000_001,
            // These are also words, and the names of sites.
            "s" if stands_out => 1000.0,
            "us" if stands_out && (last == "us" || word != last) => 0.001,
            _ => return None,
        };
        (is_about_times && !follows_number).then_some(unit)
    };
    (0..words.len().min(WORDS_MAX)).filter_map(unit_at).collect()
}

/// A label is short. Each word of one costs a search through all of it.
const WORDS_MAX: usize = 40;
