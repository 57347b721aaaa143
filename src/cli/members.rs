//! `epaxos-tui members`: lists the members of a running cluster, and changes them.

use std::io::Write;
use std::path::Path;

use anyhow::anyhow;
use serde_json::json;

use crate::cli::arguments::members::{ChangeArguments, MembersArguments};
use crate::cli::cluster_options::read_config;
use crate::cli::output::{print, table};
use crate::cli::resources;
use epaxos_files::streams;
use epaxos_protocol::terms::command::shown;
use epaxos_protocol::terms::epoch::Incarnation;
use epaxos_protocol::terms::id::{REPLICAS_MAX, ReplicaId};
use epaxos_server::client::Survey;
use epaxos_server::client::members::{Change, Goal, silence, state};
use epaxos_server::net::client::members::ANSWER_TIMEOUT;

/// Carries out the change in the arguments, if any, and prints the members.
pub(crate) fn run(arguments: &MembersArguments) -> anyhow::Result<()> {
    let MembersArguments { config, first, timeout, .. } = arguments;
    let credentials = arguments.tls.credentials()?;
    let read = |file: &Path, replicas| read_config(file, replicas).map(|it| it.addresses());
    let configured = || read(config.as_deref().unwrap_or("config.json".as_ref()), first.replicas);
    let (goal, known) = match &arguments.change {
        None => (None, configured()?),
        Some(ChangeArguments::Replace { id }) => (Some(Goal::Replace(*id)), configured()?),
        Some(ChangeArguments::Apply { file }) => {
            let known =
                config.iter().find(|it| *it != file).map(|it| read(it, None)).transpose()?;
            (Some(Goal::Apply(read(file, first.replicas)?)), known.unwrap_or_default())
        }
    };
    let (credentials, limit) = (credentials.as_ref(), ANSWER_TIMEOUT.min(*timeout));
    let runtime = resources::runtime_here(resources::client_files(2 * REPLICAS_MAX))?;
    let say =
        |line: &str| drop(writeln!(streams::stderr(), "{}", line.replace(shown::is_control, " ")));
    let survey = match goal {
        Some(goal) => runtime.block_on(Change::new(goal, credentials, &say).run(&known, *timeout)),
        None => Ok(runtime.block_on(Survey::take(&[&known], credentials, limit))),
    };
    // A name lookup may outlast the time limit.
    runtime.shutdown_background();
    Ok(print(&listing(&survey.map_err(anyhow::Error::msg)?, arguments.json)?)?)
}

/// Returns a line for each member.
fn listing(survey: &Survey, is_json: bool) -> anyhow::Result<String> {
    let latest = survey.latest().ok_or_else(|| anyhow!(silence(survey)))?;
    let (epoch, mut objects, mut rows) = (latest.epoch(), Vec::new(), Vec::new());
    for (id, member) in ReplicaId::all(REPLICAS_MAX).zip(latest.members()) {
        let (state, reason) = state(survey, id);
        let joined = Some(member.incarnation).filter(|it| *it != Incarnation::FOUNDER);
        let object = json!({
            "epoch": epoch,
            "replica": id.to_string(),
            "address": member.endpoint,
            "incarnation": joined,
            "state": state,
            "reason": reason,
        });
        objects.push(format!("{object}\n"));
        let name = joined.map_or("initial".to_owned(), |it| format!("{:.4}", it.to_string()));
        rows.push([
            id.to_string(),
            member.endpoint,
            name,
            state.to_owned(),
            reason.unwrap_or_default(),
        ]);
    }
    let table = table(["replica", "address", "incarnation", "state", "reason"], rows);
    Ok(if is_json { objects.concat() } else { format!("epoch {epoch}\n{table}") })
}
