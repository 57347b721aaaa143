//! A run with all its branches and bookmarks, for a later process.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::timeline::branch_format::recording;
use crate::timeline::reader::Recorded;
use crate::timeline::tree::{BranchId, RunTree};

/// Named positions: a branch, and the number of steps before the position.
pub type Bookmarks = BTreeMap<String, (BranchId, u64)>;

/// The branches of a run: the run itself first, and each parent before its children.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SavedRun(Vec<SavedBranch>);

#[derive(Clone, Debug, Serialize, Deserialize)]
struct SavedBranch {
    name: String,
    /// The name of the parent, and the number of shared steps.
    fork: Option<(String, u64)>,
    bookmarks: BTreeMap<String, u64>,
    /// All steps from the start of the run.
    recording: String,
}

impl SavedRun {
    /// The number of steps, over all branches, that a saved run keeps. Saving replays each of them.
    pub const STEPS_MAX: u64 = 20_000;

    /// Returns whether a saved run would contain every step of a tree.
    pub fn is_complete(tree: &RunTree) -> bool {
        tree.iter().map(|(_, branch)| branch.len()).sum::<u64>() <= Self::STEPS_MAX
    }

    /// Saves a tree. Of one that is too large, saves only the first steps of the run itself.
    pub fn new(tree: &RunTree, bookmarks: &Bookmarks) -> Result<Self, String> {
        if !Self::is_complete(tree) {
            let mut start = tree.extract(BranchId::MAIN);
            start.truncate(Self::STEPS_MAX);
            return Self::new(&start, bookmarks);
        }
        let branches = tree.iter().map(|(id, branch)| {
            let own = bookmarks.iter().filter(|(_, (of, at))| *of == id && *at <= branch.len());
            Ok(SavedBranch {
                name: branch.name.clone(),
                fork: branch
                    .fork
                    .and_then(|(parent, at)| Some((tree.get(parent)?.name.clone(), at))),
                bookmarks: own.map(|(name, (_, at))| (name.clone(), *at)).collect(),
                recording: recording(tree, id)?,
            })
        });
        branches.collect::<Result<_, _>>().map(Self)
    }

    /// Rebuilds the tree. Fails if a step has another effect than it had.
    pub fn restore(self) -> Result<(RunTree, Bookmarks), String> {
        let (mut tree, mut all) = (None::<RunTree>, Bookmarks::new());
        for SavedBranch { name, fork, bookmarks, recording } in self.0 {
            let mut recorded = Recorded::read(recording).map_err(|error| error.to_string())?;
            recorded.verify().map_err(|error| error.to_string())?;
            let id = match (&mut tree, fork, recorded.damage) {
                (Some(tree), Some((parent, at)), None) => {
                    tree.graft(&name, (tree.named(&parent)?, at), recorded.run_tree.main())?
                }
                (None, None, None) => {
                    tree = Some(recorded.run_tree);
                    BranchId::MAIN
                }
                _ => return Err(format!("the branch {name} is damaged")),
            };
            all.extend(bookmarks.into_iter().map(|(name, at)| (name, (id, at))));
        }
        Ok((tree.ok_or("the file has no run")?, all))
    }
}
