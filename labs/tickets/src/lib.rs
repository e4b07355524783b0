//! A server that hands out numbered tickets, and a clerk that fetches them. Each ticket is higher than all earlier
//! tickets, even across server crashes.

mod interface;

use labrpc::{ClientEnd, Service};
use labsim::disk::Disk;
use labsim::sync::Mutex;

pub use self::interface::{TAKE, Ticket};

/// The file to which the server appends one byte for each ticket issued.
const FILE: &str = "tickets";

/// Starts a server from the contents of its disk and returns its RPC methods.
pub fn server(disk: Disk) -> Service {
    let last_ticket = Mutex::new(disk.len(FILE) as Ticket);
    Service::new().method(TAKE, move |(): ()| {
        let mut last_ticket = last_ticket.lock();
        disk.append(FILE, b".");
        disk.sync();
        *last_ticket += 1;
        *last_ticket
    })
}

/// Fetches one ticket from the server. If a reply is lost, the ticket that it contained is never used.
pub fn take(server: &ClientEnd) -> Ticket {
    loop {
        match server.call(TAKE, &()) {
            Ok(ticket) => return ticket,
            Err(_) => labsim::thread::sleep(std::time::Duration::from_millis(10)),
        }
    }
}
