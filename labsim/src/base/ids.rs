//! How nodes, their lives, and places in the source are named.

use std::panic::Location;

use serde::Serialize;

/// The number of a node: 0 for the first one made in a run, and so on.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize)]
pub struct NodeId(pub u32);

/// One life of one node: what dies in a crash. A restarted node is the same
/// node in its next life.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Life {
    pub(crate) node: NodeId,
    pub(crate) number: u32,
}

/// The node is down.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Down;

/// The source location of a call into labsim, by `Location::caller`, kept for reports.
pub(crate) type CallSite = &'static Location<'static>;
