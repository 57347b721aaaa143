//! The dependency graph and the execution order.

pub mod expected_logs; // Calculates the logs from the events, to compare the screen with
pub mod key_lanes; // The graph, the counters and the held views under a load
pub mod picture; // The picture of the dependency graph in its pane
pub mod random_runs; // The graph and the logs claim only what the trace says, at random steps of random runs
pub mod reader; // Reads the picture of the dependency graph back from the cells of the screen
pub mod selection; // The graph and the logs follow the selection, and keep epochs apart
pub mod views; // The dependency graph, the execution order, and the animated component search
