//! Tests that statics are reset between seeds. A test in `outside.rs` links this file statically and runs it.

/// `static` variables are reset to their initial values before each seed. This is checked for a zero and a non-zero
/// initial value, since the linker puts them in different sections.
#[cfg(target_os = "linux")]
#[test]
fn statics_of_both_sections_are_reset() {
    use labsim::sync::atomic::{AtomicU64, Ordering::SeqCst};
    static ZERO: AtomicU64 = AtomicU64::new(0);
    static ONE: AtomicU64 = AtomicU64::new(1);
    labsim::Check::new().seeds(0..3).run(|| assert_eq!((ZERO.fetch_add(1, SeqCst), ONE.fetch_add(1, SeqCst)), (0, 1)));
}
