//! Has the names that the server, the clerk and the tests share. This file is given.

/// The number of a ticket. The first ticket has the number 1.
pub type Ticket = u64;

/// The name of the server's only method. Its request is `()`, and its reply is a [`Ticket`].
pub const TAKE: &str = "Take";
