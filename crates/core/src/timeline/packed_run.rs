//! A recording as one word, for a token or a link. Such a word comes from strangers, so its reader has limits.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use miniz_oxide::inflate::TINFLStatus::HasMoreOutput;

use crate::timeline::packed::Allowance;
use crate::timeline::reader::Recorded;
use crate::timeline::token_cost::is_cheap;

/// What a word may unpack to.
pub(super) struct RunLimits {
    pub steps: u64,
    /// The length of the recording.
    pub bytes: usize,
    /// The limits of the states and messages in it.
    pub allowance: Allowance,
}

/// Why a word does not open.
#[derive(Clone, Copy)]
pub(super) enum Refusal {
    Damaged,
    TooLarge,
}

impl Refusal {
    /// Returns the message about a token or a link.
    pub fn sentence(self, kind: &str) -> String {
        match self {
            Self::Damaged => format!("the {kind} is damaged: it must be copied whole, as one line"),
            Self::TooLarge => format!("the {kind} unpacks to more than a {kind} may hold"),
        }
    }
}

pub(super) fn pack(recording: &str) -> String {
    URL_SAFE_NO_PAD.encode(miniz_oxide::deflate::compress_to_vec(recording.as_bytes(), COMPRESSION))
}

pub(super) fn unpack(word: &str, mut limits: RunLimits) -> Result<String, Refusal> {
    let packed = URL_SAFE_NO_PAD.decode(word).map_err(|_| Refusal::Damaged)?;
    let text = miniz_oxide::inflate::decompress_to_vec_with_limit(&packed, limits.bytes).map_err(
        |error| if error.status == HasMoreOutput { Refusal::TooLarge } else { Refusal::Damaged },
    )?;
    // A recording begins with an object. The limits of a token within a token would follow a length that
    // nobody has passed.
    let is_recording = |text: &String| text.trim_start().starts_with('{');
    let text = String::from_utf8(text).ok().filter(is_recording).ok_or(Refusal::Damaged)?;
    // The first and the last line are no steps.
    if text.lines().count() as u64 > limits.steps + 2 {
        return Err(Refusal::TooLarge);
    }
    let recorded = Recorded::read_within(text.as_bytes(), &mut limits.allowance);
    if limits.allowance.is_exceeded || recorded.is_ok_and(|it| !is_cheap(&it.run_tree)) {
        return Err(Refusal::TooLarge);
    }
    Ok(text)
}

/// The compression level, from 0 to 10.
const COMPRESSION: u8 = 9;
