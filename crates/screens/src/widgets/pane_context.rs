//! All that a pane may change outside itself: what is selected, and what the screen shows.

use std::ops::Deref;

use crate::model::context::{Context, Navigation, Severity};
use crate::model::selection::Selection;
use crate::widgets::draw_context::{DrawContext, Surface};
use epaxos_observe::network::query::Query;

/// The displayed run, as a pane gets it with a key or a click. The pane can read all of the [`Context`]:
///
/// ```
/// fn time(cx: &mut epaxos_screens::PaneContext) -> Option<std::time::Duration> {
///     cx.clock
/// }
/// ```
///
/// To change the run, it must return an action:
///
/// ```compile_fail,E0594
/// fn stop_time(cx: &mut epaxos_screens::PaneContext) {
///     cx.clock = None;
/// }
/// ```
pub struct PaneContext<'a> {
    run: &'a mut Context,
    surface: &'a Surface,
}

impl Deref for PaneContext<'_> {
    type Target = Context;

    fn deref(&self) -> &Context {
        self.run
    }
}

impl<'a> PaneContext<'a> {
    pub(crate) fn new(run: &'a mut Context, surface: &'a Surface) -> Self {
        Self { run, surface }
    }

    /// Returns what drawing would get, to measure a text with hints.
    pub(crate) fn for_drawing(&self) -> DrawContext<'_> {
        DrawContext::new(self.run, self.surface)
    }

    pub(crate) fn selection_mut(&mut self) -> &mut Selection {
        &mut self.run.selection
    }

    /// Selects a row in the list of lessons.
    pub(crate) fn select_lesson(&mut self, row: usize) {
        self.run.course.select_row(row);
    }

    /// Tells exports which lines the trace shows.
    pub(crate) fn set_trace_filter(&mut self, filter: &Query) {
        if self.run.trace_filter != *filter {
            self.run.trace_filter = filter.clone();
        }
    }

    /// Shows one more or one fewer level of the graph around the selected instance.
    pub(crate) fn change_graph_depth(&mut self, increase: bool) {
        self.run.derived.neighbourhood.change_depth(increase);
    }

    /// Reads the stores again. That takes as long as a frame, so only a visible pane asks for it.
    pub(crate) fn update_digests(&mut self) {
        self.run.derived.digests.sync(self.run.timeline.view(), self.run.timeline.switches());
    }

    /// Shows a message above the prompt.
    pub(crate) fn notify(&mut self, text: impl Into<String>, severity: Severity) {
        self.run.notify(text, severity);
    }

    /// Shows lines in a window.
    pub(crate) fn show_lines(&mut self, title: String, lines: Vec<String>) {
        self.run.show_result(title, Ok(lines));
    }

    /// Asks the screen to show something else.
    pub(crate) fn navigate(&mut self, to: Navigation) {
        self.run.navigate(to);
    }
}
