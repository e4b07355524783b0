//! The identifiers of nodes, of their lives, and of places in the source.

use std::panic::Location;

use serde::Serialize;

/// The number of a node: 0 for the first one made in a run, and so on.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize)]
pub struct NodeId(pub u32);

/// One life of a node: the time from a start to the next crash. A restart begins the node's next life.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Life {
    pub(crate) node: NodeId,
    pub(crate) number: u32,
}

/// The error of an operation on a node that is down.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Down;

/// The source location of a call into labsim, by `Location::caller`, kept for reports.
pub(crate) type CallSite = &'static Location<'static>;
