//! Keeps an error readable if it quotes a huge input.

/// Returns a sentence as it is, or only its two ends if it is far too long. These name the cause and the remedy.
pub fn abridged(sentence: String) -> String {
    if sentence.len() <= BYTES_MAX {
        return sentence;
    }
    let start = &sentence[..sentence.floor_char_boundary(END_BYTES)];
    let end = &sentence[sentence.ceil_char_boundary(sentence.len() - END_BYTES)..];
    format!("{start}…{end}")
}

const BYTES_MAX: usize = 1_000;

const END_BYTES: usize = 80;
