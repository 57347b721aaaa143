//! The sessions of a monitor: at most one for each ID.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use tokio::runtime::Handle;
use tokio::sync::{mpsc, watch};

use crate::live::remote::AttachOptions;
use crate::live::remote::connection::{
    MonitorConnection, RemoteRequest, SessionItem, SessionStart,
};
use crate::net::monitor::MonitorHello;
use crate::replica::sessions::messages;
use crate::replica::tasks::Tasks;
use epaxos_observe::control::backlog::Backlog;
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_protocol::terms::id::ReplicaId;

/// The sessions, and what they share.
pub(super) struct Sessions {
    /// Its endpoints are the configured ones, with the spare ones.
    pub options: AttachOptions,
    pub open: BTreeMap<ReplicaId, OpenSession>,
    pub tasks: Tasks,
    items: mpsc::UnboundedSender<(ReplicaId, SessionItem)>,
    backlog: Arc<Backlog>,
    conditions: Arc<Mutex<Option<NetworkConditions>>>,
    runtime: Handle,
}

/// The controls of a [`MonitorConnection`].
pub(super) struct OpenSession {
    pub requests: mpsc::UnboundedSender<RemoteRequest>,
    address: watch::Sender<String>,
}

impl Sessions {
    /// Prepares sessions that report to `items`. Call this on a runtime.
    pub(crate) fn new(
        options: AttachOptions,
        items: mpsc::UnboundedSender<(ReplicaId, SessionItem)>,
        backlog: Arc<Backlog>,
    ) -> Self {
        let (open, tasks, conditions) = Default::default();
        Self { options, open, tasks, items, backlog, conditions, runtime: Handle::current() }
    }

    /// Returns the address of the session with an ID, or else the configured one.
    pub(crate) fn address(&self, id: ReplicaId) -> Option<String> {
        let open = self.open.get(&id).map(|session| session.address.borrow().clone());
        open.or_else(|| self.options.endpoints.get(id.index()).cloned())
    }

    /// Lets the session with an ID lead to its address in an epoch.
    pub(crate) fn follow(&mut self, id: ReplicaId, address: &str, epoch: u64) {
        if self.open.get(&id).is_none_or(|session| *session.address.borrow() != address) {
            // The merge ends together with the monitor.
            self.items.send((id, SessionItem::Expected(epoch))).ok();
            self.open(id, address.to_owned(), SessionStart::Later);
        }
    }

    /// Begins the session with an ID, or moves it to this address.
    pub(crate) fn open(&mut self, id: ReplicaId, address: String, start: SessionStart) {
        if let Some(session) = self.open.get(&id) {
            session.address.send_if_modified(|old| std::mem::replace(old, address) != *old);
            return;
        }
        let ((sender, requests), address) =
            (mpsc::unbounded_channel(), watch::Sender::new(address));
        let AttachOptions { credentials, read_only, name, .. } = self.options.clone();
        let resumes = start != SessionStart::First;
        let connection = MonitorConnection {
            id,
            address: address.subscribe(),
            credentials,
            hello: MonitorHello { format: messages::format(), name, read_only, resumes },
            requests,
            items: self.items.clone(),
            backlog: self.backlog.clone(),
            conditions: self.conditions.clone(),
            process: None,
            skips_state: start == SessionStart::BeforeWipe,
        };
        let _runtime = self.runtime.enter();
        self.tasks.spawn(connection.run());
        self.open.insert(id, OpenSession { requests: sender, address });
    }
}
