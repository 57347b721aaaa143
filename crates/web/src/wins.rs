//! Keeps the winning runs in the storage of the browser, which all tabs share.

use crate::monitor::Monitor;
use crate::{host, storage};
use epaxos_screens::context::Severity;
use epaxos_screens::{WinStore, Wins};

#[derive(Default)]
pub struct StoredWins {
    /// The storage as this tab has last seen it, and the number of the run that has received the wins.
    seen: (Option<String>, u32),
    /// The wins of all tabs. They last for the visit even if the browser stores nothing.
    all: Wins,
}

impl StoredWins {
    /// Stores the new wins of this tab, and takes over those of the others. Damaged storage stays as it is.
    pub fn exchange(&mut self, monitor: &mut Monitor) {
        // A link replaces the app.
        monitor.app_mut().set_win_store(Box::new(Browser));
        let now = (host::load("wins"), monitor.number());
        let new = monitor.app_mut().take_new_wins();
        if now == self.seen && new.is_none() {
            return;
        }
        let stored = storage::parse::<Wins>("wins", now.0.as_deref())
            .map(|wins| self.all.add(wins.unwrap_or_default()));
        self.seen = now;
        if let Some(new) = new {
            self.all.add(new);
            match stored {
                Ok(()) => {
                    host::store("wins", &serde_json::to_string(&self.all).expect("plain data"));
                }
                Err(reason) => {
                    let warning =
                        format!("your win is not stored, so hand it in before you leave: {reason}");
                    monitor.app_mut().context.notify(warning, Severity::Bad);
                }
            }
        }
        monitor.app_mut().add_wins(self.all.clone().at_address(&host::address()));
    }
}

struct Browser;

impl WinStore for Browser {
    fn load(&self) -> Result<Wins, String> {
        let stored = storage::parse::<Wins>("wins", host::load("wins").as_deref())?;
        Ok(stored.unwrap_or_default().at_address(&host::address()))
    }

    fn write_file(&self, text: &str) -> Result<String, String> {
        host::download(FILE, text, &format!("downloading {FILE}"));
        Ok(format!("{FILE} from your downloads"))
    }
}

const FILE: &str = "epaxos-wins.txt";
