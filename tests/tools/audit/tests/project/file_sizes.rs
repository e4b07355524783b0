//! Tests that no fixture makes every clone large.

const BYTES_MAX: usize = 400 << 10;

#[test]
fn no_file_of_the_repository_is_large() {
    for (path, bytes) in super::markdown_pages::repository() {
        assert!(
            bytes.len() <= BYTES_MAX,
            "{} has {} bytes; use a smaller case, or a seed",
            path.display(),
            bytes.len()
        );
    }
}
