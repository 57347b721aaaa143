//! Serves the requests of a monitor, on any cluster: live, external, in a web page, or in a branch.
//!
//! Requests are executed in order. A long one is a `Job`, which advances in slices. Between two slices, `pause` and
//! `cancel` overtake it. The host decides how to wait meanwhile, and forwards the reports of its cluster.

mod job;

use std::collections::VecDeque;
use std::time::Duration;

use crate::script::command::ScriptCommand;
use crate::script::service::job::Job;
use crate::script::session::Session;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::control::request::{Progress, Report, Request, ScriptResult};
use epaxos_observe::control::serving::{Serving, pause_at_breakpoint};

pub use crate::script::service::job::Clock;

/// What a monitor sends to its cluster.
pub type ScriptRequest = Request<Order>;

/// What a monitor can ask for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Order {
    /// Execute a command as in a script.
    Command(ScriptCommand),
    /// Take up to this many steps of the player. Each triggers the [next input](crate::script::stepping::next_input), but only the first may fire a timer.
    Step {
        /// The number of steps.
        count: u32,
        /// Whether a step may pause the cluster, and fire a timer. Other processes have clients that would wait unasked.
        controls_time: bool,
    },
    /// End the running job, or else the last suspended one. This request has no output of its own.
    Cancel,
}

/// The requests of one monitor that have no result yet.
#[derive(Debug, Default)]
pub struct Service {
    session: Session,
    waiting: VecDeque<ScriptRequest>,
    job: Option<Job>,
    /// The jobs that continue after the pause.
    suspended: Vec<Job>,
    burst_max: Option<u32>,
}

impl Serving for Service {
    type Request = ScriptRequest;

    fn receive(&mut self, request: ScriptRequest) {
        self.waiting.push_back(request);
    }

    fn is_busy(&self) -> bool {
        self.job.is_some() || !self.waiting.is_empty()
    }

    fn patience(&self) -> Option<Duration> {
        match &self.job {
            Some(job) => Some(job.patience()),
            None => self.is_busy().then_some(Duration::ZERO),
        }
    }

    fn holds_load(&self) -> bool {
        self.job.as_ref().is_some_and(Job::holds_load)
    }

    fn work_after(&mut self, passed: Duration, cluster: &mut impl Cluster) -> Vec<Report> {
        self.work(cluster, Clock::Passed(passed))
    }
}

impl Service {
    /// Refuses larger bursts.
    #[must_use]
    pub fn with_burst_max(self, most: u32) -> Self {
        Self { burst_max: Some(most), ..self }
    }

    /// Whether a long command is under way.
    pub(crate) fn has_job(&self) -> bool {
        self.job.is_some()
    }

    /// Executes one request, or one slice of a job. Returns the reports that follow those of the cluster.
    pub fn work(&mut self, cluster: &mut impl Cluster, clock: Clock) -> Vec<Report> {
        let reports = if let Some(urgent) = self.take_urgent(clock) {
            self.overtake(cluster, &urgent)
        } else if let Some(job) = self.job.take() {
            self.continue_job(cluster, job, clock)
        } else if let Some(request) = self.waiting.pop_front() {
            self.start(cluster, request, clock)
        } else {
            Vec::new()
        };
        if self.job.is_none() && !cluster.view().conditions.paused {
            self.job = self.suspended.pop();
        }
        // The monitor has them as reports.
        cluster.take_answers();
        reports
    }

    /// Takes the first request that need not wait for the running job.
    fn take_urgent(&mut self, clock: Clock) -> Option<ScriptRequest> {
        // Someone who types ahead expects a short job to end first.
        let is_long = self.job.as_ref()?.age() >= GRACE || matches!(clock, Clock::OnDemand);
        let is_urgent = |request: &ScriptRequest| match request.order {
            Order::Cancel => true,
            Order::Command(ScriptCommand::Pause) => is_long,
            Order::Command(_) | Order::Step { .. } => false,
        };
        self.waiting.remove(self.waiting.iter().position(is_urgent)?)
    }

    fn overtake(&mut self, cluster: &mut impl Cluster, request: &ScriptRequest) -> Vec<Report> {
        if request.order == Order::Cancel {
            return self.cancel();
        }
        let paused = output(request.id, Session::set_paused(cluster, true));
        // Steps take place in a pause, so they could only go on at once.
        let Some(mut job) = self.job.take_if(|job| job.outlasts_pause()) else {
            return [vec![paused], self.cancel()].concat();
        };
        let suspended = job.report(Progress { is_suspended: true, ..job.progress() });
        self.suspended.push(job);
        suspended.into_iter().chain([paused]).collect()
    }

    fn cancel(&mut self) -> Vec<Report> {
        let job = self.job.take().or_else(|| self.suspended.pop());
        Vec::from_iter(job.map(|job| output(job.request, Ok(vec![job.stopped()]))))
    }

    fn start(
        &mut self,
        cluster: &mut impl Cluster,
        request: ScriptRequest,
        clock: Clock,
    ) -> Vec<Report> {
        let Request { id, default_replica, order } = request;
        self.session.at = default_replica;
        let job = match order {
            Order::Cancel => return self.cancel(),
            Order::Command(command) if !Job::is_needed_for(&command) => {
                return vec![output(id, self.session.perform(cluster, &command))];
            }
            Order::Command(command) => self
                .check_size(&command)
                .and_then(|()| Job::of_command(id, command, &mut self.session, cluster)),
            Order::Step { count, controls_time } => {
                Job::of_player(id, count, controls_time, &self.session, cluster)
            }
        };
        match job {
            Ok(job) => self.continue_job(cluster, job, clock.spent()),
            Err(reason) => vec![output(id, Err(reason))],
        }
    }

    fn check_size(&self, command: &ScriptCommand) -> Result<(), String> {
        match (command, self.burst_max) {
            (ScriptCommand::Burst(burst), Some(most)) if burst.count > most => {
                Err(format!("a burst in the simulator has at most {most} commands"))
            }
            _ => Ok(()),
        }
    }

    fn continue_job(
        &mut self,
        cluster: &mut impl Cluster,
        mut job: Job,
        clock: Clock,
    ) -> Vec<Report> {
        let Some(result) = job.advance(cluster, clock).transpose() else {
            let progress = job.report(job.progress());
            self.job = Some(job);
            return Vec::from_iter(progress);
        };
        let result = result.and_then(|lines| {
            // A monitor sees the match in the events, and reports it itself.
            pause_at_breakpoint(cluster, job.last_hit.as_ref())?;
            Ok(self.session.with_changes(cluster.view(), lines))
        });
        vec![output(job.request, result)]
    }
}

fn output(request: u64, result: ScriptResult) -> Report {
    Report::CommandOutput { request, result }
}

/// How long a job runs before a pause overtakes it.
const GRACE: Duration = Duration::from_millis(200);
