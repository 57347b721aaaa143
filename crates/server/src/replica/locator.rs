//! Looks for members that do not answer at the endpoints in their epoch.
//!
//! The operator may have started them elsewhere. The configuration of this replica then has the address, or a change
//! that is not decided yet. But the configuration may as well be outdated, and name a stranger. So no link goes there
//! before the process has shown that it is the member.
//!
//! A replica asks at the address in the configuration of its own process. While it is sealed, it also asks at the one
//! that the change wants, and at the one from which the member calls. The process there must have the member's
//! incarnation, and this cluster's ID (`Roster`) or none yet. The address counts until the next start, or until an
//! epoch lists another one.
//!
//! A stale configuration may also lead to the data directory that a move has left behind, which would start the epoch a
//! second time. Unless a change wants its address, the process must therefore have started the present epoch. A replica
//! skips this check if it has moved itself: it listens at its configured address, and its host lacks the one in the
//! epoch. Its configuration is then newer than the epoch. A replica with `--listen` does not know whether it has moved,
//! so it always checks.

use std::time::Duration;

use futures::FutureExt;
use futures::future::RemoteHandle;
use tokio::time::sleep;

use crate::net::client::members::describe;
use crate::net::peers::handshake::history::Roster;
use crate::security::credentials::Credentials;
use crate::world;
use epaxos_protocol::terms::epoch::Member;
use epaxos_protocol::terms::id::{REPLICAS_MAX, ReplicaId};

/// A member as an epoch lists it, and the address at which it has answered.
type Found = (Member, String);

/// The searches of one replica, and their results.
#[derive(Debug, Default)]
pub(super) struct Locator {
    found: [Option<Found>; REPLICAS_MAX],
    searches: [Option<RemoteHandle<Option<Found>>>; REPLICAS_MAX],
}

impl Locator {
    /// Returns where a member has answered last. That counts until an epoch lists it otherwise.
    pub(crate) fn address_of(&self, id: ReplicaId, member: &Member) -> Option<&String> {
        self.found[id.index()].as_ref().filter(|(listed, _)| listed == member).map(|(_, at)| at)
    }

    /// Takes the result of a search that has ended. Returns the address if it has found its member.
    pub(crate) fn poll(&mut self, id: ReplicaId) -> Option<&String> {
        let result = self.searches[id.index()].as_mut()?.now_or_never()?;
        self.searches[id.index()] = None;
        Some(&self.found[id.index()].insert(result?).1)
    }

    /// Asks at these addresses for a member of the cluster with this roster, unless a search for its ID runs.
    /// Each address comes with the epoch that the process there must have started.
    pub(crate) fn search(
        &mut self,
        (id, member): (ReplicaId, Member),
        addresses: Vec<(String, u64)>,
        roster: Roster,
        credentials: Option<Credentials>,
    ) {
        if addresses.is_empty() || self.searches[id.index()].is_some() {
            return;
        }
        let search = async move {
            for (address, epoch) in addresses {
                if let Ok(it) = describe(&address, id, credentials.as_ref(), PAUSE).await
                    && it.membership.incarnation == member.incarnation
                    && it.membership.number() >= epoch
                    && (it.is_joining() || it.founders.overlaps(&roster))
                {
                    return Some((member, address));
                }
            }
            sleep(PAUSE).await;
            None
        };
        let (task, result) = search.remote_handle();
        world::spawn(task);
        self.searches[id.index()] = Some(result);
    }
}

/// The time for an answer, and between two searches.
const PAUSE: Duration = Duration::from_secs(1);
