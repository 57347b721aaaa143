//! What drawing reads: the displayed run, and the surface on which it is shown.

use std::ops::Deref;

use ratatui::layout::Rect;

use crate::command::action::Action;
use crate::command::keys::KeyContext;
use crate::command::offer::{Offer, OfferAction};
use crate::key_route::{KeyHolder, KeyRoute};
use crate::model::context::Context;

/// The state of the screen that panes may know.
#[derive(Default)]
pub(crate) struct Surface {
    /// The area of the terminal.
    pub area: Rect,
    /// Where keys go, for the hints.
    pub key_route: KeyRoute,
}

/// A [`Context`] with its surface. A function needs it only if it names keys, or asks for the size of the terminal.
pub struct DrawContext<'a> {
    run: &'a Context,
    pub(crate) surface: &'a Surface,
}

impl Deref for DrawContext<'_> {
    type Target = Context;

    fn deref(&self) -> &Context {
        self.run
    }
}

impl<'a> DrawContext<'a> {
    pub(crate) fn new(run: &'a Context, surface: &'a Surface) -> Self {
        Self { run, surface }
    }

    /// Returns the offer of a command, with the keys that perform it at the moment.
    pub(crate) fn offer(&self, action: impl Into<Action>, label: impl Into<String>) -> Offer {
        let action = action.into();
        let keys = self.surface.key_route.keys_for(&action, &self.settings);
        Offer::new(label, keys, OfferAction::Execute(action))
    }

    /// Returns the offer of a command that acts on the pane that draws it. The keys reach only the
    /// focused pane, and none behind a window.
    pub(crate) fn offer_in_pane(
        &self,
        is_focused: bool,
        action: impl Into<Action>,
        label: impl Into<String>,
    ) -> Offer {
        let holder = self.surface.key_route.holder;
        let is_covered = matches!(holder, KeyHolder::Other(it) if it != KeyContext::Prompt);
        let action = action.into();
        let Offer { label, keys, .. } = self.offer(action.clone(), label);
        let keys = if is_focused && !is_covered { keys } else { Vec::new() };
        Offer::new(label, keys, OfferAction::ExecuteInPane(action))
    }
}
