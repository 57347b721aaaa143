//! Runs tasks that hand work to each other as one task of the runtime.
//!
//! A connection of HTTP/2 has a task for each call, and one for its socket. The runtime would run the
//! latter after each call, with a write of its own, and wake another thread for the remaining ones.
//! Both take longer than the work of the tasks. A group runs its tasks in the order of their wakes.

use std::sync::{Arc, Weak};

use async_executor::Executor;
use tokio::sync::oneshot;
use tokio::task::coop::consume_budget;

/// Starts tasks in a group. The group ends after its last task and the last clone of this value, or
/// with the runtime.
#[derive(Clone, Debug)]
pub struct TaskGroup {
    /// Weak, because the executor owns tasks that own a clone.
    executor: Weak<Executor<'static>>,
    /// Dropping the last clone ends the group.
    in_use: Arc<oneshot::Sender<()>>,
}

impl TaskGroup {
    /// Starts an empty group. Requires a Tokio runtime.
    pub fn start() -> Self {
        let (executor, (in_use, unused)) = (Arc::new(Executor::new()), oneshot::channel());
        let group = Self { executor: Arc::downgrade(&executor), in_use: Arc::new(in_use) };
        tokio::spawn(async move {
            let unused = executor.spawn(unused);
            while !unused.is_finished() {
                if !executor.try_tick() {
                    executor.tick().await;
                }
                // The tasks share one budget of the runtime. None may start with an empty one.
                consume_budget().await;
            }
        });
        group
    }
}

impl<F: Future<Output = ()> + Send + 'static> hyper::rt::Executor<F> for TaskGroup {
    fn execute(&self, task: F) {
        let Some(executor) = self.executor.upgrade() else { return };
        let in_use = self.in_use.clone();
        let task = async move {
            task.await;
            drop(in_use);
        };
        executor.spawn(task).detach();
    }
}

#[cfg(test)]
mod tests {
    use std::future::{pending, poll_fn};
    use std::task::Poll;

    use hyper::rt::Executor;
    use tokio::task;

    use super::*;

    /// Starts a task that reports the task of the runtime in which it runs.
    fn report_id(group: &TaskGroup) -> oneshot::Receiver<task::Id> {
        let (sender, id) = oneshot::channel();
        group.execute(async { sender.send(task::id()).unwrap() });
        id
    }

    #[tokio::test]
    async fn a_group_is_one_task_that_ends_after_its_members() {
        let group = TaskGroup::start();
        let (one, other, executor) = (report_id(&group), report_id(&group), group.executor.clone());
        drop(group);
        assert_eq!(one.await.unwrap(), other.await.unwrap());
        assert!(executor.upgrade().is_none());
    }

    #[test]
    fn the_members_end_with_the_runtime() {
        let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
        let group = runtime.block_on(async { TaskGroup::start() });
        let owned = group.clone();
        group.execute(async move { owned.execute(pending::<std::future::Ready<()>>().await) });
        runtime.block_on(report_id(&group)).unwrap();
        drop(runtime);
        assert_eq!(Arc::strong_count(&group.in_use), 1);
    }

    #[tokio::test]
    async fn a_busy_or_failed_member_holds_up_no_other_task() {
        let group = TaskGroup::start();
        group.execute(async { panic!("a member fails") });
        group.execute(poll_fn(|context| {
            context.waker().wake_by_ref();
            Poll::Pending
        }));
        report_id(&group).await.unwrap();
    }
}
