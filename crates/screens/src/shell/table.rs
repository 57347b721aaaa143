//! The table of all commands, by topic. The palette and `help` list them in this order.
//!
//! A row without `about` has the description of its script command or of its key. Key files have the names of
//! the rows with a key, so these must not change.

use crate::command::{LogKey, Movement, UiCommand as Key};
use crate::ids::{PaneId, Screen};
use crate::shell::action::{Action, Onward};
use crate::shell::row::{Needs, Row, When};
use crate::shell::timeline_command::TimelineCommand as Time;
use crate::shell::{readers, tab};
use epaxos_core::script::command::ScriptCommand;
use epaxos_core::script::command::StepCount;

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
    Topic { word: "keys", heading: "Change a diagram or the log", rows: DIAGRAMS },
    Topic { word: "files", heading: "Save and share", rows: FILES },
    Topic { word: "monitor", heading: "Control the monitor", rows: MONITOR },
    Topic { word: "keys", heading: "Move", rows: MOVES },
    Topic { word: "keys", heading: "Edit the line", rows: EDITING },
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
    script("watch").tab(tab::watch).when(When::EvenReadOnly),
    script("batch"),
    script("burst").tab(tab::burst),
    script("load").tab(tab::load),
    anywhere(TARGET)
        .about("", "Send later proposals to a replica, such as @R2")
        .reads("@R2", |line| Ok(Action::Target(line.replica()?))),
];

const STEPPING: &[Row] = &[
    script("slow").tab(|line| line.first_of(["400ms", "1s", "off"])),
    script("pause").when(When::Running),
    script("run").when(When::Paused),
    anywhere("pause-or-run").key(Key::PauseOrRun),
    script("step")
        .key(Key::Step)
        .also(&["next move"])
        .tab(|line| line.first_of(["all"]))
        .when(When::Steppable),
    script("round").key(Key::Round).when(When::Steppable),
    anywhere("step-all").key(Key::StepAll),
    on_screen("play").key(Key::Play),
    on_screen("stop").about("", "Pause what is playing").means(|| Action::Stop).when(When::Playing),
    on_screen("speed")
        .about("STEPS", "Set the speed of recorded steps: per second, faster or slower")
        .reads("speed 5", |line| Ok(Action::Speed(line.text()?.parse()?)))
        .tab(tab::speed),
    on_screen("faster").key(Key::Faster),
    on_screen("slower").key(Key::Slower),
    script("preview").tab(tab::preview).when(When::Previewable),
    on_screen("open").key(Key::Open),
    script("deliver").tab(tab::messages).when(When::HeldMessage),
    anywhere("deliver all")
        .about("", "Deliver messages until none is left, as step all does")
        .means(|| Action::Script(ScriptCommand::Step(StepCount::All)))
        .when(When::Steppable),
    script("drop").key(Key::Drop).tab(tab::messages).when(When::HeldMessage),
    script("dup").tab(tab::dup).when(When::HeldMessage),
    on_screen("duplicate").key(Key::Duplicate),
    script("hold").tab(tab::conditions),
    on_screen("hold-kind").key(Key::Hold),
    script("release").key(Key::Release).tab(tab::release).when(When::HoldRule),
    script("wake").key(Key::Wake).tab(tab::replica).when(When::Timer),
    script("clock").tab(tab::replica),
    script("settle"),
    script("sleep").tab(|line| line.first_of(["100ms", "1s"])),
];

const QUESTIONS: &[Row] = &[
    script("why").key(Key::Why).tab(tab::why).when(When::EvenReadOnly),
    on_screen("follow-link").key(Key::FollowLink),
    script("status").tab(|line| line.first_of(&line.known.instances)).when(When::EvenReadOnly),
    script("order").when(When::EvenReadOnly),
    anywhere("glossary")
        .about("[WORD]", "Explain a word, a column or a sign of the screen")
        .reads("glossary ballot", |line| Ok(Action::Glossary(line.text()?))),
    on_screen("explain-pane").key(Key::ExplainPane).also(&["legend"]),
    on_screen("observer")
        .about("R|all", "Show the instances as one replica sees them, or as all do")
        .reads("observer R1", readers::observer)
        .tab(tab::observer),
    on_screen("next-observer").key(Key::Observer),
    script("answered"),
];

const BREAKPOINTS: &[Row] = &[
    script("break").tab(tab::event),
    script("unbreak").tab(tab::event).when(When::Breakpoint),
    anywhere("until")
        .about("path=P|component>N|phase(I)=P|noop|violation|TERM", "Run until a condition is true")
        .reads("until path=slow", |line| Ok(Action::Until(line.goal()?)))
        .tab(tab::goal),
    anywhere("find")
        .about(
            "path=P|component>N|phase(I)=P|noop|violation|TERM",
            "Search for a schedule from here that makes a condition true, as a new branch",
        )
        .reads("find path=slow", |line| Ok(Action::Time(Time::Find(line.goal()?))))
        .tab(tab::goal),
    anywhere("cancel")
        .about("", "Stop a long command, such as burst, sleep, find or until")
        .means(|| Action::Time(Time::Cancel)),
];

const FAULTS: &[Row] = &[
    script("crash").tab(tab::replica),
    script("restart").tab(tab::replica).when(When::CrashedReplica),
    on_screen("crash-or-restart").key(Key::CrashOrRestart),
    script("partition").tab(tab::replicas),
    script("heal").tab(tab::link),
    anywhere("heal-all").key(Key::HealAll).also(&["heal all"]),
    on_screen("heal-link").key(Key::HealLink),
    script("cut").key(Key::Cut).tab(tab::link),
    on_screen("cut-both-ways").key(Key::CutBothWays),
    script("uncut").tab(tab::link).when(When::CutLink),
    script("loss").tab(tab::loss),
    on_screen("lose-more").key(Key::LoseMore),
    script("delay").tab(tab::delay),
    on_screen("delay-more").key(Key::DelayMore),
    on_screen("duplicate-more").key(Key::DuplicateMore),
    script("unreachable").tab(tab::replicas),
    script("reconnect").tab(tab::replicas),
    script("seed"),
];

const MEMBERSHIP: &[Row] = &[
    script("resize").tab(tab::size).when(When::OwnReplicas),
    script("wipe").tab(tab::replica).when(When::OwnReplicas),
    script("replace").tab(tab::replica).when(When::OwnReplicas),
    script("topology").tab(tab::topology),
];

const PAST: &[Row] = &[
    anywhere("back")
        .also(&["rewind"])
        .about("[N]", "Go back one step, or N, in the lesson or in the run")
        .reads("back 5", readers::back),
    anywhere("step-back").key(Key::StepBack).also(&["step back"]),
    anywhere("now").key(Key::Now).also(&["live", "back to live", "$"]),
    anywhere("start").key(Key::Start),
    anywhere("goto")
        .about("#N|start|end|now|BOOKMARK", "Show another step; the live cluster is not affected")
        .reads("goto #1", readers::goto)
        .tab(|line| line.first_of(["start", "end", "now"])),
    anywhere("previous-action").key(Key::PreviousAction),
    anywhere("next-action").key(Key::NextAction),
    anywhere("previous-fork").key(Key::PreviousFork),
    anywhere("next-fork").key(Key::NextFork),
    anywhere("bookmark")
        .key(Key::Bookmark)
        .about("[NAME]", "Bookmark this step, so that goto returns to it")
        .reads("bookmark here", readers::bookmark),
    anywhere("branch")
        .key(Key::Branch)
        .about("[NAME]", "Start a branch at this step, in the simulator")
        .reads("branch mine", |line| Ok(Action::Time(Time::Branch(line.word()?)))),
    anywhere("branches").about("", "List all branches").means(|| Action::Time(Time::Branches)),
    anywhere("switch")
        .about("NAME", "Go to the end of a branch; main is the original run")
        .reads("switch main", |line| Ok(Action::Time(Time::Switch(line.needed_word("a branch")?)))),
    anywhere("what-if")
        .key(Key::WhatIf)
        .about(
            "[#N] drop|duplicate|delay|swap|crash [R]|change OP|add OP [@R] [as NAME]",
            "Change one step in a new branch, repeat the later steps, and run to the end",
        )
        .reads("what-if #1 drop", readers::what_if)
        .tab(tab::what_if),
    anywhere("compare")
        .key(Key::Compare)
        .about("[BRANCH] [BRANCH]", "Compare two branches, by default this one with its parent")
        .reads("compare main alt1", |line| {
            Ok(Action::Time(Time::Compare(line.word()?, line.word()?)))
        }),
    anywhere("rename-branch")
        .about("[NAME] NEW", "Rename a branch, by default the current one")
        .reads("rename-branch mine", readers::rename_branch),
    anywhere("delete-branch")
        .about("NAME", "Delete a branch from which no other branch starts")
        .reads("delete-branch alt1", |line| {
            Ok(Action::Time(Time::Delete(line.needed_word("a branch")?)))
        }),
    in_process("run-live")
        .about("", "Repeat this branch on a new cluster over gRPC, and compare every state")
        .means(|| Action::Time(Time::RunLive)),
];

const LEARNING: &[Row] = &[
    anywhere("learn")
        .also(&["challenge", "challenges", "tutorial"])
        .about("[N]", "List the lessons and challenges, or take one")
        .reads("learn 1", |line| Ok(Action::Learn(line.text()?)))
        .tab(tab::lesson),
    on_screen("demo").about("", "Watch a conflict, a crash and a recovery").means(|| Action::Demo),
    anywhere("next")
        .about("", "Go on in a lesson or after a challenge; elsewhere, step")
        .means(|| Action::NextOr(ScriptCommand::Step(StepCount::Some(1)))),
    anywhere("continue")
        .about("", "Go on in a lesson or after a challenge; elsewhere, run")
        .means(|| Action::NextOr(ScriptCommand::Run)),
    anywhere("again")
        .also(&["start again"])
        .about("", "Start the lesson or the challenge again")
        .means(|| Action::Again)
        .when(When::LessonOrChallenge),
    anywhere("undo")
        .about("", "Take back your last move in a challenge")
        .means(|| Action::Key(Key::StepBack))
        .when(When::Challenge),
    anywhere(Onward::Hint.label())
        .about("", "Get the next hint for the challenge")
        .means(|| Action::Onward(Onward::Hint))
        .when(When::Challenge),
    anywhere(Onward::Solution.label())
        .about("", "Watch the solution of the challenge, after its last hint")
        .means(|| Action::Onward(Onward::Solution))
        .when(When::Challenge),
    anywhere(Onward::RealRule.label())
        .about("", "Repeat your winning moves with the rule that was off")
        .means(|| Action::Onward(Onward::RealRule))
        .when(When::Challenge),
    anywhere(Onward::NextChallenge.label())
        .about("", "After a win, take the next unsolved challenge")
        .means(|| Action::Onward(Onward::NextChallenge))
        .when(When::Challenge),
    anywhere("hand in")
        .also(&["hand-in", "copy to hand in"])
        .about("", "Save and copy all your wins for your teacher")
        .means(|| Action::HandIn),
    anywhere("lesson")
        .key(Key::Lesson)
        .also(&["back to the lesson"])
        .reads("lesson 1", |line| Ok(Action::Learn(line.text()?)))
        .tab(tab::lesson),
    anywhere("lessons")
        .key(Key::Lessons)
        .also(&["all lessons"])
        .reads("lessons 1", |line| Ok(Action::Learn(line.text()?))),
    anywhere("next-part").key(Key::NextPart),
    anywhere("previous-part").key(Key::PreviousPart),
    anywhere("answer-a").key(Key::Answer(0)).also(&["a"]),
    anywhere("answer-b").key(Key::Answer(1)).also(&["b"]),
    anywhere("answer-c").key(Key::Answer(2)).also(&["c"]),
    anywhere("answer-d").key(Key::Answer(3)).also(&["d"]),
    anywhere("answer-e").key(Key::Answer(4)).also(&["e"]),
];

const VIEWS: &[Row] = &[
    anywhere("screen")
        .also(&["show"])
        .about("NAME", "Go to a screen, or enlarge a pane, such as trace")
        .reads("screen graph", readers::screen)
        .tab(tab::screen),
    on_screen("present").key(Key::Present).also(&["stage"]),
    anywhere("overview").key_named("show-overview", Key::Show(Screen::Overview)),
    on_screen("space-time").key_named("show-space-time", Key::Show(Screen::SpaceTime)),
    anywhere("graph").also(&["dependency graph"]).key_named("show-graph", Key::Show(Screen::Graph)),
    anywhere("metrics").key_named("show-metrics", Key::Show(Screen::Metrics)),
    on_screen("store").key_named("show-store", Key::Show(Screen::Store)),
    in_terminal("debug").key_named("show-log", Key::Show(Screen::Debug)),
    on_screen("faults").key_named("show-faults", Key::Show(Screen::Faults)),
    on_screen("checks").key_named("show-checks", Key::Show(Screen::Checks)),
    on_screen("next-pane").key(Key::FocusNext).also(&["next pane"]),
    on_screen("previous-pane").key(Key::FocusBack),
    on_screen("full").key(Key::Zoom),
    on_screen("filter")
        .key(Key::OpenFilter)
        .about("TEXT", "Filter the list that has the focus, or else the trace")
        .reads("filter kind=Commit", |line| Ok(Action::Filter(line.written())))
        .tab(tab::filter),
    on_screen("theme")
        .about("NAME", "Change the colours: dark, light, mono or contrast")
        .reads("theme light", readers::theme)
        .tab(tab::theme),
    on_screen("next-theme").key(Key::NextTheme),
];

const PANES: &[Row] = &[
    anywhere("logs")
        .about("", "Show the log of each replica")
        .means(|| Action::Enlarge(PaneId::Logs)),
    anywhere("dependencies")
        .also(&["component", "search for components"])
        .about("", "Show the picture of the dependency graph")
        .means(|| Action::Enlarge(PaneId::Graph)),
    anywhere("trace")
        .about("", "Show every message and event")
        .means(|| Action::Enlarge(PaneId::Trace)),
    anywhere("messages")
        .also(&["counters", "message counters"])
        .about("", "Show how many messages were sent")
        .means(|| Action::Enlarge(PaneId::Counters)),
    on_screen("cluster")
        .about("", "Show the replicas with their links")
        .means(|| Action::Enlarge(PaneId::Cluster)),
    on_screen("replicas")
        .also(&["replicas and instances"])
        .about("", "Show the state of each replica")
        .means(|| Action::Enlarge(PaneId::Replicas)),
    on_screen("instances")
        .about("", "Show the grid of all instances")
        .means(|| Action::Enlarge(PaneId::Instances)),
    on_screen("instance")
        .about("", "Show the selected instance")
        .means(|| Action::Enlarge(PaneId::Detail)),
    on_screen("deliverable")
        .about("", "Show the held messages and the timers")
        .means(|| Action::Enlarge(PaneId::Messages)),
    on_screen("event")
        .about("", "Show the selected event")
        .means(|| Action::Enlarge(PaneId::Event)),
    on_screen("execution order")
        .about("", "Show the order in which instances are executed")
        .means(|| Action::Enlarge(PaneId::Execution)),
    on_screen("charts")
        .about("", "Show the metrics over time")
        .means(|| Action::Enlarge(PaneId::Charts)),
    on_screen("sites")
        .about("", "Show the latencies at distant sites")
        .means(|| Action::Enlarge(PaneId::Sites)),
    on_screen("to scale")
        .about("", "Show the selected instance on a time axis")
        .means(|| Action::Enlarge(PaneId::TimeScale)),
    on_screen("stores")
        .about("", "Show the keys and values of each replica")
        .means(|| Action::Enlarge(PaneId::Store)),
    on_screen("clients")
        .about("", "Show the clients with their requests")
        .means(|| Action::Enlarge(PaneId::Clients)),
    in_terminal("debug log")
        .about("", "Show the log of this program")
        .means(|| Action::Enlarge(PaneId::Debug)),
];

const DIAGRAMS: &[Row] = &[
    on_screen("zoom-in").key(Key::ZoomIn),
    on_screen("zoom-out").key(Key::ZoomOut),
    on_screen("cone").key(Key::Cone),
    on_screen("fold").key(Key::Fold),
    on_screen("hide-lane").key(Key::HideLane),
    on_screen("show-lanes").key(Key::ShowLanes),
    on_screen("matrix").key(Key::Matrix),
    on_screen("waiting").key(Key::Waiting),
    on_screen("walk").key(Key::Walk),
    on_screen("walk-forward").key(Key::WalkForward),
    on_screen("walk-back").key(Key::WalkBack),
    in_terminal("log-up").key(Key::LogWidget(LogKey::Up)),
    in_terminal("log-down").key(Key::LogWidget(LogKey::Down)),
    in_terminal("log-left").key(Key::LogWidget(LogKey::Left)),
    in_terminal("log-right").key(Key::LogWidget(LogKey::Right)),
    in_terminal("log-minus").key(Key::LogWidget(LogKey::Minus)),
    in_terminal("log-plus").key(Key::LogWidget(LogKey::Plus)),
    in_terminal("log-hide").key(Key::LogWidget(LogKey::Hide)),
    in_terminal("log-focus").key(Key::LogWidget(LogKey::Focus)),
    in_terminal("log-off").key(Key::LogWidget(LogKey::Off)),
    in_terminal("log-page-up").key(Key::LogWidget(LogKey::PageUp)),
    in_terminal("log-page-down").key(Key::LogWidget(LogKey::PageDown)),
    in_terminal("log-escape").key(Key::LogWidget(LogKey::Escape)),
];

const FILES: &[Row] = &[
    on_screen("copy").key(Key::Copy),
    on_screen("save")
        .key(Key::Save)
        .about("FILE", "Save the screen as text (.txt) or as a picture (.svg)")
        .reads("save screen.svg", |line| readers::save(line, false)),
    in_terminal("save!")
        .about("FILE", "Save the screen, and replace an existing file")
        .reads("save! screen.svg", |line| readers::save(line, true)),
    anywhere("export")
        .key(Key::Export)
        .about("FORMAT [FILE]", "Export as html, space-time, history, script or another format")
        .reads("export html run.html", |line| readers::export(line, false))
        .tab(tab::format),
    in_process("export!")
        .about("FORMAT FILE", "Export, and replace an existing file")
        .reads("export! html run.html", |line| readers::export(line, true))
        .tab(tab::format),
    anywhere("token")
        .about("", "Show and copy this branch as one line, for replay")
        .means(|| Action::Time(Time::Token)),
    Row::new(Needs::Page, "share")
        .about("", "Copy a link that opens this run at this step, in the web page")
        .means(|| Action::Time(Time::Share)),
];

const MONITOR: &[Row] = &[
    anywhere("help")
        .also(&["?"])
        .about("[NAME]", "Show the main commands, or explain a command, a topic or a term")
        .reads("help put", |line| Ok(Action::Help(line.text()?)))
        .when(When::EvenReadOnly),
    on_screen("palette").key(Key::OpenPalette),
    on_screen("prompt").key(Key::OpenPrompt),
    on_screen("mouse").key(Key::Mouse),
    in_terminal("redraw").key(Key::Redraw),
    in_terminal("suspend").key(Key::Suspend),
    on_screen("reset")
        .about("", "Start again with a new, empty cluster")
        .means(|| Action::Reset)
        .when(When::Resettable),
    in_process("quit").key(Key::Quit).also(&["q"]),
    in_process("exit").about("", "Quit the monitor, as quit does").means(|| Action::Key(Key::Quit)),
];

const MOVES: &[Row] = &[
    on_screen("go-up").key(Key::Go(Movement::Up)),
    on_screen("go-down").key(Key::Go(Movement::Down)),
    on_screen("go-left").key(Key::Go(Movement::Left)),
    on_screen("go-right").key(Key::Go(Movement::Right)),
    on_screen("go-page-up").key(Key::Go(Movement::PageUp)),
    on_screen("go-page-down").key(Key::Go(Movement::PageDown)),
    on_screen("go-half-up").key(Key::Go(Movement::HalfUp)),
    on_screen("go-half-down").key(Key::Go(Movement::HalfDown)),
    on_screen("go-top").key(Key::Go(Movement::Top)),
    on_screen("go-bottom").key(Key::Go(Movement::Bottom)),
    on_screen("close").key_named("back", Key::Back),
];

const EDITING: &[Row] = &[
    on_screen("enter").key(Key::Enter),
    on_screen("complete").key(Key::Complete),
    on_screen("complete-back").key(Key::CompleteBack),
    on_screen("history-back").key(Key::HistoryBack),
    on_screen("history-forward").key(Key::HistoryForward),
];

const fn script(name: &'static str) -> Row {
    Row::script(name)
}

const fn anywhere(name: &'static str) -> Row {
    Row::new(Needs::Nothing, name)
}

const fn on_screen(name: &'static str) -> Row {
    Row::new(Needs::Screen, name)
}

const fn in_terminal(name: &'static str) -> Row {
    Row::new(Needs::Terminal, name)
}

const fn in_process(name: &'static str) -> Row {
    Row::new(Needs::Process, name)
}
