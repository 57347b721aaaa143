//! Collects the log of the program, and draws it for the log screen.

mod cluster_events;

use std::sync::Arc;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::widgets::Widget;
use tracing_subscriber::Layer;
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::registry::LookupSpan;
use tui_logger::{TuiLoggerLevelOutput, TuiLoggerSmartWidget, TuiWidgetEvent, TuiWidgetState};

use epaxos_screens::cells::theme::Theme;
use epaxos_screens::pane_key::LogKey;
use epaxos_screens::panes::debug_log::{LogPane, ProgramLog};

pub(super) use cluster_events::log_turning_points;

/// Returns a layer for `tracing` that collects the entries of the log screen: those of this program
/// from level DEBUG, and those of its libraries from level INFO.
pub(crate) fn log_layer<S>() -> impl Layer<S>
where
    S: tracing::Subscriber + for<'a> LookupSpan<'a>,
{
    // `init_logger` would start a thread that collects the entries 100 times a second, which is most of
    // the cost of an idle monitor. The ticks collect them instead.
    tui_logger::set_default_level(tui_logger::LevelFilter::Debug);
    tui_logger::set_hot_buffer_depth(LOG_ENTRIES_PER_TICK);
    tui_logger::move_events();
    let shown =
        Targets::new().with_default(LevelFilter::INFO).with_target("epaxos", LevelFilter::DEBUG);
    tui_logger::TuiTracingSubscriberLayer.with_filter(shown)
}

/// Returns a pane that shows the entries of `log_layer`.
pub fn log_pane() -> LogPane {
    LogPane::new(Arc::new(LogWidget(TuiWidgetState::default())))
}

struct LogWidget(TuiWidgetState);

impl ProgramLog for LogWidget {
    fn press(&self, key: LogKey) {
        self.0.transition(widget_event(key));
    }

    fn render(&self, buffer: &mut Buffer, area: Rect, theme: Theme) {
        // The widget cannot divide a smaller area.
        if area.width < 20 || area.height < 4 {
            return;
        }
        // On a narrow screen, the list of targets shows the origin of the lines.
        let wide = area.width >= 100;
        let time = if wide { "%H:%M:%S%.3f" } else { "%H:%M:%S" };
        let level =
            if wide { TuiLoggerLevelOutput::Long } else { TuiLoggerLevelOutput::Abbreviated };
        let widget = TuiLoggerSmartWidget::default()
            .style_error(theme.bad())
            .style_warn(theme.notable())
            .style_info(theme.text())
            .style_debug(theme.dim())
            .style_trace(theme.dim())
            .border_style(theme.dim())
            .highlight_style(theme.selection())
            .title_target(" Targets ")
            .title_log(" Debug log ")
            .output_separator(' ')
            .output_timestamp(Some(time.to_owned()))
            .output_level(Some(level))
            .output_target(wide)
            .output_file(false)
            .output_line(false)
            .state(&self.0);
        widget.render(area, buffer);
        hide_rate(buffer, area, theme.dim());
    }
}

/// Removes the rate of log lines, which the widget writes into its frame and which has no use here.
fn hide_rate(buffer: &mut Buffer, area: Rect, border: Style) {
    let cells = || (area.left()..area.right()).map(|x| (x, area.y));
    let Some(start) = cells().find(|at| buffer[*at].symbol() == "[") else { return };
    for at in cells().filter(|at| at.0 >= start.0) {
        let last = buffer[at].symbol() == "]";
        buffer[at].set_symbol("─").set_style(border);
        if last {
            return;
        }
    }
}

fn widget_event(key: LogKey) -> TuiWidgetEvent {
    match key {
        LogKey::Up => TuiWidgetEvent::UpKey,
        LogKey::Down => TuiWidgetEvent::DownKey,
        LogKey::Left => TuiWidgetEvent::LeftKey,
        LogKey::Right => TuiWidgetEvent::RightKey,
        LogKey::Minus => TuiWidgetEvent::MinusKey,
        LogKey::Plus => TuiWidgetEvent::PlusKey,
        LogKey::Hide => TuiWidgetEvent::HideKey,
        LogKey::Focus => TuiWidgetEvent::FocusKey,
        LogKey::Off => TuiWidgetEvent::SpaceKey,
        LogKey::PageUp => TuiWidgetEvent::PrevPageKey,
        LogKey::PageDown => TuiWidgetEvent::NextPageKey,
        LogKey::Escape => TuiWidgetEvent::EscapeKey,
    }
}

/// The most entries of the log that survive from one tick to the next.
const LOG_ENTRIES_PER_TICK: usize = 10_000;
