use super::*;
use crate::check::linearization::verdict;
use epaxos_protocol::terms::command::Operation;

/// Calls with their conditions.
#[derive(Default)]
struct Sample {
    calls: Vec<Call>,
    conditions: Vec<Option<Outcome>>,
}

/// The value 0 stands for a missing key.
fn content(value: u32) -> Outcome {
    if value == 0 { Outcome::NotFound } else { Outcome::Found(value.to_string().as_bytes().into()) }
}

impl Sample {
    /// Adds a write of `leaves`, or without it a read.
    fn add(&mut self, needs: Option<u32>, leaves: Option<u32>, asked: u64, end: Option<u64>) {
        let (operation, outcome) = match leaves {
            Some(0) => (Operation::delete("x"), Outcome::Written),
            Some(value) => (Operation::put("x", &value.to_string()), Outcome::Written),
            None => (Operation::get("x"), content(needs.unwrap())),
        };
        self.calls.push(Call { operation, asked, answer: end.map(|it| (it, outcome)), hint: 0 });
        self.conditions.push(needs.filter(|_| leaves.is_some()).map(content));
    }

    /// Adds an answered call after all others.
    fn then(&mut self, needs: Option<u32>, leaves: Option<u32>) {
        let asked = 1_000_000 + 2 * self.calls.len() as u64;
        self.add(needs, leaves, asked, Some(asked + 1));
    }

    /// Records a sound register. Each call takes effect at a random time between its request and its
    /// answer. Of 100 writes, `lost` get no answer, and half of those have no effect.
    fn sound(rng: &mut fastrand::Rng, length: u64, values: u32, overlap: u64, lost: u8) -> Self {
        let mut points: Vec<_> = (0..length).map(|n| (n + rng.u64(..overlap), n)).collect();
        points.sort_unstable();
        let (mut register, mut calls) = (0, BTreeMap::new());
        for (point, number) in points {
            let mut end = Some(2 * (point + rng.u64(..overlap)) + 1);
            let mut needs = Some(register);
            let leaves = (rng.u8(..3) > 0).then(|| rng.u32(..values));
            if leaves.is_some() {
                needs = needs.filter(|_| rng.bool());
                end = end.filter(|_| rng.u8(..100) >= lost);
            }
            if end.is_some() || rng.bool() {
                register = leaves.unwrap_or(register);
            } else {
                needs = needs.map(|_| rng.u32(..values));
            }
            calls.insert(2 * number, (needs, leaves, end));
        }
        let mut sample = Self::default();
        for (asked, (needs, leaves, end)) in calls {
            sample.add(needs, leaves, asked, end);
        }
        sample
    }

    fn conditions(&self) -> Vec<Option<&Outcome>> {
        self.conditions.iter().map(Option::as_ref).collect()
    }

    fn search(&self) -> Evidence {
        search(&self.calls, &self.conditions())
    }

    /// Returns the register after a call, if the call can be the next of those in `rest`.
    fn step(&self, index: usize, register: &Outcome, rest: &[usize]) -> Option<Outcome> {
        let Call { operation, asked, answer, .. } = &self.calls[index];
        let is_earlier =
            |it: &usize| self.calls[*it].answer.as_ref().is_some_and(|it| it.0 <= *asked);
        let (needs, after) = match operation {
            Operation::Put(_, it) => (self.conditions[index].as_ref(), Outcome::Found(it.clone())),
            Operation::Delete(_) => (self.conditions[index].as_ref(), Outcome::NotFound),
            _ => (answer.as_ref().map(|it| &it.1), register.clone()),
        };
        (!rest.iter().any(is_earlier) && needs.is_none_or(|it| it == register)).then_some(after)
    }

    /// Returns the number of answers before the first one of the calls in `rest`.
    fn explained(&self, rest: &[usize]) -> usize {
        by_answer(&self.calls).iter().take_while(|it| !rest.contains(it)).count()
    }

    /// Tries every order, and returns the most answers that one explains.
    fn brute_force(&self, register: &Outcome, rest: &[usize]) -> usize {
        let after = |index: &usize| {
            let register = self.step(*index, register, rest)?;
            let rest: Vec<_> = rest.iter().copied().filter(|it| it != index).collect();
            Some(self.brute_force(&register, &rest))
        };
        rest.iter().filter_map(after).max().unwrap_or_else(|| self.explained(rest))
    }

    /// Asserts that an order is possible, and returns the number of answers that it explains.
    fn replay(&self, order: &[usize]) -> usize {
        let (mut register, mut rest) =
            (Outcome::NotFound, (0..self.calls.len()).collect::<Vec<_>>());
        for index in order {
            register = self.step(*index, &register, &rest).expect("the call can be next");
            rest.remove(rest.binary_search(index).expect("a call occurs once"));
        }
        self.explained(&rest)
    }
}

#[test]
#[ignore = "long"]
fn long_every_strategy_agrees_with_brute_force() {
    let (mut violated, mut subtle) = (0, 0);
    for seed in 0..4000 {
        let mut rng = fastrand::Rng::with_seed(seed);
        let (mut sample, values, overlap) = (Sample::default(), rng.u32(2..5), rng.u64(1..5));
        let lost = rng.u64(..6);
        for number in 0..9 {
            let is_lost = number < lost || rng.u8(..10) == 0;
            let end = (!is_lost).then(|| 2 * (number + rng.u64(..overlap)) + 1);
            let leaves = (number < lost || rng.bool()).then(|| rng.u32(..values));
            let needs = (leaves.is_none() || rng.bool()).then(|| rng.u32(..values));
            sample.add(needs, leaves, 2 * number, end);
        }
        let longest = sample.brute_force(&Outcome::NotFound, &(0..9).collect::<Vec<_>>());
        let (found, answered) = (sample.search(), by_answer(&sample.calls));
        assert_eq!(found.offender, answered.get(longest).copied(), "seed {seed}");
        let expected = found.offender.map_or(OrderVerdict::Holds, |_| OrderVerdict::Violated);
        assert_eq!(
            (found.verdict, sample.replay(&found.order)),
            (expected, longest),
            "seed {seed}"
        );

        let problem = Problem::new(&sample.calls, &sample.conditions());
        for strategy in PLAN.iter().flat_map(|(_, strategies)| *strategies) {
            let mut bounds = Bounds { explained: 0, order: Vec::new(), limit: answered.len() };
            Attempt::new(&problem, *strategy).run(usize::MAX, &mut bounds);
            assert!((bounds.explained..=bounds.limit).contains(&longest), "seed {seed}");
            assert_eq!(sample.replay(&bounds.order), bounds.explained, "seed {seed}");
        }
        violated += usize::from(found.offender.is_some());
        subtle += usize::from(longest < problem.first_stale_answer());
    }
    assert!((1000..3000).contains(&violated) && subtle > 300, "{violated} {subtle}");
}

/// Brute force is too slow for histories in which the strategies drop and merge many ways.
#[test]
fn the_bounds_of_all_strategies_contain_the_exact_result() {
    let mut inexact = 0;
    for seed in 0..300 {
        let mut rng = fastrand::Rng::with_seed(seed);
        let mut sample = Sample::sound(&mut rng, 24, 4, 2, 50);
        (0..8).for_each(|_| sample.then(Some(rng.u32(..4)), None));
        let problem = Problem::new(&sample.calls, &sample.conditions());
        let run = |strategy| {
            let mut bounds =
                Bounds { explained: 0, order: Vec::new(), limit: problem.answered.len() };
            Attempt::new(&problem, strategy).run(usize::MAX, &mut bounds);
            assert_eq!(sample.replay(&bounds.order), bounds.explained, "seed {seed}");
            bounds.explained..=bounds.limit
        };
        let (longest, limit) = run(Strategy::Deep).into_inner();
        assert_eq!(longest, limit, "seed {seed}");
        for window in [0, 2, 8] {
            let mut bounds =
                Bounds { explained: longest, order: Vec::new(), limit: problem.answered.len() };
            Attempt::new(&problem, Strategy::Forgetful(window)).run(usize::MAX, &mut bounds);
            assert!(bounds.explained == longest && bounds.limit >= longest, "seed {seed}");
        }
        for strategy in PLAN.iter().flat_map(|(_, strategies)| *strategies) {
            let bounds = run(*strategy);
            assert!(bounds.contains(&longest), "seed {seed}");
            inexact += usize::from(bounds.start() < bounds.end());
        }
    }
    assert!(inexact > 50, "{inexact}");
}

#[test]
#[ignore = "long"]
fn long_hundreds_of_calls_without_an_answer_are_decided() {
    for (seed, (values, overlap, lost)) in
        (0..).zip([(5, 1, 30), (5, 4, 5), (5, 4, 30), (5, 8, 15), (20, 4, 30), (100_000, 4, 30)])
    {
        let mut sample =
            Sample::sound(&mut fastrand::Rng::with_seed(seed), 1000, values, overlap, lost);
        let found = sample.search();
        assert_eq!(found.verdict, OrderVerdict::Holds, "seed {seed}");
        assert_eq!(sample.replay(&found.order), by_answer(&sample.calls).len());

        // One write without an answer cannot take effect twice.
        sample.add(None, Some(values), 999_999, None);
        sample.then(Some(values), None);
        sample.then(None, Some(1));
        sample.then(Some(values), None);
        assert_eq!(sample.search().offender, Some(sample.calls.len() - 1), "seed {seed}");
    }
}

#[test]
fn a_stale_read_is_found_after_many_concurrent_calls() {
    let mut sample = Sample::default();
    for value in 1..60 {
        sample.add(None, Some(value), 0, Some(100 + 2 * u64::from(value)));
        sample.add(Some(value), None, 0, Some(101 + 2 * u64::from(value)));
    }
    sample.then(Some(59), Some(60));
    sample.then(Some(59), None);
    assert_eq!(sample.search().offender, Some(sample.calls.len() - 1));
}

#[test]
fn both_searches_agree_without_conditions() {
    let mut violated = 0;
    for seed in 0..2000 {
        let mut rng = fastrand::Rng::with_seed(seed);
        let call = |number: u64| {
            let (value, end) = (["1", "2", "3"][rng.usize(..3)], number + rng.u64(..4));
            let (operation, outcome) = if rng.u8(..3) == 0 {
                (Operation::get("x"), Outcome::Found(value.as_bytes().into()))
            } else {
                (Operation::put("x", value), Outcome::Written)
            };
            let answer = (rng.u8(..6) > 0).then_some((2 * end + 1, outcome));
            Call { operation, asked: 2 * number, answer, hint: 0 }
        };
        let calls: Vec<_> = (0..8).map(call).collect();
        let found = search(&calls, &[None; 8]).verdict;
        assert_eq!(found, verdict(&calls), "seed {seed}");
        violated += usize::from(found == OrderVerdict::Violated);
    }
    assert!((200..1800).contains(&violated), "{violated}");
}
