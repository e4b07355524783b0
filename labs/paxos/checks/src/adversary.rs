//! The adversary test, which chooses its cluster size, clients and faults based on the seed. Each round starts some
//! client calls and injects one fault.

use labsim::channel;
use labsim::decision::Kind;
use labsim::links::{self, Link};
use labsim::time::Duration;
use testbed::Testbed;

use crate::client::Client;
use crate::store::{GOOD_LINK, MS, Store};

const ROUNDS: u32 = 10;
/// How long to wait until a reply has left its node and can no longer be lost in a crash. A disk sync takes longer.
const ESCAPE_TIME: Duration = Duration::from_micros(200);

pub(crate) fn adversary_px(testbed: &Testbed) {
    let sync_time = testbed.below(3) as u32 * 2 * MS;
    let store = Store::with_sync_time(testbed, 3 + testbed.below(3) as usize, sync_time);
    let mut clients = Vec::from_iter((0..2 + testbed.below(3)).map(|_| store.client()));
    let keys = &["a", "b"][..1 + testbed.below(2) as usize];
    let has_equal_values = testbed.chance(0.3);

    for round in testbed.rounds(ROUNDS) {
        if testbed.chance(0.4) {
            repair(&store, &clients);
        }
        for (number, client) in clients.iter().enumerate() {
            let key = keys[testbed.below(keys.len() as u64) as usize];
            let value = if has_equal_values { "x".to_owned() } else { format!("c{number}r{round}") };
            if testbed.chance(0.7) && testbed.keeps(Kind::Operation, 0, || format!("C{number} updates {key:?}")) {
                client.start(move |clerk| clerk.update(key, &value));
            }
        }

        // Wait only briefly, so that the fault is likely to interrupt calls in progress.
        testbed.run_for(testbed.below(25) as u32 * MS);
        let victim = testbed.below(clients.len() as u64) as usize;
        add_fault(&store, &mut clients[victim]);
        testbed.run_for(testbed.below(300) as u32 * MS);
    }

    repair(&store, &clients);
    clients.iter().for_each(Client::drain);
    store.conclude();
}

fn add_fault(store: &Store, client: &mut Client) {
    let acceptor = store.any_server();
    let node = client.node();
    let keeps = |what: &str| store.keeps_fault(|| format!("{} {what}", node.name()));
    match store.below(10) {
        0 => store.crash(acceptor),
        1 => store.restart_all(),
        2 => reboot_after_next_reply(store),
        3 => client.reboot(),
        4 => client.reach_any_majority(),
        5 if keeps(&format!("gets its next proposal only to S{acceptor}")) => client.strand_next_proposal(acceptor),
        6 if keeps(&format!("has its requests to S{acceptor} held back")) => {
            links::change(node, store.node(acceptor), |link| link.held = true);
        }
        7 if keeps(&format!("has the replies of S{acceptor} held back")) => {
            links::change(store.node(acceptor), node, |link| link.held = true);
        }
        8 | 9 if keeps("gets links that lose, delay and duplicate messages") => {
            let bad_link = Link { loss: 0.1, duplicate: 0.3, reorder: 0.25, reorder_delay: MS..200 * MS, ..GOOD_LINK };
            store.wire(node, &store.all(), &bad_link);
        }
        _ => {}
    }
}

/// Reboots the next acceptor that sends a reply. If the acceptor replied before syncing, it crashes before
/// the sync completes.
fn reboot_after_next_reply(store: &Store) {
    let (acceptor_tx, acceptor_rx) = channel::unbounded();
    let unused = store.traps.lock().next_reply.replace(acceptor_tx);
    drop(unused); // Closing a channel may switch threads, so the lock is released first.
    if let Ok(acceptor) = acceptor_rx.recv_timeout(100 * MS) {
        store.run_for(ESCAPE_TIME);
        store.reboot(acceptor);
    }
}

fn repair(store: &Store, clients: &[Client]) {
    store.heal();
    clients.iter().for_each(|client| client.reach(&store.all()));
}
