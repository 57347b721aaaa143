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

// The documentation shows only what a user needs. The other public items serve the packages of this project,
// and those of a release keep working.
//
// The modules in reading order:
//
// * What the user can say: a `command` has `keys`, and `shell` has every line of the prompt, with its
//   arguments, help and completion. An `offer` is a hint that a key or a click can follow.
// * What enters and leaves: `input`, `screen_event`, `effect`.
// * The parts of a picture: `theme`, `glyphs`, `text`, `area`, `list`, `graph`, `draw`.
// * What all panes share: `context` has the displayed cluster, the run with its branches, the open
//   proposals and the selection.
// * The panes: each module of `panes` is a `pane` with its state, its keys and its picture.
//   No pane knows another. The cost of a list depends on its visible rows, not on its length.
// * Around the panes: the `prompt`, and the windows of `overlay`.
// * The whole: `screens` arranges the panes by their `ids`, `app` has all state and executes lines,
//   `events` passes input on, and `render` draws, also into a `picture`.
// * For a web page: the `outline` has all that surrounds the panes, as `prose`.
// * For a screen reader or a pipe: `plain` has the monitor as lines of text.

#[cfg_attr(doc, doc(hidden))]
pub mod app;
#[cfg_attr(doc, doc(hidden))]
pub mod area;
#[cfg_attr(doc, doc(hidden))]
pub mod command;
#[cfg_attr(doc, doc(hidden))]
pub mod context;
#[cfg_attr(doc, doc(hidden))]
pub mod draw;
#[cfg_attr(doc, doc(hidden))]
pub mod effect;
#[cfg_attr(doc, doc(hidden))]
pub mod glyphs;
#[cfg_attr(doc, doc(hidden))]
pub mod ids;
pub mod input;
#[cfg_attr(doc, doc(hidden))]
pub mod keys;
#[cfg_attr(doc, doc(hidden))]
pub mod list;
#[cfg_attr(doc, doc(hidden))]
pub mod offer;
#[cfg_attr(doc, doc(hidden))]
pub mod outline;
#[cfg_attr(doc, doc(hidden))]
pub mod overlay;
#[cfg_attr(doc, doc(hidden))]
pub mod pane;
#[cfg_attr(doc, doc(hidden))]
pub mod panes;
pub mod picture;
#[cfg_attr(doc, doc(hidden))]
pub mod prompt;
#[cfg_attr(doc, doc(hidden))]
pub mod prose;
#[cfg_attr(doc, doc(hidden))]
pub mod render;
#[cfg_attr(doc, doc(hidden))]
pub mod screen_event;
#[cfg_attr(doc, doc(hidden))]
pub mod screens;
#[cfg_attr(doc, doc(hidden))]
pub mod text;
#[cfg_attr(doc, doc(hidden))]
pub mod theme;

mod events;
mod graph;
mod plain;
mod shell;
mod wins;

#[doc(inline)]
pub use self::app::App;
#[cfg_attr(doc, doc(hidden))]
pub use self::context::failed_test::FailedTest;
#[doc(inline)]
pub use self::context::{Context, MonitorSettings};
#[doc(inline)]
pub use self::effect::UiEffect;
#[cfg_attr(doc, doc(hidden))]
pub use self::plain::PlainMonitor;
#[doc(inline)]
pub use self::render::render;
#[doc(inline)]
pub use self::screen_event::ScreenEvent;
#[doc(inline)]
pub use self::screens::key_bindings;
#[cfg_attr(doc, doc(hidden))]
pub use self::shell::{
    completion, exporting, front_end::FrontEnd, glossary, row::Row, saving, timeline_command,
};
#[doc(inline)]
pub use self::theme::Theme;
#[cfg_attr(doc, doc(hidden))]
pub use self::wins::Wins;
