//! Finds the members of a cluster in other processes.

use std::time::Duration;

use crate::client::Survey;
use crate::live::remote::{AttachError, AttachOptions};
use crate::net::client::members::MemberState;
use epaxos_protocol::terms::id::{REPLICAS_MAX, ReplicaId};
use epaxos_protocol::terms::quorum::ReplicaSet;

/// The members at the time of attaching.
pub(super) struct FoundMembers {
    /// Where the monitor reaches them.
    pub addresses: Vec<String>,
    /// The replicas whose configuration need not match the cluster.
    pub changed: ReplicaSet,
    /// The best informed answer.
    pub latest: Option<MemberState>,
}

impl FoundMembers {
    /// Asks the configured replicas. Without news from them, the configuration counts.
    pub(crate) async fn find(options: &AttachOptions) -> Result<Self, AttachError> {
        let AttachOptions { endpoints, credentials, .. } = options;
        let survey = Survey::take(&[endpoints], credentials.as_ref(), SURVEY_TIMEOUT).await;
        let latest = survey.latest().cloned();
        if let Some((addresses, known)) = survey.addresses().zip(latest.as_ref()) {
            let used = survey.answers.iter().filter(|it| addresses.contains(&it.address));
            let mut working =
                used.filter_map(|it| it.state.as_ref().ok()).filter(|it| it.trouble.is_none());
            return match working
                .find(|it| it.founders.is_foreign_to(&known.founders, 0) && !it.is_joining())
            {
                Some(foreign) => {
                    Err(AttachError::Cluster { id: foreign.replica, other: known.replica })
                }
                None => Ok(Self { addresses, changed: ReplicaSet::all(REPLICAS_MAX), latest }),
            };
        }
        let changed: ReplicaSet =
            ReplicaId::all(REPLICAS_MAX).filter(|id| survey.newcomer(*id).is_some()).collect();
        let mut addresses = endpoints.clone();
        // The configuration may be the one to which the cluster is about to grow.
        if let Some(size) = latest.as_ref().map(|it| it.endpoints.len())
            && changed.iter().any(|id| id.index() >= size)
        {
            addresses.truncate(size);
        }
        Ok(Self { addresses, changed, latest })
    }
}

/// How long a replica may take to name its members.
const SURVEY_TIMEOUT: Duration = Duration::from_secs(2);
