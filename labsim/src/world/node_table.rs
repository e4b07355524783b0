//! Holds the table of nodes: whether each is up or paused, its incarnation number, and its clock.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use crate::base::decision::{Drawn, Kind, Name};
use crate::base::ids::{Incarnation, NodeId};
use crate::base::node_clock::NodeClock;
use crate::base::random_stream::{Stream, between_once, is_no_delay};

#[derive(Debug, Default)]
pub(crate) struct NodeTable {
    pub(crate) nodes: Vec<NodeEntry>,
}

#[derive(Debug, Default)]
pub(crate) struct NodeEntry {
    pub(crate) name: Arc<str>,
    pub(crate) up: bool,
    pub(crate) paused: bool,
    /// The node's clock. The simulator caches a copy, so call `Core::clock_changed` after every change.
    pub(crate) clock: NodeClock,
    pub(crate) incarnation: u32,
    pub(crate) start_delay: Range<Duration>,
    pub(crate) threads_delayed: u64,
    /// The stream that labsim's `rand` uses for this node's threads. It is created on first use in each incarnation.
    pub(crate) draws: Option<Stream>,
}

impl NodeEntry {
    /// Starts the node's next incarnation if it is down. Returns true if it was up already.
    pub(crate) fn begin_incarnation(&mut self) -> bool {
        if !self.up {
            self.up = true;
            self.incarnation += 1;
            self.draws = None;
            return false;
        }
        true
    }
}

impl NodeTable {
    pub(crate) fn add(&mut self, name: Arc<str>) -> NodeId {
        let id = NodeId(u32::try_from(self.nodes.len()).expect("4 billion nodes"));
        self.nodes.push(NodeEntry { name, up: true, ..NodeEntry::default() });
        id
    }

    #[track_caller]
    pub(crate) fn get(&self, id: NodeId) -> &NodeEntry {
        self.nodes.get(id.0 as usize).expect("a node of another world was used in this one")
    }

    #[track_caller]
    pub(crate) fn get_mut(&mut self, id: NodeId) -> &mut NodeEntry {
        self.nodes.get_mut(id.0 as usize).expect("a node of another world was used in this one")
    }

    #[track_caller]
    pub(crate) fn name(&self, id: NodeId) -> Arc<str> {
        Arc::clone(&self.get(id).name)
    }

    pub(crate) fn names(&self) -> Vec<String> {
        self.nodes.iter().map(|node| node.name.to_string()).collect()
    }

    /// Returns the node's current incarnation, or `None` if it is down.
    #[track_caller]
    pub(crate) fn incarnation(&self, id: NodeId) -> Option<Incarnation> {
        let node = self.get(id);
        node.up.then_some(Incarnation { node: id, number: node.incarnation })
    }

    pub(crate) fn is_current(&self, incarnation: Incarnation) -> bool {
        self.incarnation(incarnation.node) == Some(incarnation)
    }

    pub(crate) fn take_down(&mut self, id: NodeId) -> Option<Incarnation> {
        let incarnation = self.incarnation(id);
        let node = self.get_mut(id);
        node.up = false;
        node.paused = false;
        incarnation
    }

    /// Marks a node as paused or resumed. Returns its incarnation, or `None` if it is down or already in that state.
    pub(crate) fn change_paused(&mut self, id: NodeId, paused: bool) -> Option<Incarnation> {
        let incarnation = self.incarnation(id)?;
        let former = std::mem::replace(&mut self.get_mut(id).paused, paused);
        (former != paused).then_some(incarnation)
    }

    pub(crate) fn clock(&self, id: NodeId) -> NodeClock {
        self.get(id).clock
    }

    /// Draws the random delay before a new thread of the node starts. Returns `None` if the node has no start delay.
    #[inline]
    pub(crate) fn draw_start_delay(&mut self, seed: u64, id: NodeId) -> Option<Drawn> {
        let node = self.get_mut(id);
        if is_no_delay(&node.start_delay) {
            return None;
        }
        node.threads_delayed += 1;
        let owner = u64::from(id.0);
        let index = node.threads_delayed;
        let delay = between_once(seed, "thread start", owner, index, node.start_delay.clone());
        Some(Drawn { name: Name(Kind::LateStart, owner, index), delay, least: node.start_delay.start })
    }

    pub(crate) fn draw(&mut self, seed: u64, incarnation: Incarnation) -> u64 {
        let node = self.get_mut(incarnation.node);
        let fresh = || Stream::new(seed, "node", u64::from(incarnation.node.0), u64::from(incarnation.number));
        if node.incarnation != incarnation.number {
            // A thread from a crashed incarnation must not advance the current incarnation's stream.
            return fresh().next_u64();
        }
        node.draws.get_or_insert_with(fresh).next_u64()
    }
}
