//! Defines `Service`, the set of named, typed RPC methods that a node provides.

use std::borrow::Cow;
use std::fmt;
use std::marker::PhantomData;

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::codec::{MESSAGE_CAPACITY, SMALL_CAPACITY, decode_message, encode_into, record_wrong_type};
use crate::observe::Message;

/// A type-erased RPC handler. It takes the encoded arguments and a sink for the reply.
type Handler = Box<dyn Fn(Cow<'_, [u8]>, Box<dyn ReplySink>) + Send + Sync>;

/// Sends the response to one request back to its caller. Implemented by both the simulated network and TCP.
pub(crate) trait ReplySink: Send {
    /// Called with the decoded arguments just before the handler runs, so that the network's observers can see them.
    fn arrived(&self, _args: &dyn Message) {}
    fn reply(self: Box<Self>, reply: &dyn Message, bytes: Vec<u8>);
    /// Rejects the request because its arguments cannot be decoded.
    fn refuse(self: Box<Self>, why: String);
    /// Ends the call without a reply.
    fn abandon(self: Box<Self>);
}

pub(crate) struct Method {
    name: &'static str,
    pub(crate) handler: Handler,
    /// True if the handler may block, and so needs a thread of its own.
    pub(crate) may_block: bool,
}

/// The RPC methods that one server offers, each with its name and handler.
#[derive(Default)]
pub struct Service {
    methods: Vec<Method>,
}

/// A handle that any thread on the server can use to reply to one request. If it is dropped without sending a reply,
/// the call is [lost](crate::CallError::Lost).
pub struct Responder<R> {
    sink: Option<Box<dyn ReplySink>>,
    /// The empty buffer into which the reply will be encoded.
    buffer: Vec<u8>,
    reply: PhantomData<fn(R)>,
}

impl<R: Serialize + Message> Responder<R> {
    /// Sends the reply without blocking.
    pub fn send(mut self, reply: R) {
        if let Some(sink) = self.sink.take() {
            encode_into(&reply, &mut self.buffer);
            sink.reply(&reply, std::mem::take(&mut self.buffer));
        }
    }
}

/// Returns an empty buffer for a reply. It reuses the allocation of the decoded `request` if that has the usual size.
/// A larger one is freed, because a handler may keep its `Responder` for a long time.
fn reply_buffer(request: Cow<'_, [u8]>) -> Vec<u8> {
    match request {
        Cow::Owned(mut bytes) if bytes.capacity() == MESSAGE_CAPACITY => {
            bytes.clear();
            bytes
        }
        _ => Vec::with_capacity(SMALL_CAPACITY),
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
    /// Creates a service with no methods.
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds a method whose handler returns the reply.
    ///
    /// The server runs `handler` on a separate thread for each request, so requests can overlap and may be handled in
    /// any order. In a simulation, the thread is named after the method.
    ///
    /// # Panics
    ///
    /// Panics if the service already has a method with this name. If a request's arguments cannot be decoded as an `A`,
    /// a simulated server panics and a TCP server rejects the request.
    #[must_use]
    pub fn method<A, R>(self, name: &'static str, handler: impl Fn(A) -> R + Send + Sync + 'static) -> Self
    where
        A: DeserializeOwned + Message,
        R: Serialize + Message,
    {
        self.add_method(name, true, move |args, responder| responder.send(handler(args)))
    }

    /// Adds a method that can reply after its handler has returned, so that a pending request does not tie up a thread.
    ///
    /// Over TCP, `handler` runs on the connection's thread and processes requests in order. It may acquire a lock, but
    /// should not block on anything else. In a simulation, each request runs on its own thread.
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
        self.add_method(name, false, handler)
    }

    /// Returns the names of the service's methods.
    pub fn names(&self) -> impl Iterator<Item = &'static str> {
        self.methods.iter().map(|method| method.name)
    }

    fn add_method<A: DeserializeOwned + Message, R>(
        mut self,
        name: &'static str,
        may_block: bool,
        handler: impl Fn(A, Responder<R>) + Send + Sync + 'static,
    ) -> Self {
        assert!(self.find(name).is_none(), "the method {name} is registered twice");
        let handler = move |bytes: Cow<'_, [u8]>, sink: Box<dyn ReplySink>| match decode_message::<A>(&bytes) {
            Ok(args) => {
                sink.arrived(&args);
                handler(args, Responder { sink: Some(sink), buffer: reply_buffer(bytes), reply: PhantomData });
            }
            Err(error) => {
                record_wrong_type();
                sink.refuse(format!("cannot decode the arguments of {name} as {}: {error}", std::any::type_name::<A>()))
            }
        };
        self.methods.push(Method { name, handler: Box::new(handler), may_block });
        self
    }

    pub(crate) fn find(&self, name: &str) -> Option<&Method> {
        // A server has only a few methods, so a linear search is as fast as a map lookup.
        self.methods.iter().find(|method| method.name == name)
    }
}

impl fmt::Debug for Service {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.names()).finish()
    }
}
