//! What a replica or a client needs from outside: tasks, threads, connections, files and random numbers.
//!
//! They come from the operating system, unless the task runs [`within`] another [`World`]. Tests use this to
//! run a whole cluster in one thread, under a seed. Like the runtime, the world belongs to the task, so no
//! function takes it as an argument. Time needs nothing here: it is that of the runtime, which a test can pause.
//!
//! A run repeats only if the code around this module starts no task or thread by other means, and if every
//! `select!` is `biased`.

pub mod medium;

use std::fmt;
use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use futures::future::BoxFuture;
use rustix::process::{Resource, getrlimit};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::{TcpListener, TcpStream};

use self::medium::Medium;

/// The surroundings of one process, in the place of the operating system.
pub trait World: Send + Sync {
    /// Starts a task.
    fn spawn(&self, task: BoxFuture<'static, ()>);

    /// Starts work that waits for a disk.
    fn spawn_thread(&self, work: BoxFuture<'static, ()>) -> Thread;

    /// Resolves an address, given as `host:port`, and connects to it.
    fn dial(&self, address: &str) -> BoxFuture<'static, io::Result<Box<dyn Socket>>>;

    /// Accepts connections at an address.
    fn listen(&self, address: &str) -> io::Result<Box<dyn Listener>>;

    /// Returns the four files in the folder of a replica. They are empty at first.
    fn files(&self, folder: &Path) -> [Arc<dyn Medium>; 4];

    /// Returns a random number.
    fn random(&self) -> u128;

    /// Completes when the last write to a journal would have returned. A simulated disk cannot block.
    fn finish_write(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {})
    }
}

tokio::task_local! {
    static WORLD: Arc<dyn World>;
}

/// Runs a task, and all that it starts, in a world.
pub fn within<F: Future>(world: Arc<dyn World>, task: F) -> impl Future<Output = F::Output> {
    WORLD.scope(world, task)
}

/// Returns the world of this task. `None` stands for the operating system.
pub(crate) fn current() -> Option<Arc<dyn World>> {
    WORLD.try_with(Arc::clone).ok()
}

/// Starts a task. Call this on a runtime.
pub(crate) fn spawn(task: impl Future<Output = ()> + Send + 'static) {
    match current() {
        Some(world) => world.spawn(Box::pin(within(world.clone(), task))),
        None => drop(tokio::spawn(task)),
    }
}

/// Starts the tasks of a gRPC channel.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Spawner;

impl<F: Future<Output = ()> + Send + 'static> hyper::rt::Executor<F> for Spawner {
    fn execute(&self, task: F) {
        spawn(task);
    }
}

/// Starts a thread for work that may block.
pub(crate) fn spawn_thread(
    name: String,
    work: impl Future<Output = ()> + Send + 'static,
) -> io::Result<Thread> {
    if let Some(world) = current() {
        return Ok(world.spawn_thread(Box::pin(within(world.clone(), work))));
    }
    let thread =
        std::thread::Builder::new().name(name).spawn(|| futures::executor::block_on(work))?;
    Ok(Thread::new(|| thread.join()))
}

/// Returns a random number that no other process has.
pub(crate) fn random() -> Result<u128, getrandom::Error> {
    if let Some(world) = current() {
        return Ok(world.random());
    }
    let mut bytes = [0; 16];
    getrandom::fill(&mut bytes).map(|()| u128::from_le_bytes(bytes))
}

/// Returns how many files and connections the process may have open. Another world has no limit.
pub(crate) fn open_files_max() -> Option<u64> {
    if current().is_some() { None } else { getrlimit(Resource::Nofile).current }
}

/// A running thread.
pub struct Thread(Box<dyn FnOnce() -> std::thread::Result<()> + Send + Sync>);

impl Thread {
    /// Returns the thread for whose end `join` waits.
    pub fn new(join: impl FnOnce() -> std::thread::Result<()> + Send + Sync + 'static) -> Self {
        Self(Box::new(join))
    }

    /// Waits for its end. Returns an error if it has panicked.
    pub(crate) fn join(self) -> std::thread::Result<()> {
        (self.0)()
    }
}

impl fmt::Debug for Thread {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Thread")
    }
}

/// One end of a connection.
pub trait Socket: AsyncRead + AsyncWrite + fmt::Debug + Send + Sync + Unpin {
    /// Like a read, but the bytes remain for the next one.
    fn poll_peek(&mut self, context: &mut Context, buffer: &mut ReadBuf) -> Poll<io::Result<()>>;

    /// Returns the address of the other end, if it has one.
    fn peer_address(&self) -> Option<SocketAddr>;
}

impl Socket for TcpStream {
    fn poll_peek(&mut self, context: &mut Context, buffer: &mut ReadBuf) -> Poll<io::Result<()>> {
        TcpStream::poll_peek(self, context, buffer).map_ok(drop)
    }

    fn peer_address(&self) -> Option<SocketAddr> {
        self.peer_addr().ok()
    }
}

/// A source of connections.
pub trait Listener: Send {
    /// Returns the next connection.
    fn poll_accept(&mut self, context: &mut Context) -> Poll<io::Result<Box<dyn Socket>>>;
}

impl dyn Listener {
    /// Waits for the next connection.
    pub(crate) async fn accept(&mut self) -> io::Result<Box<dyn Socket>> {
        std::future::poll_fn(|context| self.poll_accept(context)).await
    }
}

impl Listener for TcpListener {
    fn poll_accept(&mut self, context: &mut Context) -> Poll<io::Result<Box<dyn Socket>>> {
        let (stream, _) = ready!(TcpListener::poll_accept(self, context))?;
        // This fails only if the client has left, which the first read shows.
        stream.set_nodelay(true).ok();
        Poll::Ready(Ok(Box::new(stream)))
    }
}

impl From<TcpListener> for Box<dyn Listener> {
    fn from(listener: TcpListener) -> Self {
        Box::new(listener)
    }
}
