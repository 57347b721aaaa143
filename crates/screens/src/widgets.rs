//! The interface of a pane, and the parts that several panes use.

pub mod draw; // Drawing helpers that all panes and windows use
pub(crate) mod draw_context; // What drawing reads: the displayed run, and the surface on which it is shown
pub(crate) mod frame; // The frame that is being drawn: its cells, and what a front end needs beside them
pub(crate) mod list; // The selection and the scroll position of a list
pub mod overlay; // The windows above the panes: the palette, the output of a command, and the answer to a question
pub(crate) mod pane; // The interface of a pane
pub(crate) mod pane_context; // All that a pane may change outside itself: what is selected, and what the screen shows
pub(crate) mod prompt; // The input line for commands
pub mod prose; // Text and offers without a place, for a front end that wraps text and has controls of its own
pub mod run_list; // A position among the steps of a run, or among the lines of its trace
