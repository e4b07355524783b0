//! Defines the built-in codes and rules, which are the variants of the public `Code` and `Rule` enums, and their
//! properties.
//!
//! User code matches on these variants, so they must not be removed. A new lab registers a
//! [`CodeDefinition`](super::CodeDefinition) instead of adding a variant.

pub(crate) mod codes;
mod evidence;
pub(crate) mod harm;
pub(crate) mod rules;
