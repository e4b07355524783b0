//! Tests of the checker: against a search of all orders, with histories written by hand, and at its limits.

mod brute_force;
mod examples;
mod limits;
mod random;
