//! Random runs vary every number at which a replica changes what it does.

use std::collections::{BTreeMap, BTreeSet};

use epaxos_core::sim::plan::{DiskModel, Plan};
use epaxos_protocol::state::retention::Retention;
use epaxos_protocol::util::thresholds::Threshold;

use crate::sources::{code, sources};

/// The numeric constants of the protocol that random runs do not vary, by the reason.
const FIXED: &[(&str, &[&str])] = &[
    ("it limits untrusted input", &["ENDPOINT_MAX"]),
    ("it only spaces the numbers of anonymous requests", &["NUMBERS_PER_SLOT"]),
    (
        "it bounds a type",
        &["REPLICAS_MAX", "CLUSTER_SIZES", "ROUND_MAX", "SEQ_MAX", "OFFSET", "PRIME"],
    ),
    (
        "it limits what a file may contain, far beyond any run",
        &["COUNT_MAX", "UNUSED_SLOTS_MAX", "DURATION_MAX", "REPETITIONS_MAX"],
    ),
    ("it only lets inputs wait, and runs delay them at random", &["WAITING_MAX", "ENTRIES_MAX"]),
    (
        "it changes only what an observer sees",
        &["CONFLICTS_SHOWN", "NEIGHBOURS", "BINARY_SHOWN", "MARKS_MAX"],
    ),
    (
        "it estimates memory for the quota, and changes no step",
        &["SHORT_BYTES", "WRITE_BYTES", "RESULT_BYTES", "CLIENT_BYTES", "RANGE_BYTES"],
    ),
    (
        "it is the unit of a threshold in bytes",
        &[
            "INSTANCE_BYTES",
            "ITEM_BYTES",
            "RECENT_WRITE_BYTES",
            "RECORDED_WRITE_BYTES",
            "CLIENT_NUMBERS_BYTES",
            "COMMAND_BYTES",
        ],
    ),
    (
        "it is a time, and runs let clocks jump and timers fire at any moment",
        &[
            "UNMEASURED",
            "ROUND_TRIP_MAX",
            "FRESH",
            "PROBE_INTERVAL",
            "POSTPONED_MAX",
            "ASK_AFTER",
            "TRIES_PER_DELAY",
        ],
    ),
    (
        "it changes the layout in memory, and no result",
        &["EXTENSION_MAX", "SPARE_MAX", "KEYS_PER_TABLE"],
    ),
    ("it belongs to an option, which runs vary", &["HOLD_AFTER_MAX"]),
    (
        "it limits a request or an answer, and changes nothing in the store",
        &["TRANSACTION_PARTS_MAX", "PAGE_KEYS_MAX", "ANSWER_BYTES_MAX", "KEPT_READ_BYTES_MAX"],
    ),
    (
        "it limits watches, which change no step",
        &["WATCHES_MAX", "BACKLOG_MAX", "BACKLOGS_MAX", "CHANGE_WEIGHT"],
    ),
    (
        "it limits pinned lists, which change no step",
        &["LISTS_MAX", "PRESERVED_BYTES_MAX", "ENTRY_BYTES"],
    ),
    ("it divides a backup, which changes no step; a property test varies it", &["PART_BYTES"]),
    (
        "it only divides requests among instances, and runs group them at random",
        &["RECENT_ROUNDS", "ROUND_MIN", "PARTS_MAX", "PARTS_WHILE_HOLDING_MAX"],
    ),
    (
        "it chooses between searches for the same order, which an oracle compares",
        &["KEPT_MIN", "FLOOR_AFTER", "VISITS_MAX", "STALE_MAX", "UNINDEXED_LIMIT_MIN"],
    ),
];

fn plans() -> impl Iterator<Item = Plan> {
    (0..1000).map(|seed| Plan::from_seed(seed, None))
}

/// Returns the fields of a retention, by name.
fn fields(retention: Retention) -> BTreeMap<String, u64> {
    serde_json::from_value(serde_json::to_value(retention).unwrap()).unwrap()
}

/// Returns the name of the constant that a line defines, if it is a number, and no default of a
/// threshold.
fn numeric_constant(line: &str) -> Option<&str> {
    let (name, rest) = line.split_once("const ")?.1.split_once(": ")?;
    let (kind, value) = rest.split_once(" =")?;
    let numbers = ["u8", "u16", "u32", "u64", "usize", "i32", "i64", "f32", "f64", "Duration"];
    let is_number = numbers.iter().any(|number| kind.contains(number));
    (is_number && !value.contains(".default_value()")).then_some(name)
}

#[test]
fn every_constant_of_the_protocol_is_varied_or_has_a_reason() {
    let varied = fields(Retention::default());
    let mut fixed = BTreeSet::new();
    for (path, text) in sources("crates/protocol/src") {
        let is_test = path.ends_with("tests.rs") || path.iter().any(|part| part == "tests");
        let constants = code(&text).filter_map(|(_, line)| numeric_constant(line));
        let is_retention = |name: &str| {
            path.ends_with("retention.rs") && varied.contains_key(&name.to_lowercase())
        };
        fixed.extend(constants.filter(|name| !is_test && !is_retention(name)).map(str::to_owned));
    }
    let listed: BTreeSet<_> =
        FIXED.iter().flat_map(|(_, names)| names.iter().map(|name| (*name).to_owned())).collect();
    let different: Vec<_> = fixed.symmetric_difference(&listed).collect();
    assert!(different.is_empty(), "make {different:?} a `Threshold`, or correct the list `FIXED`");
}

#[test]
fn every_threshold_is_often_low_and_often_the_default() {
    for threshold in Threshold::ALL {
        let default = threshold.default_value();
        let values: Vec<_> =
            plans().map(|plan| plan.config.options.thresholds[threshold]).collect();
        let low = default.div_ceil(2);
        assert!(values.iter().filter(|value| **value <= low).count() > 200, "{threshold}");
        assert!(values.iter().filter(|value| **value == default).count() > 200, "{threshold}");
    }
}

#[test]
fn every_limit_of_the_log_is_often_low_and_often_the_default() {
    let drawn: Vec<_> = plans().map(|plan| fields(plan.config.options.retention)).collect();
    for (name, default) in fields(Retention::default()) {
        assert!(drawn.iter().filter(|it| it[&name] <= 12).count() > 100, "{name}");
        assert!(drawn.iter().filter(|it| it[&name] == default).count() > 200, "{name}");
    }
}

#[test]
fn runs_have_disks_rounds_and_unwatched_replicas() {
    let count = |has: fn(&Plan) -> bool| plans().filter(has).count();
    assert!((200..300).contains(&count(|plan| plan.disks == DiskModel::Late)));
    assert!((450..550).contains(&count(|plan| !plan.rounds.is_empty())));
    assert!((15..45).contains(&count(|plan| plan.rounds.len() >= 3)));
    assert!((80..150).contains(&count(|plan| !plan.unwatched.is_empty())));
}
