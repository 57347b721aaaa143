//! The demo on a cluster of its own. It covers the user's monitor, which continues behind it.

use crate::tui::clusters::ClusterLink;
use epaxos_screens::app::App;
use epaxos_screens::effect::UiEffect;
use epaxos_screens::screen_event::ScreenEvent;

/// A demo with its cluster, which ends when this is dropped.
pub(super) struct SeparateDemo {
    pub app: App,
    link: ClusterLink,
}

impl SeparateDemo {
    pub(crate) fn new(behind: &App, link: ClusterLink) -> Self {
        let mut demo = Self { app: behind.demo_beside(link.config.clone()), link };
        demo.update(ScreenEvent::Frame, behind);
        demo
    }

    /// Waits for the next reports of the demo's cluster. Without a demo, it waits forever.
    pub(crate) async fn next(demo: Option<&mut Self>) -> ScreenEvent {
        match demo {
            Some(demo) => ScreenEvent::Reports(demo.link.next().await),
            None => std::future::pending().await,
        }
    }

    /// Processes the time or reports, with the clock and the size of the monitor `behind` the demo.
    pub(crate) fn update(&mut self, event: ScreenEvent, behind: &App) {
        let area = behind.context.surface.area;
        self.app.context.clock = behind.context.clock;
        let resize = ScreenEvent::Resize(area.width, area.height);
        let resize = (self.app.context.surface.area != area).then_some(resize);
        for event in resize.into_iter().chain([event]) {
            for effect in self.app.update(event) {
                if let UiEffect::Request(request) = effect {
                    self.link.requests.send(request).ok();
                }
            }
        }
    }
}
