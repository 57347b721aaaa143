//! Keeps the winning runs in the storage of the browser, which all tabs share.

use crate::host;
use crate::monitor::Monitor;
use epaxos_screens::Wins;

#[derive(Default)]
pub struct StoredWins {
    /// The storage as this tab has last seen it, and the number of the run that has received the wins.
    seen: (Option<String>, u32),
    /// The wins of all tabs. They last for the visit even if the browser stores nothing.
    all: Wins,
}

impl StoredWins {
    /// Stores the new wins of this tab, and takes over those of the others. Damaged storage is ignored.
    pub fn exchange(&mut self, monitor: &mut Monitor) {
        let now = (host::load("wins"), monitor.number());
        let new = monitor.app_mut().take_new_wins();
        if now == self.seen && new.is_none() {
            return;
        }
        let stored = now.0.as_deref().and_then(|json| serde_json::from_str(json).ok());
        self.all.add(stored.unwrap_or_default());
        self.seen = now;
        if let Some(new) = new {
            self.all.add(new);
            host::store("wins", &serde_json::to_string(&self.all).expect("plain data"));
        }
        monitor.app_mut().add_wins(self.all.clone().at_address(&host::address()));
    }
}
