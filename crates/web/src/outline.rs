//! Describes the text and the offers of the screen for `page/words.js`, and finds the offer of a button.

use serde_json::{Map, Value, json};

use crate::screen;
use epaxos_screens::chrome::outline::{Field, Outline, Region};
use epaxos_screens::command::offer::Offer;
use epaxos_screens::widgets::prose::{Block, ControlState, Piece};
use epaxos_screens::{App, Theme, picture};

/// All that the document shows, except the cells.
#[derive(PartialEq)]
pub(crate) struct Words {
    outline: Outline,
    in_panes: Vec<Offer>,
    theme: Theme,
}

impl Words {
    /// Returns those of an app, whose panes have drawn these offers.
    pub(crate) fn of(app: &App, in_panes: Vec<Offer>) -> Self {
        Self { outline: Outline::of(app), in_panes, theme: app.context().theme() }
    }

    /// Returns the offer of a button, unless the screen has withdrawn it.
    pub(crate) fn offer(&self, region: Region, button: &str) -> Option<&Offer> {
        let is_meant = |offer: &&Offer| id(offer) == button;
        match self.outline.regions.iter().find(|(own, _)| *own == region) {
            Some((_, blocks)) => blocks.iter().flat_map(Block::controls).find(is_meant),
            None => self.in_panes.iter().find(is_meant),
        }
    }

    pub(crate) fn describe(&self) -> Value {
        let Outline { regions, field, focus, has_panes, .. } = &self.outline;
        let region = |(region, blocks): &(Region, Vec<Block>)| {
            (name(*region).to_owned(), blocks.iter().map(|block| self.block(block)).collect())
        };
        let in_panes = self.in_panes.iter().map(|offer| control(offer, ControlState::Ready));
        json!({
            "regions": regions.iter().map(region).collect::<Map<_, _>>(),
            "inPanes": in_panes.collect::<Value>(),
            "field": describe_field(field),
            "focus": name(*focus),
            "hasPanes": has_panes,
            "theme": self.theme.name(),
        })
    }

    fn block(&self, block: &Block) -> Value {
        let pieces = block.pieces.iter().filter_map(|piece| match piece {
            Piece::Text(text, style) if !text.is_empty() => {
                Some(json!({ "text": text, "css": picture::css(*style, self.theme) }))
            }
            Piece::Control(offer, state) => Some(control(offer, *state)),
            _ => None,
        });
        json!({ "kind": name(block.kind), "pieces": pieces.collect::<Value>() })
    }
}

fn control(offer: &Offer, state: ControlState) -> Value {
    json!({
        "id": id(offer),
        "label": offer.label,
        // Two keys are no shortcut beside a button.
        "key": if offer.keys.len() == 1 { offer.key_names() } else { String::new() },
        "state": name(state),
        "area": screen::place(offer.area),
    })
}

/// A button keeps its element, and thus the focus, while its label or its key changes.
fn id(offer: &Offer) -> String {
    format!("{:?} {}", offer.action, offer.area)
}

fn describe_field(field: &Field) -> Value {
    json!({
        "label": field.label,
        "placeholder": field.placeholder,
        "text": field.text,
        "cursor": field.text.chars().take(field.cursor).map(char::len_utf16).sum::<usize>(),
        "isSelected": field.is_selected,
        "isInvalid": field.is_invalid,
    })
}

fn name(variant: impl Into<&'static str>) -> &'static str {
    variant.into()
}
