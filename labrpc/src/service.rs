//! `Service`, the set of named, typed RPC methods that a node offers.

use std::fmt;
use std::marker::PhantomData;

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::codec::{decode_message, encode_message, record_wrong_type};
use crate::observe::Message;

/// The handler of an RPC method, with its argument and reply types erased. It takes the encoded arguments, and the
/// object through which it sends the reply.
type Handler = Box<dyn Fn(&[u8], Box<dyn ReplySink>) + Send + Sync>;

/// The transport's side of one received request, through which the handler's reply goes back to the caller. The
/// simulated network and TCP each implement it.
pub(crate) trait ReplySink: Send {
    /// Is called with the request's decoded arguments just before the handler runs, so that the network's observers can
    /// see them.
    fn arrived(&self, _args: &dyn Message) {}
    fn reply(self: Box<Self>, reply: &dyn Message, bytes: Vec<u8>);
    /// Refuses the request, because its arguments cannot be decoded.
    fn refuse(self: Box<Self>, why: String);
    /// Ends the call without a reply.
    fn abandon(self: Box<Self>);
}

pub(crate) struct Method {
    name: &'static str,
    pub(crate) handler: Handler,
    /// True if the handler may block, and so needs a thread of its own.
    pub(crate) may_wait: bool,
}

/// The RPC methods that one server offers, each with its name and handler.
#[derive(Default)]
pub struct Service {
    methods: Vec<Method>,
}

/// Sends the reply to one request, from any thread of the server. If the responder is dropped instead, the call is
/// [lost](crate::CallError::Lost).
pub struct Responder<R> {
    sink: Option<Box<dyn ReplySink>>,
    reply: PhantomData<fn(R)>,
}

impl<R: Serialize + Message> Responder<R> {
    /// Sends the reply, and does not wait.
    pub fn send(mut self, reply: R) {
        if let Some(sink) = self.sink.take() {
            sink.reply(&reply, encode_message(&reply));
        }
    }
}

impl<R> Drop for Responder<R> {
    fn drop(&mut self) {
        if let Some(sink) = self.sink.take() {
            sink.abandon();
        }
    }
}

impl<R> fmt::Debug for Responder<R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Responder").finish_non_exhaustive()
    }
}

impl Service {
    /// Creates a service without methods.
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds a method whose handler returns the reply.
    ///
    /// Each request runs `handler` on a thread of its own, named after the
    /// method, on the serving node: requests overlap, and arrive in any order.
    ///
    /// # Panics
    ///
    /// Panics if the service has a method of that name. In a simulation, a request whose arguments are not an `A`
    /// panics too; over TCP such a request is refused.
    #[must_use]
    pub fn method<A, R>(self, name: &'static str, handler: impl Fn(A) -> R + Send + Sync + 'static) -> Self
    where
        A: DeserializeOwned + Message,
        R: Serialize + Message,
    {
        self.with(name, true, move |args, responder| responder.send(handler(args)))
    }

    /// Adds a method that may reply after its handler has returned, so that no thread has to wait meanwhile.
    ///
    /// Over TCP, `handler` runs on the connection's thread, in the order of the requests. So it may take a lock, and
    /// should wait for nothing else. In a simulation each request has its own thread.
    ///
    /// # Panics
    ///
    /// Panics in the same cases as [`method`](Self::method).
    #[must_use]
    pub fn method_later<A, R>(
        self,
        name: &'static str,
        handler: impl Fn(A, Responder<R>) + Send + Sync + 'static,
    ) -> Self
    where
        A: DeserializeOwned + Message,
        R: Serialize + Message,
    {
        self.with(name, false, handler)
    }

    /// Returns the names of the service's methods.
    pub fn names(&self) -> impl Iterator<Item = &'static str> {
        self.methods.iter().map(|method| method.name)
    }

    fn with<A: DeserializeOwned + Message, R>(
        mut self,
        name: &'static str,
        may_wait: bool,
        handler: impl Fn(A, Responder<R>) + Send + Sync + 'static,
    ) -> Self {
        assert!(self.find(name).is_none(), "the method {name} is registered twice");
        let handler = move |bytes: &[u8], sink: Box<dyn ReplySink>| match decode_message::<A>(bytes) {
            Ok(args) => {
                sink.arrived(&args);
                handler(args, Responder { sink: Some(sink), reply: PhantomData });
            }
            Err(error) => {
                record_wrong_type();
                sink.refuse(format!("cannot decode the arguments of {name} as {}: {error}", std::any::type_name::<A>()))
            }
        };
        self.methods.push(Method { name, handler: Box::new(handler), may_wait });
        self
    }

    pub(crate) fn find(&self, name: &str) -> Option<&Method> {
        // A server has a handful of methods: a search is as quick as a table.
        self.methods.iter().find(|method| method.name == name)
    }
}

impl fmt::Debug for Service {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.names()).finish()
    }
}
