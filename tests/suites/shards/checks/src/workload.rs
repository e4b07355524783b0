//! Runs clients that read and write shared keys at random, while a test moves the shards that contain them.

use std::ops::Range;
use std::sync::Arc;

use grading::harness::Client;
use labsim::sync::atomic::{AtomicBool, Ordering};
use labsim::time::Duration;
use shard_config::{SHARD_COUNT, ShardId, shard_of};

use crate::driver::Driver;
use testbed::ClientHandle;

/// The default pause between a client's calls. It keeps the history small even in a long run.
pub(crate) const PAUSE: Range<Duration> = Duration::ZERO..Duration::from_millis(100);

/// Clients that run until they are stopped.
pub(crate) struct Workload {
    keys: Vec<String>,
    is_over: Arc<AtomicBool>,
    clients: Vec<ClientHandle<()>>,
}

impl Workload {
    /// Starts clients that use one key in each shard.
    pub(crate) fn on_all_shards(driver: &Driver, clients: usize) -> Self {
        Self::on(driver, clients, &Vec::from_iter(0..SHARD_COUNT), PAUSE)
    }

    /// Starts clients that use one key in each of these shards. The driver's own client writes none of these keys.
    pub(crate) fn on(driver: &Driver, clients: usize, shards: &[ShardId], pause: Range<Duration>) -> Self {
        let key_in = |shard: &ShardId| (0..).map(|number| format!("s{number}")).find(|key| shard_of(key) == *shard);
        let (keys, is_over) = (Vec::from_iter(shards.iter().filter_map(key_in)), Arc::new(AtomicBool::new(false)));
        let start = |_| {
            let (keys, pause, is_over) = (keys.clone(), pause.clone(), Arc::clone(&is_over));
            driver.add_client().start(move |client| work(client, &keys, pause, &is_over))
        };
        Self { clients: (0..clients).map(start).collect(), keys, is_over }
    }

    /// Waits for each client's last call, and then reads all keys, so that the history shows a lost or duplicated
    /// write.
    pub(crate) fn stop(self, driver: &Driver) {
        self.is_over.store(true, Ordering::Relaxed);
        self.clients.into_iter().for_each(|client| driver.finish(client));
        driver.finish(driver.client.start(move |client| self.keys.iter().for_each(|key| _ = client.get(key))));
    }
}

fn work(client: &mut Client, keys: &[String], pause: Range<Duration>, is_over: &AtomicBool) {
    if !client.takes_part() {
        return;
    }
    for count in (0..).take_while(|_| !is_over.load(Ordering::Relaxed)) {
        let key = &keys[client.draws.below(keys.len() as u64) as usize];
        let value = format!("({}.{count})", client.number());
        match client.draws.below(20) {
            0 if client.keeps_call(count, "Put", key) => client.put(key, &value),
            1..=10 if client.keeps_call(count, "Append", key) => client.append(key, &value),
            11.. if client.keeps_call(count, "Get", key) => _ = client.get(key),
            // Time must advance even if shrinking has removed the call.
            _ => labsim::thread::sleep(Duration::from_millis(20)),
        }
        labsim::thread::sleep(client.draws.between(pause.clone()));
    }
}
