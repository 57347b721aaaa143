//! The faults of links and replicas, and the messages held on each link.
//!
//! ```text
//!       R0    R1    R2      next timer
//!   R0  up    X     ·       resend R0.0      a row for each sender, a column for each receiver;
//! ► R1 [L 3 ] up    ·       -                the diagonal shows the replicas
//!   R2  ·     ·     DOWN    DOWN
//!
//!   R1→R0 ...                                the selected link or replica, in words
//!   In force ...                             all faults, in words
//!   · ok  X cut ...                          the legend
//! ```

mod keys;
mod labels;
mod matrix;

use crate::command::keys::table::TableRow;
use crate::panes::faults::keys::KEYS;
use crate::widgets::draw_context::DrawContext;
use crate::widgets::frame::Frame;
use crate::widgets::pane_context::PaneContext;

use std::time::Duration;

use ratatui::layout::Position;
use ratatui::style::Style;
use ratatui::text::{Line, Span};

use crate::cells::area::{take_bottom, take_top};
use crate::cells::text;
use crate::cells::text::{cell, left};
use crate::command::offer::{ClusterPart, Offer};
use crate::command::pane_key::Movement;
use crate::command::pane_key::PaneKey;
use crate::model::context::{Context, Navigation, Severity};
use crate::model::faults::is_faulty;
use crate::model::selection::FocusedItem;
use crate::panes::faults::matrix::LinkMatrix;
use crate::widgets::draw::{draw_lines, framed, offers};
use crate::widgets::pane::{Clicked, Handled, Pane, Placement};
use epaxos_core::script::command::{NetworkChange, Scope, ScriptCommand};
use epaxos_observe::network::links::{Delay, LinkId};
use epaxos_protocol::terms::id::ReplicaId;

/// The matrix of links and replicas.
#[derive(Clone, Debug)]
pub struct FaultsPane {
    /// The selected cell: a link, or a replica if both ends are equal.
    pub link_cell: LinkId,
}

impl Default for FaultsPane {
    fn default() -> Self {
        Self { link_cell: LinkId { from: ReplicaId(0), to: ReplicaId(1) } }
    }
}

impl FaultsPane {
    /// Returns the selected link. None if a replica is selected.
    fn selected_link(&self) -> Option<LinkId> {
        Some(self.link_cell).filter(|link| link.from != link.to)
    }

    /// Moves among the cells of the matrix.
    fn go(&mut self, to: Movement, replicas: usize) {
        let last = replicas.saturating_sub(1);
        let by = |id: ReplicaId, by: isize| {
            ReplicaId::from_index(id.index().saturating_add_signed(by).min(last))
        };
        let (LinkId { from, to: column }, step) = (self.link_cell, to.by(last + 1));
        self.link_cell = match to {
            Movement::Left | Movement::Right => LinkId { from, to: by(column, step) },
            _ => LinkId { from: by(from, step), to: column },
        };
    }

    /// Changes the selected link.
    fn change_link(&self, command: PaneKey, cx: &mut PaneContext) -> Handled {
        let Some(link) = self.selected_link() else {
            let sentence = format!("{} has no link to itself", self.link_cell.from);
            cx.notify(sentence, Severity::Bad);
            return Handled::Done;
        };
        let conditions = &cx.view().conditions;
        let change = match command {
            PaneKey::Cut => return Handled::action(cut(link, !conditions.cuts.contains(&link))),
            PaneKey::CutBothWays => return cut_both_ways(link, cx),
            PaneKey::LoseMore => {
                let percent = next_above(conditions.loss.of(link), &PERCENTAGES);
                NetworkChange::Loss(percent, Some(link))
            }
            PaneKey::DuplicateMore => {
                let percent = next_above(conditions.duplicates.of(link), &PERCENTAGES);
                NetworkChange::Dup(percent, Some(link))
            }
            PaneKey::DelayMore => {
                let now = conditions.link_delays.of(link);
                let longer = DELAYS.iter().find(|delay| delay.max > now.max);
                NetworkChange::Delay(longer.copied().unwrap_or_default(), Scope::Link(Some(link)))
            }
            _ => NetworkChange::Heal(Some(link)),
        };
        Handled::action(ScriptCommand::from(change))
    }

    /// Returns what the selected link offers, for each letter of the legend.
    fn offers(&self, cx: &DrawContext) -> [Option<Offer>; 5] {
        let is_cut = cx.view().conditions.cuts.contains(&self.link_cell);
        let commands = [
            (PaneKey::HealLink, "heal the link"),
            (PaneKey::Cut, if is_cut { "uncut it" } else { "cut it" }),
            (PaneKey::LoseMore, "lose more"),
            (PaneKey::DelayMore, "delay more"),
            (PaneKey::DuplicateMore, "duplicate more"),
        ];
        commands.map(|(command, label)| {
            let works = self.can_handle(command, cx) == Some(true) && !cx.is_read_only();
            works.then(|| cx.offer_in_pane(true, command, label))
        })
    }

    /// Returns a command for the selected link or replica, for the user to complete. If the link
    /// already has losses, duplicates or a delay, the command repeats them, so that the user can
    /// change the values.
    fn draft(&self, cx: &Context) -> String {
        let Some(link) = self.selected_link() else {
            let replica = self.link_cell.from;
            let verb = if cx.view().replica(replica).up { "crash" } else { "restart" };
            return format!("{verb} {replica}");
        };
        let conditions = &cx.view().conditions;
        let (loss, duplicates) = (conditions.loss.of(link), conditions.duplicates.of(link));
        let delay = conditions.link_delays.of(link);
        let change = if loss == 0 && !delay.is_none() {
            NetworkChange::Delay(delay, Scope::Link(Some(link)))
        } else if loss == 0 && duplicates > 0 {
            NetworkChange::Dup(duplicates, Some(link))
        } else {
            let percent = if loss == 0 { PERCENTAGES[0] } else { loss };
            NetworkChange::Loss(percent, Some(link))
        };
        ScriptCommand::Network(change).to_string()
    }
}

impl Pane for FaultsPane {
    fn keys(&self) -> &'static [TableRow] {
        KEYS
    }

    fn titles(&self) -> &'static [&'static str] {
        &["Faults"]
    }

    fn sync(&mut self, _place: Placement, cx: &mut PaneContext) {
        let LinkId { from, to } = self.link_cell;
        let last = cx.last_replica();
        self.link_cell = LinkId { from: from.min(last), to: to.min(last) };
    }

    fn handle(&mut self, command: PaneKey, _place: Placement, cx: &mut PaneContext) -> Handled {
        match command {
            PaneKey::Go(to) => self.go(to, cx.replicas()),
            PaneKey::Open => cx.navigate(Navigation::Prompt(Some(self.draft(cx)))),
            PaneKey::Cut
            | PaneKey::CutBothWays
            | PaneKey::LoseMore
            | PaneKey::DelayMore
            | PaneKey::DuplicateMore
            | PaneKey::HealLink => return self.change_link(command, cx),
            _ => return Handled::Ignored,
        }
        Handled::Done
    }

    fn can_handle(&self, command: PaneKey, cx: &Context) -> Option<bool> {
        let link = self.selected_link();
        match command {
            PaneKey::Go(_) | PaneKey::Open => Some(true),
            PaneKey::Cut
            | PaneKey::CutBothWays
            | PaneKey::LoseMore
            | PaneKey::DelayMore
            | PaneKey::DuplicateMore => Some(link.is_some()),
            PaneKey::HealLink => {
                Some(link.is_some_and(|link| is_faulty(&cx.view().conditions, link)))
            }
            _ => None,
        }
    }

    fn click(&mut self, at: Position, place: Placement, cx: &mut PaneContext) -> Option<Clicked> {
        let row = place.row_at(at, 1)?;
        // The size of the matrix includes its heading.
        let area = place.rows(0);
        let matrix = LinkMatrix::of(self.link_cell, cx.replicas(), area);
        let cell = matrix.cell_at(row, usize::from(at.x - area.x))?;
        self.link_cell = cell;
        Some(Clicked::Item(cell.from.index() * cx.replicas() + cell.to.index()))
    }

    fn focused_item(&self, _cx: &Context) -> FocusedItem {
        FocusedItem { replica: Some(self.link_cell.from), ..FocusedItem::default() }
    }

    fn selected_part(&self, _cx: &Context) -> Option<ClusterPart> {
        self.selected_link().is_none().then_some(ClusterPart::Replica(self.link_cell.from))
    }

    fn text_to_copy(&self, cx: &DrawContext) -> Option<String> {
        Some(labels::selected(self.link_cell, cx))
    }

    fn render(&self, frame: &mut Frame, place: Placement, cx: &DrawContext) {
        let theme = cx.theme();
        let title = "Faults: links from row to column";
        let mut rest = framed(frame, place, theme, title, &labels::in_short(cx));
        let matrix = LinkMatrix::of(self.link_cell, cx.replicas(), rest).lines(cx);
        let height = u16::try_from(matrix.len()).unwrap_or(u16::MAX);
        draw_lines(frame, take_top(&mut rest, height), matrix);

        let width = usize::from(rest.width).saturating_sub(4);
        let height = usize::from(rest.height);
        let loose = describe(self.link_cell, cx, width, true);
        let own = self.offers(cx);
        let legend = legend(cx, &own, height.saturating_sub(loose.len()), width);
        let bottom = take_bottom(&mut rest, u16::try_from(legend.len()).unwrap_or(u16::MAX));
        draw_lines(frame, bottom, legend);
        offers::mark(frame, bottom, own.into_iter().flatten(), cx);
        let height = usize::from(rest.height);
        let mut lines =
            if loose.len() <= height { loose } else { describe(self.link_cell, cx, width, false) };
        if lines.len() < height && lines.first().is_some_and(|line| line.width() > 0) {
            lines.insert(0, Line::default());
        }
        // The first line describes the selection, so it stays when the others do not fit.
        if lines.len() > height && height > 1 {
            lines.truncate(height - 1);
            let advice = "  more faults; enlarge the window to see them";
            lines.push(Line::styled(advice, theme.dim()));
        }
        draw_lines(frame, rest, lines);
    }
}

fn cut(link: LinkId, cuts: bool) -> ScriptCommand {
    ScriptCommand::Network(if cuts { NetworkChange::Cut(link) } else { NetworkChange::Uncut(link) })
}

/// Cuts a link in both directions. If both are cut, restores them.
fn cut_both_ways(link: LinkId, cx: &Context) -> Handled {
    let cuts = &cx.view().conditions.cuts;
    let links = [link, link.reversed()];
    let uncut: Vec<_> = links.into_iter().filter(|link| !cuts.contains(link)).collect();
    let (changed, cuts) = if uncut.is_empty() { (links.to_vec(), false) } else { (uncut, true) };
    Handled::Actions(changed.into_iter().map(|link| cut(link, cuts).into()).collect())
}

/// Returns the first value above `now`, or 0 after the last one.
fn next_above(now: u32, values: &[u32]) -> u32 {
    values.iter().copied().find(|value| *value > now).unwrap_or(0)
}

/// The selectable rates of losses and of duplicates, in percent.
const PERCENTAGES: [u32; 4] = [10, 25, 50, 100];

/// The selectable delays: short enough for the fast path, too long for it, and long enough to
/// watch.
const DELAYS: [Delay; 3] = [
    Delay { min: Duration::from_millis(5), max: Duration::from_millis(40) },
    Delay { min: Duration::from_millis(50), max: Duration::from_millis(400) },
    Delay { min: Duration::from_secs(2), max: Duration::from_secs(2) },
];

/// Describes the selection and all faults. If `loose`, each fault has its own line.
fn describe(selected: LinkId, cx: &Context, width: usize, loose: bool) -> Vec<Line<'static>> {
    let theme = cx.theme();
    let mut lines = Vec::new();
    let gap = |lines: &mut Vec<Line<'static>>| lines.extend(loose.then(Line::default));
    let push = |lines: &mut Vec<Line<'static>>, sentence: &str, indent: usize, style: Style| {
        let wrapped = text::wrap(sentence, width.saturating_sub(indent));
        let indent = " ".repeat(indent + 2);
        lines.extend(wrapped.iter().map(|line| Line::styled(format!("{indent}{line}"), style)));
    };
    gap(&mut lines);
    push(&mut lines, &labels::selected(selected, cx), 0, theme.strong());
    gap(&mut lines);
    let rules = labels::in_force(cx);
    if rules.is_empty() {
        push(&mut lines, "All links and replicas work.", 0, theme.dim());
    } else if loose {
        push(&mut lines, "In force", 0, theme.heading());
        for (rule, is_bad) in rules {
            push(&mut lines, &rule, 2, if is_bad { theme.bad() } else { theme.notable() });
        }
    } else {
        let rules: Vec<_> = rules.into_iter().map(|(rule, _)| rule).collect();
        let rules = format!("In force: {}", rules.join("; "));
        push(&mut lines, &rules, 0, theme.notable());
    }
    lines
}

/// Returns the legend: a line for each letter with the offer that causes it, or a single line if
/// there is less room.
fn legend(cx: &Context, own: &[Option<Offer>], room: usize, width: usize) -> Vec<Line<'static>> {
    let theme = cx.theme();
    let styles = [theme.text(), theme.bad(), theme.notable(), theme.notable(), theme.notable()];
    let letters = [
        ("·", "ok", "the link works"),
        ("X", "cut", "the link loses every message"),
        ("L", "loses", "the link loses some messages"),
        ("D", "delays", "messages take longer and overtake each other"),
        ("U", "duplicates", "some messages arrive twice"),
    ];
    let letters = letters.into_iter().zip(styles);
    if room < LEGEND + 2 {
        let mut spans = vec![Span::raw("  ")];
        for ((letter, brief, _), style) in letters {
            spans.push(Span::styled(letter, style));
            spans.push(Span::styled(format!(" {brief}  "), theme.dim()));
        }
        spans.push(Span::styled("3", theme.strong()));
        spans.push(Span::styled(" held", theme.dim()));
        return vec![Line::from(spans)];
    }
    let explained = |letter: &'static str, about: &str, offer: Option<&Offer>, style: Style| {
        let about = left(about, 48.min(width));
        Line::from(vec![
            Span::raw("  "),
            cell(letter, 3, style),
            Span::styled(about, theme.dim()),
            Span::styled(offer.map(Offer::text).unwrap_or_default(), theme.dim()),
        ])
    };
    let mut lines: Vec<_> = letters
        .zip(own)
        .map(|(((letter, _, about), style), offer)| explained(letter, about, offer.as_ref(), style))
        .collect();
    let waiting = "number of messages held on the link";
    lines.push(explained("3", waiting, None, theme.strong()));
    lines
}

/// The height of the legend if each letter has its own line.
const LEGEND: usize = 6;
