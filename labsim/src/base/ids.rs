//! The identifiers of nodes, of their incarnations between restarts, and of source locations.

use std::panic::Location;

use serde::Serialize;

/// The number of a node. The nodes of a run are numbered from 0, in the order of their creation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize)]
pub struct NodeId(pub u32);

/// One incarnation of a node, from a start to the next crash. A restart begins the next incarnation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Incarnation {
    pub(crate) node: NodeId,
    pub(crate) number: u32,
}

/// The error of an operation on a node that is down.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Down;

/// The source location of a call into labsim, by `Location::caller`, kept for reports.
pub(crate) type CallSite = &'static Location<'static>;
