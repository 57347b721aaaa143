//! The arguments of `propose`.

use std::ffi::OsString;
use std::num::NonZero;
use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand};

use crate::cli::arguments::first_replicas::FirstReplicas;
use crate::cli::arguments::tls::TlsArguments;
use epaxos_protocol::terms::command::RequestId;

/// The arguments of `propose`. Each option may stand before or after the operation.
#[derive(Debug, Args)]
#[command(mut_args(|option| option.global(true)))]
pub(crate) struct ProposeArguments {
    /// Read the addresses of the replicas from FILE
    #[arg(long, value_name = "FILE", default_value = "config.json")]
    pub config: PathBuf,
    /// The part of the configuration that the cluster uses.
    #[command(flatten)]
    pub first: FirstReplicas,
    /// Send the operation only to this replica, such as R1 or 1 [default: R0, then the others]
    #[arg(long, value_name = "ID", value_parser = parse_replica, conflicts_with = "round_robin")]
    pub at: Option<u8>,
    /// Send the operation to each replica in turn
    #[arg(long)]
    pub round_robin: bool,
    /// Send the operation COUNT times
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..))]
    pub count: u32,
    /// Wait at most TIME for each answer
    #[arg(long, value_name = "TIME", default_value = "10s", value_parser = parse_timeout)]
    pub timeout: Duration,
    /// Name the request, so that a retry has no further effect [default: a new name]
    #[arg(long = "as", value_name = "CLIENT#N", value_parser = parse_request)]
    pub request: Option<RequestId>,
    /// Print one JSON object per answer, or per key of a list
    #[arg(long)]
    pub json: bool,
    /// The credentials of the client.
    #[command(flatten)]
    pub tls: TlsArguments,
    /// The operation.
    #[command(subcommand)]
    pub operation: OperationArguments,
}

/// An operation on the key-value store.
#[derive(Debug, Subcommand)]
pub(crate) enum OperationArguments {
    /// Set a key to a value
    Put {
        /// Key
        key: String,
        /// Value; write -- before one that looks like an option [default: the bytes of standard input]
        #[arg(allow_negative_numbers = true)]
        value: Option<OsString>,
    },
    /// Read a key
    Get {
        /// Key
        key: String,
        /// Print only the bytes of the value, without a line break
        #[arg(long)]
        raw: bool,
    },
    /// Delete a key
    Del {
        /// Key
        key: String,
    },
    /// Change a key only if it has the expected value (compare-and-swap)
    #[command(override_usage = SWAP_USAGE)]
    Cas(SwapArguments),
    /// Compare keys, and execute one of two lists of operations at once
    #[command(after_help = TRANSACTION_HELP)]
    Txn {
        /// Words of the transaction
        #[arg(required = true, allow_negative_numbers = true)]
        words: Vec<OsString>,
    },
    /// Print the keys with a prefix and their values, in key order and at one moment
    List {
        /// Beginning of the keys [default: all keys]
        prefix: Option<String>,
        /// Print only the keys above KEY
        #[arg(long, value_name = "KEY")]
        after: Option<String>,
        /// Print at most N keys
        #[arg(long, value_name = "N")]
        limit: Option<NonZero<usize>>,
    },
    /// Print the keys with a prefix, and then each change, until Ctrl-C
    Watch {
        /// Beginning of the keys [default: all keys]
        prefix: Option<String>,
    },
}

/// The arguments of `propose cas`.
#[derive(Debug, Args)]
pub(crate) struct SwapArguments {
    /// Expect that the key has no value
    #[arg(long, conflicts_with = "delete")]
    pub absent: bool,
    /// Delete the key if it has the expected value
    #[arg(long)]
    pub delete: bool,
    /// Key
    pub key: String,
    /// Expected value and new value; only one of them with --absent or --delete
    #[arg(value_name = "VALUE", required = true, allow_negative_numbers = true)]
    pub values: Vec<OsString>,
}

fn parse_replica(text: &str) -> Result<u8, &'static str> {
    let number = text.strip_prefix(['R', 'r']).unwrap_or(text);
    number.parse().map_err(|_| "expected a replica, such as R1 or 1")
}

/// Parses the time limit of a call.
pub(crate) fn parse_timeout(text: &str) -> Result<Duration, String> {
    let time = humantime::parse_duration(text).map_err(|error| error.to_string())?;
    let is_valid = (Duration::from_millis(1)..=Duration::from_hours(24)).contains(&time);
    is_valid.then_some(time).ok_or_else(|| "expected a time from 1ms to 24h".to_owned())
}

fn parse_request(text: &str) -> Result<RequestId, &'static str> {
    let parts = text.rsplit_once('#').filter(|(name, _)| !name.is_empty());
    let request =
        parts.and_then(|(name, number)| Some(RequestId::named(name, number.parse().ok()?)));
    request.ok_or("expected the name of a client and a number, such as ann#7")
}

const SWAP_USAGE: &str = "\
epaxos-tui propose cas [OPTIONS] KEY EXPECTED NEW
       epaxos-tui propose cas [OPTIONS] --absent KEY NEW
       epaxos-tui propose cas [OPTIONS] --delete KEY EXPECTED";

const TRANSACTION_HELP: &str = "\
A transaction is OPERATIONS, or: if CONDITIONS [then OPERATIONS] [else OPERATIONS]
A condition is KEY = VALUE, KEY != VALUE, KEY absent or KEY exists. An operation is put KEY VALUE,
get KEY or del KEY. The word 'and' separates conditions, and operations.

Examples:
  epaxos-tui propose txn get a and get b
  epaxos-tui propose txn if a = 10 and b = 0 then put a 7 and put b 3 else get a and get b";

/// The end of the help text.
pub(crate) const EXAMPLES: &str = "\
Examples:
  epaxos-tui propose --config config.json --at 2 put x 1
  epaxos-tui propose --config config.json --round-robin --count 10 get x
  epaxos-tui propose put logo < logo.png
  epaxos-tui propose get logo --raw > copy.png
  epaxos-tui propose cas --absent lock ann
  epaxos-tui propose list jobs/ --json
  epaxos-tui propose watch jobs/

Exit status: 0 for success, 1 for a failure or if get finds no value, 2 for a wrong command line,
3 if a comparison of cas or txn fails.";
