// The code of `main.rs`, which `labsim/build.rs` includes too.

include!("source_list.rs");

fn main() {
    if let Some((root, package)) = locate() {
        println!("cargo::metadata=SOURCES={}", list(&root, &package, &[]));
    }
}
