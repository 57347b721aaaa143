//! The released panes, by their IDs.

use crate::ids::PaneId;
use crate::pane::Pane;
use crate::panes::charts::ChartsPane;
use crate::panes::checks::ChecksPane;
use crate::panes::clients::ClientsPane;
use crate::panes::cluster::ClusterPane;
use crate::panes::counters::CountersPane;
use crate::panes::detail::DetailPane;
use crate::panes::event::EventPane;
use crate::panes::execution::ExecutionPane;
use crate::panes::faults::FaultsPane;
use crate::panes::graph::GraphPane;
use crate::panes::instances::InstancesPane;
use crate::panes::lesson::LessonPane;
use crate::panes::log::LogPane;
use crate::panes::logs::LogsPane;
use crate::panes::messages::MessagesPane;
use crate::panes::metrics::MetricsPane;
use crate::panes::replicas::ReplicasPane;
use crate::panes::sites::SitesPane;
use crate::panes::space_time::SpaceTimePane;
use crate::panes::store::StorePane;
use crate::panes::time_scale::TimeScalePane;
use crate::panes::trace::TracePane;
use crate::panes::why::WhyPane;

/// The panes with their state.
#[derive(Clone, Default)]
#[expect(missing_docs, reason = "the module of each pane describes it")]
pub struct Panes {
    pub cluster: ClusterPane,
    pub logs: LogsPane,
    pub counters: CountersPane,
    pub replicas: ReplicasPane,
    pub instances: InstancesPane,
    pub messages: MessagesPane,
    pub trace: TracePane,
    pub detail: DetailPane,
    pub space_time: SpaceTimePane,
    pub event: EventPane,
    pub graph: GraphPane,
    pub execution: ExecutionPane,
    pub why: WhyPane,
    pub metrics: MetricsPane,
    pub sites: SitesPane,
    pub time_scale: TimeScalePane,
    pub charts: ChartsPane,
    pub store: StorePane,
    pub clients: ClientsPane,
    pub log: LogPane,
    pub faults: FaultsPane,
    pub checks: ChecksPane,
    pub lesson: LessonPane,
}

impl Panes {
    /// Returns a pane.
    pub fn get(&self, id: PaneId) -> &dyn Pane {
        match id {
            PaneId::Cluster => &self.cluster,
            PaneId::Logs => &self.logs,
            PaneId::Counters => &self.counters,
            PaneId::Replicas => &self.replicas,
            PaneId::Instances => &self.instances,
            PaneId::Messages => &self.messages,
            PaneId::Trace => &self.trace,
            PaneId::Detail => &self.detail,
            PaneId::SpaceTime => &self.space_time,
            PaneId::Event => &self.event,
            PaneId::Graph => &self.graph,
            PaneId::Execution => &self.execution,
            PaneId::Why => &self.why,
            PaneId::Metrics => &self.metrics,
            PaneId::Sites => &self.sites,
            PaneId::TimeScale => &self.time_scale,
            PaneId::Charts => &self.charts,
            PaneId::Store => &self.store,
            PaneId::Clients => &self.clients,
            PaneId::Debug => &self.log,
            PaneId::Faults => &self.faults,
            PaneId::Checks => &self.checks,
            PaneId::Lesson => &self.lesson,
        }
    }

    /// Returns a pane for changes.
    pub(crate) fn get_mut(&mut self, id: PaneId) -> &mut dyn Pane {
        match id {
            PaneId::Cluster => &mut self.cluster,
            PaneId::Logs => &mut self.logs,
            PaneId::Counters => &mut self.counters,
            PaneId::Replicas => &mut self.replicas,
            PaneId::Instances => &mut self.instances,
            PaneId::Messages => &mut self.messages,
            PaneId::Trace => &mut self.trace,
            PaneId::Detail => &mut self.detail,
            PaneId::SpaceTime => &mut self.space_time,
            PaneId::Event => &mut self.event,
            PaneId::Graph => &mut self.graph,
            PaneId::Execution => &mut self.execution,
            PaneId::Why => &mut self.why,
            PaneId::Metrics => &mut self.metrics,
            PaneId::Sites => &mut self.sites,
            PaneId::TimeScale => &mut self.time_scale,
            PaneId::Charts => &mut self.charts,
            PaneId::Store => &mut self.store,
            PaneId::Clients => &mut self.clients,
            PaneId::Debug => &mut self.log,
            PaneId::Faults => &mut self.faults,
            PaneId::Checks => &mut self.checks,
            PaneId::Lesson => &mut self.lesson,
        }
    }
}
