//! Deprecated names of types and methods, kept so that older programs still compile.

use crate::client_end::{ClientEnd, Transport};
/// The former name of `CallPhase`. It is a re-export, since `use` cannot import variants through a type alias.
#[doc(hidden)]
pub use crate::observe::CallPhase as Moment;

#[doc(hidden)]
#[deprecated = "renamed to ObservedMessage"]
pub type Passing<'a> = crate::observe::ObservedMessage<'a>;

impl ClientEnd {
    /// Returns the simulated node that this client end calls. Panics if it calls over TCP.
    #[doc(hidden)]
    #[deprecated = "a TCP endpoint is not connected to a simulated node; use `address`"]
    pub fn server(&self) -> labsim::node::Node {
        let Transport::Simulated(route) = &self.transport else {
            panic!("a TCP endpoint is not connected to a simulated node; use `address`")
        };
        route.to
    }
}
