//! A budget of bytes that many tasks share. A task takes its share before it stores data, and waits
//! if the budget is exhausted. Dropping the share returns the bytes.
//!
//! Unlike a semaphore, a budget can be overdrawn: an answer that already exists is charged even if
//! it does not fit, and all further requests wait until enough bytes are returned.

use std::collections::VecDeque;
use std::mem;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio::sync::oneshot;

/// A limited number of bytes. Tasks receive their shares in the order of their requests.
#[derive(Debug)]
pub struct Budget {
    /// Maximum number of bytes in use.
    limit: usize,
    state: Mutex<BudgetState>,
}

#[derive(Debug, Default)]
struct BudgetState {
    taken: usize,
    /// Maximum of `taken` so far.
    most: usize,
    /// Waiting tasks: the number of bytes, and the channel for the share.
    waiting: VecDeque<(usize, oneshot::Sender<Share>)>,
}

impl BudgetState {
    /// Returns whether a share fits. An unused budget accepts any size, so that no task waits
    /// forever.
    fn fits(&self, bytes: usize, limit: usize) -> bool {
        self.taken == 0 || self.taken.saturating_add(bytes) <= limit
    }

    fn take(&mut self, bytes: usize) {
        self.taken += bytes;
        self.most = self.most.max(self.taken);
    }
}

/// A share of a budget. Dropping it returns the bytes.
#[derive(Debug)]
struct Share {
    budget: Arc<Budget>,
    bytes: usize,
}

impl Drop for Share {
    fn drop(&mut self) {
        self.budget.release(self.bytes);
    }
}

impl Budget {
    /// Returns a budget of `limit` bytes.
    pub fn new(limit: usize) -> Arc<Self> {
        Arc::new(Self { limit, state: Mutex::default() })
    }

    /// Returns the bytes in use.
    pub fn taken(&self) -> usize {
        self.lock().taken
    }

    /// Returns the maximum number of bytes that were in use at the same time.
    pub fn most(&self) -> usize {
        self.lock().most
    }

    /// Returns whether more than half of the budget is in use.
    pub fn is_scarce(&self) -> bool {
        self.taken() > self.limit / 2
    }

    fn try_take(self: &Arc<Self>, bytes: usize) -> Option<Share> {
        let mut state = self.lock();
        if !state.waiting.is_empty() || !state.fits(bytes, self.limit) {
            return None;
        }
        state.take(bytes);
        Some(Share { budget: self.clone(), bytes })
    }

    fn force(self: &Arc<Self>, bytes: usize) -> Share {
        self.lock().take(bytes);
        Share { budget: self.clone(), bytes }
    }

    async fn take(self: &Arc<Self>, bytes: usize) -> Share {
        let granted = {
            let mut state = self.lock();
            if state.waiting.is_empty() && state.fits(bytes, self.limit) {
                state.take(bytes);
                return Share { budget: self.clone(), bytes };
            }
            let (grant, granted) = oneshot::channel();
            state.waiting.push_back((bytes, grant));
            granted
        };
        granted.await.expect("the budget serves its queue while it exists")
    }

    /// Returns bytes to the budget, and grants the waiting requests that fit now.
    fn release(self: &Arc<Self>, bytes: usize) {
        let mut freed = bytes;
        loop {
            let (bytes, grant) = {
                let mut state = self.lock();
                state.taken -= mem::take(&mut freed);
                let Some((bytes, _)) = state.waiting.front() else { return };
                if !state.fits(*bytes, self.limit) {
                    return;
                }
                let (bytes, grant) = state.waiting.pop_front().expect("the queue has a front");
                state.take(bytes);
                (bytes, grant)
            };
            if let Err(mut share) = grant.send(Share { budget: self.clone(), bytes }) {
                // The task has gone. The next iteration returns the bytes; dropping the share would
                // recurse.
                freed = mem::take(&mut share.bytes);
            }
        }
    }

    fn lock(&self) -> MutexGuard<'_, BudgetState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Two budgets that are charged together: one of a single connection, and one of all connections.
#[derive(Clone, Debug)]
pub struct Account {
    own: Arc<Budget>,
    total: Arc<Budget>,
    /// Number of bytes that both budgets have granted.
    granted: Arc<AtomicUsize>,
    /// How often a task had to wait.
    waits: Arc<AtomicU64>,
}

/// Bytes taken from an account. Dropping the charge returns them.
#[derive(Debug)]
pub struct Charge {
    granted: Arc<AtomicUsize>,
    own: Share,
    _total: Share,
}

impl Drop for Charge {
    fn drop(&mut self) {
        self.granted.fetch_sub(self.own.bytes, Ordering::Relaxed);
    }
}

impl Account {
    /// Returns the account of one connection with a limit of `limit` bytes. Its charges also count
    /// towards `total`. `waits` counts how often a task has to wait.
    pub fn new(limit: usize, total: Arc<Budget>, waits: Arc<AtomicU64>) -> Self {
        Self { own: Budget::new(limit), total, granted: Arc::default(), waits }
    }

    fn charge(&self, own: Share, total: Share) -> Charge {
        self.granted.fetch_add(own.bytes, Ordering::Relaxed);
        Charge { granted: self.granted.clone(), own, _total: total }
    }

    /// Takes bytes if they fit now.
    pub fn try_take(&self, bytes: usize) -> Option<Charge> {
        let own = self.own.try_take(bytes)?;
        Some(self.charge(own, self.total.try_take(bytes)?))
    }

    /// Takes bytes, and waits until they fit.
    pub async fn take(&self, bytes: usize) -> Charge {
        if let Some(charge) = self.try_take(bytes) {
            return charge;
        }
        self.waits.fetch_add(1, Ordering::Relaxed);
        let own = self.own.take(bytes).await;
        self.charge(own, self.total.take(bytes).await)
    }

    /// Takes bytes whether they fit or not, because the data already exists. Charges the total with
    /// no more than the rest of the connection's own limit. A connection in debt therefore waits
    /// itself, but does not make others wait.
    pub fn force(&self, bytes: usize) -> Charge {
        let room = self.own.limit.saturating_sub(self.own.taken());
        self.charge(self.own.force(bytes), self.total.force(bytes.min(room)))
    }

    /// Returns the bytes that the connection has taken, without those that it still waits for.
    pub fn taken(&self) -> usize {
        self.granted.load(Ordering::Relaxed)
    }

    /// Returns whether more than half of the budget of all connections is in use.
    pub fn is_scarce(&self) -> bool {
        self.total.is_scarce()
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    fn account(limit: usize, total: &Arc<Budget>) -> Account {
        Account::new(limit, total.clone(), Arc::default())
    }

    #[test]
    fn a_task_waits_for_room_and_for_earlier_tasks() {
        let total = Budget::new(100);
        let account = account(100, &total);
        let first = account.try_take(60).unwrap();
        let mut large = Box::pin(account.take(50));
        assert!(large.as_mut().now_or_never().is_none(), "40 bytes are left");
        assert!(account.try_take(10).is_none(), "the large request is first in the queue");
        drop(first);
        let large = large.now_or_never().expect("the request fits now");
        assert_eq!((total.taken(), total.most()), (50, 60));
        assert!(account.try_take(50).is_some());
        drop(large);
        assert_eq!((total.taken(), account.taken()), (0, 0));
        assert_eq!(account.waits.load(Ordering::Relaxed), 1);
    }

    #[test]
    fn a_cancelled_request_takes_nothing_and_blocks_no_other() {
        let total = Budget::new(10);
        let account = account(10, &total);
        let first = account.try_take(10).unwrap();
        let mut waiting: Vec<_> = (0..1000).map(|_| Box::pin(account.take(10))).collect();
        for wait in &mut waiting {
            assert!(wait.as_mut().now_or_never().is_none());
        }
        let last = waiting.pop().unwrap();
        drop(waiting);
        drop(first);
        drop(last.now_or_never().expect("the other requests are cancelled"));
        assert_eq!((total.taken(), account.taken()), (0, 0));
    }

    #[test]
    fn a_request_above_the_limit_needs_an_unused_budget() {
        let total = Budget::new(10);
        let account = account(10, &total);
        let large = account.try_take(1000).expect("the budget is unused");
        assert!(account.try_take(1).is_none());
        drop(large);
        assert!(account.try_take(1).is_some());
    }

    #[test]
    fn a_debt_blocks_further_requests() {
        let total = Budget::new(10);
        let account = account(10, &total);
        let debts = [account.force(8), account.force(8)];
        assert!(total.is_scarce() && account.try_take(1).is_none());
        let [first, second] = debts;
        drop(first);
        assert!(account.try_take(3).is_none());
        drop(second);
        assert!(account.try_take(3).is_some());
    }

    #[test]
    fn a_connection_in_debt_does_not_block_others() {
        let total = Budget::new(20);
        let (debtor, other) = (account(10, &total), account(10, &total));
        let debts: Vec<_> = (0..10).map(|_| debtor.force(8)).collect();
        assert_eq!((debtor.taken(), total.taken()), (80, 10));
        assert!(debtor.try_take(1).is_none());
        assert!(other.try_take(10).is_some(), "the total grants the debtor only its limit");
        drop(debts);
        assert_eq!((debtor.taken(), total.taken()), (0, 0));
        assert!(debtor.try_take(10).is_some());
    }

    #[test]
    fn each_connection_and_the_total_are_limited() {
        let total = Budget::new(100);
        let (one, other) = (account(60, &total), account(60, &total));
        let first = one.try_take(50).unwrap();
        assert!(one.try_take(20).is_none(), "the limit of the connection");
        assert!(other.try_take(60).is_none(), "the limit of the total");
        let second = other.try_take(50).unwrap();
        assert_eq!(total.taken(), 100);
        drop((first, second));
        assert_eq!((total.taken(), one.taken(), other.taken()), (0, 0, 0));
    }
}
