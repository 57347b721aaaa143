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
//! Time comes from the front end too. It sets [`Context::clock`] before each
//! event, and sends:
//!
//! | Event | When |
//! |---|---|
//! | `Tick` | twice a second, and at the [`pace`](Context::pace) of the playback |
//! | `Frame` | about 25 times a second, while the app [`is_moving`](App::is_moving) |
//! | `ContinueJob` | when nothing else waits, while the context [`has_job`](Context::has_job) |
//!
//! The names in this introduction keep working in later releases. The rest may change.

#![warn(unreachable_pub)]

// What the user can say: a `command` has `keys`, and `shell` has every line of the prompt, with its arguments, help and
// completion. An `offer` is a hint that a key or a click can follow.
pub mod keys;
pub mod offer;
mod shell;

// What enters and leaves: `input`, a `screen_event`, an `effect`, and the `wins` that a front end stores.
pub mod effect;
pub mod input;
pub mod screen_event;
mod wins;

// The parts of a picture: `theme`, `glyphs`, `text`, `area`, `list`, `graph`, `draw`.
pub mod area;
pub mod draw;
pub mod glyphs;
mod graph;
mod list;
pub mod text;
pub mod theme;

// What all panes share: `context` has the displayed cluster, the run with its branches, the open proposals and the
// selection.
pub mod context;

// Each module of `panes` is a `pane` with its state, its keys and its picture. No pane knows another. The cost of a
// list depends on its visible rows, not on its length.
mod pane;
pub mod panes;

// Around the panes: the `prompt`, and the windows of `overlay`.
pub mod overlay;
mod prompt;

// The whole: `screens` arranges the panes by their `ids`, `app` has all state and executes lines, `events` passes input
// on, and `render` draws, also into a `picture`.
pub mod app;
mod events;
pub mod ids;
pub mod monitor;
pub mod picture;
pub mod render;
pub mod screens;

// For a web page, the `outline` has all that surrounds the panes, as `prose`. For a screen reader or a pipe, `plain`
// has the monitor as lines of text.
pub mod outline;
mod plain;
pub mod prose;

pub use self::app::App;
pub use self::context::failed_test::FailedTest;
pub use self::context::task::{Task, TaskResult, Ticket};
pub use self::context::{Context, Hosting, MonitorSettings, RunKind};
pub use self::effect::UiEffect;
pub use self::monitor::Monitor;
pub use self::plain::PlainMonitor;
pub use self::prompt::Prompt;
pub use self::render::render;
pub use self::screen_event::ScreenEvent;
pub use self::screens::key_bindings;
pub use self::shell::{action, pane_key};
pub use self::shell::{completion, exporting, front_end::FrontEnd, glossary, row::Row, saving};
pub use self::theme::Theme;
pub use self::wins::Wins;
