//! What each pane shows.

pub mod checks; // The checks screen, for correct runs and for runs that violate a property
pub mod clients; // From a slow tail on the dashboard to the request, its critical path and the step that caused it
pub mod deliverable; // The list of held messages and timers: its selection, and what Enter and clicks do with it
pub mod excerpt; // The screens of a cluster of which the monitor has only a part
pub mod external_replicas; // Replicas of another implementation
pub mod faults; // The faults screen
pub mod following; // Views follow new steps, unless the user holds them
pub mod header; // The header: its facts, their units, and their order if the room is short
pub mod members; // Changes of the members: on every screen, in answers and exports, and in time travel
pub mod newest_steps; // The four views show the present, unless they say that the user holds them
pub mod overview; // The first screen: the logs, the picture of the cluster, the counters of messages, and the demo
pub mod restarts; // Replicas that fail and return: silences, reserved slots, and the message about a failed command
pub mod sites; // A topology on the screens
pub mod space_time; // The space-time diagram: its layout and navigation
pub mod stage; // The stage, and slow motion on the screen
pub mod story; // One subject at a time while the cluster runs, and the answers beside its story
pub mod story_and_trace; // Each sentence of a story is true
pub mod trace_filter; // Filters of the trace
pub mod trace_times; // The times of the trace, its whole messages, and its export
pub mod why; // Why-questions: answers, their clauses, and the links of the clauses
