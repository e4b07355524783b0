//! Deprecated aliases for renamed types, so that programs that use the old names still compile.

#[doc(hidden)]
#[deprecated = "it is called TrialResult"]
pub type Tried = crate::shrink::TrialResult;

#[doc(hidden)]
#[deprecated = "it is called ShrinkResult"]
pub type Shrunk = crate::shrink::ShrinkResult;
