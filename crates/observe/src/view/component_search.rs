//! Tarjan's search for strongly connected components, as an animation with one sentence per move.
//!
//! The result is the same as that of the replica: components in dependency order, and within each
//! one order by sequence number (EPaxos paper, 4.3.2), then replica, then slot. The search ignores
//! which instances are already executed, so people can watch it at any time.

use std::collections::BTreeMap;
use std::fmt;

use crate::view::View;
use crate::view::edges::{EdgeLimits, dependencies};
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};

/// The search from one instance.
#[derive(Clone, Debug, Default)]
pub struct ComponentSearch {
    /// The moves, in order.
    pub moves: Vec<SearchMove>,
    /// Whether the search stopped at the limit of moves.
    pub is_cut: bool,
}

/// One move, and the state after it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SearchMove {
    /// The move.
    pub kind: MoveKind,
    /// The stack, from the bottom.
    pub stack: Vec<StackEntry>,
    /// The components found so far, in execution order.
    pub found: Vec<Vec<InstanceId>>,
}

/// An instance on the stack.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StackEntry {
    /// The instance.
    pub id: InstanceId,
    /// Its position in the order of visits, from 0.
    pub number: usize,
    /// The lowest number that it is known to reach.
    pub low: usize,
}

/// What happens in a move.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MoveKind {
    /// The search visits an instance for the first time.
    Visit(InstanceId),
    /// An edge leads to an instance on the stack: each reaches the other.
    Back(InstanceId, InstanceId),
    /// An edge leads to an instance of a complete component.
    Over(InstanceId, InstanceId),
    /// An instance has no more edges, and reaches one with a lower number. The search returns to
    /// its parent.
    Return(InstanceId, InstanceId),
    /// An instance has no more edges, and reaches none with a lower number. It and all above it on
    /// the stack are a component of this size.
    Component(InstanceId, usize),
    /// An instance is not committed. No instance on the stack can be executed before it.
    Blocked(InstanceId),
}

impl fmt::Display for MoveKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Visit(id) => write!(f, "visit {id}, and push it onto the stack"),
            Self::Back(from, to) => {
                write!(f, "{from} depends on {to}, which is on the stack: each reaches the other")
            }
            Self::Over(from, to) => {
                write!(f, "{from} depends on {to}, whose component is complete: nothing to do")
            }
            Self::Return(id, to) => {
                write!(f, "{id} has no more edges: return to {to}, which reaches the same ones")
            }
            Self::Component(id, 1) => {
                write!(f, "{id} reaches nothing below it on the stack: it is a component")
            }
            Self::Component(id, members) => {
                write!(
                    f,
                    "{id} reaches nothing below it: it and all above it are one component of \
                     {members}, executed by seq, then replica"
                )
            }
            Self::Blocked(id) => {
                write!(f, "{id} is not committed here: nothing on the stack can be executed")
            }
        }
    }
}

/// An instance whose edges the search follows.
struct Frame {
    id: InstanceId,
    edges: Vec<InstanceId>,
    next: usize,
}

struct Tarjan<'a> {
    view: &'a View,
    observer: ReplicaId,
    numbers: BTreeMap<InstanceId, usize>,
    stack: Vec<StackEntry>,
    found: Vec<Vec<InstanceId>>,
    moves: Vec<SearchMove>,
}

impl ComponentSearch {
    /// Searches from an instance, as `observer` has it.
    pub fn from(view: &View, observer: ReplicaId, root: InstanceId) -> Self {
        let mut tarjan = Tarjan {
            view,
            observer,
            numbers: BTreeMap::new(),
            stack: Vec::new(),
            found: Vec::new(),
            moves: Vec::new(),
        };
        let is_cut = !tarjan.explore(root);
        Self { moves: tarjan.moves, is_cut }
    }
}

impl Tarjan<'_> {
    fn add_move(&mut self, kind: MoveKind) {
        self.moves.push(SearchMove { kind, stack: self.stack.clone(), found: self.found.clone() });
    }

    /// Returns whether the search is complete.
    fn explore(&mut self, root: InstanceId) -> bool {
        let mut path = Vec::new();
        if !self.visit(root, &mut path) {
            return true;
        }
        while let Some(frame) = path.last_mut() {
            if self.moves.len() > MOVES_MAX {
                return false;
            }
            let id = frame.id;
            let Some(to) = frame.edges.get(frame.next).copied() else {
                path.pop();
                self.leave(id, path.last().map(|parent| parent.id));
                continue;
            };
            frame.next += 1;
            match (self.numbers.get(&to).copied(), self.is_open(to)) {
                (None, _) => {
                    if !self.visit(to, &mut path) {
                        return true;
                    }
                }
                (Some(number), true) => {
                    self.lower(id, number);
                    self.add_move(MoveKind::Back(id, to));
                }
                (Some(_), false) => self.add_move(MoveKind::Over(id, to)),
            }
        }
        true
    }

    fn is_open(&self, id: InstanceId) -> bool {
        self.stack.iter().any(|open| open.id == id)
    }

    fn lower(&mut self, id: InstanceId, number: usize) {
        if let Some(open) = self.stack.iter_mut().find(|open| open.id == id) {
            open.low = open.low.min(number);
        }
    }

    /// Returns whether the instance is committed, so that the search can continue.
    fn visit(&mut self, id: InstanceId, path: &mut Vec<Frame>) -> bool {
        let number = self.numbers.len();
        self.numbers.insert(id, number);
        let known = self.view.known_at(self.observer, id);
        if !known.is_some_and(|known| known.phase.is_committed()) {
            self.add_move(MoveKind::Blocked(id));
            return false;
        }
        self.stack.push(StackEntry { id, number, low: number });
        self.add_move(MoveKind::Visit(id));
        let edges = dependencies(self.view, self.observer, id, EdgeLimits::WHOLE);
        path.push(Frame { id, edges, next: 0 });
        true
    }

    /// Completes an instance that has no more edges.
    fn leave(&mut self, id: InstanceId, parent: Option<InstanceId>) {
        let Some(at) = self.stack.iter().position(|open| open.id == id) else { return };
        let StackEntry { number, low, .. } = self.stack[at];
        if low == number {
            let mut members: Vec<InstanceId> = self.stack.drain(at..).map(|open| open.id).collect();
            let instances = &self.view.replica(self.observer).instances;
            members.sort_by_key(|id| {
                let seq = instances.get(*id).map_or(0, |known| known.attributes.seq);
                (seq, id.replica, id.slot)
            });
            let count = members.len();
            self.found.push(members);
            self.add_move(MoveKind::Component(id, count));
        } else if let Some(parent) = parent {
            self.lower(parent, low);
            self.add_move(MoveKind::Return(id, parent));
        }
    }
}

/// The limit of moves. Longer animations are not useful.
const MOVES_MAX: usize = 400;
