//! What the screens claim during random runs, compared with the steps.

pub mod arrows; // The space-time diagram of a conflict, read back from its cells
pub mod colours_and_sentences; // No colour, sentence or notation contradicts the cluster
pub mod generator; // Seeded runs with faults and changes of the members, played through the screens
pub mod header_and_preview; // The header, the preview and the stage agree with the steps
pub mod logs_and_trace; // The logs, the array of instances and the trace, read back from their cells
