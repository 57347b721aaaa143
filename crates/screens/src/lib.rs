//! The state, keys and pictures of a monitor for Egalitarian Paxos.
//!
//! The screens use no terminal, thread, file or clock. A front end, such as the program
//! `epaxos-tui`, owns an [`App`] and repeats three steps:
//!
//! 1. It passes a [`ScreenEvent`] to [`App::update`]:
//!    input of the user, reports of the cluster, or the time.
//! 2. It performs the returned [`UiEffect`]s, such as a request to the cluster.
//! 3. If [`Context::version`] has changed, it calls [`render()`] with
//!    a frame of any backend of ratatui. [`picture::of`] draws into memory.
//!
//! ```
//! use epaxos_core::ClusterConfig;
//! use epaxos_screens::input::KeyCode;
//! use epaxos_screens::*;
//!
//! let settings = MonitorSettings::new(Theme::Dark, key_bindings());
//! let mut app = App::new(ClusterConfig::new(3), settings);
//! app.update(ScreenEvent::Resize(80, 24));
//! app.update(ScreenEvent::Paste("put x 1".to_owned()));
//! assert!(picture::text(&picture::of(&app)).contains("put x 1"));
//!
//! let effects = app.update(ScreenEvent::Key(KeyCode::Enter.into()));
//! assert!(matches!(effects[..], [UiEffect::Request(_)]));
//! ```
//!
//! Time comes from the front end too. It passes each event with its time to [`App::update_at`]. At [`App::next_wake`],
//! it passes the events that [`App::wake`] returns. When nothing else waits, it sends `ContinueJob` while the context
//! [`has_job`](Context::has_job).
//!
//! The names in this introduction keep working in later releases. The rest may change.

#![warn(unreachable_pub)]

pub mod command; // The commands of the prompt
pub mod input; // Key and mouse events
mod key_route; // Where keys go at the moment

pub mod model; // The state of the monitor, and what changes it
mod plain; // The monitor as lines of text, for screen readers and pipes

pub mod cells; // Text, colours and the picture of a graph, as cells of a terminal
pub mod chrome; // Draws the header, the player, the prompt and the key bar around the panes
pub mod panes; // Logs, graph, counters, trace and all other panes
pub mod picture; // Pictures of the screen, as text and as SVG
pub mod screens; // The layouts of the panes, and the focus
pub mod widgets; // The interface of a pane, and the parts that several panes use

pub mod app; // The monitor with its screen: the prompt, windows, and the execution of actions
mod events; // Routes keys, clicks and reports to the prompt, the panes or the model

pub use self::app::App;
pub use self::app::screen_event::ScreenEvent;
pub use self::cells::theme::Theme;
pub use self::chrome::render;
pub use self::command::front_end::FrontEnd;
pub use self::command::row::Row;
pub use self::command::{action, pane_key};
pub use self::command::{completion, exporting, glossary, saving};
pub use self::model::context::{Context, Hosting, MonitorSettings, RunKind};
pub use self::model::effect::UiEffect;
pub use self::model::failed_test::FailedTest;
pub use self::model::jobs::task::{Task, TaskResult, Ticket};
pub use self::model::monitor::Monitor;
pub use self::model::wins::Wins;
pub use self::plain::PlainMonitor;
pub use self::screens::key_bindings;
pub use self::widgets::pane_context::PaneContext;
pub use self::widgets::prompt::Prompt;
