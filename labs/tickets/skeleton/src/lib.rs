//! A server that hands out numbered tickets, and a clerk that fetches them. You write both; start with the lab's
//! `README.md`.

#![allow(unused_variables)] // Remove this line once you have implemented the stubs.

mod interface;

use labrpc::{ClientEnd, Service};
use labsim::disk::Disk;

pub use self::interface::{TAKE, Ticket};

/// Starts a server from its disk and returns its RPC methods. The tests call this function again after each crash.
pub fn server(disk: Disk) -> Service {
    panic!("TK: not implemented yet: labs/tickets/docs/tk.md")
}

/// Fetches one ticket from the server.
pub fn take(server: &ClientEnd) -> Ticket {
    panic!("TK: not implemented yet: labs/tickets/docs/tk.md")
}
