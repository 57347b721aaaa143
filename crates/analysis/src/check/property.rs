//! The properties that every run must have, and their descriptions.

use strum::{Display, EnumCount, EnumMessage, IntoStaticStr, VariantArray};

/// A property that every run must have.
#[derive(EnumCount, VariantArray, IntoStaticStr, Display, EnumMessage)]
#[strum(serialize_all = "kebab-case")]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Property {
    /// Every decided command is one that a client sent to the command leader. The only other
    /// possible decision is a no-op.
    #[strum(message = "decided commands come from clients, or are no-ops")]
    Nontriviality,
    /// If two replicas have decided an instance, both have the same commands, seq and dependencies
    /// for it.
    #[strum(message = "no two replicas decide differently")]
    Agreement,
    /// A replica never changes an instance that it has decided, whatever messages it receives
    /// later, and not even after a crash.
    #[strum(message = "a decision never changes")]
    Stability,
    /// Of two decided instances that interfere, at least one depends on the other. Otherwise
    /// replicas could execute them in different orders. No instance depends on itself.
    #[strum(message = "if two decisions interfere, one depends on the other")]
    Visibility,
    /// After a replica has joined a ballot, it never acts in a lower one, not even after a crash.
    /// It votes only for the proposal of the ballot's owner.
    #[strum(message = "ballots never decrease, and votes match proposals")]
    Ballots,
    /// All PreAccepts of an instance carry the same proposal, and every later report of the
    /// leader's proposal repeats it. All Accepts of one ballot carry the same proposal. A leader
    /// uses each slot once.
    #[strum(message = "one ballot of an instance has one proposal", to_string = "one-proposal")]
    Proposals,
    /// An acceptor records the leader's attributes and adds the interfering instances that it
    /// knows. It never records less than the leader sent.
    #[strum(message = "acceptors record at least the leader's attributes")]
    Growth,
    /// After a fast quorum or a majority has chosen a value, every Accept in a higher ballot
    /// carries that value. Recovery must preserve it.
    #[strum(message = "later ballots propose the value that a quorum chose")]
    Choice,
    /// A replica executes an instance only after it has decided all dependencies of the instance.
    /// It executes the dependencies that interfere first. Dependencies that form a cycle are one
    /// strongly connected component, and it executes them together.
    #[strum(message = "an instance is executed after its dependencies")]
    Closure,
    /// A replica executes each instance once. It repeats this only after a crash in which it lost
    /// its store. A request takes effect in only one instance.
    #[strum(message = "each request takes effect once")]
    Once,
    /// All replicas execute the writes of a key in the same order, and each read between the same
    /// two writes. Each write runs between the same two lists.
    #[strum(message = "replicas execute interfering commands in one order")]
    Order,
    /// If a command is answered before a client sends another one that interferes, every replica
    /// executes the answered command first.
    #[strum(message = "a command runs before those sent after its answer")]
    RealTime,
    /// A read returns the value that the commands executed before it have left. The client receives
    /// exactly this result.
    #[strum(message = "clients receive the results of the execution")]
    Answers,
    /// Replicas that executed the same instances have equal stores.
    #[strum(message = "the same instances lead to the same store")]
    Convergence,
    /// If a decided instance is not executed, it waits for an undecided one. A replica never just
    /// forgets it.
    #[strum(message = "a decided instance waits only for undecided ones")]
    Progress,
    /// A replica truncates only instances that all others have executed, except the replicas that
    /// it reports as lagging. Those that lack the instances are always a minority.
    #[strum(message = "only executed instances are truncated")]
    Truncation,
    /// All operations, also transactions and lists, have an order in which a single store would have given the same
    /// answers. In this order, an operation that ended before another one began comes first.
    #[strum(message = "the cluster behaves like a single store")]
    Linearizability,
    /// No command is committed beyond the cut of its epoch. A replica starts an epoch once, if that names its
    /// incarnation, and after the cut or with a snapshot. A removed replica stops only after a majority has.
    #[strum(message = "a membership change loses no command or vote")]
    Epochs,
}

impl Property {
    /// All properties in display order.
    pub const ALL: [Self; Self::COUNT] = *Self::VARIANTS.first_chunk().unwrap();

    /// Returns the name of the property, as it appears in output and JSON.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// Returns a precise description of one to three sentences: the documentation of the value.
    pub fn description(self) -> String {
        let lines = self.get_documentation().expect("every property has documentation").lines();
        lines.collect::<Vec<_>>().join(" ")
    }

    /// Returns a one-line summary. A screen of 80 columns has room for 52 characters.
    pub fn summary(self) -> &'static str {
        self.get_message().expect("every property has a summary")
    }
}
