//! A group of tasks that end together.

use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::world;

/// The tasks of a cluster, or of one replica. They end when this value is dropped.
#[derive(Debug, Default)]
pub(crate) struct Tasks {
    pub tracker: TaskTracker,
    pub cancel: CancellationToken,
}

impl Tasks {
    /// Starts a task that ends when the tasks are cancelled.
    pub(crate) fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        let cancel = self.cancel.clone();
        self.track(async move {
            cancel.run_until_cancelled(task).await;
        });
    }

    /// Starts a task that ends by itself after the cancellation.
    pub(crate) fn track(&self, task: impl Future<Output = ()> + Send + 'static) {
        world::spawn(self.tracker.track_future(task));
    }

    /// Cancels all tasks and waits for their end.
    pub(crate) async fn shutdown(&self) {
        self.cancel.cancel();
        self.tracker.close();
        self.tracker.wait().await;
    }
}

impl Drop for Tasks {
    fn drop(&mut self) {
        self.cancel.cancel();
    }
}
