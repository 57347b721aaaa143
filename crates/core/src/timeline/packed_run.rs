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
    pub(crate) fn sentence(self, kind: &str) -> String {
        match self {
            Self::Damaged => format!("the {kind} is damaged: it must be copied whole"),
            Self::TooLarge => format!("the {kind} unpacks to more than a {kind} may contain"),
        }
    }
}

pub(super) fn pack(recording: &str) -> String {
    URL_SAFE_NO_PAD.encode(miniz_oxide::deflate::compress_to_vec(recording.as_bytes(), COMPRESSION))
}

pub(super) fn unpack(word: &str, limits: RunLimits) -> Result<String, Refusal> {
    let text = inflate(word, limits.bytes)?;
    limits.check(&text)?;
    Ok(text)
}

/// Reverses [`pack`], up to a length in bytes.
pub(super) fn inflate(word: &str, limit: usize) -> Result<String, Refusal> {
    let packed = URL_SAFE_NO_PAD.decode(word).map_err(|_| Refusal::Damaged)?;
    let text =
        miniz_oxide::inflate::decompress_to_vec_with_limit(&packed, limit).map_err(|error| {
            if error.status == HasMoreOutput { Refusal::TooLarge } else { Refusal::Damaged }
        })?;
    String::from_utf8(text).map_err(|_| Refusal::Damaged)
}

impl RunLimits {
    /// Checks that a text is a recording whose replay stays within the limits.
    pub(crate) fn check(mut self, text: &str) -> Result<(), Refusal> {
        // A recording begins with an object. The limits of a token within a token would follow a length that
        // nobody has passed.
        if !text.trim_start().starts_with('{') {
            return Err(Refusal::Damaged);
        }
        self.check_lines(text.lines().count())?;
        let recorded = Recorded::read_within(text.as_bytes(), &mut self.allowance);
        if self.allowance.is_exceeded || recorded.is_ok_and(|run| !is_cheap(&run.run_tree)) {
            return Err(Refusal::TooLarge);
        }
        Ok(())
    }

    pub(crate) fn check_lines(&self, lines: usize) -> Result<(), Refusal> {
        // The first and the last line are no steps.
        if lines as u64 > self.steps + 2 { Err(Refusal::TooLarge) } else { Ok(()) }
    }
}

/// The compression level, from 0 to 10.
const COMPRESSION: u8 = 9;
