//! Compares the linearizability checker with that of stateright, which is slower.

use epaxos_analysis::check::linearization::{
    Call, OrderVerdict, Unexplained, first_unexplained, verdict,
};
use epaxos_protocol::terms::command::{Operation, Outcome};
use proptest::prelude::*;
use stateright::semantics::register::{Register, RegisterOp, RegisterRet};
use stateright::semantics::{ConsistencyTester, LinearizabilityTester};

use epaxos_testkit::size::cases;

/// An operation of a client.
#[derive(Clone, Copy, Debug)]
enum Request {
    Read,
    /// `None` deletes the value.
    Write(Option<u8>),
}

/// The next action of a client: it starts an operation or, if one is in progress, ends it.
#[derive(Clone, Debug)]
struct Move {
    client: usize,
    request: Request,
    /// The result of a read.
    result: ReadResult,
}

#[derive(Clone, Copy, Debug)]
enum ReadResult {
    /// The value of the register when the read ends.
    Current,
    /// This value, whatever the register contains.
    Fixed(Option<u8>),
}

fn moves() -> impl Strategy<Value = Vec<Move>> {
    let value = || 0..3u8;
    let fixed = proptest::option::of(value()).prop_map(ReadResult::Fixed);
    let result = prop_oneof![6 => Just(ReadResult::Current), 1 => fixed];
    let written = proptest::option::weighted(0.8, value());
    let request = prop_oneof![Just(Request::Read), written.prop_map(Request::Write)];
    let one = (0..4usize, request, result);
    let one = one.prop_map(|(client, request, result)| Move { client, request, result });
    proptest::collection::vec(one, 0..22)
}

fn operation(request: Request) -> Operation {
    match request {
        Request::Write(Some(value)) => Operation::put("x", &value.to_string()),
        Request::Write(None) => Operation::delete("x"),
        Request::Read => Operation::get("x"),
    }
}

fn outcome(request: Request, read: Option<u8>) -> Outcome {
    match (request, read) {
        (Request::Write(_), _) => Outcome::Written,
        (Request::Read, Some(value)) => Outcome::Found(value.to_string().as_bytes().into()),
        (Request::Read, None) => Outcome::NotFound,
    }
}

/// Returns the history of the moves in our format and in that of stateright.
fn histories(moves: &[Move]) -> (Vec<Call>, LinearizabilityTester<usize, Register<Option<u8>>>) {
    let mut tester = LinearizabilityTester::new(Register(None));
    let mut calls: Vec<Call> = Vec::new();
    // The current call of each client.
    let mut open: [Option<(usize, Request)>; 4] = [None; 4];
    // The value of the register if each write takes effect when it ends.
    let mut register = None;
    for (time, Move { client, request, result }) in (0..).zip(moves) {
        match open[*client].take() {
            None => {
                let op = match request {
                    Request::Read => RegisterOp::Read,
                    Request::Write(value) => RegisterOp::Write(*value),
                };
                tester.on_invoke(*client, op).expect("the client has no operation in progress");
                open[*client] = Some((calls.len(), *request));
                let hint = usize::try_from(time % 3).expect("small");
                calls.push(Call {
                    operation: operation(*request),
                    asked: time,
                    answer: None,
                    hint,
                });
            }
            Some((call, request)) => {
                let read = match result {
                    ReadResult::Current => register,
                    ReadResult::Fixed(value) => *value,
                };
                let ret = match request {
                    Request::Read => RegisterRet::ReadOk(read),
                    Request::Write(value) => {
                        register = value;
                        RegisterRet::WriteOk
                    }
                };
                tester.on_return(*client, ret).expect("the client has an operation in progress");
                calls[call].answer = Some((time, outcome(request, read)));
            }
        }
    }
    (calls, tester)
}

/// The number of compared histories. A run with 100,000 histories took two minutes and found no
/// difference.
const CASES: u32 = 10_000;

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..cases(CASES) })]

    #[test]
    fn scaled_the_checker_agrees_with_stateright(moves in moves()) {
        let (calls, tester) = histories(&moves);
        let linearizable = verdict(&calls) == OrderVerdict::Holds;
        prop_assert_eq!(linearizable, tester.is_consistent());
    }
}

/// The random histories contain linearizable and other ones; otherwise the comparison would prove
/// nothing.
#[test]
fn random_histories_include_both_verdicts() {
    use proptest::strategy::ValueTree;
    use proptest::test_runner::TestRunner;

    let mut runner = TestRunner::deterministic();
    let mut kinds = [0, 0];
    for _ in 0..500 {
        let history = moves().new_tree(&mut runner).expect("the strategy creates moves").current();
        let linearizable = verdict(&histories(&history).0) == OrderVerdict::Holds;
        kinds[usize::from(linearizable)] += 1;
    }
    assert!(kinds.iter().all(|count| *count > 50), "{kinds:?}");
}

/// With correct hints, the search accepts a long history without backtracking, even if all calls
/// are concurrent.
#[test]
fn a_long_history_is_checked_without_backtracking() {
    let value = |index: u64| Some(u8::try_from(index % 200).expect("small"));
    let call = |index: u64, width: u64| {
        let reads = index.is_multiple_of(3);
        let request = if reads { Request::Read } else { Request::Write(value(index)) };
        let last = index.checked_sub(1).and_then(value);
        Call {
            operation: operation(request),
            asked: 10 * index,
            answer: Some((10 * (index + width) + 5, outcome(request, last))),
            hint: usize::try_from(index).expect("small"),
        }
    };
    for width in [0, 2, 100_000] {
        let calls: Vec<_> = (0..50_000).map(|index| call(index, width)).collect();
        assert_eq!(verdict(&calls), OrderVerdict::Holds, "{width} concurrent calls");
    }
}

/// If no order exists and there are too many to try, the search stops and reports this.
#[test]
#[ignore = "long"]
fn long_an_expensive_search_stops() {
    let call = |value: u8, write: bool, asked: u64, answered: u64| {
        let kind = if write { Request::Write(Some(value)) } else { Request::Read };
        let answer = Some((answered, outcome(kind, Some(value))));
        Call { operation: operation(kind), asked, answer, hint: 0 }
    };
    // The concurrent calls write each value twice. Later calls read each value once.
    let calls = |values: u8| -> Vec<_> {
        let writes = (0..values).flat_map(|value| [value, value]);
        let writes = writes.map(|value| call(value, true, 1, 1_000));
        let reads = (0..values).map(|value| {
            let asked = 2_000 + 10 * u64::from(value);
            call(value, false, asked, asked + 5)
        });
        writes.chain(reads).collect()
    };
    assert_eq!(verdict(&calls(1)), OrderVerdict::Holds);
    assert_eq!(verdict(&calls(5)), OrderVerdict::Violated);
    assert_eq!(verdict(&calls(60)), OrderVerdict::Undecided);
}

/// The longest linearizable prefix ends before the first answer that contradicts every order.
#[test]
fn the_first_unexplained_answer_is_reported() {
    let (write, read) =
        (|value| (Request::Write(Some(value)), None), |value| (Request::Read, Some(value)));
    let history = [write(1), read(1), write(2), read(1), read(2)];
    let calls: Vec<_> = (0..)
        .zip(history)
        .map(|(time, (request, read))| {
            let answer = Some((10 * time + 5, outcome(request, read)));
            Call { operation: operation(request), asked: 10 * time, answer, hint: 0 }
        })
        .collect();
    assert_eq!(first_unexplained(&calls), Some(Unexplained { call: 3, explained: 3 }));
    assert_eq!(first_unexplained(&calls[..3]), None);
}
