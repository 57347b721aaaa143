//! The counters as comma-separated values: one row per counter, one column per replica, and a
//! total.
//!
//! The names match the metrics file, with a dot for each nested object.

use std::fmt::Write;

use serde_json::Value;

use epaxos_observe::metrics::counters::Counters;
use epaxos_observe::view::View;

/// Exports the counters. They cover the whole run, including entries that the log no longer keeps.
/// The last rows give the size of the log and the number of those entries. An unknown counter has
/// empty cells.
pub(crate) fn text(view: &View) -> String {
    let total = rows(&view.total().to_json());
    let replicas: Vec<_> =
        view.replicas.iter().map(|replica| rows(&replica.counters.to_json())).collect();
    let names = view.ids().map(|id| id.to_string());
    let names: Vec<_> = names.collect();
    let mut text = format!("counter,{},total\n", names.join(","));
    let none = vec![String::new(); names.len()];
    for (index, (name, sum)) in total.iter().enumerate() {
        if view.config.external && !name.split('.').next().is_some_and(Counters::is_inferable) {
            line(&mut text, name, &none, "");
            continue;
        }
        let own: Vec<_> = replicas.iter().map(|rows| rows[index].1.to_string()).collect();
        line(&mut text, name, &own, &sum.to_string());
    }
    let steps: Vec<_> = view.replicas.iter().map(|replica| replica.steps.to_string()).collect();
    line(&mut text, "log.entries", &steps, &view.log.len().to_string());
    // The cluster has one log, so the number of entries that it no longer keeps exists only as a
    // total.
    line(&mut text, "log.entries_no_longer_kept", &none, &view.log.truncated().to_string());
    text
}

fn line(text: &mut String, name: &str, replicas: &[String], total: &str) {
    writeln!(text, "{name},{},{total}", replicas.join(",")).expect("strings take any text");
}

/// Returns the numbers of an object with their names, including those of nested objects.
fn rows(counters: &Value) -> Vec<(String, u64)> {
    let mut rows = Vec::new();
    collect("", counters, &mut rows);
    rows
}

fn collect(name: &str, value: &Value, rows: &mut Vec<(String, u64)>) {
    match value {
        Value::Object(fields) => {
            for (field, value) in fields {
                let name = if name.is_empty() { field.clone() } else { format!("{name}.{field}") };
                collect(&name, value, rows);
            }
        }
        value => rows.push((name.to_owned(), value.as_u64().expect("counters are whole numbers"))),
    }
}
