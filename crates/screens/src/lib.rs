//! The state, keys and pictures of a monitor for Egalitarian Paxos.
//!
//! The screens use no terminal, thread, file or clock. A front end, such as the program
//! `epaxos-tui`, owns an [`App`](app::App) and repeats three steps:
//!
//! 1. It passes a [`ScreenEvent`](screen_event::ScreenEvent) to [`App::update`](app::App::update):
//!    input of the user, reports of the cluster, or the time.
//! 2. It performs the returned [`UiEffect`](effect::UiEffect)s, such as a request to the cluster.
//! 3. If [`Context::version`](context::Context::version) has changed, it calls [`render::render`] with
//!    a frame of any backend of ratatui. [`picture::of`] draws into memory.
//!
//! ```
//! use crossterm::event::KeyCode;
//! use epaxos_core::observe::cluster_event::ClusterConfig;
//! use epaxos_screens::{app::App, context::MonitorSettings, effect::UiEffect};
//! use epaxos_screens::{picture, screen_event::ScreenEvent, screens::key_bindings, theme::Theme};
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
//! Time comes from the front end too. It sets [`Context::clock`](context::Context::clock) before each
//! event, and sends:
//!
//! | Event | When |
//! |---|---|
//! | `Tick` | twice a second, and at the [`pace`](context::Context::pace) of the playback |
//! | `Frame` | about 25 times a second, while the app [`is_moving`](app::App::is_moving) |
//! | `ContinueJob` | when nothing else waits, while the context [`has_job`](context::Context::has_job) |
//!
//! The modules in reading order:
//!
//! * What the user can say: [`command`], [`keys`], [`prompt_command`], [`timeline_command`],
//!   [`exporting`], [`saving`], their `usage`, and the `tasks` that group them.
//! * What enters and leaves: [`screen_event`], [`effect`].
//! * The parts of a picture: [`theme`], [`glyphs`], [`text`], [`area`], [`list`], `graph`, [`draw`].
//! * What all panes share: [`context`] has the displayed cluster, the run with its branches, and the
//!   selection.
//! * The panes: each module of [`panes`] is a [`pane`] with its state, its keys and its picture.
//!   No pane knows another. The cost of a list depends on its visible rows, not on its length.
//! * Around the panes: [`prompt`] with its [`completion`], the windows of [`overlay`], the [`glossary`], and
//!   `typing`, which tells keys from text.
//! * The whole: [`screens`] arranges the panes by their `ids`, [`app`] has all state, `events` passes input
//!   on, and [`render`] draws, also into a [`picture`].

pub mod app;
pub mod area;
pub mod command;
pub mod completion;
pub mod context;
pub mod draw;
pub mod effect;
pub mod exporting;
pub mod glossary;
pub mod glyphs;
pub mod keys;
pub mod list;
pub mod overlay;
pub mod pane;
pub mod panes;
pub mod picture;
pub mod prompt;
pub mod prompt_command;
pub mod render;
pub mod saving;
pub mod screen_event;
pub mod screens;
pub mod text;
pub mod theme;
pub mod timeline_command;

mod events;
mod graph;
mod ids;
mod retired;
mod tasks;
mod typing;
mod usage;
