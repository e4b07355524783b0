//! Keeps older student crates building: their manifests name this file as their build script. labsim does not use it.

include!("../tests/build/own_list.rs");
