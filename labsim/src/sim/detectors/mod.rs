//! Detects deadlocks, busy loops and stuck threads.

pub(super) mod busy_loops;
pub(super) mod deadlock_report;
pub(super) mod held_locks;
pub(super) mod lock_graph;
pub(super) mod lock_order;
pub(super) mod stuck_thread_detection;
