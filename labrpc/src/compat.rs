//! The former names of types. Programs that use them go on working.

/// This is no type alias, since `use` cannot import variants through an alias.
#[doc(hidden)]
pub use crate::observe::CallPhase as Moment;

#[doc(hidden)]
#[deprecated = "it is called ObservedMessage"]
pub type Passing<'a> = crate::observe::ObservedMessage<'a>;
