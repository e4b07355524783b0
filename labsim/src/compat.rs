//! The former names of types. Programs that use them go on working.

#[doc(hidden)]
#[deprecated = "it is called TrialResult"]
pub type Tried = crate::shrink::TrialResult;

#[doc(hidden)]
#[deprecated = "it is called ShrinkResult"]
pub type Shrunk = crate::shrink::ShrinkResult;
