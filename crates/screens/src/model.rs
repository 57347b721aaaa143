//! The state of the monitor, and what changes it. It knows neither panes nor the terminal.
//!
//! A `Monitor` has up to three runs, and the state of each is a `Context`. Each subject of a context has a module: its
//! file has the state, and its folder the functions that change it.

pub(crate) mod availability; // Says whether an action is possible now
pub mod checks; // Checks during the run whether the cluster keeps the guarantees of the protocol
pub(crate) mod confirmation; // The questions before harmful actions
pub(crate) mod connectivity; // Which members can reach each other, and whether any of them has a majority
pub mod context; // The state of one run, which all panes read: the displayed cluster, the selection and the settings
pub(crate) mod course; // The lessons and the challenge of a run
pub(crate) mod demo; // The scenes of the demo, and its state
pub(crate) mod derived; // What several panes derive from the displayed cluster and from the time
pub mod effect; // Actions that the screen requests from its environment
pub(crate) mod failed_test; // The verdict of the grader on the displayed run
pub mod faults; // The faults of links, as the network conditions describe them
pub(crate) mod feedback; // What the shared state reports: messages to the user, and requests to the screen
pub(crate) mod following; // The one rule by which a view moves with the run
pub(crate) mod jobs; // Background work: replays, searches, exports and `until`
pub(crate) mod monitor; // The model of the monitor: its runs, and the actions on them
pub(crate) mod observed; // What the monitor knows about one cluster, live or simulated
pub(crate) mod player; // What play, pause, step and speed can do now
pub(crate) mod questions; // The selected question about the selection, and the selected clause of its answer
pub(crate) mod reports; // Processes the reports of a cluster, live or simulated, and tells the user what they mean
pub(crate) mod requests; // The commands on their way to a cluster
pub(crate) mod run_end; // The end of the monitor, or of its cluster
pub(crate) mod run_kind; // The kinds of runs: an own or attached cluster, a recording, the course, the demo
pub(crate) mod selection; // The selection that several panes show
mod settings; // The settings of the monitor
pub(crate) mod showing; // Whether the screen shows the present, the past, a branch, a lesson or a challenge
pub(crate) mod subject; // The subject: the one instance on which the story and the graph dwell while the cluster runs
pub(crate) mod timeline; // The run, its branches, and the displayed position
pub(crate) mod typed_commands; // Executes the commands that the user types at the prompt
pub(crate) mod wins; // The winning runs of the user, which a front end stores until they are handed in
