//! Services: the methods that a node offers by name, each a typed function.

use std::fmt;
use std::marker::PhantomData;

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::codec::{decode, encode};
use crate::observe::Message;

/// Takes the bytes of the arguments.
type Handler = Box<dyn Fn(&[u8], Box<dyn WayBack>) + Send + Sync>;

/// The way from a server to the caller of one request.
pub(crate) trait WayBack: Send {
    /// The arguments were decoded.
    fn arrived(&self, _args: &dyn Message) {}
    fn reply(self: Box<Self>, reply: &dyn Message, bytes: Vec<u8>);
    /// The arguments cannot be decoded.
    fn refuse(self: Box<Self>, why: String);
    /// There will be no reply.
    fn abandon(self: Box<Self>);
}

pub(crate) struct Method {
    name: &'static str,
    pub(crate) handler: Handler,
    /// It needs a thread of its own.
    pub(crate) may_wait: bool,
}

/// The methods of one server.
#[derive(Default)]
pub struct Service {
    methods: Vec<Method>,
}

/// Answers one request, from any thread of the server. If it is dropped instead, the call is
/// [lost](crate::CallError::Lost).
pub struct Responder<R> {
    way: Option<Box<dyn WayBack>>,
    reply: PhantomData<fn(R)>,
}

impl<R: Serialize + Message> Responder<R> {
    /// Sends the reply, and does not wait.
    pub fn send(mut self, reply: R) {
        if let Some(way) = self.way.take() {
            way.reply(&reply, encode(&reply));
        }
    }
}

impl<R> Drop for Responder<R> {
    fn drop(&mut self) {
        if let Some(way) = self.way.take() {
            way.abandon();
        }
    }
}

impl<R> fmt::Debug for Responder<R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Responder").finish_non_exhaustive()
    }
}

impl Service {
    /// A service without methods.
    pub fn new() -> Self {
        Self::default()
    }

    /// The same with one method more.
    ///
    /// Each request runs `handler` on a thread of its own, named after the
    /// method, on the serving node: requests overlap, and arrive in any order.
    ///
    /// # Panics
    ///
    /// If there is a method of that name. When called in a world: if the caller's argument
    /// type is not `A`. Over TCP such a call is refused.
    #[must_use]
    pub fn method<A, R>(self, name: &'static str, handler: impl Fn(A) -> R + Send + Sync + 'static) -> Self
    where
        A: DeserializeOwned + Message,
        R: Serialize + Message,
    {
        self.with(name, true, move |args, responder| responder.send(handler(args)))
    }

    /// The same with a method that may answer after its handler has returned, so that no thread waits meanwhile.
    ///
    /// Over TCP, `handler` runs on the connection's thread, in the order of the requests. So it may take a lock, and
    /// should wait for nothing else. In a world it runs as that of a [`method`](Self::method) does.
    ///
    /// # Panics
    ///
    /// As [`method`](Self::method).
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

    /// The names of its methods.
    pub fn names(&self) -> impl Iterator<Item = &'static str> {
        self.methods.iter().map(|method| method.name)
    }

    fn with<A: DeserializeOwned + Message, R>(
        mut self,
        name: &'static str,
        may_wait: bool,
        handler: impl Fn(A, Responder<R>) + Send + Sync + 'static,
    ) -> Self {
        assert!(self.find(name).is_none(), "the method {name} is given twice");
        let handler = move |bytes: &[u8], way: Box<dyn WayBack>| match decode::<A>(bytes) {
            Ok(args) => {
                way.arrived(&args);
                handler(args, Responder { way: Some(way), reply: PhantomData });
            }
            Err(error) => way.refuse(format!("the arguments of {name} are no {}: {error}", std::any::type_name::<A>())),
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
