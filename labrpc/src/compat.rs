//! Former names of types and methods, kept so that older programs still compile.

use crate::arrival_faults::Arrival;
use crate::client_end::{ClientEnd, Transport};
use crate::connection_error::Trouble;
/// The former name of `CallPhase`. It is a re-export, since `use` cannot import variants through a type alias.
#[doc(hidden)]
pub use crate::observe::CallPhase as Moment;
use crate::observe::ObservedMessage;

#[doc(hidden)]
#[deprecated = "renamed to ObservedMessage"]
pub type Passing<'a> = ObservedMessage<'a>;

impl Arrival {
    /// The former name of [`random_stream`](Self::random_stream).
    #[doc(hidden)]
    pub fn draws(&self, fault: &str) -> labsim::rand::Stream {
        self.random_stream(fault)
    }
}

impl ObservedMessage<'_> {
    /// The former name of [`is_leaving`](Self::is_leaving).
    #[doc(hidden)]
    pub fn leaves(&self) -> bool {
        self.is_leaving()
    }
}

impl ClientEnd {
    /// The former name of [`last_error`](Self::last_error).
    #[doc(hidden)]
    pub fn trouble(&self) -> Option<Trouble> {
        self.last_error()
    }

    /// Returns the simulated node that this endpoint calls. Panics if this is a TCP endpoint.
    #[doc(hidden)]
    #[deprecated = "a TCP endpoint is not connected to a simulated node; use `address`"]
    pub fn server(&self) -> labsim::node::Node {
        let Transport::Simulated(route) = &self.transport else {
            panic!("a TCP endpoint is not connected to a simulated node; use `address`")
        };
        route.to
    }
}
