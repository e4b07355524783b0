//! Identifiers for nodes, node incarnations and source locations.

use std::panic::Location;

use serde::Serialize;

/// Identifies a node. The nodes in a run are numbered from 0 in creation order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize)]
pub struct NodeId(pub u32);

/// One incarnation of a node, which lasts from startup until the next crash. Each restart begins a new incarnation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Incarnation {
    pub(crate) node: NodeId,
    pub(crate) number: u32,
}

/// The error returned by an operation on a node that is down.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Down;

/// The source location of a call into labsim, captured with `Location::caller` for use in reports.
pub(crate) type CallSite = &'static Location<'static>;
