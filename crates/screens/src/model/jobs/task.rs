//! Work that needs nothing of the monitor once it has begun. A front end with threads takes it to one of them.

pub(crate) mod actions;

use crate::command::exporting::ExportedFile;
use epaxos_core::sim::SLOW_BUILD;
use epaxos_core::timeline::search::ScheduleSearch;
use epaxos_core::timeline::search::SearchOutcome;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

/// A search, an export, or the repetition of a run.
pub struct Task {
    ticket: Ticket,
    work: Work,
}

pub(crate) enum Work {
    Search(Box<ScheduleSearch>),
    Export(Option<Once>),
    /// Any other work that cannot pause.
    Other(Option<Once>),
}

/// Work in one piece. The task has none left once it is done.
type Once = Box<dyn FnOnce() -> TaskResult + Send + Sync>;

/// What a task has produced.
#[derive(Debug)]
pub enum TaskResult {
    /// The end of a search.
    Found(SearchOutcome),
    /// The text of a file.
    File(ExportedFile),
    /// A branch as one line.
    Token(String),
    /// A sentence about a success or a failure.
    Said(Result<String, String>),
}

/// What a task shares with its job in the monitor.
#[derive(Clone, Debug, Default)]
pub struct Ticket(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    is_cancelled: AtomicBool,
    progress: Mutex<Option<String>>,
}

impl Task {
    pub(crate) fn new(work: Work) -> Self {
        Self { ticket: Ticket::default(), work }
    }

    /// Returns what identifies the task when its result arrives.
    pub fn ticket(&self) -> Ticket {
        self.ticket.clone()
    }

    /// Whether it makes the text of a file, which the user expects even after `quit`.
    pub fn makes_file(&self) -> bool {
        matches!(self.work, Work::Export(_))
    }

    /// Does all the work. Returns `None` if the user has cancelled it.
    pub fn run(mut self) -> Option<TaskResult> {
        let mut result = None;
        while result.is_none() && !self.ticket.is_cancelled() {
            result = self.advance(STATES_AT_ONCE);
        }
        result.filter(|_result| !self.ticket.is_cancelled())
    }

    /// Does a slice of the work, in which a search visits this many states.
    pub(crate) fn advance(&mut self, states: u64) -> Option<TaskResult> {
        match &mut self.work {
            Work::Export(work) | Work::Other(work) => work.take().map(|work| work()),
            Work::Search(search) => {
                let outcome = search.advance(states);
                let advice = search.goal().advice().or(SLOW_BUILD.map(str::to_owned));
                let advice = advice.map(|advice| format!("; {advice}")).unwrap_or_default();
                self.ticket.set_progress(format!("{}{advice}", search.progress()));
                outcome.map(TaskResult::Found)
            }
        }
    }
}

impl Work {
    pub(crate) fn once(work: impl FnOnce() -> TaskResult + Send + Sync + 'static) -> Self {
        Self::Other(Some(Box::new(work)))
    }

    pub(crate) fn export(work: impl FnOnce() -> TaskResult + Send + Sync + 'static) -> Self {
        Self::Export(Some(Box::new(work)))
    }
}

impl Ticket {
    pub(crate) fn is(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }

    pub(crate) fn cancel(&self) {
        self.0.is_cancelled.store(true, Ordering::Relaxed);
    }

    pub(crate) fn is_cancelled(&self) -> bool {
        self.0.is_cancelled.load(Ordering::Relaxed)
    }

    pub(crate) fn progress(&self) -> Option<String> {
        self.0.progress.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    fn set_progress(&self, progress: String) {
        *self.0.progress.lock().unwrap_or_else(PoisonError::into_inner) = Some(progress);
    }
}

/// The number of states that a search visits before it can notice a signal or `cancel`.
pub(crate) const STATES_AT_ONCE: u64 = 50;
