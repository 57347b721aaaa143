//! A run with all its branches and bookmarks, for a later process.

mod inputs;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::timeline::reader::Recorded;
use crate::timeline::saved_run::inputs::Inputs;
use crate::timeline::tree::{BranchId, RunTree};
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_observe::text::count::counted;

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
    #[serde(skip_serializing_if = "Option::is_none")]
    inputs: Option<Inputs>,
    /// In place of the inputs, releases up to 150a180c have saved all steps from the start of the run.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    recording: String,
}

impl SavedRun {
    /// Saves every step of a tree.
    pub fn new(tree: &RunTree, bookmarks: &Bookmarks) -> Result<Self, String> {
        tree.check_reproducible()?;
        let branches = tree.iter().map(|(id, branch)| {
            let own = bookmarks.iter().filter(|(_, (of, at))| *of == id && *at <= branch.len());
            SavedBranch {
                name: branch.name.clone(),
                fork: branch
                    .fork
                    .and_then(|(parent, at)| Some((tree.get(parent)?.name.clone(), at))),
                bookmarks: own.map(|(name, (_, at))| (name.clone(), *at)).collect(),
                inputs: Some(Inputs::of(tree, branch)),
                recording: String::new(),
            }
        });
        Ok(Self(branches.collect()))
    }

    /// Whether a file begins like a saved run: as a JSON array of objects.
    pub fn is_one(bytes: &[u8]) -> bool {
        bytes.iter().filter(|byte| !byte.is_ascii_whitespace()).take(2).eq(b"[{")
    }

    /// Reads a file, and [rebuilds](Self::restore) its tree.
    pub fn read(bytes: &[u8]) -> Result<(RunTree, Bookmarks), String> {
        let run: Self = serde_json::from_slice(bytes).map_err(|error| error.to_string())?;
        run.restore()
    }

    /// Says how much a run has, as in `86 steps, 2 branches, 3 bookmarks`.
    pub fn summary(tree: &RunTree, bookmarks: &Bookmarks) -> String {
        let others = [(tree.iter().count() - 1, "branch"), (bookmarks.len(), "bookmark")];
        let others = others.into_iter().filter(|(count, _)| *count > 0);
        let steps = counted(tree.main().len(), "step");
        others.fold(steps, |all, (count, thing)| format!("{all}, {}", counted(count, thing)))
    }

    /// Rebuilds the tree. Fails if a step is malformed. Its replay reports a step that is impossible.
    pub fn restore(self) -> Result<(RunTree, Bookmarks), String> {
        let mut tree = None::<RunTree>;
        let mut all = Bookmarks::new();
        for SavedBranch { name, fork, bookmarks, inputs, recording } in self.0 {
            let damaged = || format!("the branch {name} is damaged");
            let id = match (&mut tree, fork, inputs) {
                (None, None, Some(inputs)) => {
                    let tree = tree.insert(RunTree::new(inputs.cluster.config()?));
                    inputs.append_to(tree, BranchId::MAIN)?;
                    BranchId::MAIN
                }
                (Some(tree), Some((parent, at)), Some(inputs)) => {
                    let parent = tree.named(&parent)?;
                    let id = tree.branch(parent, at, &NetworkConditions::default(), Some(&name))?;
                    inputs.append_to(tree, id)?;
                    id
                }
                (None, None, None) => {
                    tree = Some(verified(&recording)?.ok_or_else(damaged)?);
                    BranchId::MAIN
                }
                (Some(tree), Some((parent, at)), None) => {
                    let whole = verified(&recording)?.ok_or_else(damaged)?;
                    tree.graft(&name, (tree.named(&parent)?, at), whole.main())?
                }
                _ => return Err(damaged()),
            };
            all.extend(bookmarks.into_iter().map(|(name, at)| (name, (id, at))));
        }
        Ok((tree.ok_or("the file has no run")?, all))
    }
}

/// Returns the run of a recording, or `None` if it is damaged. Fails if a step has another effect than it had.
fn verified(recording: &str) -> Result<Option<RunTree>, String> {
    let mut recorded = Recorded::read(recording).map_err(|error| error.to_string())?;
    recorded.verify().map_err(|error| error.to_string())?;
    Ok(recorded.damage.is_none().then_some(recorded.run_tree))
}
