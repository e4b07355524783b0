//! A test target of each crate whose unit tests this package builds. Without it, `cargo test -p CRATE` would pass in
//! silence.

fn main() {
    let package = env!("CARGO_PKG_NAME");
    let target = package.replace('-', "_");
    eprintln!("note: the unit tests of {package} are in another package: cargo test -p unit-tests --test {target}");
}
