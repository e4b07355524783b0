//! The caller's end of a call, in a world or over TCP.
//!
//! The ways are in `call.rs` and `tcp/caller.rs`.

use std::fmt;
use std::sync::Arc;

use labsim::node::Node;
use labsim::thread;
use parking_lot::{Condvar, Mutex};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::call::Route;
use crate::codec::{decode, encode};
use crate::error::CallError;
use crate::network::Network;
use crate::observe::Message;
use crate::tcp::{self, Caller};

/// Lets one node call another. Clones call the same node.
#[derive(Clone, Debug)]
pub struct ClientEnd {
    pub(crate) way: Way,
}

#[derive(Clone, Debug)]
pub(crate) enum Way {
    Links(Route),
    Tcp(Arc<Caller>),
}

impl ClientEnd {
    /// The node that is called.
    ///
    /// # Panics
    ///
    /// If the end leads over TCP.
    #[deprecated = "an end over TCP leads to no node; use `address`"]
    pub fn server(&self) -> Node {
        let Way::Links(route) = &self.way else { panic!("an end over TCP leads to no node; use `address`") };
        route.to
    }

    /// Where it leads: the name of a node, or what [`tcp::end`] was given.
    pub fn address(&self) -> String {
        match &self.way {
            Way::Links(route) => route.to.name().to_string(),
            Way::Tcp(caller) => caller.address().to_owned(),
        }
    }

    /// An end of the same caller, on the same network, that leads to another [`address`](Self::address). Keep it: over
    /// TCP each one has a connection of its own.
    ///
    /// # Panics
    ///
    /// In a world that has no node of that name.
    #[must_use]
    #[track_caller]
    pub fn to(&self, address: &str) -> Self {
        let route = match &self.way {
            Way::Links(route) => route,
            Way::Tcp(caller) => return caller.host().end(address),
        };
        let node = Node::named(address).unwrap_or_else(|| panic!("no node is called {address}"));
        Network { shared: route.network.upgrade().unwrap_or_default() }.end(route.from, node)
    }

    /// Over TCP, why the last connection has failed or the server has last refused a request, until a connection opens
    /// again. It is None in a world, where a caller cannot see causes.
    pub fn trouble(&self) -> Option<tcp::Trouble> {
        let Way::Tcp(caller) = &self.way else { return None };
        caller.trouble()
    }

    /// Sends `args` to the server and waits for its reply.
    ///
    /// Returns when the reply arrives or the network gives up: on a cut link within 7 s of virtual
    /// time, or 100 ms without long delays. A handler that never returns is waited for as long as
    /// its server lives and can be reached. Calls may overlap, and may arrive in another order than
    /// they were made. `A` and `R` must be the types that the server's method has, and derive
    /// `Debug`, so that a log of the run can show the messages. For TCP, see [`tcp`].
    ///
    /// # Errors
    ///
    /// - [`CallError::Lost`]: no reply. The request may have been executed, even twice, or may yet
    ///   be.
    /// - [`CallError::Refused`]: the server has no such method, or over TCP does not take the request. It was not
    ///   executed.
    ///
    /// # Panics
    ///
    /// Fails the run if the calling thread holds a lock: a server that waits for
    /// the network with its state locked cannot answer a server that waits for it.
    /// Panics if the reply is not an `R`.
    #[track_caller]
    pub fn call<A, R>(&self, method: &'static str, args: &A) -> Result<R, CallError>
    where
        A: Serialize + Message,
        R: DeserializeOwned + Message,
    {
        match &self.way {
            Way::Links(route) => route.call(method, args),
            Way::Tcp(caller) => call_and_wait(caller, method, &encode(args)).map(|reply| decode_reply(method, &reply)),
        }
    }

    /// As [`call`](Self::call), but returns at once, and calls `then` with the arguments and the result.
    ///
    /// In a world a thread named `thread` makes the call. Over TCP no thread waits for it: `then` runs on the
    /// connection's thread, or on this one if the call fails at once. So it may take a lock, which this thread must
    /// not hold, and should wait for nothing else.
    #[track_caller]
    pub fn call_then<A, R>(
        &self,
        thread: impl fmt::Display,
        method: &'static str,
        args: A,
        then: impl FnOnce(&A, Result<R, CallError>) + Send + 'static,
    ) where
        A: Serialize + Message + Send,
        R: DeserializeOwned + Message,
    {
        labsim::sync::assert_no_lock_held("makes a call");
        match &self.way {
            Way::Links(route) => {
                let route = route.clone();
                thread::spawn(thread.to_string(), move || then(&args, route.call(method, &args)));
            }
            Way::Tcp(caller) => caller.call(
                method,
                &encode(&args),
                Box::new(move |reply| then(&args, reply.map(|reply| decode_reply(method, reply)))),
            ),
        }
    }
}

/// Not with a channel, whose receiver spins first: under load that takes the CPU from the threads that bring the reply.
fn call_and_wait(caller: &Caller, method: &str, args: &[u8]) -> Result<Vec<u8>, CallError> {
    let slot = Arc::new((Mutex::new(None), Condvar::new()));
    let filled = Arc::clone(&slot);
    let fill = move |reply: Result<&[u8], _>| {
        *filled.0.lock() = Some(reply.map(<[u8]>::to_vec));
        filled.1.notify_one();
    };
    caller.call(method, args, Box::new(fill));
    let mut reply = slot.0.lock();
    slot.1.wait_while(&mut reply, |reply| reply.is_none());
    reply.take().expect("it has come")
}

pub(crate) fn decode_reply<R: DeserializeOwned>(method: &str, reply: &[u8]) -> R {
    decode(reply).unwrap_or_else(|error| panic!("the reply of {method} is no {}: {error}", std::any::type_name::<R>()))
}
