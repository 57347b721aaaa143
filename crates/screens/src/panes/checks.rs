//! The checked properties of the run, with their results.

use ratatui::layout::Position;
use ratatui::text::{Line, Span};

use crate::cells::area::take_bottom;
use crate::cells::glyphs;
use crate::cells::text;
use crate::cells::text::{cell, whole};
use crate::command::action::Action;
use crate::command::keys::KeyContext;
use crate::command::keys::table::{ENTER, TableRow, bind};
use crate::command::offer::Offer;
use crate::command::pane_key::PaneKey;
use crate::model::checks::PropertyStatus;
use crate::model::context::{Context, Navigation, Severity, Ticked};
use crate::model::failed_test::shows_only_messages;
use crate::widgets::draw::{draw_lines, framed, offers, row_of};
use crate::widgets::draw_context::DrawContext;
use crate::widgets::frame::Frame;
use crate::widgets::list::ListState;
use crate::widgets::pane::{Clicked, Handled, ListFilter, Pane, Placement};
use crate::widgets::pane_context::PaneContext;
use epaxos_analysis::check::{Property, Violation};
use epaxos_observe::network::fields::EventFields;
use epaxos_observe::text::count::counted;

const CONTEXT: KeyContext = KeyContext::Pane("checks");

/// The keys of the pane.
const KEYS: &[TableRow] = &[bind(
    CONTEXT,
    &[ENTER],
    Action::Pane(PaneKey::Open),
    "show",
    "Show the instance that violates the selected property",
)];

/// The pane: a list of the properties, and the violations of the selected one below it.
#[derive(Clone, Debug, Default)]
pub struct ChecksPane {
    list: ListState,
    filter: ListFilter,
}

impl ChecksPane {
    /// Returns the properties that match the filter.
    fn listed(&self, cx: &Context) -> Vec<Property> {
        let meets = |property: &Property| {
            let status = match status(cx, *property) {
                PropertyStatus::Unknown | PropertyStatus::HeldAt(0) => "unknown",
                PropertyStatus::Holds
                | PropertyStatus::HeldAt(_)
                | PropertyStatus::HoldsSince(_) => "ok",
                PropertyStatus::Undecided => "undecided",
                PropertyStatus::Broken => "broken",
            };
            let text = || format!("{} {} {status}", property.name(), property.summary());
            self.filter.query().matches(&EventFields::default(), text)
        };
        Property::ALL.into_iter().filter(meets).collect()
    }

    /// Returns the selected property, or the first one if the list is empty.
    pub fn selected(&self, cx: &Context) -> Property {
        self.listed(cx).get(self.list.selected).copied().unwrap_or(Property::ALL[0])
    }

    /// Selects a property. Clears the filter if the filter hides it.
    fn select(&mut self, property: Property, cx: &Context) {
        if !self.listed(cx).contains(&property) {
            self.filter = ListFilter::default();
        }
        let index = self.listed(cx).iter().position(|other| *other == property).unwrap_or(0);
        self.list = ListState::new(index, self.list.offset);
    }

    /// Goes to the instance of the first violation of the selected property.
    fn open(&self, cx: &mut PaneContext) {
        let first = cx.checks().violations_of(self.selected(cx)).next();
        let violated = first.and_then(|violation| Some((violation.instance?, violation.replica)));
        match violated.or_else(|| Some((cx.failed_test.as_ref()?.instance?, None))) {
            Some((instance, replica)) => {
                cx.selection_mut().select_for_program(instance);
                cx.selection_mut().observer = replica;
                cx.navigate(Navigation::Violation);
            }
            None => cx.notify("no violation of this property has an instance", Severity::Plain),
        }
    }
}

impl Pane for ChecksPane {
    fn keys(&self) -> &'static [TableRow] {
        KEYS
    }

    fn titles(&self) -> &'static [&'static str] {
        &["Checks"]
    }

    fn sync(&mut self, place: Placement, cx: &mut PaneContext) {
        let area = place.rows(0);
        if !area.is_empty() {
            let rows = area.height - detail_height(area.height);
            self.list.keep_in_view(self.listed(cx).len(), usize::from(rows));
        }
    }

    fn handle(&mut self, command: PaneKey, place: Placement, cx: &mut PaneContext) -> Handled {
        match command {
            PaneKey::Go(to) => self.list.go(to.by(place.height(0)), self.listed(cx).len()),
            PaneKey::Open => self.open(cx),
            _ => return Handled::Ignored,
        }
        Handled::Done
    }

    fn can_handle(&self, command: PaneKey, _cx: &Context) -> Option<bool> {
        matches!(command, PaneKey::Go(_) | PaneKey::Open).then_some(true)
    }

    fn click(&mut self, at: Position, place: Placement, cx: &mut PaneContext) -> Option<Clicked> {
        let index = self.list.offset + place.row_at(at, 0)?;
        (index < self.listed(cx).len()).then(|| self.list.selected = index)?;
        Some(Clicked::Item(index))
    }

    fn navigate(&mut self, to: &Navigation, cx: &mut PaneContext) {
        if let Navigation::Checks(property) = to {
            self.select(*property, cx);
        }
    }

    fn filter(&self) -> Option<&ListFilter> {
        Some(&self.filter)
    }

    fn filter_mut(&mut self) -> Option<&mut ListFilter> {
        Some(&mut self.filter)
    }

    fn filter_changed(&mut self, _cx: &mut PaneContext) {
        self.list = ListState::default();
    }

    fn changes_with(&mut self, ticked: Ticked, _cx: &Context) -> bool {
        ticked.checks
    }

    fn text_to_copy(&self, cx: &DrawContext) -> Option<String> {
        let property = self.selected(cx);
        // A violation counts steps from 1, and the event log numbers them from 0.
        let line = |violation: &Violation| {
            format!("  #{}: {}", violation.at.saturating_sub(1), violation.sentence)
        };
        let mut lines = vec![format!("{}: {}", property.name(), property.summary())];
        lines.extend(cx.checks().violations_of(property).map(line));
        if lines.len() == 1 {
            let result =
                if is_checked(cx, property) { "no violation found" } else { "not checked" };
            lines.push(format!("  {result}"));
        }
        Some(lines.join("\n"))
    }

    fn render(&self, frame: &mut Frame, place: Placement, cx: &DrawContext) {
        let listed = self.listed(cx);
        let mut rows = place.rows(0);
        let height = detail_height(rows.height);
        let detail = take_bottom(&mut rows, height);
        let below = listed.len().saturating_sub(self.list.offset + usize::from(rows.height));
        let remark = match cx.checks().violations().len() {
            0 if cx.failed_test.is_some() => "the run has failed its test".to_owned(),
            0 if cx.checks().is_partial() => "decisions checked, no violations".to_owned(),
            0 => {
                let steps = cx.checks().checked().unwrap_or(cx.view().log.len());
                format!("{} checked, no violations", counted(steps, "step"))
            }
            count => counted(count, "violation"),
        };
        let remark = if below > 0 { format!("{remark}, {below} more below") } else { remark };
        framed(frame, place, cx.theme(), &self.filter.title("Checks"), &remark);
        let seen = listed.iter().enumerate().skip(self.list.offset);
        let lines = seen.take(usize::from(rows.height)).map(|(index, property)| {
            row(cx, *property, index == self.list.selected, usize::from(rows.width))
        });
        draw_lines(frame, rows, lines.collect());
        let (columns, height) = (usize::from(detail.width), usize::from(detail.height));
        draw_lines(frame, detail, about(self.selected(cx), cx, columns, height));
        offers::mark(frame, detail, [selection(cx)], cx);
    }
}

/// Returns the status of a property, by the monitor's checks or by the grader.
fn status(cx: &Context, property: Property) -> PropertyStatus {
    let rule = cx.failed_test.as_ref().and_then(|test| test.rule.as_deref());
    if rule == Some(property.name()) {
        PropertyStatus::Broken
    } else if shows_only_messages(cx.view()) {
        PropertyStatus::Unknown
    } else {
        cx.checks().status(property)
    }
}

fn is_checked(cx: &Context, property: Property) -> bool {
    !matches!(status(cx, property), PropertyStatus::Unknown | PropertyStatus::HeldAt(0))
}

/// Returns how many of `height` rows describe the selected property.
fn detail_height(height: u16) -> u16 {
    let properties = u16::try_from(Property::ALL.len()).unwrap_or(u16::MAX);
    height.saturating_sub(properties).max(5).min(height / 2)
}

fn row(cx: &Context, property: Property, selected: bool, columns: usize) -> Line<'static> {
    let theme = cx.theme();
    let count = cx.checks().violations_of(property).count();
    let (sign, style, note) = match status(cx, property) {
        PropertyStatus::Holds => ("ok", theme.good(), String::new()),
        PropertyStatus::Unknown | PropertyStatus::HeldAt(0) => {
            ("-", theme.dim(), "not checked".to_owned())
        }
        PropertyStatus::HeldAt(steps) => ("ok", theme.good(), format!("up to #{}", steps - 1)),
        PropertyStatus::HoldsSince(step) => ("ok", theme.good(), format!("since #{step}")),
        PropertyStatus::Undecided => ("?", theme.dim(), "undecided: search limit".to_owned()),
        PropertyStatus::Broken if count == 0 => ("BROKEN", theme.bad(), "in the test".to_owned()),
        PropertyStatus::Broken => ("BROKEN", theme.bad(), counted(count, "violation")),
    };
    let mark = if selected { glyphs::SELECTED } else { " " };
    let noted = if note.is_empty() { 0 } else { text::width(&note) + 1 };
    let room = columns.saturating_sub(MARK + SIGN + NAME + noted);
    let sentence = text::cut(property.summary(), room);
    let note = text::right(&note, noted);
    row_of(
        theme,
        vec![
            cell(mark, MARK, theme.accent()),
            cell(sign, SIGN, style.patch(theme.strong())),
            cell(property.name(), NAME, theme.strong()),
            whole(&sentence, room, theme.text()),
            Span::styled(note, style),
        ],
        selected,
    )
}

/// Returns the violations of a property, or its description if it has none.
fn about(property: Property, cx: &DrawContext, columns: usize, rows: usize) -> Vec<Line<'static>> {
    let theme = cx.theme();
    let rule = "─".repeat(columns);
    let mut lines = vec![Line::styled(rule, theme.dim())];
    let styled = |line: String| Line::styled(format!(" {line}"), theme.text());
    let mut violations = cx.checks().violations_of(property).peekable();
    if violations.peek().is_none() {
        if let Some(test) = &cx.failed_test {
            let verdict =
                format!("The test fails at #{}: {}", test.at.saturating_sub(1), test.reason);
            let verdict = text::wrap(&verdict, columns.saturating_sub(2)).into_iter();
            lines.extend(verdict.map(|line| Line::styled(format!(" {line}"), theme.bad())));
        }
        let mut about = property.description();
        if shows_only_messages(cx.view()) {
            about.insert_str(0, "Not checked: the messages lack fields. ");
        } else if cx.view().config.external && !is_checked(cx, property) {
            about.insert_str(0, "Not checked: the executions of these replicas are not visible. ");
        }
        lines.extend(text::wrap(&about, columns.saturating_sub(2)).into_iter().map(styled));
    }
    for violation in violations {
        lines.push(Line::styled(format!(" {}", found_at(cx, violation)), theme.bad()));
        let sentence = text::wrap(&violation.sentence, columns.saturating_sub(2));
        lines.extend(sentence.into_iter().map(styled));
    }
    lines.truncate(rows);
    lines
}

/// Returns the step, the replica and the instance that reveal a violation.
fn found_at(cx: &DrawContext, violation: &Violation) -> String {
    // `at` counts the steps up to the violation; the numbers of steps start at 0.
    let step = Some(format!("#{}", violation.at.saturating_sub(1)));
    let replica = violation.replica.map(|replica| replica.to_string());
    let instance =
        violation.instance.map(|instance| format!("{instance} ({})", selection(cx).text()));
    [step, replica, instance].into_iter().flatten().collect::<Vec<_>>().join(", ")
}

/// Offers to go to the instance of the first violation.
fn selection(cx: &DrawContext) -> Offer {
    cx.offer_in_pane(true, PaneKey::Open, "selects it")
}

const MARK: usize = 2;

const SIGN: usize = 7;

const NAME: usize = 16;
