//! Creates offers, with the keys that perform them at the moment.

use crate::command::action::Action;
use crate::command::keys::KeyContext;
use crate::command::offer::{Offer, OfferAction};
use crate::model::context::Context;
use crate::model::context::key_route::KeyHolder;

impl Context {
    /// Returns the offer of a command.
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
        let is_covered = matches!(self.surface.key_route.holder, KeyHolder::Other(it) if it != KeyContext::Prompt);
        let action = action.into();
        let Offer { label, keys, .. } = self.offer(action.clone(), label);
        let keys = if is_focused && !is_covered { keys } else { Vec::new() };
        Offer::new(label, keys, OfferAction::ExecuteInPane(action))
    }
}
