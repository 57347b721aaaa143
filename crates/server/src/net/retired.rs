//! Released items that the program does not use.

#![expect(deprecated, reason = "the retired items refer to each other")]

use crate::net::link::LinkWriter;

/// The retired cache of encoded batches.
pub mod encode_cache {
    /// An empty cache.
    #[deprecated(note = "each link encodes its own messages")]
    #[derive(Clone, Debug, Default)]
    pub struct EncodeCache(());
}

/// The retired groups of tasks.
pub mod task_group {
    /// Starts tasks on the runtime.
    #[deprecated(note = "use `tokio::spawn`")]
    #[derive(Clone, Debug)]
    pub struct TaskGroup(tokio::runtime::Handle);

    impl TaskGroup {
        /// Starts an empty group. Requires a Tokio runtime.
        pub fn start() -> Self {
            Self(tokio::runtime::Handle::current())
        }
    }

    impl<F: Future<Output = ()> + Send + 'static> hyper::rt::Executor<F> for TaskGroup {
        fn execute(&self, task: F) {
            self.0.spawn(task);
        }
    }
}

impl LinkWriter {
    /// Returns the same writer.
    #[deprecated(note = "each link encodes and writes its own messages")]
    #[must_use]
    pub fn sharing(self, _: encode_cache::EncodeCache, _: task_group::TaskGroup) -> Self {
        self
    }
}
