//! All combinations of a few dependency patterns, contents and commit orders, in two sizes. A log
//! of twice the size must take about twice the work in every combination.

use std::fmt;

use super::{Attributes, Decision, Dependencies, InstanceId, Numbered, ReplicaId};
use super::{operation, payload};

/// The dependencies of each instance. Positions refer to a single sequence in which the rows
/// alternate.
#[derive(Clone, Copy, Debug)]
enum DependencyPattern {
    /// The previous instance. The first one depends on the last one, which closes a cycle.
    Previous,
    /// The next instance. The last one depends on the first one. This cycle runs against the commit
    /// order.
    Next,
    /// All earlier instances.
    AllBefore,
    /// All instances of the other rows, up to their ends.
    OtherRows,
    /// The earlier instances of the other rows, none of its own row.
    Beside,
    /// All instances of the next row.
    NextRow,
    /// Alternately the first third of the log, and the first two thirds without the own row.
    Thirds,
    /// Pseudo-random prefixes.
    Any,
    /// All instances of the own row, later ones included, and the next instance of the sequence.
    OwnRow,
}

const DEPENDENCES: [DependencyPattern; 9] = [
    DependencyPattern::Previous,
    DependencyPattern::Next,
    DependencyPattern::AllBefore,
    DependencyPattern::OtherRows,
    DependencyPattern::Beside,
    DependencyPattern::NextRow,
    DependencyPattern::Thirds,
    DependencyPattern::Any,
    DependencyPattern::OwnRow,
];

/// The operations of the instances.
#[derive(Clone, Copy, Debug)]
enum Content {
    Writes,
    Reads,
    /// One row writes, and the others read.
    OneWrites,
    /// Mostly reads, with a write about every fifty instances.
    FewWrites,
    Mixed,
    /// Reads and writes of three keys.
    Keys,
    /// Batches that access two of three keys.
    Batches,
    /// Writes and some no-ops.
    Noops,
}

const CONTENTS: [Content; 8] = [
    Content::Writes,
    Content::Reads,
    Content::OneWrites,
    Content::FewWrites,
    Content::Mixed,
    Content::Keys,
    Content::Batches,
    Content::Noops,
];

#[derive(Clone, Copy, Debug)]
enum Seq {
    Equal,
    Rising,
    Falling,
}

/// The order in which the replica learns the commits.
#[derive(Clone, Copy, Debug)]
enum Learned {
    Forward,
    Backward,
    Shuffled,
    RowByRow,
    /// One in seven instances comes after all others.
    GapsLast,
}

const LEARNED: [Learned; 5] =
    [Learned::Forward, Learned::Backward, Learned::Shuffled, Learned::RowByRow, Learned::GapsLast];

/// The parameters of a generated log.
#[derive(Clone, Copy)]
struct Shape {
    rows: u64,
    dependence: DependencyPattern,
    content: Content,
    seq: Seq,
    learned: Learned,
    /// The number of commits between two calls of `advance`.
    at_once: usize,
}

impl fmt::Debug for Shape {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { rows, dependence, content, seq, learned, at_once } = self;
        write!(
            f,
            "{rows} rows, {dependence:?}, {content:?}, {seq:?}, {learned:?}, {at_once} at once"
        )
    }
}

/// Returns a pseudo-random number that depends only on its arguments.
fn hash(number: u64, salt: u64) -> u64 {
    let mixed = (number ^ salt.rotate_left(32)).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    (mixed ^ mixed >> 29).wrapping_mul(0xbf58_476d_1ce4_e5b9) >> 17
}

impl Shape {
    fn instance(&self, place: u64) -> InstanceId {
        let row = usize::try_from(place % self.rows).unwrap();
        InstanceId::new(ReplicaId::from_index(row), place / self.rows)
    }

    fn deps(&self, place: u64, count: u64) -> Dependencies {
        let rows = self.rows;
        let all = |places: &mut dyn Iterator<Item = u64>| {
            places.map(|place| self.instance(place)).collect::<Dependencies>()
        };
        let own = place % rows;
        let up_to = |end: u64, without: Option<u64>| {
            all(&mut (end.saturating_sub(rows)..end).filter(|place| Some(place % rows) != without))
        };
        match self.dependence {
            DependencyPattern::Previous => all(&mut [(place + count - 1) % count].into_iter()),
            DependencyPattern::Next => all(&mut [(place + 1) % count].into_iter()),
            DependencyPattern::AllBefore => up_to(place, None),
            DependencyPattern::OtherRows => up_to(count, Some(own)),
            DependencyPattern::Beside => up_to(place, Some(own)),
            DependencyPattern::NextRow => {
                all(&mut (count - rows..count).filter(|last| last % rows == (own + 1) % rows))
            }
            DependencyPattern::Thirds if place.is_multiple_of(2) => up_to(count / 3, None),
            DependencyPattern::Thirds => up_to(count - count / 3, Some(own)),
            DependencyPattern::Any => {
                all(&mut (0..rows).map(|row| hash(place, row) % (count / rows) * rows + row))
            }
            DependencyPattern::OwnRow => {
                let last = count - rows + own;
                all(&mut [last, (place + 1) % count].into_iter())
            }
        }
    }

    fn operations(&self, place: u64) -> Vec<String> {
        let verb = |write: bool| if write { "put" } else { "get" };
        let random = hash(place, 99);
        match self.content {
            Content::Noops if random.is_multiple_of(5) => vec![],
            Content::Writes | Content::Noops => vec!["put x".to_owned()],
            Content::Reads => vec!["get x".to_owned()],
            Content::OneWrites => vec![format!("{} x", verb(place.is_multiple_of(self.rows)))],
            Content::FewWrites => vec![format!("{} x", verb(random.is_multiple_of(50)))],
            Content::Mixed => vec![format!("{} x", verb(random.is_multiple_of(2)))],
            Content::Keys => vec![format!("{} k{}", verb(random & 8 > 0), random % 3)],
            Content::Batches => (0..2)
                .map(|number| format!("{} k{}", verb(random & 8 > 0), (random + number) % 3))
                .collect(),
        }
    }

    fn log(&self, count: u64) -> Vec<Decision> {
        let decision = |place| {
            let operations = self.operations(place);
            let seq = match self.seq {
                Seq::Equal => 1,
                Seq::Rising => place + 1,
                Seq::Falling => count - place,
            };
            Decision {
                instance: self.instance(place),
                attributes: Attributes { seq, deps: self.deps(place, count) },
                payload: payload(operations.iter().map(|text| operation(text))),
            }
        };
        let mut log: Vec<_> = (0..count).map(decision).collect();
        match self.learned {
            Learned::Forward => {}
            Learned::Backward => log.reverse(),
            Learned::Shuffled => {
                log.sort_by_key(|it| hash(it.instance.slot, u64::from(it.instance.replica.0)));
            }
            Learned::RowByRow => log.sort_by_key(|decision| decision.instance),
            Learned::GapsLast => {
                log.sort_by_key(|it| hash(it.instance.slot, 5).is_multiple_of(7));
            }
        }
        log
    }

    /// Returns the work of executing a log of `count` instances: candidates, edges built and edges
    /// followed.
    fn work(&self, count: u64) -> u64 {
        let count = count / self.rows * self.rows;
        let log = self.log(count);
        let mut execution = Numbered::new(usize::try_from(self.rows).unwrap());
        let (mut work, mut executed) = (0, 0);
        for piece in log.chunks(self.at_once) {
            for decision in piece {
                execution.commit(decision);
            }
            let pass = execution.advance();
            work += pass.work();
            executed += pass.components.iter().map(<[_]>::len).sum::<usize>();
        }
        assert_eq!((executed, execution.pending()), (log.len(), 0), "{self:?}");
        work
    }
}

/// Returns all shapes with `at_once` commits between two calls of `advance`.
fn shapes(at_once: usize, seqs: &[Seq]) -> Vec<Shape> {
    let mut shapes = Vec::new();
    for rows in [2, 5] {
        for dependence in DEPENDENCES {
            for content in CONTENTS {
                for seq in seqs.iter().copied() {
                    for learned in LEARNED {
                        shapes.push(Shape { rows, dependence, content, seq, learned, at_once });
                    }
                }
            }
        }
    }
    shapes
}

/// Returns the shapes that need too much work per instance: more than `WORK_MAX`, or more than
/// `GROWING_WORK_MAX` if the work per instance grows with the number of instances.
fn not_linear(shapes: &[Shape], count: u64) -> Vec<String> {
    let mut found = Vec::new();
    for shape in shapes {
        let (once, twice) = (shape.work(count), shape.work(2 * count));
        let grows = twice > once * 5 / 2 && twice > GROWING_WORK_MAX * 2 * count;
        if grows || twice > WORK_MAX * 2 * count {
            found.push(format!("{shape:?}: {once} for {count}, {twice} for {}", 2 * count));
        }
    }
    found
}

/// Limits for the work per instance: candidates, edges built and edges followed. A comparison of
/// each instance with all others would take hundreds.
const GROWING_WORK_MAX: u64 = 80;
const WORK_MAX: u64 = 150;

#[test]
#[ignore = "long"]
fn long_the_work_is_linear_if_all_commits_arrive_at_once() {
    let shapes = shapes(usize::MAX, &[Seq::Equal, Seq::Rising, Seq::Falling]);
    let found = not_linear(&shapes, 300);
    assert!(found.is_empty(), "{} of {}:\n{}", found.len(), shapes.len(), found.join("\n"));
}

#[test]
#[ignore = "long"]
fn long_the_work_is_linear_if_commits_arrive_in_small_groups() {
    let mut all = shapes(1, &[Seq::Equal, Seq::Rising]);
    all.extend(shapes(50, &[Seq::Equal]));
    let found = not_linear(&all, 300);
    assert!(found.is_empty(), "{} of {}:\n{}", found.len(), all.len(), found.join("\n"));
}
