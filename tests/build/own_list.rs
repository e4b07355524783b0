// The implementation of `main.rs`. `labsim/build.rs` also includes this file.

include!("source_list.rs");

fn main() {
    if let Some((root, package)) = locate() {
        println!("cargo::metadata=SOURCES={}", list(&root, &package, &[]));
    }
}
