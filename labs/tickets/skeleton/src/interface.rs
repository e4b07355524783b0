//! Definitions shared by the server, the clerk and the tests. This file is provided.

/// A ticket number, starting at 1.
pub type Ticket = u64;

/// The name of the server's only method. Its request is `()`, and its reply is a [`Ticket`].
pub const TAKE: &str = "Take";
