//! The parts that several panes and the chrome use: `draw` has pieces of pictures, and `prose` the same for a web page.
//! A `list` scrolls, the `prompt` edits a line, and an `overlay` is a window.
//! The trait in `pane` is what all panes have in common.

pub mod draw;
pub(crate) mod draw_context;
pub(crate) mod frame;
pub(crate) mod list;
pub mod overlay;
pub(crate) mod pane;
pub(crate) mod pane_context;
pub(crate) mod prompt;
pub mod prose;
