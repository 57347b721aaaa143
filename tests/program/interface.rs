//! Compares the names that programs rely on with `tests/released/interface.txt`. A line leaves this
//! list only with an upgrade step in the changelog.
//! `UPDATE_GOLDENFILES=1 cargo test --test program interface -- --ignored` adds the new ones.

use std::collections::BTreeSet;
use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::Command;

use epaxos_core::script::command::ScriptCommand;
use epaxos_observe::text::schema::EVENTS;
use serde_json::Value;

use crate::released::{output, released};
use crate::support::process_cluster::ProcessCluster;
use crate::support::processes::{Process, program_path};
use epaxos_testkit::ports::Ports;

/// Returns the path of each field in a sequence of JSON values, such as `total.sends`.
pub fn json_paths(text: &str) -> BTreeSet<String> {
    fn add(value: &Value, prefix: &str, paths: &mut BTreeSet<String>) {
        for (name, field) in value.as_object().into_iter().flatten() {
            paths.insert(format!("{prefix}{name}"));
            add(field, &format!("{prefix}{name}."), paths);
        }
        value.as_array().into_iter().flatten().for_each(|item| add(item, prefix, paths));
    }
    let mut paths = BTreeSet::new();
    for value in serde_json::Deserializer::from_str(text).into_iter() {
        add(&value.unwrap(), "", &mut paths);
    }
    paths
}

/// Returns the options and the subcommands that `--help` shows.
fn flags(command: &[&str]) -> Vec<String> {
    let help = output(&released(), &[command, &["--help"]].concat());
    let (mut lines, mut in_commands) = (Vec::new(), false);
    let line = |word: &str| [&["flag"], command, &[word]].concat().join(" ");
    for text in help.lines() {
        in_commands = text == "Commands:" || in_commands && !text.is_empty();
        let (indent, mut words) = (text.len() - text.trim_start().len(), text.split_whitespace());
        if in_commands && indent == 2 {
            let name = words.next().filter(|name| *name != "help");
            lines.extend(name.iter().flat_map(|name| flags(&[command, &[name]].concat())));
        } else if (2..=6).contains(&indent) {
            let flags = words.take_while(|word| word.starts_with('-') && word.len() > 1);
            lines.extend(flags.map(|flag| line(flag.trim_end_matches([',', '.']))));
        }
    }
    lines
}

/// Returns the methods of all services in a folder, and the fields of all messages.
fn rpcs(folder: &str) -> Vec<String> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join(folder).join("epaxos/v1");
    let files = fs::read_dir(folder).unwrap().map(|it| fs::read_to_string(it.unwrap().path()));
    let text: String = files.map(Result::unwrap).collect();
    let mut outer = "";
    let lines = text.lines().filter_map(|line| {
        if line.starts_with(['s', 'm', 'e']) {
            outer = line.split(' ').nth(1)?;
        }
        let member = line.strip_prefix("  ")?.trim().strip_suffix(';')?;
        (!member.starts_with("//")).then(|| format!("rpc {outer} {member}"))
    });
    lines.collect()
}

/// Returns the fields of the commands that print JSON, and the metrics of a replica.
fn outputs() -> Vec<String> {
    let (cluster, port) = (ProcessCluster::stopped(3), Ports::reserve(1));
    let (folder, address) = (cluster.folder.path(), port.endpoints().remove(0));
    let options = ["--metrics-listen", &address];
    let mut replica = Process::durable_with(0, &cluster.config, &cluster.data(), &options);
    replica.wait_for_line(" serves metrics at ");
    let (mut stream, mut page) = (TcpStream::connect(&address).unwrap(), String::new());
    stream.write_all(b"GET /metrics HTTP/1.0\r\n\r\n").unwrap();
    stream.read_to_string(&mut page).unwrap();
    let counters = replica.counters().to_string();
    replica.wait_for_end();

    let log = r#"[{"instance":"R0.0","seq":1,"deps":[-1],"command":{"get":"x"}}]"#;
    fs::write(folder.join("log"), log).unwrap();
    fs::write(folder.join("script"), "put x 1\nsettle\n").unwrap();
    output(folder, &["run", "script", "--metrics", "metrics", "--trace", "trace"]);
    let mut outputs = vec![("replica", counters)];
    outputs.push(("metrics", fs::read_to_string(folder.join("metrics")).unwrap()));
    for command in
        ["sim --seeds 0..1", "check trace", "order log", "data data", "bench --duration 300ms"]
    {
        let words: Vec<_> = command.split(' ').chain(["--json"]).collect();
        outputs.push((words[0], output(folder, &words)));
    }
    outputs.extend(client_outputs());
    let fields = outputs.into_iter().flat_map(|(name, text)| {
        json_paths(&text).into_iter().map(move |path| format!("json {name} {path}"))
    });
    let metrics = page.lines().filter_map(|line| line.strip_prefix("# TYPE "));
    fields.chain(metrics.map(|metric| format!("metric {metric}"))).collect()
}

/// Returns the JSON of the commands that need a running cluster.
fn client_outputs() -> [(&'static str, String); 3] {
    let cluster = ProcessCluster::start(3);
    cluster.command("propose put b").write_stdin([0xFF]).assert().success();
    let calls = ["txn put a 1 and get a and get b", "get a", "get b", "list"];
    let answer =
        |call: &str| cluster.answer(0, &call.split(' ').chain(["--json"]).collect::<Vec<_>>());
    let answers = calls.map(answer).concat();
    let json = |name| {
        (
            name,
            String::from_utf8(cluster.command(&format!("{name} --json")).output().unwrap().stdout)
                .unwrap(),
        )
    };
    [("propose", answers), json("status"), json("members")]
}

#[test]
fn the_messages_of_the_starters_are_a_part_of_the_api() {
    let all = rpcs("proto");
    let of_starters = rpcs("assets/starters/pb");
    assert!(of_starters.contains(&"rpc Envelope Commit commit = 7".to_owned()));
    for line in of_starters {
        assert!(all.contains(&line), "{line}");
    }
}

/// Returns whether a line names an option that works although the help omits it, as those of the screen in `grade`.
fn is_hidden_flag(line: &str) -> bool {
    let Some(words) = line.strip_prefix("flag ") else { return false };
    // An unknown option is an error even before --help.
    let output =
        Command::new(program_path()).args(words.split(' ')).arg("--help").output().unwrap();
    output.status.success()
        || String::from_utf8(output.stderr).unwrap().contains("a value is required for")
}

#[test]
#[ignore = "long"]
fn long_no_released_name_has_vanished() {
    let mut offered = BTreeSet::from_iter([flags(&[]), rpcs("proto"), outputs()].concat());
    // The list has the names that every build offers.
    assert_eq!(offered.remove("flag replica --otlp"), cfg!(feature = "otlp"));
    offered.extend(ScriptCommand::list().into_iter().map(|(name, _)| format!("script {name}")));
    let keys = output(&released(), &["--print-keys"]);
    let keys = keys.lines().filter(|line| !line.starts_with('#'));
    offered
        .extend(keys.filter_map(|line| Some(format!("key {}", line.split_whitespace().nth(2)?))));
    for schema in EVENTS {
        offered
            .extend(schema.fields().map(|field| format!("trace {} {}", schema.event, field.name)));
    }

    let file = released().join("interface.txt");
    let listed: BTreeSet<_> =
        fs::read_to_string(&file).unwrap().lines().map(str::to_owned).collect();
    let vanished: Vec<_> =
        listed.difference(&offered).filter(|line| !is_hidden_flag(line)).collect();
    assert!(vanished.is_empty(), "these names no longer work: {vanished:#?}");
    if std::env::var_os("UPDATE_GOLDENFILES").is_some() {
        let lines = listed.union(&offered).flat_map(|line| [line, "\n"]);
        return fs::write(file, lines.collect::<String>()).unwrap();
    }
    let new: Vec<_> = offered.difference(&listed).collect();
    assert!(new.is_empty(), "UPDATE_GOLDENFILES=1 adds these names to the list: {new:#?}");
}
