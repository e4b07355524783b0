//! Defines `ClientEnd`, the endpoint that a program uses to make RPCs, either in a simulation or over TCP.

use std::fmt::{self, Write as _};
use std::sync::Arc;
use std::time::Duration;

use labsim::node::Node;
use labsim::thread;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::codec::{decode_reply, encode_message};
use crate::connection_error::ConnectionError;
use crate::deadline::Deadline;
use crate::error::CallError;
use crate::network_state::NetworkState;
use crate::observe::Message;
use crate::route::Route;

/// An RPC endpoint that one node uses to call another. All clones of an endpoint call the same node.
#[derive(Clone, Debug)]
pub struct ClientEnd {
    pub(crate) transport: Transport,
}

/// How a `ClientEnd` reaches its server: through the simulated network or over TCP.
#[derive(Clone, Debug)]
pub(crate) enum Transport {
    Simulated(Route),
    Remote(Arc<dyn RemoteCaller>),
}

/// The client side of a connection to another process. Implemented in the `tcp` module.
pub(crate) trait RemoteCaller: fmt::Debug + Send + Sync {
    fn address(&self) -> &str;
    /// Returns a `ClientEnd` for the server at `address`, reusing this connection's settings, such as TLS.
    fn end_to(&self, address: &str) -> ClientEnd;
    fn last_error(&self) -> Option<ConnectionError>;
    /// Sends a request without waiting, and calls `then` with the result.
    fn call(&self, method: &str, args: &[u8], then: OnReply);
    /// Sends a request and blocks until the reply arrives or the optional `timeout` expires.
    fn call_and_wait(&self, method: &str, args: &[u8], timeout: Option<Duration>) -> Result<Vec<u8>, CallError>;
}

/// A callback that receives the encoded reply to a remote call.
pub(crate) type OnReply = Box<dyn FnOnce(Result<&[u8], CallError>) + Send>;

impl ClientEnd {
    pub(crate) fn simulated(network: &Arc<NetworkState>, from: Node, to: Node) -> Self {
        Self { transport: Transport::Simulated(Route::new(network, from, to)) }
    }

    /// Returns the server's address: the node's name in a simulation, or the address that was passed to
    /// [`tcp::end`](crate::tcp::end).
    pub fn address(&self) -> String {
        match &self.transport {
            Transport::Simulated(route) => route.to.name().to_string(),
            Transport::Remote(caller) => caller.address().to_owned(),
        }
    }

    /// Returns an endpoint from the same caller to another [`address`](Self::address) on the same network. Reuse the
    /// endpoint for later calls, because each TCP endpoint opens its own connection.
    ///
    /// # Panics
    ///
    /// In a simulation, panics if there is no node with that name.
    #[must_use]
    #[track_caller]
    pub fn to(&self, address: &str) -> Self {
        let route = match &self.transport {
            Transport::Simulated(route) => route,
            Transport::Remote(caller) => return caller.end_to(address),
        };
        let node = Node::named(address).unwrap_or_else(|| panic!("there is no node named {address}"));
        Self::simulated(&route.network.upgrade().unwrap_or_default(), route.from, node)
    }

    /// Returns the reason why this endpoint's last TCP connection failed, or why the server last rejected a request. A
    /// successful reconnection clears the error.
    ///
    /// Always returns `None` in a simulation, where a caller cannot find out why a call failed.
    pub fn last_error(&self) -> Option<ConnectionError> {
        let Transport::Remote(caller) = &self.transport else { return None };
        caller.last_error()
    }

    /// Sends `args` to the server and waits for its reply.
    ///
    /// Returns when the reply arrives or the network gives up. If the link is cut before the reply is sent, the network
    /// gives up within 7 s of virtual time, or within 100 ms if long delays are disabled. If the handler never returns,
    /// the call blocks for as long as the server is up and reachable. A reply on a held link waits until the link is
    /// released, regardless of cuts and server crashes. Calls may overlap and may arrive out of order.
    ///
    /// `A` and `R` must match the argument and reply types of the server's method. Both must implement `Debug` so that
    /// the run's log can show the messages. For calls between processes, see [`tcp`](crate::tcp).
    ///
    /// # Errors
    ///
    /// - [`CallError::Lost`]: no reply arrived. The request may have been executed, possibly twice, or may still be
    ///   executed later.
    /// - [`CallError::Refused`]: the server has no such method, or a TCP server rejected the request. The request was
    ///   not executed.
    ///
    /// # Panics
    ///
    /// Panics if the reply cannot be decoded as an `R`.
    ///
    /// Do not hold a lock during a call: a server that waits for a reply with its state locked cannot answer other
    /// servers, which may be waiting for it in turn. Doing so fails a simulated run unless its [`Rules`](labsim::Rules)
    /// allow it. The lab tests report a warning instead.
    #[track_caller]
    pub fn call<A, R>(&self, method: &'static str, args: &A) -> Result<R, CallError>
    where
        A: Serialize + Message,
        R: DeserializeOwned + Message,
    {
        match &self.transport {
            Transport::Simulated(route) => route.call(method, args, Deadline::NEVER),
            Transport::Remote(caller) => {
                caller.call_and_wait(method, &encode_message(args), None).map(|reply| decode_reply(method, &reply))
            }
        }
    }

    /// Like [`call`](Self::call), but gives up once `timeout` has elapsed on the caller's clock. The timeout does not
    /// require an extra thread.
    ///
    /// A timeout does not cancel the request, which can still arrive and run its handler to completion. A late reply is
    /// dropped, and [observers](crate::Network::observe) do not see it arrive. Changing the caller's clock while the
    /// reply is in transit does not affect whether the reply is late.
    ///
    /// ```
    /// use labrpc::{CallError, Network, Service};
    /// use labsim::{Config, node::Node, simulate, thread, time::Duration};
    /// simulate(Config::seed(1), || {
    ///     let (client, server, network) = (Node::new("client"), Node::new("server"), Network::new());
    ///     network.serve(server, Service::new().method("nap", |ms: u64| thread::sleep(Duration::from_millis(ms))));
    ///     let (end, timeout) = (network.end(client, server), Duration::from_millis(200));
    ///     assert_eq!(end.call_timeout("nap", &150_u64, timeout), Ok(()));
    ///     assert_eq!(end.call_timeout::<_, ()>("nap", &250_u64, timeout), Err(CallError::Lost));
    /// }).result.unwrap();
    /// ```
    ///
    /// # Errors
    ///
    /// - [`CallError::Lost`]: the timeout expired, or the network gave up first. The request may have been executed,
    ///   possibly twice, or may still be executed later.
    /// - [`CallError::Refused`]: see [`call`](Self::call). The request was not executed.
    ///
    /// # Panics
    ///
    /// Panics in the same cases as [`call`](Self::call).
    #[track_caller]
    pub fn call_timeout<A, R>(&self, method: &'static str, args: &A, timeout: Duration) -> Result<R, CallError>
    where
        A: Serialize + Message,
        R: DeserializeOwned + Message,
    {
        match &self.transport {
            Transport::Simulated(route) => route.call(method, args, Deadline::after(timeout)),
            Transport::Remote(caller) => caller
                .call_and_wait(method, &encode_message(args), Some(timeout))
                .map(|reply| decode_reply(method, &reply)),
        }
    }

    /// Starts a [`call`](Self::call) without blocking. When the call finishes, the callback `then` receives the
    /// arguments and the result.
    ///
    /// In a simulation, the call runs on a new thread whose name is given by `thread`. Over TCP, the callback runs on
    /// the connection's thread, or on the calling thread if the call fails immediately. The callback may acquire a
    /// lock, but should not block on anything else. Do not call this method while holding a lock that other threads take.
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
        match &self.transport {
            Transport::Simulated(route) => {
                let route = route.clone();
                let mut name = String::with_capacity(32); // Avoid reallocating while the name is formatted.
                write!(name, "{thread}").expect("a thread's name can be written");
                let site = std::panic::Location::caller();
                thread::spawn_detached(name, move || route.call_then(method, &args, site, then));
            }
            Transport::Remote(caller) => caller.call(
                method,
                &encode_message(&args),
                Box::new(move |reply| then(&args, reply.map(|reply| decode_reply(method, reply)))),
            ),
        }
    }
}
