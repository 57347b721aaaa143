//! A process: tasks that freeze and die together, with a host and a disk.

use std::cell::RefCell;
use std::future::poll_fn;
use std::io;
use std::panic::AssertUnwindSafe;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::{Context, Poll, Wake, Waker};
use std::time::Duration;

use epaxos_protocol::host::panic_message;
use epaxos_server::world::medium::Medium;
use epaxos_server::world::{self, Listener, Socket, Thread, World};
use fastrand::Rng;
use futures::FutureExt;
use futures::future::{BoxFuture, RemoteHandle};
use tokio::task::{JoinSet, coop::unconstrained};
use tokio::time::sleep;

use crate::log;
use crate::network::{Host, Network};
use epaxos_testkit::faulty_disk::FaultyDisk;

/// Clones are the same process.
#[derive(Clone)]
pub struct Process {
    pub host: Host,
    network: Network,
    disk: FaultyDisk,
    state: Arc<Mutex<State>>,
}

pub struct State {
    /// The time of a write. `None` while the disk hangs.
    pub write_time: Option<Duration>,
    /// The speed of the disk, if it has a limit.
    pub disk_bytes_per_second: Option<u32>,
    /// While the process is frozen, the tasks that are due.
    frozen: Option<Vec<Waker>>,
    /// `None` after its end.
    tasks: Option<JoinSet<()>>,
    rng: Rng,
}

impl Process {
    pub fn new(host: Host, network: &Network, disk: FaultyDisk, rng: Rng) -> Self {
        let write_time = Some(Duration::from_millis(1));
        let state = State {
            write_time,
            disk_bytes_per_second: None,
            frozen: None,
            tasks: Some(JoinSet::new()),
            rng,
        };
        Self { host, network: network.clone(), disk, state: Arc::new(state.into()) }
    }

    pub fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }

    /// Starts a task.
    pub fn start(&self, task: impl Future<Output = ()> + Send + 'static) {
        self.spawn(world::within(Arc::new(self.clone()), task).boxed());
    }

    /// Starts a task that ends when its result is dropped.
    pub fn run<T: Send>(&self, task: impl Future<Output = T> + Send + 'static) -> RemoteHandle<T> {
        let (task, result) = task.remote_handle();
        self.start(task);
        result
    }

    /// Calls a function that uses the disk, and starts nothing.
    pub fn call<T>(&self, function: impl FnOnce() -> T) -> T {
        world::within(Arc::new(self.clone()), async { function() }).now_or_never().unwrap()
    }

    /// Ends all tasks. Their ports are free as soon as time passes.
    pub fn kill(&self) {
        let tasks = self.state().tasks.take();
        drop(tasks);
    }

    pub fn freeze(&self) {
        self.state().frozen.get_or_insert_default();
    }

    pub fn thaw(&self) {
        let due = self.state().frozen.take();
        due.into_iter().flatten().for_each(Waker::wake);
    }

    pub fn is_alive(&self) -> bool {
        self.state().tasks.is_some()
    }

    /// Whether it runs, and its disk too.
    pub fn works(&self) -> bool {
        let state = self.state();
        state.tasks.is_some() && state.frozen.is_none() && state.write_time.is_some()
    }

    async fn wait_for_disk(&self) {
        loop {
            let write_time = self.state().write_time;
            sleep(write_time.unwrap_or(Duration::from_millis(100))).await;
            if self.state().write_time.is_some() {
                return;
            }
        }
    }

    async fn drive(self, rank: u64, mut task: BoxFuture<'static, ()>) {
        let own = poll_fn(|context| Poll::Ready(context.waker().clone())).await;
        let waker = Waker::from(Arc::new(RankedWaker(rank, own)));
        let polling = poll_fn(|context| {
            if let Some(due) = &mut self.state().frozen {
                due.push(context.waker().clone());
                return Poll::Pending;
            }
            log::begin_poll(self.host);
            in_order(|| task.poll_unpin(&mut Context::from_waker(&waker)))
        });
        if let Err(panic) = AssertUnwindSafe(polling).catch_unwind().await {
            log::fail(&format!("a task has panicked: {}", panic_message(&*panic)));
        }
    }
}

impl World for Process {
    fn spawn(&self, task: BoxFuture<'static, ()>) {
        let State { tasks, rng, .. } = &mut *self.state();
        if let Some(tasks) = tasks {
            while tasks.try_join_next().is_some() {}
            tasks.spawn(self.clone().drive(rng.u64(..), task));
        }
    }

    /// The work is a task that waits for the disk before each of its turns.
    fn spawn_thread(&self, work: BoxFuture<'static, ()>) -> Thread {
        let work = Arc::new(Mutex::new(unconstrained(work).fuse()));
        let (process, turns) = (self.clone(), work.clone());
        self.spawn(Box::pin(async move {
            loop {
                process.wait_for_disk().await;
                let mut is_woken = false;
                let turn = poll_fn(|context| {
                    if std::mem::replace(&mut is_woken, true) {
                        return Poll::Ready(false);
                    }
                    turns.lock().unwrap().poll_unpin(context).map(|()| true)
                });
                if turn.await {
                    return;
                }
            }
        }));
        let process = self.clone();
        Thread::new(move || {
            if process.works() {
                (&mut *work.lock().unwrap()).now_or_never();
            }
            Ok(())
        })
    }

    fn dial(&self, address: &str) -> BoxFuture<'static, io::Result<Box<dyn Socket>>> {
        self.network.clone().dial(self.host, address.to_owned()).boxed()
    }

    fn listen(&self, address: &str) -> io::Result<Box<dyn Listener>> {
        self.network.listen(self.host, address)
    }

    fn files(&self, _folder: &Path) -> [Arc<dyn Medium>; 4] {
        self.disk.media()
    }

    fn random(&self) -> u128 {
        self.state().rng.u128(..)
    }

    fn finish_write(&self) -> BoxFuture<'_, ()> {
        let written = std::mem::take(&mut self.disk.state().written);
        let to_journal = written[..2].iter().sum();
        match self.state().disk_bytes_per_second {
            Some(speed) => sleep(Duration::from_secs(to_journal) / speed).boxed(),
            None => async {}.boxed(),
        }
    }
}

thread_local! {
    /// The tasks that the running one has woken.
    static WOKEN: RefCell<Option<Vec<Arc<RankedWaker>>>> = const { RefCell::new(None) };
}

/// Wakes a task, whose rank comes from the seed.
struct RankedWaker(u64, Waker);

impl Wake for RankedWaker {
    fn wake(self: Arc<Self>) {
        WOKEN.with_borrow_mut(|woken| match woken {
            Some(woken) => woken.push(self),
            None => self.1.wake_by_ref(),
        });
    }
}

/// Polls a task, and then wakes the others by their ranks. Tokio's `watch` would wake them in a random order,
/// and has no stable way to seed it.
fn in_order<T>(poll: impl FnOnce() -> T) -> T {
    WOKEN.set(Some(Vec::new()));
    let polled = std::panic::catch_unwind(AssertUnwindSafe(poll));
    let mut woken = WOKEN.take().unwrap_or_default();
    woken.sort_by_key(|it| it.0);
    for it in woken {
        it.1.wake_by_ref();
    }
    polled.unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}
