//! Has the codes and the rules that are variants of the public enums `Code` and `Rule`, with all their properties.
//!
//! Programs match on these variants, so the variants stay. The lists do not grow for a new lab, which registers a
//! [`CodeDefinition`](super::CodeDefinition) instead.

pub(crate) mod codes;
mod evidence;
pub(crate) mod harm;
pub(crate) mod rules;
