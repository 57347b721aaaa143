//! The attributes of an instance in a cell, such as `3 {R0.0 +R1.0}`. A `+` marks a dependency that the leader
//! has not proposed. A cell that is too narrow for all of them shows what has changed: `3 +R1.0`.

use ratatui::style::Style;
use ratatui::text::{Line, Span};

use crate::cells::glyphs;
use crate::cells::graph::relation::named;
use crate::cells::theme::Theme;
use epaxos_analysis::difference::Difference;
use epaxos_observe::view::{InstanceView, View};
use epaxos_protocol::terms::attributes::{Attributes, Dependencies};
use epaxos_protocol::terms::command::Payload;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::instance::Phase;

/// Attributes, compared with the leader's proposal.
#[derive(Clone, Copy)]
pub(crate) struct Compared {
    attributes: Attributes,
    /// The dependencies that are worth a name.
    named: Dependencies,
    difference: Difference,
    /// Whether the difference is a disagreement. Later it is the value that all replicas get.
    is_disputed: bool,
}

impl Compared {
    /// Returns the attributes of a message.
    pub(crate) fn of_message(attributes: Attributes, difference: Option<Difference>) -> Self {
        let difference = difference.unwrap_or_default();
        Self { attributes, named: attributes.deps, difference, is_disputed: true }
    }

    /// Returns the attributes that a replica has recorded. A no-op has none.
    pub(crate) fn of_record(
        view: &View,
        at: ReplicaId,
        known: &InstanceView,
        proposal: Option<&Attributes>,
    ) -> Option<Self> {
        let attributes = known.attributes;
        let difference = proposal.map(|proposal| Difference::between(proposal, &attributes));
        let difference = difference.unwrap_or_default();
        let mut named = named(view, at, &attributes.deps);
        named.merge(&difference.added);
        let is_disputed = known.phase == Phase::PreAccepted;
        (known.payload != Payload::Noop).then_some(Self {
            attributes,
            named,
            difference,
            is_disputed,
        })
    }

    /// Returns the fullest form that fits into `columns`.
    pub(crate) fn line(&self, theme: Theme, columns: usize) -> Line<'static> {
        let marked = if self.is_disputed { theme.differing() } else { theme.text() };
        let seq_style = if self.difference.seq.is_some() { marked } else { theme.dim() };
        let seq = Span::styled(self.attributes.seq.to_string(), seq_style);
        let dependency = |id: InstanceId| {
            if self.difference.added.contains(id) {
                Span::styled(format!("+{id}"), marked)
            } else {
                Span::styled(id.to_string(), theme.dim())
            }
        };
        let all: Vec<Span> = self.named.iter().map(dependency).collect();
        let lacks_some = self.named != self.attributes.deps;
        let whole = list(&seq, &all, lacks_some, Some(theme.dim()));
        if whole.width() <= columns {
            return whole;
        }
        let added: Vec<Span> = self.difference.added.iter().map(dependency).collect();
        let changes = (1..=added.len()).rev();
        let changes = changes.map(|count| list(&seq, &added[..count], count < added.len(), None));
        let alone = added.first().map(|first| Line::from(first.clone()));
        // A beginning of the list could hide what was added.
        let beginnings = (0..if added.is_empty() { all.len() } else { 0 }).rev();
        let beginnings = beginnings.map(|count| list(&seq, &all[..count], true, Some(theme.dim())));
        let mut forms = changes.chain(alone).chain(beginnings).chain([list(&seq, &[], true, None)]);
        forms.find(|form| form.width() <= columns).unwrap_or_default()
    }
}

/// Joins a `seq` and dependencies. With a style for them, the dependencies stand in braces.
fn list(
    seq: &Span<'static>,
    dependencies: &[Span<'static>],
    is_cut: bool,
    braces: Option<Style>,
) -> Line<'static> {
    let mut line = Line::from(vec![seq.clone(), Span::raw(" ")]);
    line.extend(braces.map(|style| Span::styled("{", style)));
    let cut = is_cut.then(|| Span::styled(glyphs::CUT.to_string(), braces.unwrap_or_default()));
    for (index, span) in dependencies.iter().cloned().chain(cut).enumerate() {
        line.extend((index > 0).then(|| Span::raw(" ")));
        line.push_span(span);
    }
    line.extend(braces.map(|style| Span::styled("}", style)));
    line
}
