//! Names the build dependencies, so that cargo does not report them as unused. Only their features matter.

use {proc_macro2 as _, quote as _, syn as _};

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
}
