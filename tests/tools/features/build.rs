//! References the build dependencies so that cargo does not report them as unused. They are listed only to enable their
//! features.

use {proc_macro2 as _, quote as _, syn as _};

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
}
