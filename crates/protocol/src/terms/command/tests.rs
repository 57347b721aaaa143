use proptest::collection::vec;
use proptest::prelude::*;

use super::*;
use crate::store::kv::Store;

fn operation(line: &str) -> Operation {
    Operation::from_words(&line.split(' ').collect::<Vec<_>>()).unwrap()
}

/// Returns the outcome of each operation, in one store.
fn outcomes<const N: usize>(lines: [&str; N]) -> [String; N] {
    let mut store = Store::default();
    lines.map(|line| store.apply(&operation(line)).to_string())
}

#[test]
fn operations_interfere_if_they_share_a_key_and_one_writes() {
    let put = Operation::put("x", "1");
    assert!(put.interferes_with(&Operation::put("x", "2")));
    assert!(put.interferes_with(&Operation::get("x")));
    assert!(Operation::delete("x").interferes_with(&Operation::get("x")));
    assert!(!Operation::get("x").interferes_with(&Operation::get("x")));
    assert!(!put.interferes_with(&Operation::put("y", "1")));
}

#[test]
fn a_transaction_reads_its_conditions_and_accesses_both_branches() {
    let transaction = operation("txn if a = 1 then put c 1 and get d else del b");
    let others = ["get a", "put a 1", "get b", "get c", "get d", "del d", "put e 1"];
    let found = others.map(|other| transaction.interferes_with(&operation(other)));
    assert_eq!(found, [false, true, true, true, false, true, false]);
    assert_eq!(transaction.key(), "b", "the smallest written key");
    assert!(!operation("txn if a exists then get b").is_write());
}

#[test]
fn a_list_interferes_with_writes_and_lists() {
    let others = ["put b 1", "cas b 1 2", "list b", "get a", "txn get a"];
    let found = others.map(|other| operation("list a").interferes_with(&operation(other)));
    assert_eq!(found, [true, true, true, false, false]);
    let mirrored = others.map(|other| operation(other).interferes_with(&operation("list a")));
    assert_eq!(mirrored, found);
}

#[test]
fn a_swap_needs_the_expected_content() {
    let lines = ["cas x 1 2", "cas --absent x 1", "cas --absent x 3", "cas x 1 2", "get x"];
    assert_eq!(outcomes(lines), ["failed", "succeeded", "failed", "succeeded", "2"]);
    let lines = ["put x 1", "cas --delete x 2", "cas --delete x 1", "get x"];
    assert_eq!(outcomes(lines), ["ok", "failed", "succeeded", "not found"]);
}

#[test]
fn a_transaction_executes_one_branch_in_order() {
    let line = "txn if a != 2 and b absent then get b and put b 2 and get b else del a and get a";
    let [_, first, second, rest] = outcomes(["put a 1", line, line, "list"]);
    assert_eq!(first, "succeeded {b=(none) b=2}");
    assert_eq!((second.as_str(), rest.as_str()), ("failed {a=(none)}", "{b=2}"));
}

#[test]
fn pages_continue_after_their_last_key() {
    let fill = "txn put a 0 and put b/1 1 and put b/2 2 and put b/3 3 and put c 4";
    let lists = [fill, "list b/ limit 2", "list b/ after b/2 limit 1", "list b/ after a", "list d"];
    let expected = ["succeeded", "{b/1=1 b/2=2 ...}", "{b/3=3}", "{b/1=1 b/2=2 b/3=3}", "{}"];
    assert_eq!(outcomes(lists), expected);
}

#[test]
fn answers_are_limited_in_bytes() {
    let (mut store, large) = (Store::default(), "v".repeat(ANSWER_BYTES_MAX / 2 - 10));
    for (key, value) in [("a", &*large), ("b", &large), ("c", &large), ("d", "1")] {
        store.apply(&Operation::put(key, value));
    }
    let Outcome::Listed(page) = store.apply(&operation("list")) else { panic!() };
    assert_eq!(page.continues_after().unwrap(), "b");
    let gets = operation("txn get a and get b and get c and get d");
    let Outcome::Transacted(result) = store.apply(&gets) else { panic!() };
    let omitted: Vec<_> = result.reads.iter().map(|(_, it)| *it == Outcome::Unknown).collect();
    assert_eq!(omitted, [false, false, true, false]);
}

#[test]
fn wrong_words_get_the_reason() {
    let long = format!("txn get a{}", " and get a".repeat(TRANSACTION_PARTS_MAX));
    for (line, reason) in [
        ("cas x 1", "the new value is missing at the end"),
        ("cas x 1 2 3", "expected the end, but found '3'"),
        ("txn if a is 1", "expected =, !=, absent or exists, but found 'is'"),
        ("txn if a = 1 put a 2", "expected and, then, else or the end, but found 'put'"),
        ("txn list a", "expected put, get or del, but found 'list'"),
        ("list a limit 1001", "expected a limit from 1 to 1000, but found '1001'"),
        (&long, "the transaction has 129 conditions and operations; the limit is 128"),
    ] {
        let words: Vec<_> = line.split(' ').collect();
        assert_eq!(Operation::from_words(&words).unwrap_err().to_string(), reason);
    }
}

/// Keys and values that look like parts of the notation.
fn awkward() -> impl Strategy<Value = &'static str> + Clone {
    proptest::sample::select(&["x", "if", "and", "else", "=", "!=", "--absent", "after", ""][..])
}

fn any_operation() -> impl Strategy<Value = Operation> {
    let value = proptest::option::of(awkward().prop_map(|it| Value::from(it.as_bytes())));
    let condition = (awkward(), value.clone(), any::<bool>())
        .prop_map(|(key, value, is_equal)| Condition { key: key.into(), value, is_equal });
    let simple = prop_oneof![
        (awkward(), awkward()).prop_map(|(key, value)| Operation::put(key, value)),
        awkward().prop_map(Operation::get),
        awkward().prop_map(Operation::delete),
    ];
    let parts = (vec(condition, 0..3), vec(simple.clone(), 0..3), vec(simple.clone(), 0..3));
    let listing = (awkward(), proptest::option::of(awkward()), 999..=PAGE_KEYS_MAX);
    prop_oneof![
        simple,
        (awkward(), value.clone(), value).prop_map(|(key, expected, new)| Transaction::swap(
            key.into(),
            expected,
            new
        )
        .into()),
        parts.prop_filter_map("empty", |(a, b, c)| Transaction::new(a, b, c).ok().map(Into::into)),
        listing.prop_map(|(prefix, after, limit)| {
            Listing { prefix: prefix.into(), after: after.map(Key::from), limit }.into()
        }),
    ]
}

proptest! {
    #[test]
    fn words_give_the_same_operation(operation in any_operation()) {
        prop_assert_eq!(Operation::from_words(&operation.words()), Ok(operation.clone()));
    }
}

#[test]
fn clients_are_ordered_by_their_names_wherever_these_are_stored() {
    let clients = || {
        let named = ["ann", "bob"].map(|name| Client::Named(name.into()));
        [named, [0, 1].map(|replica| Client::Anonymous(ReplicaId(replica)))].concat()
    };
    let (first, copies) = (clients(), clients());
    for (one, client) in first.iter().enumerate() {
        for other in 0..first.len() {
            assert_eq!(client.cmp(&first[other]), one.cmp(&other));
            assert_eq!(client.cmp(&copies[other]), one.cmp(&other));
        }
    }
}

#[test]
fn text_that_is_not_one_word_is_quoted() {
    assert_eq!(Operation::put("x", "hello world").to_string(), "put x \"hello world\"");
    assert_eq!(Operation::put("é", "").to_string(), "put é \"\"");
    assert_eq!(text(&[0xff, 0xfe]), r#""\xff\xfe""#);
    let [one, other] = [0xfe, 0xff].map(|byte| Outcome::Found(vec![byte; 65].into()).to_string());
    assert!(one.starts_with("<65 bytes ") && one.len() == other.len() && one != other, "{one}");
}

/// The digests of released recordings cover these texts.
#[test]
fn the_stable_form_escapes_marks_and_omits_binary_values() {
    let request = RequestId::named("a\u{202e}\"", 1);
    let command =
        Command { request, operation: Operation::Put("ते=".into(), vec![0xff].into()) };
    assert_eq!(format!("{:#} {0}", command.request), "a\u{202e}\"#1 \"a\\u{202e}\\\"\"#1");
    assert_eq!(format!("{:#}", Payload::one(command)), "put ते= <1 bytes>");
    let reads = vec![("स्=".into(), Outcome::Found("स्".as_bytes().into()))];
    let outcome = Outcome::Transacted(TransactionResult { succeeded: true, reads }.into());
    assert_eq!(format!("{outcome:#}"), r#"succeeded {"स\u{94d}="="स\u{94d}"}"#);
    assert_eq!(outcome.to_string(), r#"succeeded {"स्="=स्}"#);
}
