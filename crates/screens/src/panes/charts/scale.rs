//! The vertical scales of the charts. They end at round values.

use std::time::Duration;

use ratatui::layout::Rect;
use ratatui::text::Span;

use crate::cells::text;
use crate::cells::theme::Theme;
use crate::widgets::frame::Frame;
pub(crate) use epaxos_observe::text::time::short_time;

/// The columns to the left of a chart.
pub(crate) const LABELS: u16 = 6;

/// The columns to its right, for the present values.
pub(crate) const VALUES: u16 = 15;

/// The dots of a Braille cell, from top to bottom.
const DOTS: u16 = 4;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Scale {
    /// From zero to this value.
    Linear(u64),
    /// Between two values above zero.
    Logarithmic { low: u64, high: u64 },
}

impl Scale {
    /// Returns the least round scale that includes a value. Half of its top is round too.
    pub(crate) fn up_to(most: u64) -> Self {
        Self::Linear(round_up(most))
    }

    /// Returns the logarithmic scale that includes both values.
    pub(crate) fn around(least: u64, most: u64) -> Self {
        Self::Logarithmic { low: round_up(least / 2), high: round_up(most) }
    }

    pub(crate) fn top(self) -> u64 {
        let (Self::Linear(top) | Self::Logarithmic { high: top, .. }) = self;
        top
    }

    /// Returns the height of a value, from 0 to 1.
    #[expect(clippy::cast_precision_loss, reason = "a chart has few dots")]
    pub(crate) fn share(self, value: u64) -> f64 {
        let share = match self {
            Self::Linear(top) => value as f64 / top as f64,
            Self::Logarithmic { low, high } => {
                (value as f64 / low as f64).log(high as f64 / low as f64)
            }
        };
        share.clamp(0.0, 1.0)
    }

    /// Returns the row of a chart that has the dot of a value.
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "a share is from 0 to 1"
    )]
    pub(crate) fn row(self, value: u64, chart: Rect) -> u16 {
        let dots = f64::from(chart.height) * f64::from(DOTS) - 1.0;
        chart.y + ((1.0 - self.share(value)) * dots).round() as u16 / DOTS
    }

    /// Draws the labels. Of two in one row, the end of the scale stays.
    pub(crate) fn render(
        self,
        frame: &mut Frame,
        chart: Rect,
        notation: impl Fn(u64) -> String,
        theme: Theme,
    ) {
        let (mut values, ends) = match self {
            Self::Linear(top) => (vec![top / 2], [0, top]),
            Self::Logarithmic { low, high } => {
                let powers = low.ilog10() + 1..=high.ilog10();
                (powers.map(|power| 10_u64.pow(power)).collect(), [low, high])
            }
        };
        if chart.height < ROWS_FOR_MIDDLE {
            values.clear();
        }
        values.extend(ends);
        for value in values {
            let label = text::right(&notation(value), usize::from(LABELS) - 1);
            let label = Span::styled(label, theme.dim());
            frame.buffer_mut().set_span(chart.x, self.row(value, chart), &label, chart.width);
        }
    }
}

fn round_up(value: u64) -> u64 {
    let unit = 10_u64.pow(value.max(1).ilog10());
    let rounds = [1, 2, 3, 4, 6, 8, 10].map(|factor| unit.saturating_mul(factor));
    rounds.into_iter().find(|round| *round >= value).unwrap_or(value)
}

pub(crate) fn micros(time: Duration) -> u64 {
    time.as_micros().try_into().unwrap_or(u64::MAX)
}

/// Formats a round number of microseconds.
pub(crate) fn round_time(micros: u64) -> String {
    short_time(micros).replace(".0", "")
}

/// In a lower chart, a row spans too much of the scale to have a label between the ends.
const ROWS_FOR_MIDDLE: u16 = 5;
