//! Tests the linearizability checker against a brute-force search, on hand-written histories, and at its limits.

mod brute_force;
mod examples;
mod limits;
mod random_histories;
mod versioned_puts;
