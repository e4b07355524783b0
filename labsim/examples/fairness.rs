//! An example of a buggy program that relies on a `Condvar` waking its waiters in their order of arrival.
//!
//! Three customers start waiting on a condition variable, 1 ms apart, and are notified one by one. They may be served
//! in any order. `docs/scheduler.md` shows how to change the scheduler so that it serves them in arrival order.

use labsim::sync::{Condvar, Mutex};
use labsim::time::Duration;
use labsim::{Config, simulate, thread};

fn shop() {
    let (served, called) = (&Mutex::new(Vec::new()), &Condvar::new());
    thread::scope(|scope| {
        for customer in 1..=3 {
            scope.spawn("customer", move || {
                let mut served = served.lock();
                called.wait(&mut served);
                served.push(customer);
            });
            thread::sleep(Duration::from_millis(1));
        }
        while called.notify_one() {
            thread::sleep(Duration::from_millis(1));
        }
    });
    assert_eq!(*served.lock(), [1, 2, 3], "first come, first served");
}

fn main() {
    let caught = (0..1000).filter(|seed| simulate(Config::seed(*seed), shop).result.is_err()).count();
    println!("caught in {caught} of 1000 seeds");
}
