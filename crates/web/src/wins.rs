//! Keeps the winning runs in the storage of the browser, which all tabs share.

use crate::{host, storage};
use epaxos_screens::Monitor;
use epaxos_screens::Wins;
use epaxos_screens::model::context::Severity;

#[derive(Default)]
pub(crate) struct StoredWins {
    /// The storage as this tab has last seen it, and the number of the run that has received the wins.
    seen: (Option<String>, u32),
    /// The wins of all tabs. They last for the visit even if the browser stores nothing.
    all: Wins,
}

impl StoredWins {
    /// Gives the wins of all tabs to the monitor of the run with this number, unless it has them.
    pub(crate) fn share(&mut self, monitor: &mut Monitor, run: u32) {
        let now = (host::load("wins"), run);
        if now != self.seen {
            // The next win or `hand in` reports damaged storage.
            self.all.add(load().unwrap_or_default());
            self.seen = now;
            monitor.add_wins(self.all.clone().at_address(&host::address()));
        }
    }

    /// Stores the new wins of this tab. Damaged storage stays as it is.
    pub(crate) fn store(&mut self, monitor: &mut Monitor, new: Wins) {
        let stored = load().map(|wins| self.all.add(wins));
        self.all.add(new);
        match stored {
            Ok(()) => host::store("wins", &serde_json::to_string(&self.all).expect("plain data")),
            Err(reason) => {
                let warning =
                    format!("your win is not stored, so hand it in before you leave: {reason}");
                monitor.notify(warning, Severity::Bad);
            }
        }
        monitor.add_wins(self.all.clone().at_address(&host::address()));
    }
}

/// Shows and downloads the wins of all tabs. Returns their text.
pub(crate) fn hand_in(monitor: &mut Monitor) -> Option<String> {
    let stored = load().map(|wins| wins.at_address(&host::address()));
    monitor.hand_in(stored, |text| {
        host::download(FILE, text, &format!("downloading {FILE}"));
        Ok(format!("{FILE} from your downloads"))
    })
}

fn load() -> Result<Wins, String> {
    Ok(storage::parse("wins", host::load("wins").as_deref())?.unwrap_or_default())
}

const FILE: &str = "epaxos-wins.txt";
