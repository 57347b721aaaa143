//! Text that a spreadsheet shows as it is.

/// Returns a cell that a spreadsheet keeps as text. It would evaluate one that begins like a formula,
/// even in quotation marks, and would rewrite `007` or `3-4` as a number or a date.
pub(crate) fn text_cell(text: &str) -> String {
    let is_formula = text.starts_with(['\t', '\r', '\n'])
        || text.trim_start().starts_with(['=', '+', '-', '@', '＝', '＋', '－', '＠']);
    if is_formula || is_converted(text) { format!("'{text}") } else { text.to_owned() }
}

/// Returns a CSV file in which Excel recognizes UTF-8. An ASCII file needs no mark.
pub(crate) fn with_byte_order_mark(csv: Vec<u8>) -> Vec<u8> {
    if csv.is_ascii() { csv } else { ["\u{feff}".as_bytes(), &csv].concat() }
}

/// Returns whether Excel takes a text for a value, and shows that differently.
fn is_converted(text: &str) -> bool {
    let is_plain_number =
        text.len() <= DIGITS_SHOWN && text.parse::<u64>().is_ok_and(|own| own.to_string() == text);
    let lower = text.trim().to_lowercase();
    let mut words = lower.split(|c: char| !c.is_alphabetic()).filter(|word| !word.is_empty());
    let is_of_value = |word: &str| {
        ["e", "am", "pm"].contains(&word)
            || word.len() >= 3 && MONTHS.split(' ').any(|month| month.starts_with(word))
    };
    let is_value = lower.contains(|c: char| c.is_ascii_digit()) && words.all(is_of_value);
    is_value && !is_plain_number || lower == "true" || lower == "false"
}

/// Excel shows a longer number with an exponent.
const DIGITS_SHOWN: usize = 11;

const MONTHS: &str =
    "january february march april may june july august september october november december";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_text_that_would_change_gets_an_apostrophe() {
        let changed =
            ["007", "3-4", "1/2", "1e5", "2.50", "123456789012", "Sept2", "5 May", "TRUE"];
        for text in changed {
            assert_eq!(text_cell(text), format!("'{text}"));
        }
        for text in ["ann", "May", "1234567", "1-fast-path", "group 3", "s1234", "Zoë", ""] {
            assert_eq!(text_cell(text), text);
        }
    }
}
