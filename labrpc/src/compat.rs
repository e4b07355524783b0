//! The former names of types. Programs that use them go on working.

use crate::end::{ClientEnd, Transport};
/// This is no type alias, since `use` cannot import variants through an alias.
#[doc(hidden)]
pub use crate::observe::CallPhase as Moment;

#[doc(hidden)]
#[deprecated = "it is called ObservedMessage"]
pub type Passing<'a> = crate::observe::ObservedMessage<'a>;

impl ClientEnd {
    /// Returns the node that is called, and panics if the end leads over TCP.
    #[doc(hidden)]
    #[deprecated = "an end over TCP leads to no node; use `address`"]
    pub fn server(&self) -> labsim::node::Node {
        let Transport::Simulated(route) = &self.transport else {
            panic!("an end over TCP leads to no node; use `address`")
        };
        route.to
    }
}
