//! Links the tests of lab 1 with the student's crate `single`. It is all that an edit of that crate compiles again.

mod adapter;

use single as programs;
use single_tests::student::{Programs, SINGLE_SERVERS};

#[linkme::distributed_slice(SINGLE_SERVERS)]
static OWN: &'static dyn Programs = &adapter::Adapter;
