//! `ClientEnd`, the endpoint with which a program makes RPCs, in a simulation or over TCP.

use std::fmt::{self, Write as _};
use std::sync::Arc;
use std::time::Duration;

use labsim::node::Node;
use labsim::thread;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::codec::{decode_reply, encode_message};
use crate::connection_error::Trouble;
use crate::deadline::Deadline;
use crate::error::CallError;
use crate::network_state::NetworkState;
use crate::observe::Message;
use crate::route::Route;

/// An RPC endpoint with which one node calls another. Clones call the same node.
#[derive(Clone, Debug)]
pub struct ClientEnd {
    pub(crate) transport: Transport,
}

/// The way in which a `ClientEnd` reaches its server, through the simulated network or over TCP.
#[derive(Clone, Debug)]
pub(crate) enum Transport {
    Simulated(Route),
    Remote(Arc<dyn RemoteCaller>),
}

/// The calling side of a connection to another process. The module `tcp` implements it.
pub(crate) trait RemoteCaller: fmt::Debug + Send + Sync {
    fn address(&self) -> &str;
    /// Returns a `ClientEnd` that calls the server at `address`, with the same connection settings, such as TLS, as
    /// this one.
    fn end_to(&self, address: &str) -> ClientEnd;
    fn trouble(&self) -> Option<Trouble>;
    /// Sends a request without waiting, and calls `then` with the result.
    fn call(&self, method: &str, args: &[u8], then: OnReply);
    /// Sends a request, and waits for its reply, for at most `timeout` if there is one.
    fn call_and_wait(&self, method: &str, args: &[u8], timeout: Option<Duration>) -> Result<Vec<u8>, CallError>;
}

/// A callback that receives the encoded reply to a remote call.
pub(crate) type OnReply = Box<dyn FnOnce(Result<&[u8], CallError>) + Send>;

impl ClientEnd {
    pub(crate) fn simulated(network: &Arc<NetworkState>, from: Node, to: Node) -> Self {
        Self { transport: Transport::Simulated(Route::new(network, from, to)) }
    }

    /// Returns the server's address. That is the node's name in a simulation, or else the address given to
    /// [`tcp::end`](crate::tcp::end).
    pub fn address(&self) -> String {
        match &self.transport {
            Transport::Simulated(route) => route.to.name().to_string(),
            Transport::Remote(caller) => caller.address().to_owned(),
        }
    }

    /// Returns an endpoint with which the same caller reaches another [`address`](Self::address) on the same network.
    /// Keep it for later calls, since over TCP each endpoint has its own connection.
    ///
    /// # Panics
    ///
    /// Panics in a simulation that has no node of that name.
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

    /// Returns the reason why this endpoint's last TCP connection failed, or why the server last refused a request. A
    /// new connection clears the reason. In a simulation it is always `None`, since a caller there cannot learn why a
    /// call failed.
    pub fn trouble(&self) -> Option<Trouble> {
        let Transport::Remote(caller) = &self.transport else { return None };
        caller.trouble()
    }

    /// Sends `args` to the server and waits for its reply.
    ///
    /// Returns when the reply arrives or the network gives up: on a cut link within 7 s of virtual
    /// time, or 100 ms without long delays. A handler that never returns is waited for as long as
    /// its server lives and can be reached. Calls may overlap, and may arrive in another order than
    /// they were made. `A` and `R` must be the types that the server's method has, and derive
    /// `Debug`, so that a log of the run can show the messages. For TCP, see [`tcp`](crate::tcp).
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
        match &self.transport {
            Transport::Simulated(route) => route.call(method, args, Deadline::NEVER),
            Transport::Remote(caller) => {
                caller.call_and_wait(method, &encode_message(args), None).map(|reply| decode_reply(method, &reply))
            }
        }
    }

    /// Makes a [`call`](Self::call), and gives it up after `timeout` on the caller's clock. It needs no further thread.
    ///
    /// Giving up does not take the request back: it travels on, and its handler runs to the end. A reply that comes
    /// later is dropped, and an [observer](crate::Network::observe) does not see it arrive.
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
    /// - [`CallError::Lost`]: the time is over, or the network has given up before. The request may have been executed,
    ///   even twice, or may yet be.
    /// - [`CallError::Refused`]: as for [`call`](Self::call). The request was not executed.
    ///
    /// # Panics
    ///
    /// In the cases of [`call`](Self::call).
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

    /// Makes a [`call`](Self::call) without waiting for it, and later calls `then` with the arguments and the result.
    ///
    /// In a simulation, a new thread named `thread` makes the call. Over TCP, `then` runs on the connection's thread,
    /// or on the calling thread if the call fails at once. So `then` may take a lock, which the calling thread must not
    /// hold, and should wait for nothing else.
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
                let mut name = String::with_capacity(32); // So that it need not grow part by part.
                write!(name, "{thread}").expect("a thread's name can be written");
                let site = std::panic::Location::caller();
                thread::spawn(name, move || route.call_then(method, &args, site, then));
            }
            Transport::Remote(caller) => caller.call(
                method,
                &encode_message(&args),
                Box::new(move |reply| then(&args, reply.map(|reply| decode_reply(method, reply)))),
            ),
        }
    }
}
