//! A disk that is short of room.
//!
//! Boundary: one server under a limit on the size of its files.

use crate::lone::Lone;
use crate::{has, ports, run};

#[test]
fn a_limit_on_the_size_of_files_is_a_full_disk() {
    let (folder, cluster) = (tempfile::tempdir().unwrap(), format!("--cluster=127.0.0.1:{}", ports()));
    let mut server = Lone::spawn(folder.path(), "-f 1200", &["--id=0", &cluster]);
    server.wait_for("leads");
    let large = "x".repeat(1 << 21);
    has(&run(&["put", "key", "--file=-", "--timeout=1", &cluster], &large).unwrap_err(), "error");
    server.wait_for("is full: File too large");
    assert_eq!(server.end_by(&["TERM"]), Some(0));
}
