//! Text and offers without a place, for a front end that wraps text and has controls of its own.

use ratatui::style::Style;
use ratatui::text::Line;

use crate::command::offer::Offer;

/// A heading, a paragraph, or a row of offers.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Block {
    /// Its role in the text.
    pub kind: BlockKind,
    /// Its content, in reading order.
    pub pieces: Vec<Piece>,
}

/// The role of a [`Block`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "lowercase")]
#[non_exhaustive]
pub enum BlockKind {
    /// The title of a pane or a window.
    Title,
    /// The remark beside a title, such as the score.
    Remark,
    /// A heading within the text.
    Heading,
    /// Sentences, which may contain offers.
    Paragraph,
    /// Commands and their output, in which spaces matter.
    Output,
    /// A choice of an open question.
    Choice,
    /// An entry of a list.
    Item,
    /// Offers side by side.
    Offers,
}

/// A part of a [`Block`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Piece {
    /// Words in one style.
    Text(String, Style),
    /// An offer.
    Control(Offer, ControlState),
}

/// How a front end shows an offer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "lowercase")]
#[non_exhaustive]
pub enum ControlState {
    /// The user can take it.
    Ready,
    /// It is the selected one of several.
    Current,
    /// It has no effect now, but keeps its place.
    Disabled,
}

impl Piece {
    pub(crate) fn ready(offer: Offer) -> Self {
        Self::Control(offer, ControlState::Ready)
    }

    pub(crate) fn selectable(offer: Offer, is_selected: bool) -> Self {
        Self::Control(offer, if is_selected { ControlState::Current } else { ControlState::Ready })
    }
}

impl Block {
    pub(crate) fn new(kind: BlockKind, pieces: impl IntoIterator<Item = Piece>) -> Self {
        Self { kind, pieces: pieces.into_iter().collect() }
    }

    pub(crate) fn text(kind: BlockKind, words: impl Into<String>) -> Self {
        Self::new(kind, [Piece::Text(words.into(), Style::new())])
    }

    pub(crate) fn offers(offers: impl IntoIterator<Item = Offer>) -> Self {
        Self::new(BlockKind::Offers, offers.into_iter().map(Piece::ready))
    }

    /// Returns a line that was laid out for [`UNWRAPPED`] columns.
    pub(crate) fn line(kind: BlockKind, line: &Line) -> Self {
        let pieces =
            line.iter().map(|span| Piece::Text(span.to_string(), line.style.patch(span.style)));
        Self::new(kind, pieces)
    }

    pub(crate) fn paragraph(words: impl Into<String>, style: Style) -> Self {
        Self::new(BlockKind::Paragraph, [Piece::Text(words.into(), style)])
    }

    /// Puts each offer in the place of its words. Ignores those that the text does not make.
    pub(crate) fn with_offers(mut self, offers: impl IntoIterator<Item = Offer>) -> Self {
        for offer in offers {
            let found = self.pieces.iter().enumerate().find_map(|(index, piece)| {
                let Piece::Text(words, style) = piece else { return None };
                let (before, after) = words.split_once(&offer.text())?;
                Some((index, [before, after].map(|part| Piece::Text(part.to_owned(), *style))))
            });
            if let Some((index, [before, after])) = found {
                self.pieces.splice(index..=index, [before, Piece::ready(offer), after]);
            }
        }
        self
    }

    /// Returns the offers that the user can take.
    pub fn controls(&self) -> impl Iterator<Item = &Offer> {
        self.pieces.iter().filter_map(|piece| match piece {
            Piece::Control(offer, ControlState::Ready | ControlState::Current) => Some(offer),
            _ => None,
        })
    }
}

/// A width at which a paragraph is one line.
pub(crate) const UNWRAPPED: usize = 10_000;
