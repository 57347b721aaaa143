//! The winning runs of the user, which a front end stores until they are handed in.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use epaxos_observe::text::count::counted;

/// The last win of each challenge, by its name. It displays as the text to hand in.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Wins(pub(crate) BTreeMap<String, Win>);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Win {
    pub title: String,
    pub moves: usize,
    /// A token, or in a web page a link.
    pub run: String,
}

impl Wins {
    /// Adds later wins. They replace earlier ones, since the author may have changed a challenge.
    pub fn add(&mut self, later: Self) {
        self.0.extend(later.0);
    }

    /// Completes the links with the address of their web page.
    #[must_use]
    pub fn at_address(mut self, address: &str) -> Self {
        for win in self.0.values_mut().filter(|win| win.run.starts_with('#')) {
            win.run.insert_str(0, address);
        }
        self
    }
}

impl fmt::Display for Wins {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let paragraphs = self
            .0
            .iter()
            .map(|(name, win)| format!("{name}, {}:\n{}", counted(win.moves, "move"), win.run));
        f.write_str(&paragraphs.collect::<Vec<_>>().join("\n\n"))
    }
}
