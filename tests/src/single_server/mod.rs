//! Registers the crate `single` (parts 1A and 1B) with the tests. This module is compiled only in a workspace that has
//! that crate.

mod adapter;

use grading::student::single_server::{Programs, SINGLE_SERVERS};
use single as programs;

#[linkme::distributed_slice(SINGLE_SERVERS)]
static OWN: &'static dyn Programs = &adapter::Adapter;
