//! Determines which server a step is waiting for, and what that server last did on the matter.
//!
//! A report describes that server, and marks the code of its last act.

use testbed::check::LastAct;

use super::calls::{ANY, Call, Calls, Route, Rpc};

/// What an expectation depends on.
#[derive(Clone, Copy)]
pub(super) enum Awaited {
    /// The route's sender has to send a request.
    Request(Route),
    /// The route's receiver has to handle a request.
    Answer(Route),
    /// The route's sender has to handle a reply.
    Reaction(Route),
    /// Both ends have to act. The route's last call decides whose turn it is.
    Exchange(Route),
    /// This server has to serve the test's call of `start`.
    Start(usize),
    Kill(usize),
    /// This server has to serve its service's call of `snapshot`.
    Snapshot(usize),
    /// This server has to keep its state across a crash.
    Restart(usize),
}

/// One of the three parts that servers play in a call.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Side {
    Sender,
    Receiver,
    ReplyHandler,
}

/// The server that misses an expectation.
pub(super) struct Whom {
    pub(super) server: usize,
    /// The other end of the call, if there is one.
    pub(super) peer: Option<usize>,
    pub(super) act: LastAct,
    pub(super) call: Option<Call>,
}

impl Side {
    /// Returns the server that plays this part in `call`.
    pub(super) fn of(self, call: &Call) -> Whom {
        let Route { from, to, .. } = call.route;
        let (server, peer, act) = match self {
            Self::Sender => (from, to, LastAct::SentRequest(call.number)),
            Self::Receiver => (to, from, LastAct::HandledRequest(call.number)),
            Self::ReplyHandler => (from, to, LastAct::HandledReply(call.number)),
        };
        Whom { server, peer: Some(peer), act, call: Some(call.clone()) }
    }
}

impl Awaited {
    pub(super) fn route(self) -> Option<Route> {
        match self {
            Self::Request(route) | Self::Answer(route) | Self::Reaction(route) | Self::Exchange(route) => Some(route),
            Self::Start(_) | Self::Kill(_) | Self::Snapshot(_) | Self::Restart(_) => None,
        }
    }

    /// Returns the server whose turn it is after `calls`. Nobody can handle a message that it has not received, so the
    /// turn then remains with the previous side. `first` stands for all servers if the route's sender may be any.
    pub(super) fn whom(self, calls: &Calls, first: usize) -> Whom {
        let alone = |server, act| Whom { server, peer: None, act, call: None };
        let (route, side) = match self {
            Self::Start(server) => return alone(server, LastAct::ServedStart),
            Self::Kill(server) => return alone(server, LastAct::ServedKill),
            Self::Snapshot(server) => return alone(server, LastAct::ServedSnapshot),
            Self::Restart(server) => return alone(server, LastAct::Restarted),
            Self::Request(route) => (route, Side::Sender),
            Self::Answer(route) => (route, Side::Receiver),
            Self::Reaction(route) => (route, Side::ReplyHandler),
            Self::Exchange(route) => {
                (route, calls.on(route).rfind(|call| call.is_answered()).map_or(Side::Receiver, next_side))
            }
        };

        let returned = calls.on(route).rfind(|call| call.has_returned).filter(|_| side == Side::ReplyHandler);
        let handled =
            calls.on(route).rfind(|call| call.is_answered()).or(calls.on(route).rfind(|call| call.may_arrive()));
        match (returned, handled.filter(|_| side != Side::Sender), calls.on(route).next_back()) {
            (Some(call), ..) => Side::ReplyHandler.of(call),
            (_, Some(call), _) => Side::Receiver.of(call),
            (.., Some(call)) => Side::Sender.of(call),
            _ => {
                let sender = if route.from == ANY { first } else { route.from };
                Whom { peer: (route.to != ANY).then_some(route.to), ..alone(sender, LastAct::ChangedRole) }
            }
        }
    }
}

/// Returns the side that has to do something different after `call`, which has been answered.
fn next_side(call: &Call) -> Side {
    match (call.route.rpc, call.is_accepted()) {
        _ if call.is_outdated() => Side::ReplyHandler,
        (Rpc::RequestVote, false) => Side::Receiver,
        // Every log matches a `prev` of 0.
        (Rpc::AppendEntries, false) if call.entry.index == 0 => Side::Receiver,
        (Rpc::AppendEntries, true) if call.commands.is_empty() => Side::Sender,
        _ => Side::ReplyHandler,
    }
}
