//! The schema of the trace: all events with their fields, in the order in which they are written.
//!
//! `epaxos-tui check` rejects lines that do not follow it. A test compares it with the tables in
//! `docs/reference/trace.md`, and with the lines that [`trace`](crate::events::trace) writes. A new event
//! needs an entry in [`EVENTS`] and one in that document.

use std::fmt;

use epaxos_protocol::event::{Reason, Rule, TimerKind};
use epaxos_protocol::terms::instance::{Path, Phase};
use epaxos_protocol::terms::message::MessageKind;

/// The schema of one event.
#[derive(Debug)]
pub struct EventSchema {
    /// Its name, the value of the field `event`.
    pub event: &'static str,
    /// Its fields, in groups that several events share.
    groups: &'static [&'static [Field]],
}

/// A field of an event.
#[derive(Clone, Copy, Debug)]
pub struct Field {
    /// Its name.
    pub name: &'static str,
    /// Its type.
    pub holds: FieldType,
    /// When it is present.
    pub present: Presence,
}

/// The type of a field. `Display` formats it as in the document's tables.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FieldType {
    /// A number from 0.
    Number,
    /// A number from 0, or null.
    NumberOrNull,
    /// A boolean.
    Boolean,
    /// Any text.
    Text,
    /// A word of a fixed list.
    Word(Vocabulary),
    /// A name.
    Name(NameKind),
    /// A name, or null.
    NameOrNull(NameKind),
    /// The last slot of each row, -1 for none.
    Slots,
    /// An array of names.
    Names(NameKind),
    /// An array of texts.
    Texts,
    /// An array of booleans.
    Booleans,
}

/// The kind of thing that a name stands for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NameKind {
    /// A replica, `R0`.
    Replica,
    /// An instance, `R0.1`.
    Instance,
    /// A ballot, `b0.R0`.
    Ballot,
    /// A message, `R0-5`.
    Message,
    /// A request, `alice#7`.
    Request,
}

/// A fixed list of words.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Vocabulary {
    /// The phases that an instance leaves.
    PhaseBefore,
    /// The phases that an instance enters before it is executed.
    PhaseAfter,
    /// The commit paths.
    Path,
    /// The kinds of messages.
    Message,
    /// The kinds of timers.
    Timer,
    /// The recovery rules.
    Rule,
    /// The reasons to ignore a message.
    Reason,
}

/// When a field is present. `Display` formats it as in the document's tables.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Presence {
    /// In every line of the event.
    Always,
    /// If and only if another field is one of these words.
    If(&'static str, &'static [&'static str]),
    /// Unless another field is one of these words.
    Unless(&'static str, &'static [&'static str]),
    /// If its number is not 0.
    NonZero,
}

impl EventSchema {
    /// Returns the schema of an event. None if the event does not exist.
    pub fn of(event: &str) -> Option<&'static EventSchema> {
        EVENTS.iter().find(|schema| schema.event == event)
    }

    /// Returns all fields, in order.
    pub fn fields(&self) -> impl Iterator<Item = &'static Field> + use<> {
        self.groups.iter().copied().flatten()
    }
}

impl Vocabulary {
    /// Returns all words.
    pub fn words(self) -> Vec<&'static str> {
        match self {
            Self::PhaseBefore => Phase::ALL[..3].iter().map(|phase| phase.name()).collect(),
            Self::PhaseAfter => Phase::ALL[1..4].iter().map(|phase| phase.name()).collect(),
            Self::Path => Path::ALL.map(Path::name).into(),
            Self::Message => MessageKind::ALL.map(MessageKind::name).into(),
            Self::Timer => TimerKind::ALL.map(TimerKind::name).into(),
            Self::Rule => Rule::ALL.map(Rule::name).into(),
            Self::Reason => Reason::ALL.map(Reason::name).into(),
        }
    }
}

impl Presence {
    /// Whether the field must be present. `word` returns the values of the line's other fields.
    pub fn holds<'a>(&self, word: impl Fn(&str) -> Option<&'a str>) -> bool {
        let is = |field, words: &[&str]| word(field).is_some_and(|word| words.contains(&word));
        match self {
            Self::Always => true,
            Self::NonZero => false,
            Self::If(field, words) => is(field, words),
            Self::Unless(field, words) => !is(field, words),
        }
    }
}

impl fmt::Display for Presence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Always => f.write_str("always"),
            Self::NonZero => f.write_str("unless it is 0"),
            Self::If(field, words) => write!(f, "if {field} is {}", words.join(" or ")),
            Self::Unless(field, words) => write!(f, "unless {field} is {}", words.join(" or ")),
        }
    }
}

impl fmt::Display for FieldType {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Number => "number",
            Self::NumberOrNull => "number or null",
            Self::Boolean => "boolean",
            Self::Text | Self::Word(_) => "text",
            Self::Name(_) => "name",
            Self::NameOrNull(_) => "name or null",
            Self::Slots => "array of numbers",
            Self::Names(_) => "array of names",
            Self::Texts => "array of texts",
            Self::Booleans => "array of booleans",
        })
    }
}

const fn always(name: &'static str, holds: FieldType) -> Field {
    Field { name, holds, present: Presence::Always }
}

const fn conditional(name: &'static str, holds: FieldType, present: Presence) -> Field {
    Field { name, holds, present }
}

/// The first fields of every event.
const COMMON: &[Field] = &[
    always("n", FieldType::Number),
    always("t_us", FieldType::Number),
    always("replica", FieldType::Name(NameKind::Replica)),
    always("event", FieldType::Text),
];

const INSTANCE: Field = always("instance", FieldType::Name(NameKind::Instance));
const ABOUT: Field = Field { present: Presence::Unless("message", CHANGES), ..INSTANCE };
const BALLOT: Field = always("ballot", FieldType::Name(NameKind::Ballot));
const COMMAND: Field = always("command", FieldType::Text);
const SEQ: Field = always("seq", FieldType::Number);
const DEPS: Field = always("deps", FieldType::Slots);
const MESSAGE: Field = always("message", FieldType::Word(Vocabulary::Message));

/// The fields for a message and its sender.
const RECEIVED: &[Field] = &[
    always("id", FieldType::Name(NameKind::Message)),
    MESSAGE,
    always("from", FieldType::Name(NameKind::Replica)),
];

/// The fields for a message and its receiver.
const SENT: &[Field] = &[
    always("id", FieldType::Name(NameKind::Message)),
    MESSAGE,
    always("to", FieldType::Name(NameKind::Replica)),
];

/// The fields for the content of a message. They are the same in every line about the message.
pub const CONTENTS: &[Field] = &[
    ABOUT,
    conditional(
        "ballot",
        FieldType::Name(NameKind::Ballot),
        Presence::Unless("message", WITHOUT_BALLOT),
    ),
    conditional("seq", FieldType::Number, Presence::If("message", ATTRIBUTES)),
    conditional("deps", FieldType::Slots, Presence::If("message", ATTRIBUTES)),
    conditional("executed", FieldType::Slots, Presence::If("message", &["Executed"])),
    conditional("decided", FieldType::Slots, Presence::If("message", &["Executed"])),
    conditional("until", FieldType::Number, Presence::If("message", &["Fetch"])),
    conditional("truncated", FieldType::Slots, Presence::If("message", &["Executed", "Truncated"])),
    conditional("catching_up", FieldType::Boolean, Presence::If("message", &["Executed"])),
    conditional("number", FieldType::Number, Presence::If("message", SNAPSHOT)),
    conditional("part", FieldType::Number, Presence::If("message", SNAPSHOT)),
    conditional("parts", FieldType::Number, Presence::If("message", &["SnapshotPart"])),
    conditional("instances", FieldType::Number, Presence::If("message", &["SnapshotPart"])),
    conditional("keys", FieldType::Number, Presence::If("message", &["SnapshotPart"])),
    conditional("writes", FieldType::Number, Presence::If("message", &["SnapshotPart"])),
    conditional("content", FieldType::Text, Presence::If("message", CHANGES)),
    conditional("epoch", FieldType::Number, Presence::NonZero),
];

/// The fields for an epoch after the first one.
const EPOCH: &[Field] = &[
    always("epoch", FieldType::Number),
    always("members", FieldType::Texts),
    always("previous_size", FieldType::Number),
    always("earlier", FieldType::Slots),
];

const CHANGES: &[&str] =
    &["Seal", "SealReply", "Close", "CloseReply", "Closed", "Started", "FetchEpoch"];
const WITHOUT_BALLOT: &[&str] = &[
    "Commit",
    "Waiting",
    "Executed",
    "Fetch",
    "Truncated",
    "FetchSnapshot",
    "SnapshotPart",
    "Closed",
    "Started",
    "FetchEpoch",
];

const SNAPSHOT: &[&str] = &["FetchSnapshot", "SnapshotPart"];

const ATTRIBUTES: &[&str] =
    &["PreAccept", "PreAcceptReply", "Accept", "Commit", "RecoverReply", "Validate"];

/// All events.
pub static EVENTS: &[EventSchema] = &[
    EventSchema {
        event: "propose",
        groups: &[
            COMMON,
            &[
                INSTANCE,
                COMMAND,
                always("requests", FieldType::Names(NameKind::Request)),
                always("instead_of", FieldType::NameOrNull(NameKind::Instance)),
                SEQ,
                DEPS,
            ],
        ],
    },
    EventSchema {
        event: "hold-back",
        groups: &[
            COMMON,
            &[
                COMMAND,
                always("requests", FieldType::Names(NameKind::Request)),
                always("behind", FieldType::Names(NameKind::Instance)),
            ],
        ],
    },
    EventSchema {
        event: "repeat",
        groups: &[COMMON, &[always("request", FieldType::Name(NameKind::Request))]],
    },
    EventSchema {
        event: "status",
        groups: &[
            COMMON,
            &[
                INSTANCE,
                always("from_phase", FieldType::Word(Vocabulary::PhaseBefore)),
                always("phase", FieldType::Word(Vocabulary::PhaseAfter)),
                BALLOT,
                COMMAND,
                SEQ,
                DEPS,
                conditional(
                    "path",
                    FieldType::Word(Vocabulary::Path),
                    Presence::If("phase", &["committed"]),
                ),
                always("cause", FieldType::Text),
            ],
        ],
    },
    EventSchema { event: "send", groups: &[COMMON, SENT, CONTENTS] },
    EventSchema { event: "deliver", groups: &[COMMON, RECEIVED, CONTENTS] },
    EventSchema { event: "drop", groups: &[COMMON, RECEIVED, CONTENTS] },
    EventSchema { event: "lose", groups: &[COMMON, SENT, CONTENTS] },
    EventSchema {
        event: "duplicate",
        groups: &[
            COMMON,
            RECEIVED,
            CONTENTS,
            &[always("copy", FieldType::Name(NameKind::Message))],
        ],
    },
    EventSchema {
        event: "ignored",
        groups: &[
            COMMON,
            &[
                MESSAGE,
                always("from", FieldType::Name(NameKind::Replica)),
                ABOUT,
                always("reason", FieldType::Word(Vocabulary::Reason)),
            ],
        ],
    },
    EventSchema {
        event: "timer",
        groups: &[
            COMMON,
            &[
                always("timer", FieldType::Word(Vocabulary::Timer)),
                Field { present: Presence::Unless("timer", &["change"]), ..INSTANCE },
            ],
        ],
    },
    EventSchema { event: "recovering", groups: &[COMMON, &[INSTANCE, BALLOT]] },
    EventSchema { event: "join", groups: &[COMMON, &[INSTANCE, BALLOT]] },
    EventSchema {
        event: "rule",
        groups: &[COMMON, &[INSTANCE, always("rule", FieldType::Word(Vocabulary::Rule))]],
    },
    EventSchema { event: "crash", groups: &[COMMON] },
    EventSchema { event: "panic", groups: &[COMMON, &[always("reason", FieldType::Text)]] },
    EventSchema { event: "restart", groups: &[COMMON] },
    EventSchema {
        event: "reconnect",
        groups: &[COMMON, &[always("peers", FieldType::Names(NameKind::Replica))]],
    },
    EventSchema {
        event: "unreachable",
        groups: &[COMMON, &[always("peers", FieldType::Names(NameKind::Replica))]],
    },
    EventSchema { event: "load", groups: &[COMMON] },
    EventSchema { event: "show", groups: &[COMMON, &[always("unseen", FieldType::Number)]] },
    EventSchema {
        event: "execute",
        groups: &[
            COMMON,
            &[
                INSTANCE,
                COMMAND,
                always("values", FieldType::Texts),
                always("repeated", FieldType::Booleans),
                always("order", FieldType::Number),
                always("component", FieldType::Names(NameKind::Instance)),
                always("component_size", FieldType::Number),
                always("component_place", FieldType::Number),
            ],
        ],
    },
    EventSchema {
        event: "blocked",
        groups: &[
            COMMON,
            &[
                INSTANCE,
                always("on", FieldType::Name(NameKind::Instance)),
                always("unseen", FieldType::Boolean),
                always("again", FieldType::Boolean),
            ],
        ],
    },
    EventSchema {
        event: "truncate",
        groups: &[
            COMMON,
            &[
                always("truncated", FieldType::Slots),
                always("without", FieldType::Names(NameKind::Replica)),
            ],
        ],
    },
    EventSchema {
        event: "lagging",
        groups: &[COMMON, &[always("by", FieldType::Name(NameKind::Replica)), INSTANCE]],
    },
    EventSchema { event: "caught-up", groups: &[COMMON] },
    EventSchema {
        event: "install",
        groups: &[
            COMMON,
            &[
                always("from", FieldType::Name(NameKind::Replica)),
                always("number", FieldType::Number),
                always("truncated", FieldType::Slots),
                always("keys", FieldType::Number),
            ],
        ],
    },
    EventSchema {
        event: "silent",
        groups: &[COMMON, &[always("peer", FieldType::Name(NameKind::Replica)), INSTANCE]],
    },
    EventSchema {
        event: "answers",
        groups: &[COMMON, &[always("peer", FieldType::Name(NameKind::Replica))]],
    },
    EventSchema { event: "wipe", groups: &[COMMON, &[always("incarnation", FieldType::Text)]] },
    EventSchema {
        event: "change",
        groups: &[
            COMMON,
            &[always("epoch", FieldType::Number), always("members", FieldType::Texts)],
        ],
    },
    EventSchema { event: "seal", groups: &[COMMON, &[always("limit", FieldType::Slots)]] },
    EventSchema { event: "vote-epoch", groups: &[COMMON, EPOCH, &[BALLOT]] },
    EventSchema { event: "close", groups: &[COMMON, EPOCH] },
    EventSchema {
        event: "fetch-epoch",
        groups: &[COMMON, EPOCH, &[always("from", FieldType::Name(NameKind::Replica))]],
    },
    EventSchema { event: "start-epoch", groups: &[COMMON, EPOCH] },
    EventSchema { event: "enter-epoch", groups: &[COMMON, EPOCH] },
    EventSchema { event: "established", groups: &[COMMON, EPOCH] },
    EventSchema { event: "removed", groups: &[COMMON, EPOCH] },
    EventSchema {
        event: "reply",
        groups: &[
            COMMON,
            &[
                always("request", FieldType::Name(NameKind::Request)),
                COMMAND,
                always("value", FieldType::Text),
                always("commit_us", FieldType::NumberOrNull),
                always("execute_us", FieldType::NumberOrNull),
            ],
        ],
    },
    EventSchema {
        event: "output",
        groups: &[&[
            always("event", FieldType::Text),
            always("line", FieldType::Number),
            always("text", FieldType::Text),
        ]],
    },
    EventSchema {
        event: "end",
        groups: &[&[always("event", FieldType::Text), always("events", FieldType::Number)]],
    },
];
