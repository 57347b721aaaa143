//! A budget of bytes that all connections share. A task takes a charge before it stores data, and waits
//! if the charge does not fit. Dropping the charge returns the bytes.
//!
//! For fairness, each connection has a guaranteed minimum of 64 KiB. While it uses no more than that, it may also take
//! one charge of any size from a reserve, which is half as large as the budget. Heavy connections thus wait only for
//! each other.

use std::collections::VecDeque;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll};

use futures::FutureExt;
use tokio::sync::oneshot;

/// A limited number of bytes.
#[derive(Debug)]
pub(crate) struct Budget {
    /// Maximum number of bytes in use, without the reserve.
    limit: usize,
    state: Mutex<BudgetState>,
}

#[derive(Debug, Default)]
struct BudgetState {
    taken: usize,
    /// Maximum of `taken` so far.
    most: usize,
    /// The accounts whose tasks wait, in the order of their turns.
    waiting: Vec<(Account, VecDeque<Waiter>)>,
}

/// The number of bytes for which a task waits, and the channel for its charge.
type Waiter = (usize, oneshot::Sender<Charge>);

impl Budget {
    /// Returns a budget of `limit` bytes, with a reserve of half as many.
    pub(crate) fn new(limit: usize) -> Arc<Self> {
        Arc::new(Self { limit, state: Mutex::default() })
    }

    /// Returns the bytes in use.
    pub(crate) fn taken(&self) -> usize {
        self.lock().taken
    }

    /// Returns the maximum number of bytes that were in use at the same time.
    pub(crate) fn most(&self) -> usize {
        self.lock().most
    }

    /// Returns whether more than half of the budget is in use.
    fn is_scarce(&self) -> bool {
        self.taken() > self.limit / 2
    }

    /// Grants the waiting requests that fit. An account that has had its turn goes to the end.
    fn serve(mut state: MutexGuard<'_, BudgetState>) {
        let (mut grants, mut served) = (Vec::new(), Vec::new());
        for (account, mut queue) in std::mem::take(&mut state.waiting) {
            let before = grants.len();
            while let Some((bytes, grant)) = queue.pop_front() {
                if grant.is_closed() {
                    continue;
                }
                if !account.fits(&state, bytes) {
                    queue.push_front((bytes, grant));
                    break;
                }
                grants.push((grant, account.charge(&mut state, bytes, bytes)));
            }
            account.0.is_waiting.store(!queue.is_empty(), Ordering::Relaxed);
            if !queue.is_empty() {
                let list = if grants.len() > before { &mut served } else { &mut state.waiting };
                list.push((account, queue));
            }
        }
        state.waiting.append(&mut served);
        // If a task has just left, its charge returns, and takes the lock.
        drop(state);
        for (grant, charge) in grants {
            grant.send(charge).ok();
        }
    }

    fn lock(&self) -> MutexGuard<'_, BudgetState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The part of a budget that one connection uses. Its tasks get their charges in the order of their requests.
#[derive(Clone, Debug)]
pub(crate) struct Account(Arc<AccountState>);

/// `taken` and `is_waiting` change only under the lock of the budget.
#[derive(Debug)]
struct AccountState {
    limit: usize,
    total: Arc<Budget>,
    taken: AtomicUsize,
    is_waiting: AtomicBool,
    /// How often a task had to wait.
    waits: Arc<AtomicU64>,
}

/// Bytes taken from an account. Dropping the charge returns them.
#[derive(Debug)]
pub(crate) struct Charge {
    account: Account,
    bytes: usize,
    /// Those of the bytes that count towards the budget.
    shared: usize,
}

impl Drop for Charge {
    fn drop(&mut self) {
        let mut state = self.account.0.total.lock();
        state.taken -= self.shared;
        self.account.0.taken.fetch_sub(self.bytes, Ordering::Relaxed);
        Budget::serve(state);
    }
}

/// A place in the queue of an account.
#[derive(Debug)]
pub(super) struct Ticket {
    account: Account,
    granted: oneshot::Receiver<Charge>,
}

impl Future for Ticket {
    type Output = Charge;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Charge> {
        self.granted.poll_unpin(context).map(|it| it.expect("the budget serves its queue"))
    }
}

impl Drop for Ticket {
    /// The next request may fit where this one did not.
    fn drop(&mut self) {
        if !self.granted.is_terminated() {
            self.granted.close();
            Budget::serve(self.account.0.total.lock());
        }
    }
}

impl Account {
    /// Returns the account of one connection with a limit of `limit` bytes. Its charges also count
    /// towards `total`. `waits` counts how often a task has to wait.
    pub(crate) fn new(limit: usize, total: Arc<Budget>, waits: Arc<AtomicU64>) -> Self {
        let (taken, is_waiting) = Default::default();
        Self(Arc::new(AccountState { limit, total, taken, is_waiting, waits }))
    }

    fn fits(&self, state: &BudgetState, bytes: usize) -> bool {
        let (own, all) = (self.taken().saturating_add(bytes), state.taken.saturating_add(bytes));
        let (limit, few) = (self.0.total.limit, FEW.min(self.0.limit / 4));
        if self.taken() <= few {
            // Below the limit any size fits, so that no request is too large for ever.
            own <= few || state.taken < limit || all < limit + limit / 2
        } else {
            own <= self.0.limit && all <= limit
        }
    }

    fn charge(&self, state: &mut BudgetState, bytes: usize, shared: usize) -> Charge {
        self.0.taken.fetch_add(bytes, Ordering::Relaxed);
        state.taken += shared;
        state.most = state.most.max(state.taken);
        Charge { account: self.clone(), bytes, shared }
    }

    /// Takes bytes if they fit now.
    pub(crate) fn try_take(&self, bytes: usize) -> Option<Charge> {
        self.take_or_queue(bytes, || false).ok()
    }

    /// Takes bytes, and waits until they fit.
    pub(crate) async fn take(&self, bytes: usize) -> Charge {
        match self.take_or_queue(bytes, || true) {
            Ok(charge) => charge,
            Err(ticket) => ticket.expect("the task may wait").await,
        }
    }

    /// Takes bytes if they fit now. Otherwise returns a ticket, if `may_wait`. That function runs under the
    /// lock, so the account does not change meanwhile.
    pub(super) fn take_or_queue(
        &self,
        bytes: usize,
        may_wait: impl FnOnce() -> bool,
    ) -> Result<Charge, Option<Ticket>> {
        let mut state = self.0.total.lock();
        if !self.is_waiting() && self.fits(&state, bytes) {
            return Ok(self.charge(&mut state, bytes, bytes));
        }
        if !may_wait() {
            return Err(None);
        }
        self.0.waits.fetch_add(1, Ordering::Relaxed);
        self.0.is_waiting.store(true, Ordering::Relaxed);
        let (grant, granted) = oneshot::channel();
        match state.waiting.iter_mut().find(|(it, _)| Arc::ptr_eq(&it.0, &self.0)) {
            Some((_, queue)) => queue.push_back((bytes, grant)),
            None => state.waiting.push((self.clone(), [(bytes, grant)].into())),
        }
        Err(Some(Ticket { account: self.clone(), granted }))
    }

    /// Takes bytes whether they fit or not, because the data already exists. Charges the total with
    /// no more than the rest of the connection's own limit. A connection in debt therefore waits
    /// itself, but does not make others wait.
    pub(crate) fn force(&self, bytes: usize) -> Charge {
        let mut state = self.0.total.lock();
        self.charge(&mut state, bytes, bytes.min(self.0.limit.saturating_sub(self.taken())))
    }

    /// Returns the bytes that the connection has taken, without those that it still waits for.
    pub(crate) fn taken(&self) -> usize {
        self.0.taken.load(Ordering::Relaxed)
    }

    /// Returns whether a task of the connection waits for bytes.
    pub(super) fn is_waiting(&self) -> bool {
        self.0.is_waiting.load(Ordering::Relaxed)
    }

    /// Returns whether more than half of the budget of all connections is in use.
    pub(crate) fn is_scarce(&self) -> bool {
        self.0.total.is_scarce()
    }
}

/// The bytes of each budget that a connection gets whatever the others hold.
const FEW: usize = 64 << 10;

#[cfg(test)]
mod tests {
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
        assert_eq!(account.0.waits.load(Ordering::Relaxed), 1);
    }

    #[test]
    fn a_cancelled_request_takes_nothing_and_blocks_no_other() {
        let total = Budget::new(10);
        let account = account(10, &total);
        let first = account.try_take(8).unwrap();
        let mut waiting: Vec<_> = (0..1000).map(|_| Box::pin(account.take(10))).collect();
        waiting.push(Box::pin(account.take(2)));
        for wait in &mut waiting {
            assert!(wait.as_mut().now_or_never().is_none());
        }
        let last = waiting.pop().unwrap();
        drop(waiting);
        drop(last.now_or_never().expect("the other requests are cancelled"));
        drop(first);
        assert_eq!((total.taken(), account.taken()), (0, 0));
    }

    #[test]
    fn a_request_above_the_limit_needs_an_unused_account() {
        let total = Budget::new(10);
        let account = account(10, &total);
        let large = account.try_take(1000).expect("the account is unused");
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
        let [one, two, three] = [(); 3].map(|()| account(60, &total));
        let held = [one.try_take(50), two.try_take(30)];
        assert!(one.try_take(20).is_none(), "the limit of the connection");
        assert!(two.try_take(30).is_none(), "the limit of the total");
        let more = two.try_take(20).unwrap();
        assert!(three.try_take(50).is_none(), "the limit of the reserve");
        assert_eq!(total.taken(), 100);
        drop((held, more));
        assert_eq!((total.taken(), one.taken(), two.taken()), (0, 0, 0));
    }

    #[test]
    fn a_modest_connection_passes_the_greedy_ones() {
        let total = Budget::new(100);
        let [greedy, first, second] = [(); 3].map(|()| account(100, &total));
        let _all = greedy.try_take(100).unwrap();
        let mut more = Box::pin(greedy.take(1));
        assert!(more.as_mut().now_or_never().is_none());
        let large = first.try_take(45).expect("the reserve has room");
        assert!(first.try_take(1).is_none(), "it is for one charge of each connection");
        assert!(second.try_take(25).is_some(), "a few bytes need no reserve");
        let mut next = Box::pin(second.take(45));
        assert!(next.as_mut().now_or_never().is_none());
        drop(large);
        assert!(next.now_or_never().is_some() && more.now_or_never().is_none());
    }
}
