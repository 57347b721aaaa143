//! A long command of a monitor, which advances in slices: a burst, a sleep, a wait for quiet, or many steps.

use std::time::Duration;

use crate::script::command::{ScriptCommand, StepCount};
use crate::script::inspection::open_proposals;
use crate::script::session::{Session, propose_some};
use crate::script::stepping::{deliver_oldest, next_input, step_of_player};
use epaxos_observe::control::burst::Writes;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::control::request::{Progress, Report};
use epaxos_observe::text::count::counted;
use epaxos_observe::view::{BreakpointHit, View};

/// Where the time of a cluster comes from.
#[derive(Clone, Copy, Debug)]
pub enum Clock {
    /// It runs by itself, and this time has passed since the last call.
    Passed(Duration),
    /// Time passes only for `sleep` and `settle`, as fast as the processor allows.
    OnDemand,
}

impl Clock {
    /// Returns the clock for further work in the same moment.
    pub(crate) fn spent(self) -> Self {
        match self {
            Self::Passed(_) => Self::Passed(Duration::ZERO),
            Self::OnDemand => Self::OnDemand,
        }
    }
}

/// A command that has begun.
#[derive(Debug)]
pub(super) struct Job {
    pub request: u64,
    /// The last match of a breakpoint before it.
    pub last_hit: Option<BreakpointHit>,
    command: ScriptCommand,
    work: Work,
    /// The time that it has run.
    age: Duration,
    reported: Progress,
}

#[derive(Debug)]
enum Work {
    Burst(Writes),
    Sleep(Duration),
    Settle,
    StepAll,
    Player { left: u32, controls_time: bool },
}

impl Job {
    pub(super) fn is_needed_for(command: &ScriptCommand) -> bool {
        use ScriptCommand::{Burst, Settle, Sleep, Step};
        matches!(command, Burst(_) | Sleep(_) | Settle | Step(StepCount::All))
    }

    /// Begins a command for which a job [is needed](Self::is_needed_for).
    pub(super) fn of_command(
        request: u64,
        command: ScriptCommand,
        session: &mut Session,
        cluster: &mut impl Cluster,
    ) -> Result<Self, String> {
        let work = match command {
            ScriptCommand::Burst(burst) => Work::Burst(session.writes(cluster, burst)),
            ScriptCommand::Sleep(duration) => Work::Sleep(duration),
            ScriptCommand::Settle => Work::Settle,
            _ => Work::StepAll,
        };
        Self::begin(request, command, work, session, cluster)
    }

    pub(super) fn of_player(
        request: u64,
        count: u32,
        controls_time: bool,
        session: &Session,
        cluster: &mut impl Cluster,
    ) -> Result<Self, String> {
        // A user who steps wants to see the result, and to choose the next step too.
        if controls_time
            && !cluster.view().conditions.paused
            && next_input(cluster.view(), true).is_some()
        {
            Session::set_paused(cluster, true)?;
        }
        let command = ScriptCommand::Step(StepCount::Some(count));
        Self::begin(request, command, Work::Player { left: count, controls_time }, session, cluster)
    }

    fn begin(
        request: u64,
        command: ScriptCommand,
        work: Work,
        session: &Session,
        cluster: &mut impl Cluster,
    ) -> Result<Self, String> {
        let last_hit = session.begin(cluster, &command)?;
        Ok(Self {
            request,
            last_hit,
            command,
            work,
            age: Duration::ZERO,
            reported: Progress::default(),
        })
    }

    /// Does one slice. Returns the output after the last one.
    pub(super) fn advance(
        &mut self,
        cluster: &mut impl Cluster,
        clock: Clock,
    ) -> Result<Option<Vec<String>>, String> {
        if let Clock::Passed(time) = clock {
            self.age += time;
        }
        let is_done = match (&mut self.work, clock) {
            // The user has asked for all writes, also if they meet a breakpoint.
            (Work::Burst(writes), _) => propose_some(cluster, writes)?,
            _ if cluster.view().breakpoint_hit != self.last_hit => true,
            (Work::Sleep(duration), Clock::Passed(_)) => self.age >= *duration,
            (Work::Sleep(duration), Clock::OnDemand) => {
                let duration = *duration;
                self.simulate_sleep(cluster, duration)?
            }
            (Work::Settle, Clock::Passed(_)) if cluster.is_settling(self.age)? => false,
            (Work::Settle, _) => {
                cluster.settle()?;
                return Ok(Some(open_proposals(cluster).collect()));
            }
            (Work::StepAll, _) => deliver_oldest(cluster, STEPS_AT_ONCE)? < STEPS_AT_ONCE,
            (Work::Player { left, controls_time }, _) => take_steps(cluster, left, *controls_time)?,
        };
        Ok(is_done.then(Vec::new))
    }

    /// Lets time pass until the sleep is over, or has caused many steps. Returns whether it is over.
    fn simulate_sleep(
        &mut self,
        cluster: &mut impl Cluster,
        duration: Duration,
    ) -> Result<bool, String> {
        let most = cluster.view().log.len() + STEPS_AT_ONCE;
        loop {
            let part =
                sleep_at_once(cluster.view(), self.age).min(duration.saturating_sub(self.age));
            cluster.sleep(part)?;
            self.age += part;
            if self.age >= duration || cluster.view().breakpoint_hit != self.last_hit {
                return Ok(true);
            }
            if cluster.view().log.len() >= most {
                return Ok(false);
            }
        }
    }

    pub(super) fn age(&self) -> Duration {
        self.age
    }

    /// Returns how long its next slice can wait.
    pub(super) fn patience(&self) -> Duration {
        match self.work {
            Work::Sleep(duration) => duration.saturating_sub(self.age).min(LOOK_EVERY),
            Work::Settle => LOOK_EVERY,
            Work::Burst(_) | Work::StepAll | Work::Player { .. } => Duration::ZERO,
        }
    }

    pub(super) fn holds_load(&self) -> bool {
        !matches!(self.work, Work::Sleep(_))
    }

    pub(super) fn outlasts_pause(&self) -> bool {
        !matches!(self.work, Work::StepAll | Work::Player { .. })
    }

    pub(super) fn progress(&self) -> Progress {
        let percent = match &self.work {
            Work::Burst(writes) => u8::try_from(100 * writes.sent() / writes.total()).ok(),
            Work::Sleep(duration) => {
                u8::try_from(100 * self.age.as_micros() / duration.as_micros().max(1)).ok()
            }
            Work::Settle | Work::StepAll | Work::Player { .. } => None,
        };
        Progress { percent, is_suspended: false }
    }

    /// Returns the report of a progress, unless the monitor knows it.
    pub(super) fn report(&mut self, progress: Progress) -> Option<Report> {
        let is_new = std::mem::replace(&mut self.reported, progress) != progress;
        is_new.then_some(Report::Progress { request: self.request, progress })
    }

    /// Says that it has ended early.
    pub(super) fn stopped(&self) -> String {
        let command = &self.command;
        match &self.work {
            Work::Burst(writes) => {
                format!("{command} is stopped after {}", counted(writes.sent(), "write"))
            }
            _ => format!("{command} is stopped"),
        }
    }
}

/// Takes some of the steps that are `left`. Returns whether no more will follow.
fn take_steps(
    cluster: &mut impl Cluster,
    left: &mut u32,
    controls_time: bool,
) -> Result<bool, String> {
    let last_hit = cluster.view().breakpoint_hit.clone();
    for _ in 0..STEPS_AT_ONCE {
        let has_delivered = step_of_player(cluster, controls_time)?;
        *left = left.saturating_sub(1);
        let view = cluster.view();
        if !has_delivered
            || *left == 0
            || view.breakpoint_hit != last_hit
            || next_input(view, false).is_none()
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns a time in which a simulated cluster takes few steps. Without a load, its timers fire ever more rarely.
fn sleep_at_once(view: &View, slept: Duration) -> Duration {
    match view.load {
        Some(load) => Duration::from_secs(1_000) * WRITES_OF_LOAD / load.rate.thousandths.max(1),
        None => slept.max(Duration::from_secs(1)),
    }
}

/// The steps of one slice.
const STEPS_AT_ONCE: u64 = 100;

/// The commands of a load in one slice.
const WRITES_OF_LOAD: u32 = 100;

/// How often a job that only waits looks at the time and at its cluster.
const LOOK_EVERY: Duration = Duration::from_millis(50);
