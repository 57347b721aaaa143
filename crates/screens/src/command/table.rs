//! The table of all commands, by topic. The palette and `help` list them in this order.
//!
//! Key files may name these commands, so the names must not change.

use crate::command::action::CourseAction;
use crate::command::action::PastAction;
use crate::command::action::PlayerAction;
use crate::command::action::ScreenAction;
use crate::command::action::{Action, Onward};
use crate::command::ids::with_panes;
use crate::command::ids::{PaneId, Screen};
use crate::command::keys::press::char;
use crate::command::pane_key::PaneKey;
use crate::command::row::Row;
use crate::command::row::{command, script};
use crate::command::saving::Save;
use crate::command::{readers, tab};
use epaxos_core::script::command::ScriptCommand;
use epaxos_core::script::command::StepCount;
use epaxos_observe::network::filter::Filter;

/// The commands for one task.
pub(crate) struct Topic {
    /// The word after `help`. Several topics may share it.
    pub word: &'static str,
    pub heading: &'static str,
    pub rows: &'static [Row],
}

pub(crate) const TOPICS: &[Topic] = &[
    Topic { word: "data", heading: "Read and write", rows: DATA },
    Topic { word: "stepping", heading: "Step through messages", rows: STEPPING },
    Topic { word: "questions", heading: "Ask and inspect", rows: QUESTIONS },
    Topic { word: "breakpoints", heading: "Stop at an event", rows: BREAKPOINTS },
    Topic { word: "faults", heading: "Cause faults", rows: FAULTS },
    Topic { word: "membership", heading: "Change the cluster", rows: MEMBERSHIP },
    Topic { word: "past", heading: "Go back in time, and branch", rows: PAST },
    Topic { word: "learning", heading: "Take a lesson", rows: LEARNING },
    Topic { word: "views", heading: "Choose what you see", rows: VIEWS },
    Topic { word: "views", heading: "Enlarge a pane", rows: PANES },
    Topic { word: "files", heading: "Save and share", rows: FILES },
    Topic { word: "monitor", heading: "Control the monitor", rows: MONITOR },
];

/// The name of the row for a line that is only a replica, such as `@R3`.
pub(crate) const TARGET: &str = "@R";

const DATA: &[Row] = &[
    script("put").also(&["set"]).tab(tab::put),
    script("get").tab(tab::key),
    script("del").also(&["delete"]).tab(tab::key),
    script("cas").tab(tab::cas),
    script("txn").tab(tab::txn),
    script("list").tab(tab::list),
    script("watch").tab(tab::watch),
    script("batch"),
    script("burst").tab(tab::burst),
    script("load").tab(tab::load),
    command(TARGET, "", "Send later proposals to a replica, such as @R2")
        .reads("@R2", |line| Ok(Action::Target(line.replica()?))),
];

const STEPPING: &[Row] = &[
    script("slow").tab(|line| line.first_of(["400ms", "1s", "off"])),
    script("pause"),
    script("run"),
    script("step")
        .also(&["next move"])
        .means(|| PlayerAction::Step.into())
        .tab(|line| line.first_of(["all"])),
    script("round").means(|| Action::Cluster(ScriptCommand::Round)).keys(&[char('N')]),
    command("play", "", "Show the recorded steps, or let time pass")
        .means(|| PlayerAction::Play.into()),
    command("stop", "", "Pause what is playing").means(|| PlayerAction::Stop.into()),
    command("speed", "STEPS", "Set the speed of recorded steps: per second, faster or slower")
        .reads("speed 5", |line| Ok(PlayerAction::Speed(line.text()?.parse()?).into()))
        .tab(tab::speed),
    command("faster", "", "Speed up the cluster, or the recorded steps")
        .means(|| PlayerAction::Faster.into())
        .keys(&[char('>')]),
    command("slower", "", "Slow down the cluster, or the recorded steps")
        .means(|| PlayerAction::Slower.into())
        .keys(&[char('<')]),
    script("preview").tab(tab::preview),
    script("deliver").tab(tab::messages),
    command("deliver all", "", "Deliver messages until none is left, as step all does")
        .means(|| Action::STEP_ALL)
        .keys(&[char('T')]),
    script("drop").means(|| PaneKey::Drop.into()).tab(tab::messages),
    script("dup").also(&["duplicate"]).means(|| PaneKey::Duplicate.into()).tab(tab::dup),
    script("hold").tab(tab::conditions),
    script("release")
        .means(|| Action::Cluster(ScriptCommand::Release(Filter::default())))
        .keys(&[char('r')])
        .tab(tab::release),
    script("wake").means(|| ScreenAction::Wake.into()).tab(tab::replica),
    script("clock").tab(tab::replica),
    script("settle"),
    script("sleep").tab(|line| line.first_of(["100ms", "1s"])),
];

const QUESTIONS: &[Row] = &[
    script("why").means(|| ScreenAction::Why.into()).tab(tab::why),
    script("status").tab(|line| line.first_of(&line.known.instances)),
    script("order"),
    command("glossary", "[WORD]", "Explain a word, a column or a sign of the screen")
        .reads("glossary ballot", |line| Ok(Action::Glossary(line.text()?))),
    command("legend", "", "Explain the columns, letters and signs of this pane")
        .means(|| ScreenAction::Legend.into())
        .keys(&[char('K')]),
    command("observer", "R|all", "Show the instances as one replica sees them, or as all do")
        .reads("observer R1", readers::observer)
        .tab(tab::observer),
    script("answered"),
];

const BREAKPOINTS: &[Row] = &[
    script("break").tab(tab::event),
    script("unbreak").tab(tab::event),
    command(
        "until",
        "path=P|component>N|phase(I)=P|noop|violation|TERM",
        "Run until a condition is true",
    )
    .reads("until path=slow", |line| Ok(Action::Until(line.goal()?)))
    .tab(tab::goal),
    command(
        "find",
        "path=P|component>N|phase(I)=P|noop|violation|TERM",
        "Search for a schedule from here that makes a condition true, as a new branch",
    )
    .reads("find path=slow", |line| Ok(Action::Find(line.goal()?)))
    .tab(tab::goal),
    command("cancel", "", "Stop a long command, such as burst, sleep, find or until")
        .means(|| Action::Cancel),
];

const FAULTS: &[Row] = &[
    script("crash").tab(tab::replica),
    script("restart").tab(tab::replica),
    script("partition").tab(tab::replicas),
    script("heal").means(|| Action::HEAL_ALL).tab(tab::link),
    script("cut").means(|| PaneKey::Cut.into()).tab(tab::link),
    script("uncut").tab(tab::link),
    script("loss").tab(tab::loss),
    script("delay").tab(tab::delay),
    script("unreachable").tab(tab::replicas),
    script("reconnect").tab(tab::replicas),
    script("seed"),
];

const MEMBERSHIP: &[Row] = &[
    script("resize").tab(tab::size),
    script("wipe").tab(tab::replica),
    script("replace").tab(tab::replica),
    script("topology").tab(tab::topology),
];

const PAST: &[Row] = &[
    command("back", "[N]", "Go back one step, or N, in the lesson or in the run")
        .also(&["rewind"])
        .reads("back 5", readers::back),
    command("now", "", "Return to the present state of the cluster")
        .also(&["live", "back to live", "$"])
        .means(|| Action::NOW)
        .keys(&[char('$')]),
    command("start", "", "Go back to the start of the run")
        .means(|| PastAction::Start.into())
        .keys(&[char('0')]),
    command(
        "goto",
        "#N|start|end|now|BOOKMARK",
        "Show another step; the live cluster is not affected",
    )
    .reads("goto #1", readers::goto)
    .tab(tab::destination),
    command("previous-action", "", "Go back to the previous step that is not a delivery")
        .means(|| PastAction::PreviousAction.into())
        .keys(&[char('[')]),
    command("next-action", "", "Go to the next step that is not a delivery")
        .means(|| PastAction::NextAction.into())
        .keys(&[char(']')]),
    command("previous-fork", "", "Go back to the previous step at which branches fork")
        .means(|| PastAction::PreviousFork.into())
        .keys(&[char('{')]),
    command("next-fork", "", "Go to the next step at which branches fork")
        .means(|| PastAction::NextFork.into())
        .keys(&[char('}')]),
    command("bookmark", "[NAME]", "Bookmark this step, so that goto returns to it")
        .means(|| PastAction::Bookmark(None).into())
        .keys(&[char('\'')])
        .reads("bookmark here", readers::bookmark),
    command("bookmarks", "", "List the bookmarks, which are the chapters of the run")
        .also(&["chapters"])
        .means(|| PastAction::Bookmarks.into()),
    command("delete-bookmark", "NAME", "Delete a bookmark")
        .reads("delete-bookmark here", |line| {
            Ok(Action::Past(PastAction::DeleteBookmark(line.needed_word("a bookmark")?)))
        })
        .tab(tab::bookmark),
    command("previous-bookmark", "", "Go back to the previous bookmark")
        .means(|| PastAction::PreviousBookmark.into())
        .keys(&[char('(')]),
    command("next-bookmark", "", "Go to the next bookmark")
        .means(|| PastAction::NextBookmark.into())
        .keys(&[char(')')]),
    command("branch", "[NAME]", "Start a branch at this step, in the simulator")
        .means(|| PastAction::Branch(None).into())
        .keys(&[char('b')])
        .reads("branch mine", |line| Ok(Action::Past(PastAction::Branch(line.word()?)))),
    command("branches", "", "List all branches").means(|| Action::Past(PastAction::Branches)),
    command("switch", "NAME", "Go to the end of a branch; main is the original run")
        .reads("switch main", |line| {
            Ok(Action::Past(PastAction::Switch(line.needed_word("a branch")?)))
        })
        .tab(tab::branch),
    command(
        "what-if",
        "[#N] loss P|delay TIME|no CAUSE|drop|deliver|duplicate|delay|swap|crash [R]|change OP|add OP [@R] [as NAME]",
        "Repeat the run in a new branch, with a condition or one step changed",
    )
    .means(|| ScreenAction::DraftWhatIf.into())
    .keys(&[char('B')])
    .reads("what-if #1 drop", readers::what_if::read)
    .tab(tab::what_if),
    command(
        "compare",
        "[BRANCH] [BRANCH]",
        "Compare two branches, by default this one with its parent",
    )
    .means(|| PastAction::Compare(None, None).into())
    .keys(&[char('=')])
    .reads("compare main alt1", |line| {
        Ok(Action::Past(PastAction::Compare(line.word()?, line.word()?)))
    })
    .tab(tab::two_branches),
    command("rename-branch", "[NAME] NEW", "Rename a branch, by default the current one")
        .reads("rename-branch mine", readers::rename_branch)
        .tab(tab::branch),
    command("delete-branch", "NAME", "Delete a branch from which no other branch starts")
        .reads("delete-branch alt1", |line| {
            Ok(Action::Past(PastAction::Delete(line.needed_word("a branch")?)))
        })
        .tab(tab::branch),
    command(
        "run-live",
        "",
        "Repeat this branch on a new cluster over gRPC, and compare every state",
    )
    .means(|| Action::RunLive),
];

const LEARNING: &[Row] = &[
    command("learn", "[N]", "List the lessons and challenges, or take one")
        .also(&["challenge", "challenges", "tutorial"])
        .reads("learn 1", readers::learn)
        .tab(tab::lesson),
    command("demo", "", "Watch a conflict, a crash and a recovery").means(|| Action::Demo),
    command("next", "", "Go on in a lesson or after a challenge; elsewhere, step")
        .means(|| CourseAction::NextOr(ScriptCommand::Step(StepCount::Some(1))).into()),
    command("continue", "", "Go on in a lesson or after a challenge; elsewhere, run")
        .means(|| CourseAction::NextOr(ScriptCommand::Run).into()),
    command("again", "", "Start the lesson or the challenge again")
        .also(&["start again"])
        .means(|| CourseAction::Again.into()),
    command("undo", "", "Take back your last move in a challenge")
        .means(|| CourseAction::Undo.into()),
    command(Onward::Hint.label(), "", "Get the next hint for the challenge")
        .means(|| CourseAction::Onward(Onward::Hint).into()),
    command(
        Onward::Solution.label(),
        "",
        "Watch the solution of the challenge, after its last hint",
    )
    .means(|| CourseAction::Onward(Onward::Solution).into()),
    command(Onward::RealRule.label(), "", "Repeat your winning moves with the rule that was off")
        .means(|| CourseAction::Onward(Onward::RealRule).into()),
    command(Onward::NextChallenge.label(), "", "After a win, take the next unsolved challenge")
        .means(|| CourseAction::Onward(Onward::NextChallenge).into()),
    command("hand in", "", "Save and copy all your wins for your teacher")
        .also(&["hand-in", "copy to hand in"])
        .means(|| CourseAction::HandIn.into()),
    command("lesson", "", "Return to the lesson, or list the lessons")
        .also(&["back to the lesson"])
        .means(|| CourseAction::Return.into())
        .keys(&[char('9'), char('L')])
        .reads("lesson 1", readers::learn)
        .tab(tab::lesson),
    command("lessons", "", "List all lessons")
        .also(&["all lessons"])
        .means(|| CourseAction::List.into())
        .reads("lessons 1", readers::learn),
    command("a", "", "Answer the question with a").means(|| CourseAction::Answer(0).into()),
    command("b", "", "Answer the question with b").means(|| CourseAction::Answer(1).into()),
    command("c", "", "Answer the question with c").means(|| CourseAction::Answer(2).into()),
    command("d", "", "Answer the question with d").means(|| CourseAction::Answer(3).into()),
    command("e", "", "Answer the question with e").means(|| CourseAction::Answer(4).into()),
];

const VIEWS: &[Row] = &[
    command("screen", "NAME", "Go to a screen, or enlarge a pane, such as trace")
        .also(&["show"])
        .reads("screen graph", readers::screen)
        .tab(tab::screen),
    command("stage", "", "Show the stage, a large picture in which the messages move")
        .means(|| ScreenAction::Stage.into()),
    command("overview", "", "Go to the overview of logs, dependencies, messages and trace")
        .means(|| ScreenAction::Show(Screen::Overview).into())
        .keys(&[char('1')]),
    command("space-time", "", "Go to the space-time diagram")
        .means(|| ScreenAction::Show(Screen::SpaceTime).into())
        .keys(&[char('2')]),
    command("graph", "", "Go to the dependency graph and the execution order")
        .also(&["dependency graph"])
        .means(|| ScreenAction::Show(Screen::Graph).into())
        .keys(&[char('3')]),
    command("metrics", "", "Go to the metrics")
        .means(|| ScreenAction::Show(Screen::Metrics).into())
        .keys(&[char('4')]),
    command("store", "", "Go to the stores")
        .also(&["stores"])
        .means(|| ScreenAction::Show(Screen::Store).into())
        .keys(&[char('5')]),
    command("debug", "", "Go to the debug log of this program")
        .also(&["debug log"])
        .means(|| ScreenAction::Show(Screen::Debug).into())
        .keys(&[char('6')]),
    command("faults", "", "Go to the faults of links and replicas")
        .means(|| ScreenAction::Show(Screen::Faults).into())
        .keys(&[char('7')]),
    command("checks", "", "Go to the checks of the safety properties")
        .means(|| ScreenAction::Show(Screen::Checks).into())
        .keys(&[char('8')]),
    command("full", "", "Show the pane on the full screen, or all panes again")
        .means(|| ScreenAction::Zoom.into())
        .keys(&[char('f')]),
    command("filter", "TEXT", "Filter the list that has the focus, or else the trace")
        .means(|| ScreenAction::OpenFilter.into())
        .keys(&[char('/')])
        .reads("filter kind=Commit", |line| Ok(ScreenAction::Filter(line.written()).into()))
        .tab(tab::filter),
    command("theme", "NAME", "Change the colours: dark, light, mono or contrast")
        .reads("theme light", readers::theme)
        .tab(tab::theme),
];

/// Defines the rows of the panes that have names of their own.
macro_rules! pane_rows {
    ($($id:ident $module:ident::$pane:ident $([$name:literal $(, $alias:literal)*] $about:literal)?;)*) => {
        const PANES: &[Row] = &[$($(
            command($name, "", $about).also(&[$($alias),*]).means(|| ScreenAction::Enlarge(PaneId::$id).into()),
        )?)*];
    };
}

with_panes!(pane_rows);

const FILES: &[Row] = &[
    command("copy", "", "Copy the selection as text")
        .means(|| ScreenAction::Copy.into())
        .keys(&[char('y')]),
    command(
        "save",
        "NAME|FILE",
        "Keep the run under a name or in a .json file; or the screen, as .txt or .svg",
    )
    .means(|| ScreenAction::Save(Save::default()).into())
    .reads("save lecture", |line| readers::save(line, false))
    .tab(tab::run),
    command("save!", "NAME|FILE", "Save, and replace an existing run or file")
        .reads("save! lecture", |line| readers::save(line, true))
        .tab(tab::run),
    command(
        "export",
        "FORMAT [BOOKMARK|FROM..TO] [FILE]",
        "Export this branch as html, script or another format; or a chapter or a range",
    )
    .means(|| ScreenAction::DraftExport.into())
    .keys(&[char('e')])
    .reads("export html run.html", |line| readers::export(line, false))
    .tab(tab::export),
    command("export!", "FORMAT [BOOKMARK|FROM..TO] FILE", "Export, and replace an existing file")
        .reads("export! html run.html", |line| readers::export(line, true))
        .tab(tab::export),
    command("token", "", "Show and copy this branch as one line, for replay")
        .means(|| Action::Token),
    command("share", "", "Copy a link that opens this run at this step, in the web page")
        .means(|| Action::Share),
];

const MONITOR: &[Row] = &[
    command("help", "[NAME]", "Show the main commands, or explain a command, a topic or a term")
        .also(&["?"])
        .reads("help put", |line| Ok(Action::Help(line.text()?))),
    command("mouse", "", "Switch the mouse between the monitor and text selection")
        .means(|| ScreenAction::Mouse.into())
        .keys(&[char('m')]),
    command("reset", "", "Start again with a new, empty cluster").means(|| Action::Reset),
    command("quit", "", "Quit the monitor")
        .also(&["q", "exit"])
        .means(|| Action::Quit)
        .keys(&[char('q')]),
];
