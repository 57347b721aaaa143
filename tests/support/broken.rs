//! Processes whose replicas follow incorrect rules. The program has only the correct ones, so the
//! test program starts itself: each ignored test below is the main function of such a process.

#![allow(dead_code, reason = "each binary uses a part")]

use std::env;
use std::io;
use std::path::Path;
use std::process::{self, Command, Stdio};

use epaxos_files::config::Config;
use epaxos_protocol::rules::Rules;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::ClusterOptions;
use epaxos_server::replica::standalone::Standalone;
use epaxos_tui::cli;
use epaxos_tui::tools::simulate::SimulationSearch;

use epaxos_testkit::mutations;

/// The environment variable with the name of the mutation. Without it, the processes end at once.
const MUTATION: &str = "EPAXOS_TEST_MUTATION";

fn mutation() -> Option<&'static Rules> {
    env::var(MUTATION).ok().map(|name| mutations::named(&name))
}

/// Returns a command that does the same as `epaxos-tui sim --replicas 5 --seed SEED`, or the same
/// with `--json`. Its exit status, standard output and standard error are those of the program.
pub fn sim(mutation: &Rules, seed: u64, json: bool, output: impl Into<Stdio>) -> Command {
    let mut command = Command::new(env::current_exe().unwrap());
    command.args(["--exact", "broken::sim_process", "--ignored", "--nocapture"]);
    command.env(MUTATION, mutation.name).env("SEED", seed.to_string());
    command.env("JSON", json.to_string());
    // The test harness prints lines of its own. So the process receives its real standard output in
    // place of its standard input.
    command.stdin(output).stdout(Stdio::null());
    command
}

#[test]
#[ignore = "the process that `sim` starts"]
fn sim_process() {
    let Some(rules) = mutation() else { return };
    rustix::stdio::dup2_stdout(io::stdin()).unwrap();
    let [seed, json] = ["SEED", "JSON"].map(|name| env::var(name).unwrap());
    let seed = seed.parse().unwrap();
    let search = SimulationSearch { rules, ..SimulationSearch::new(seed..seed + 1, Some(5)) };
    let status = cli::exit_status(cli::simulate::run(&search, json == "true"));
    process::exit(status.into());
}

/// Returns the shell command that does the same as `epaxos-tui replica --id {id} --config
/// {config}`.
pub fn replica(mutation: &Rules) -> String {
    let program = env::current_exe().unwrap();
    let (name, program) = (mutation.name, program.display());
    format!(
        "{MUTATION}={name} ID={{id}} CONFIG={{config}} exec '{program}' \
         --exact broken::replica_process --ignored --nocapture"
    )
}

#[test]
#[ignore = "the process that `replica` starts"]
fn replica_process() {
    let Some(rules) = mutation() else { return };
    let config = Config::read(Path::new(&env::var("CONFIG").unwrap())).unwrap();
    let id = ReplicaId(env::var("ID").unwrap().parse().unwrap());
    let endpoints = Some(config.addresses());
    let options =
        ClusterOptions { rules, endpoints, ..ClusterOptions::embedded(config.endpoints.len()) };
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let _replica = Standalone::start(&options, id, None, runtime.handle()).unwrap();
    // Until the caller ends the process.
    runtime.block_on(std::future::pending::<()>());
}
