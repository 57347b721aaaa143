//! `epaxos-tui propose`: sends an operation to a running cluster.

mod answer;
mod list;
mod session;
mod watch;

use std::ffi::OsString;
use std::io::{self, IsTerminal, Read, Write};
use std::num::NonZero;
use std::os::unix::ffi::OsStrExt;

use anyhow::Context;

use self::answer::Form;
use self::list::List;
use self::session::Session;
use crate::cli::arguments::propose::{OperationArguments, ProposeArguments, SwapArguments};
use crate::cli::cluster_options::{check_listed, read_config};
use crate::cli::error::{UsageError, conflict};
use crate::cli::resources;
use epaxos_files::streams;
use epaxos_observe::text::count::size;
use epaxos_protocol::terms::command::{Key, Listing, Operation, Transaction, Value};
use epaxos_server::client::members::silence;
use epaxos_server::client::{Survey, find_members};
use epaxos_server::net::formats::limits::VALUE_MAX;

/// Sends an operation as often as the arguments say, and prints each answer.
pub(crate) fn run(arguments: &ProposeArguments) -> anyhow::Result<()> {
    let form = form(arguments)?;
    let credentials = arguments.tls.credentials()?;
    let config = read_config(&arguments.config, arguments.first.replicas)?;
    // The parser sees no conflict between options on both sides of the operation.
    anyhow::ensure!(
        arguments.at.is_none() || !arguments.round_robin,
        conflict("--at", "--round-robin")
    );
    let operation = operation(&arguments.operation)?;
    let mut endpoints = config.addresses();
    let runtime = resources::runtime_here(resources::client_files(endpoints.len()))?;
    let result = runtime.block_on(async {
        let unlisted = |list: &[String]| arguments.at.filter(|id| usize::from(*id) >= list.len());
        if let Some(id) = unlisted(&endpoints) {
            let survey =
                Survey::take_patiently(&endpoints, credentials.as_ref(), arguments.timeout).await;
            anyhow::ensure!(!survey.is_silent(), "cannot find R{id}: {}", silence(&survey));
            endpoints = survey.addresses().unwrap_or(endpoints);
        } else if arguments.round_robin {
            (endpoints, _) = find_members(&endpoints, credentials.as_ref()).await;
        }
        unlisted(&endpoints).map_or(Ok(()), |id| check_listed(&config, id))?;
        if let OperationArguments::Watch { .. } = arguments.operation {
            return watch::run(arguments, operation.key(), &endpoints, credentials.as_ref(), form)
                .await;
        }
        let mut session = Session::new(arguments, &endpoints, credentials.as_ref())?;
        for _ in 0..arguments.count {
            if let (Operation::List(first), OperationArguments::List { limit, .. }) =
                (&operation, &arguments.operation)
            {
                let limit = limit.map_or(usize::MAX, NonZero::get);
                let credentials = credentials.as_ref();
                let list = List { first, limit, form, credentials, timeout: arguments.timeout };
                list.print(&mut session).await?;
            } else {
                session.propose(operation.clone()).await?.report(form)?;
            }
        }
        Ok(())
    });
    // A name lookup may outlast the time limit.
    runtime.shutdown_background();
    result
}

fn form(arguments: &ProposeArguments) -> Result<Form, UsageError> {
    match (&arguments.operation, arguments.json) {
        (OperationArguments::Get { raw: true, .. }, true) => Err(conflict("--raw", "--json")),
        (OperationArguments::Get { raw: true, .. }, false) => Ok(Form::Raw),
        (_, true) => Ok(Form::Json),
        (OperationArguments::Put { value: None, .. }, false) => Ok(Form::Length),
        (_, false) => Ok(Form::Text),
    }
}

/// Returns the operation that the arguments describe. For a list or a watch, it asks for the first page.
fn operation(arguments: &OperationArguments) -> anyhow::Result<Operation> {
    Ok(match arguments {
        OperationArguments::Put { key, value: None } => Operation::Put(key.into(), read_input()?),
        OperationArguments::Put { key, value: Some(value) } => {
            // Elsewhere, this word means standard input. The parser does not tell whether -- came first.
            let is_unclear = value == "-" && !std::env::args_os().any(|word| word == "--");
            let advice = "to read standard input, omit the value; to store '-', write -- before it";
            anyhow::ensure!(!is_unclear, UsageError(advice.to_owned()));
            Operation::Put(key.into(), bytes(value))
        }
        OperationArguments::Get { key, .. } => Operation::get(key),
        OperationArguments::Del { key } => Operation::delete(key),
        OperationArguments::Cas(arguments) => swap(arguments)?.into(),
        OperationArguments::Txn { words } => {
            let words = words.iter().map(|word| word.as_bytes());
            let words: Vec<_> = [&b"txn"[..]].into_iter().chain(words).collect();
            Operation::from_words(&words).map_err(|error| {
                UsageError(format!("invalid transaction: {error}; see 'propose txn --help'"))
            })?
        }
        OperationArguments::List { prefix, after, .. } => {
            let all = Listing::of(prefix.as_deref().unwrap_or_default());
            Listing { after: after.as_ref().map(Key::from), ..all }.into()
        }
        OperationArguments::Watch { prefix } => {
            Listing::of(prefix.as_deref().unwrap_or_default()).into()
        }
    })
}

fn swap(arguments: &SwapArguments) -> Result<Transaction, UsageError> {
    let SwapArguments { absent, delete, key, values } = arguments;
    let (expected, new) = match (absent, delete, &values[..]) {
        (false, false, [expected, new]) => (Some(expected), Some(new)),
        (true, false, [new]) => (None, Some(new)),
        (false, true, [expected]) => (Some(expected), None),
        _ => {
            let forms = "cas KEY EXPECTED NEW, cas --absent KEY NEW, or cas --delete KEY EXPECTED";
            return Err(UsageError(format!("wrong number of values; write {forms}")));
        }
    };
    Ok(Transaction::swap(key.into(), expected.map(bytes), new.map(bytes)))
}

fn bytes(word: &OsString) -> Value {
    word.as_bytes().into()
}

/// Reads a value from standard input. Stops at the first byte beyond the limit.
fn read_input() -> anyhow::Result<Value> {
    if io::stdin().is_terminal() {
        writeln!(streams::stderr(), "epaxos-tui: type the value, and end it with Ctrl-D").ok();
    }
    let mut value = Vec::new();
    let mut input = streams::stdin().take(VALUE_MAX as u64 + 1);
    input.read_to_end(&mut value).context("cannot read the value from standard input")?;
    anyhow::ensure!(
        value.len() <= VALUE_MAX,
        "standard input has more than {}, the limit of a value",
        size(VALUE_MAX as u64)
    );
    // A variable of the shell may be unset, or the program before a pipe may have failed.
    let advice = "the value is missing, and standard input is empty; write an empty value as \"\"";
    anyhow::ensure!(!value.is_empty(), UsageError(advice.to_owned()));
    Ok(value.into())
}
