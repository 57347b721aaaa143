//! What the screen offers to do. Whatever draws a hint registers it as an offer, so a click and the named
//! key cannot mean different things.

use ratatui::layout::Rect;

use crate::command::action::Action;
use crate::command::keys::KeyPress;
use epaxos_observe::control::pending_input::PendingInput;
use epaxos_observe::network::links::LinkId;
use epaxos_protocol::terms::id::ReplicaId;

/// A hint on the screen: its label, its keys, and what these or a click do.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Offer {
    /// A few words about the action.
    pub label: String,
    /// The keys that perform the action now, one after the other. Empty if only a click does.
    pub keys: Vec<KeyPress>,
    /// The action.
    pub action: OfferAction,
    /// The cells that a click may hit. Empty until the offer is drawn.
    pub area: Rect,
}

/// What an [`Offer`] does.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum OfferAction {
    /// Execute a command.
    Execute(Action),
    /// Focus the pane that shows the offer, and execute a command.
    ExecuteInPane(Action),
    /// Execute these lines, as if the user had typed them.
    Type(Vec<String>),
    /// Choose the entry of the palette with this index.
    Choose(usize),
}

impl Offer {
    pub(crate) fn new(label: impl Into<String>, keys: Vec<KeyPress>, action: OfferAction) -> Self {
        Self { label: label.into(), keys, action, area: Rect::ZERO }
    }

    /// Returns the offer to execute lines.
    pub(crate) fn typed(label: impl Into<String>, lines: impl IntoIterator<Item = String>) -> Self {
        Self::new(label, Vec::new(), OfferAction::Type(lines.into_iter().collect()))
    }

    /// Returns the offer to execute the line that is its label.
    pub(crate) fn line(line: &str) -> Self {
        Self::typed(line, [line.to_owned()])
    }

    /// Returns the action, if the offer performs one.
    pub fn command(&self) -> Option<&Action> {
        match &self.action {
            OfferAction::Execute(action) | OfferAction::ExecuteInPane(action) => Some(action),
            _ => None,
        }
    }

    /// Whether the offer performs this action.
    pub fn is(&self, action: impl Into<Action>) -> bool {
        self.command() == Some(&action.into())
    }

    /// Returns the names of the keys.
    pub fn key_names(&self) -> String {
        self.keys.iter().map(ToString::to_string).collect::<Vec<_>>().join(" ")
    }

    /// Returns the keys as the screen shows them. Without brackets, a sign would look like punctuation.
    pub(crate) fn shown_keys(&self) -> String {
        let shown = |key: &KeyPress| {
            let name = key.to_string();
            let is_sign = name.len() == 1 && !name.contains(char::is_alphabetic);
            if is_sign { format!("[{name}]") } else { name }
        };
        self.keys.iter().map(shown).collect::<Vec<_>>().join(" ")
    }

    /// Returns the keys, followed by the label.
    pub(crate) fn text(&self) -> String {
        format!("{} {}", self.shown_keys(), self.label).trim().to_owned()
    }
}

/// A part of the cluster that offers actions of its own while it is selected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ClusterPart {
    /// A replica.
    Replica(ReplicaId),
    /// A held message, or the next timer of a replica.
    Input(PendingInput),
    /// Both directions of a link.
    Link(LinkId),
}
