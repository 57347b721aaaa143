//! The rates of the automatic playback.

/// The rates, the slowest first: the milliseconds between steps, the text to show, and the steps
/// per second.
pub(crate) const RATES: [(u64, &str, &str); 9] = [
    (4_000, "1 step in 4s", "0.25"),
    (2_000, "1 step in 2s", "0.5"),
    (1_000, "1 step/s", "1"),
    (500, "2 steps/s", "2"),
    (200, "5 steps/s", "5"),
    (100, "10 steps/s", "10"),
    (50, "20 steps/s", "20"),
    (25, "40 steps/s", "40"),
    (17, "60 steps/s", "60"),
];

/// Returns the rates in steps per second, the slowest first.
pub(crate) fn rates() -> [&'static str; RATES.len()] {
    RATES.map(|(.., steps)| steps)
}

/// The default rate.
pub(crate) const DEFAULT_RATE: usize = 3;

/// The rate in presentation mode.
pub(crate) const PRESENTATION_RATE: usize = 1;

/// The argument of `speed`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RateChange {
    Faster,
    Slower,
    /// To the rate with this index.
    To(usize),
}

impl std::str::FromStr for RateChange {
    type Err = String;

    fn from_str(word: &str) -> Result<Self, String> {
        match word {
            "faster" => Ok(Self::Faster),
            "slower" => Ok(Self::Slower),
            _ => rates().iter().position(|steps| *steps == word).map(Self::To).ok_or_else(|| {
                format!("speed needs faster, slower, or steps per second: {}", rates().join(", "))
            }),
        }
    }
}
