//! A build script for older student crates, whose manifests refer to this file. labsim itself does not use it.

include!("../tests/build/own_list.rs");
