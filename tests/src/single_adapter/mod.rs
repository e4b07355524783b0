//! Registers the student's `single` crate with the lab 1 tests. The tests call that crate only through an adapter, so
//! they are not recompiled when the student edits it.

mod adapter;

use single as programs;
use single_tests::student::{Programs, SINGLE_SERVERS};

#[linkme::distributed_slice(SINGLE_SERVERS)]
static OWN: &'static dyn Programs = &adapter::Adapter;
