//! Imports every public path of the release e2cf38e. This file compiles as long as they all exist.

#![allow(deprecated, unused_imports, clippy::pedantic, reason = "only the paths matter")]

/// The paths that both packages have.
macro_rules! shared {
    ($package:ident) => {
        { use $package::check::{Checker, DecisionChecker, Property, Violation}; }
        { use $package::check::client_history::{ClientCall, ClientHistory, KeyVerdict}; }
        { use $package::check::fact::{Fact, Record}; }
        { use $package::check::history::{describe_violation}; }
        { use $package::check::linearization::{Call, OrderVerdict, Unexplained, first_unexplained, verdict}; }
        { use $package::check::recorded::{Finished, NotATrace, Recording}; }
        { use $package::check::recorded::line::{Line}; }
        { use $package::control::backlog::{Backlog}; }
        { use $package::control::cluster::{Cluster, ProposalResult, ProposedOperation, Proposer, requests}; }
        { use $package::control::delays::{Delays}; }
        { use $package::control::error::{ControlError}; }
        { use $package::control::free_run::{FREE_RUN_MAX, advance, deadline}; }
        { use $package::control::gate::{Gate}; }
        { use $package::control::pending_input::{ParseInputError, PendingInput}; }
        { use $package::control::request::{Report, Request, ScriptResult}; }
        { use $package::control::stepwise::{Stepwise, TimedEvent, deliver_with_faults, next_to_deliver}; }
        { use $package::epaxos::attributes::{Attributes, Dependencies}; }
        { use $package::epaxos::command::{Client, Command, Key, Operation, Outcome, Payload, RequestId, StateMachine,
            Value, text}; }
        { use $package::epaxos::component::{Component, NEIGHBOURS, neighbours}; }
        { use $package::epaxos::durable::{Durable}; }
        { use $package::epaxos::event::{Cause, CommandResult, Event, Reason, Reply, Rule, SlowPathReason, StatusChange,
            Timer, TimerKind}; }
        { use $package::epaxos::execution::{Blocked, Components, Execution, Pass}; }
        { use $package::epaxos::fnv::{OFFSET, fnv}; }
        { use $package::epaxos::host::{Host, HostError, panic_message, panic_text}; }
        { use $package::epaxos::id::{Ballot, InstanceId, MessageId, ParseIdError, REPLICAS_MAX, ReplicaId}; }
        { use $package::epaxos::index::{ConflictIndex, Interference}; }
        { use $package::epaxos::instance::{Instance, Path, Phase, Proposal}; }
        { use $package::epaxos::journal::{ChangedInstance, EarlyProposals, JournalEntry, LogProgress, StoredContents}; }
        { use $package::epaxos::keys::{ByKey, FoundKey, KeyAccess, KeyAccesses, KeyId, KeyMap, KeyText, Keys, Lookup}; }
        { use $package::epaxos::log_size::{LogSize}; }
        { use $package::epaxos::message::{Accept, AcceptReply, Commit, Conflict, Envelope, Executed, Fetch,
            FetchSnapshot, Message, MessageKind, Nack, PreAccept, PreAcceptReply, Recover, RecoverReply,
            SnapshotContent, SnapshotPart, SnapshotProgress, Truncated, Validate, ValidateReply, Waiting}; }
        { use $package::epaxos::prefetch::{PREFETCHED, PrefetchedKeys, commands}; }
        { use $package::epaxos::quorum::{CLUSTER_SIZES, PreAcceptTally, Quorums, ReplicaSet, Verdict}; }
        { use $package::epaxos::replica::{AHEAD_MAX, BACKLOG_BYTES_MAX, DurableStore, Input, JournalError,
            LAGGING_BYTES_MAX, Options, Output, REMEMBERED_WRITES, Replica, ReplyOn, StoredState, Timeouts}; }
        { use $package::epaxos::retention::{FETCH_AFTER, GOSSIP_BYTES, GOSSIP_EVERY, MAX_LAG, MAX_LAG_BYTES, RETAIN,
            RETAIN_BYTES, Retention}; }
        { use $package::epaxos::rng::{random_number}; }
        { use $package::epaxos::round_trips::{QuorumOrder, ROUND_TRIP_MAX}; }
        { use $package::epaxos::rules::{KnownInstances, Rules}; }
        { use $package::epaxos::rules::recovery::{RecoveredValue, Recovery, Validation, WaitingRecoveries}; }
        { use $package::epaxos::snapshot::{InstalledState}; }
        { use $package::epaxos::space::{Row, Rows}; }
        { use $package::epaxos::stored_writes::{ClientNumbers, RecentWrite, StoredWrites, ranges_from_bounds}; }
        { use $package::epaxos::time::{Time}; }
        { use $package::explain::{explain, is_known, proposal, sentence, waits_for}; }
        { use $package::explain::answer::{Answer, Clause, ClauseLink}; }
        { use $package::explain::question::{About, Question}; }
        { use $package::export::{Format, UnknownFormat, export}; }
        { use $package::export::history::{picture}; }
        { use $package::export::html::{document, escape, page}; }
        { use $package::export::space_time::{DiagramPart, picture}; }
        { use $package::kv::{Store}; }
        { use $package::lesson::{BundledLesson, CHOICES_MAX, LESSONS, Lesson, LessonChoice, LessonError, LessonQuestion,
            LessonStep, find_lesson, parse}; }
        { use $package::lesson::expectation::{Expectation}; }
        { use $package::lesson::play::{LessonReport, Scene}; }
        { use $package::observe::{perspective}; }
        { use $package::observe::breakpoint::{BreakpointHit, for_replicas, is_met}; }
        { use $package::observe::causality::{CausalOrder, EntryId, Moment, VectorClock}; }
        { use $package::observe::cluster_event::{ClusterConfig, ClusterEvent, Effect, Snapshot, Step, StepInput}; }
        { use $package::observe::component_search::{ComponentSearch, MoveKind, SearchMove, StackEntry}; }
        { use $package::observe::count::{counted, noun}; }
        { use $package::observe::counters::{Counters, measured}; }
        { use $package::observe::edges::{EdgeLimits, dependencies, dependents, depends}; }
        { use $package::observe::encoding::{FORMAT, decode, encode}; }
        { use $package::observe::fields::{EventFields}; }
        { use $package::observe::filter::{Filter}; }
        { use $package::observe::in_flight::{Flight, InFlight}; }
        { use $package::observe::links::{Delay, Fault, LinkId, PerLink, happens, sample}; }
        { use $package::observe::log::{Entry, EntryId, Log, instance_of, proposed_instance}; }
        { use $package::observe::network::{Delivery, Held, HeldBy, NetworkConditions}; }
        { use $package::observe::past_conditions::{PastConditions}; }
        { use $package::observe::query::{Query, words}; }
        { use $package::observe::replay_step::{ExpectedStep, ReplayInput, ReplayStep}; }
        { use $package::observe::schema::{CONTENTS, EVENTS, EventSchema, Field, FieldType, NameKind, Presence,
            Vocabulary}; }
        { use $package::observe::topology::{ClosedForm, Topology}; }
        { use $package::observe::trace::{TraceLine, TracePart}; }
        { use $package::observe::view::{BreakpointHit, InstanceView, ReplicaView, View}; }
        { use $package::script::conditions::{from_commands, to_commands}; }
        { use $package::script::file::{Script, ScriptError}; }
        { use $package::script::grammar::{BatchWord, ParseError, ScriptCommand}; }
        { use $package::script::session::{ScriptRequest, Session, help, pause_at_breakpoint}; }
        { use $package::script::topology::{NAMES, name_of, named, parse, table, to_words}; }
        { use $package::script::why::{Aspect, QuestionSubject, TypedQuestion}; }
        { use $package::script::words::{At, BreakpointTerm, BurstOption, DupTarget, Duplication, MessageSelector,
            MessageTerm, PartitionWord, ProposalWord, Scope, ScopeWord, StepCount, delay, delay_word, duration, link,
            percent, time_word}; }
        { use $package::sim::closed_loop::{ClosedLoop}; }
        { use $package::sim::cluster::{SimulatedCluster}; }
        { use $package::sim::cluster::replay::{ReplayError}; }
        { use $package::sim::coverage::{Coverage}; }
        { use $package::sim::plan::{DeliveryOrder, DiskModel, Plan}; }
        { use $package::sim::replicas::{Replicas}; }
        { use $package::sim::schedule::{MessageChoice, ScheduledAction, ScriptWriter, flags}; }
        { use $package::sim::shrink::{fewest, shrink}; }
        { use $package::sim::simulation::{DURABILITY, Finding, INVARIANT, LIVENESS, SETTLING_MAX, SimulationRun,
            check_random_run, random_run, replay}; }
        { use $package::timeline::branch_format::{BranchFormat, is_token, known, of_token, recording, token}; }
        { use $package::timeline::checkpoints::{Checkpoints}; }
        { use $package::timeline::compare::{Comparison, ComparisonRow, compare}; }
        { use $package::timeline::digest::{Digests}; }
        { use $package::timeline::equivalence::{are_equivalent}; }
        { use $package::timeline::goal::{Goal}; }
        { use $package::timeline::reader::{Damage, Difference, NotARecording, Recorded}; }
        { use $package::timeline::recorder::{Recorder}; }
        { use $package::timeline::recording::{VERSION}; }
        { use $package::timeline::saved_run::{Bookmarks, SavedRun}; }
        { use $package::timeline::search::{ScheduleSearch, SearchOutcome, ShortestAmong}; }
        { use $package::timeline::tree::{Branch, BranchId, Divergence, Ended, RunTree, Seek}; }
        { use $package::timeline::what_if::{StepChange, WhatIf}; }
    };
}

const _: () = {
    shared!(epaxos_core);
    shared!(epaxos_tui);
    { use epaxos_tui::bench::{BenchmarkPlan, BenchmarkStage, BenchmarkTarget, Measurement, Round, WATCHED_STAGE}; }
    { use epaxos_tui::bench::due::{Pace}; }
    { use epaxos_tui::bench::load::{CallMode, Limit, Load, Progress}; }
    { use epaxos_tui::bench::plot::{load, sites}; }
    { use epaxos_tui::bench::report::{BenchmarkReport}; }
    { use epaxos_tui::bench::sample::{INTERVAL, Sample, median}; }
    { use epaxos_tui::bench::wide_area::{SiteResult, WideAreaReport, measure_virtually}; }
    { use epaxos_tui::bench::workload::{RandomOperations, Workload}; }
    { use epaxos_tui::cli::{exit_status, main}; }
    { use epaxos_tui::cli::simulate::{merge, record, run}; }
    { use epaxos_tui::config::{Config, ConfigError, Endpoint}; }
    { use epaxos_tui::files::{FileKind, ReadError, open_lines, read_bytes, read_text}; }
    { use epaxos_tui::files::fields::{AnyCase}; }
    { use epaxos_tui::files::output::{Claim, IfExists, OutputFile, OutputStream, WriteError, create_folder,
        write_numbered, write_secret}; }
    { use epaxos_tui::grade::{ExpectationVerdict, GradeReport, JudgedExpectation, StartCommand, grade,
        grade_to_first_failure, kill_all}; }
    { use epaxos_tui::grade::class::{Class, FinishedScenario, ScenarioResult}; }
    { use epaxos_tui::grade::external_cluster::{ExternalCluster, ExternalClusterOptions}; }
    { use epaxos_tui::grade::gradebook::{Gradebook}; }
    { use epaxos_tui::grade::submission::{PROGRAM, Submission, distinct, folder_names, submissions_in}; }
    { use epaxos_tui::grade::supervisor::{run, supervised}; }
    { use epaxos_tui::net::answer_size::{DEFAULT, FRAME, KEY, TooLarge, check}; }
    { use epaxos_tui::net::bounds::{Bounds, ConnectionHandle, Limits, Topic, Traffic, Usage}; }
    { use epaxos_tui::net::bounds::accept::{ServerConnection, incoming}; }
    { use epaxos_tui::net::bounds::budget::{Account, Budget, Charge}; }
    { use epaxos_tui::net::bounds::calls::{AdmissionLayer, AdmissionService, AdmittedCall, UNCHARGED_MAX}; }
    { use epaxos_tui::net::bounds::secure::{complete_handshake}; }
    { use epaxos_tui::net::bytes::{DecodeError, StreamDecoder, StreamEncoder}; }
    { use epaxos_tui::net::client::{Answers, CallError, Connection}; }
    { use epaxos_tui::net::convert::{ClientRequest, InvalidMessage, MessageCodec, size}; }
    { use epaxos_tui::net::echo::{EchoConnection, serve}; }
    { use epaxos_tui::net::encode_cache::{EncodeCache}; }
    { use epaxos_tui::net::handshake::{Admitted, AnswerError, ENDPOINTS, ENDPOINTS_MAX, Handshake, Hello, HelloError,
        INCARNATION, Incarnation, KNOWN_AS, KnownPeer, REJECTION, REPLICA, REPLICAS, Rejection, is_absent, known_as}; }
    { use epaxos_tui::net::handshake::admission::{KnownIncarnations, MembershipStatus, PeerAdmission, PeerRecorder,
        RejectionReporter}; }
    { use epaxos_tui::net::health::{Health}; }
    { use epaxos_tui::net::http::{HttpPage, HttpPages, PLAIN_TEXT, serve_http}; }
    { use epaxos_tui::net::limits::{BATCH_BYTES_MAX, BATCH_MAX, CONFLICTS_MAX, IDENTITY_MAX, KEY_MAX, MESSAGE_MAX,
        ROUND_LIMIT, SLOT_LIMIT, VALUE_MAX, WINDOW}; }
    { use epaxos_tui::net::link::{LinkWriter, LossReporter, PeerLink}; }
    { use epaxos_tui::net::listen::{ListenAddress, wait_for_name}; }
    { use epaxos_tui::net::liveness::{CONNECT_TIMEOUT, Distance, USER_TIMEOUT, enable_keep_alive}; }
    { use epaxos_tui::net::monitor::{MonitorHello, MonitorHost, MonitorStream, attach}; }
    { use epaxos_tui::net::server::{Answers, Incoming, PendingRequest, Responder, Service, serve}; }
    { use epaxos_tui::net::stored::{decode_commands, decode_value, decode_writes, encode_commands, encode_value,
        encode_writes}; }
    { use epaxos_tui::net::task_group::{TaskGroup}; }
    { use epaxos_tui::net::tls::{TrustError}; }
    { use epaxos_tui::node::breakpoints::{StopSignal}; }
    { use epaxos_tui::node::client::{ClientError, NamedClient}; }
    { use epaxos_tui::node::clock::{Clock}; }
    { use epaxos_tui::node::cluster::{ClusterOptions, EmbeddedCluster, StartError}; }
    { use epaxos_tui::node::driver::{ControlOperation, ControlRequest, Driver, DriverConfig, DriverStorage,
        UserOperation}; }
    { use epaxos_tui::node::event_throttle::{Subscriber}; }
    { use epaxos_tui::node::live::{ClusterHandle, LiveCluster, Rerun, RerunError, ShutdownReport, own_name, serve,
        spawn}; }
    { use epaxos_tui::node::metrics::{CONTENT_TYPE, LatencyBuckets, Metric, MetricValues, ReplicaMetrics}; }
    { use epaxos_tui::node::monitor::remote::{AttachError, AttachOptions, RemoteCluster}; }
    { #[cfg(feature = "otlp")] use epaxos_tui::node::otlp::{OtlpError, OtlpExporter}; }
    { use epaxos_tui::node::standalone::{Standalone}; }
    { use epaxos_tui::node::stats::{PathLatencies, ReplicaStats}; }
    { use epaxos_tui::node::status::{ReplicaStatus}; }
    { use epaxos_tui::node::storage_thread::{PeerStorage, StorageThread}; }
    { use epaxos_tui::security::authority::{CertificateAuthority, IssueError, KeyAndCertificate, Validity}; }
    { use epaxos_tui::security::credentials::{AccessPolicy, Credentials, CredentialsError}; }
    { use epaxos_tui::security::identity::{InvalidIdentity, PeerIdentity, is_name, of_peer}; }
    { use epaxos_tui::security::tls_error::{cause, describe}; }
    { use epaxos_tui::storage::checkpoint::{read, write}; }
    { use epaxos_tui::storage::contents::{from_contents, from_values, from_writes, to_contents}; }
    { use epaxos_tui::storage::error::{FORMAT_VERSION, StorageCause, StorageError}; }
    { use epaxos_tui::storage::format::{from_entry, from_instance, from_progress, from_replica, to_entry, to_instance,
        to_progress}; }
    { use epaxos_tui::storage::identity::{StorageIdentity}; }
    { use epaxos_tui::storage::invalid_part::{InvalidPart}; }
    { use epaxos_tui::storage::journal::{Journal, JournalPart}; }
    { use epaxos_tui::storage::medium::{Medium}; }
    { use epaxos_tui::storage::record_file::{FIRST_POSITION, NumberedRecord, RecordFile, SECTOR}; }
    { use epaxos_tui::storage::replica_storage::{CheckpointSource, NewCheckpoint, ReplicaStorage, StorageChanges,
        replica_folder, replica_folders}; }
    { use epaxos_tui::storage::summary::{RowSummary, StorageSummary}; }
    { use epaxos_tui::tools::check::{CheckError, CheckReport, check}; }
    { use epaxos_tui::tools::jepsen::{is_history, read}; }
    { use epaxos_tui::tools::lesson_site::{files}; }
    { use epaxos_tui::tools::metrics::{replica_to_json, to_json}; }
    { use epaxos_tui::tools::order::{Committed, ExecutionOrder, OrderError, blocked_text, order, parse, to_json,
        to_text}; }
    { use epaxos_tui::tools::run::{RunError, TracePrinter, run}; }
    { use epaxos_tui::tools::simulate::{Failure, SearchReport, SimulationSearch}; }
    { use epaxos_tui::tools::simulate::merge::{SearchResult, SearchVerdict}; }
    { use epaxos_tui::tui::{MonitorOptions, RerunFn, log_layer, run, run_offline}; }
    { use epaxos_tui::tui::app::{App, Mode}; }
    { use epaxos_tui::tui::area::{SizeClass, inner, split, take_bottom, take_top, window}; }
    { use epaxos_tui::tui::canvas::{Canvas, has_certain_width}; }
    { use epaxos_tui::tui::clipboard::{copy_with_tool, osc52}; }
    { use epaxos_tui::tui::command::{LogKey, Movement, UiCommand}; }
    { use epaxos_tui::tui::completion::{KnownNames, candidates, common_prefix}; }
    { use epaxos_tui::tui::context::{Context, Feedback, LessonProgress, MonitorSettings, Navigation, Severity,
        ShownCluster, Ticked, comparing}; }
    { use epaxos_tui::tui::context::checks::{Checks, PropertyStatus}; }
    { use epaxos_tui::tui::context::digests::{StoreDigests}; }
    { use epaxos_tui::tui::context::faults::{is_faulty}; }
    { use epaxos_tui::tui::context::held::{HeldMessages}; }
    { use epaxos_tui::tui::context::jobs::{AfterSeek, BackgroundJob, BranchAdvance, Jobs}; }
    { use epaxos_tui::tui::context::neighbourhood::{Neighbourhood, observer}; }
    { use epaxos_tui::tui::context::playback::{Playback, rates}; }
    { use epaxos_tui::tui::context::preview::{Preview}; }
    { use epaxos_tui::tui::context::questions::{QuestionSelection}; }
    { use epaxos_tui::tui::context::requests::{PendingCommands}; }
    { use epaxos_tui::tui::context::run_until::{RunUntil}; }
    { use epaxos_tui::tui::context::schedule_search::{ActiveSearch}; }
    { use epaxos_tui::tui::context::selection::{FocusedItem, SelectedEvent, Selection}; }
    { use epaxos_tui::tui::context::timeline::{Replay, Timeline}; }
    { use epaxos_tui::tui::draw::{COPIED_COLUMNS, COPIED_ROWS, draw_lines, framed, plain, row_of}; }
    { use epaxos_tui::tui::draw::answer::{lines}; }
    { use epaxos_tui::tui::draw::dependencies::{picture}; }
    { use epaxos_tui::tui::draw::instance::{as_text}; }
    { use epaxos_tui::tui::draw::phases::{COUNTED, counts, kind_style}; }
    { use epaxos_tui::tui::draw::reason::{down, in_short, since}; }
    { use epaxos_tui::tui::draw::text::{attributes, brief, cell, column, cut, duration, fold, left, listed, micros,
        number, right, trace, whole, width, wrap}; }
    { use epaxos_tui::tui::effect::{UiEffect}; }
    { use epaxos_tui::tui::exporting::{Export, ExportFormat}; }
    { use epaxos_tui::tui::glossary::{Term, explain, find, terms}; }
    { use epaxos_tui::tui::glyphs::{BACK, BARS, CUT, DECISION, PAUSED, RUNNING, SELECTED, TO, to_ascii}; }
    { use epaxos_tui::tui::headless::{HeadlessReport, watch}; }
    { use epaxos_tui::tui::input::{Inputs}; }
    { use epaxos_tui::tui::input::parser::{Parser, TerminalInput}; }
    { use epaxos_tui::tui::keys::{Binding, FileError, KeyBindings, KeyContext, KeyPress, Keyboard}; }
    { use epaxos_tui::tui::keys::table::{ANSWER, BACK_TAB, DOWN, END, ENTER, ESC, F1, GLOBAL, HOME, LEFT, PAGE_DOWN,
        PAGE_UP, RIGHT, TAB, TEXT, TableRow, UP, bind, char, ctrl, key}; }
    { use epaxos_tui::tui::list::{ListState}; }
    { use epaxos_tui::tui::overlay::{Overlay, WindowClick}; }
    { use epaxos_tui::tui::overlay::output::{CommandOutput}; }
    { use epaxos_tui::tui::overlay::palette::{MARK, Palette, PaletteChoice, PaletteColumns, PaletteEntry}; }
    { use epaxos_tui::tui::pane::{Handled, ListFilter, Pane, Placement, ShownElsewhere}; }
    { use epaxos_tui::tui::panes::charts::{ChartsPane}; }
    { use epaxos_tui::tui::panes::checks::{ChecksPane, KEYS}; }
    { use epaxos_tui::tui::panes::clients::{ClientsPane}; }
    { use epaxos_tui::tui::panes::detail::{DetailPane}; }
    { use epaxos_tui::tui::panes::event::{EventPane}; }
    { use epaxos_tui::tui::panes::execution::{ExecutionPane, KEYS}; }
    { use epaxos_tui::tui::panes::faults::{FaultsPane, KEYS}; }
    { use epaxos_tui::tui::panes::graph::{GraphPane, KEYS}; }
    { use epaxos_tui::tui::panes::instances::{InstancesPane, KEYS}; }
    { use epaxos_tui::tui::panes::lesson::{KEYS, LessonPane}; }
    { use epaxos_tui::tui::panes::lesson::active::{ActiveLesson}; }
    { use epaxos_tui::tui::panes::log::{KEYS, LogPane}; }
    { use epaxos_tui::tui::panes::messages::{KEYS, MessagesPane}; }
    { use epaxos_tui::tui::panes::messages::deliverables::{Deliverable, Deliverables}; }
    { use epaxos_tui::tui::panes::metrics::{MetricsPane}; }
    { use epaxos_tui::tui::panes::replicas::{KEYS, ReplicasPane}; }
    { use epaxos_tui::tui::panes::sites::{SitesPane}; }
    { use epaxos_tui::tui::panes::space_time::{KEYS, SpaceTimePane}; }
    { use epaxos_tui::tui::panes::space_time::rows::{DiagramItem, Down, EventRow, OVERVIEW_EVENTS, SavedSelection,
        SpaceTime, Zoom}; }
    { use epaxos_tui::tui::panes::store::{StorePane}; }
    { use epaxos_tui::tui::panes::time_scale::{TimeScalePane}; }
    { use epaxos_tui::tui::panes::trace::{KEYS, TracePane}; }
    { use epaxos_tui::tui::panes::trace::list::{TraceList}; }
    { use epaxos_tui::tui::panes::why::{WhyPane}; }
    { use epaxos_tui::tui::picture::{frame, of, size, svg, text}; }
    { use epaxos_tui::tui::prompt::{Prompt, PromptError, pasted_lines}; }
    { use epaxos_tui::tui::prompt_command::{CommandUsage, PromptLine, ScreenCommand, explain, help, names, parse,
        usages}; }
    { use epaxos_tui::tui::render::{render}; }
    { use epaxos_tui::tui::render::bottom::{hint_at, render, render_hints, render_message}; }
    { use epaxos_tui::tui::render::header::{render, render_tabs, tab_at}; }
    { use epaxos_tui::tui::render::timeline::{place_at, render}; }
    { use epaxos_tui::tui::saving::{Save}; }
    { use epaxos_tui::tui::screen_event::{ScreenEvent}; }
    { use epaxos_tui::tui::screens::{Panes, Screens, key_bindings}; }
    { use epaxos_tui::tui::screens::layout::{Layout, LayoutRequest, MIN_SIZE, PaneId, Screen}; }
    { use epaxos_tui::tui::state_folder::{StateFolder, UserState}; }
    { use epaxos_tui::tui::terminal::{TerminalScreen, default_size, restore, size}; }
    { use epaxos_tui::tui::theme::{Theme}; }
    { use epaxos_tui::tui::timeline_command::{Destination, TimelineCommand, USAGES, parse}; }
};
