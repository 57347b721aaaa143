//! Asks all members of a cluster whether they serve.

use std::time::Duration;

use futures::future::join_all;

use crate::client::discovery::Survey;
use crate::net::client::{CallError, in_time};
use crate::net::service::diagnostics::{Diagnosis, diagnose};
use crate::net::service::health::Health;
use crate::security::credentials::Credentials;
use epaxos_protocol::terms::id::ReplicaId;

/// What the replica at an address says about itself, or why it has not answered.
pub(crate) type MemberStatus = (String, Result<Diagnosis, CallError>);

/// Returns the status of each present member, R0 first. Each call gets the time `limit`.
pub async fn ask_members(
    configured: &[String],
    credentials: Option<&Credentials>,
    limit: Duration,
) -> Vec<MemberStatus> {
    let ask = |(index, address): (usize, String)| async move {
        let call = diagnose(&address, ReplicaId::from_index(index), credentials);
        let answer = in_time(limit, call).await;
        (address, answer)
    };
    let ask_all = |addresses: Vec<String>| join_all(addresses.into_iter().enumerate().map(ask));
    let lists = [configured];
    let survey = Survey::take(&lists, credentials, limit);
    let (mut answers, survey) = tokio::join!(ask_all(configured.to_vec()), survey);
    if let Some(members) = survey.addresses().filter(|members| members != configured) {
        answers = ask_all(members).await;
    }
    for (address, answer) in &mut answers {
        if let Ok(Diagnosis { health: health @ Health::Ready, .. }) = answer
            && survey.is_foreign(address)
        {
            *health = Health::Unready("it has the data of another cluster".into());
        }
    }
    answers
}
