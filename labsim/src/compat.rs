//! Deprecated aliases for renamed types, so that programs that use the old names still compile.

#[doc(hidden)]
#[deprecated = "renamed to TrialResult"]
pub type Tried = crate::shrink::TrialResult;

#[doc(hidden)]
#[deprecated = "renamed to ShrinkResult"]
pub type Shrunk = crate::shrink::ShrinkResult;
