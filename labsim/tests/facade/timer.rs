//! Tests `Timer`, which can be reset and stopped.

use labsim::channel::{self, RecvTimeoutError, Select, Timer, TryRecvError};
use labsim::node::Node;
use labsim::sync::Mutex;
use labsim::time::{Duration, Instant};
use labsim::{Config, select, simulate, thread};

use super::{LONG, SHORT, TOLERANCE, everywhere, in_both_worlds, in_simulations, timed, waits};

#[test]
fn a_timer_ticks_once_for_each_reset() {
    everywhere(|| {
        let timer = waits(|| {
            let timer = Timer::new(SHORT);
            timer.receiver().recv().unwrap();
            timer
        });
        assert_eq!(timer.receiver().recv_timeout(2 * SHORT), Err(RecvTimeoutError::Timeout));
        let deadline = Instant::now() + SHORT;
        assert!(!timer.reset_at(deadline), "the tick was received");
        assert_eq!(timer.receiver().recv(), Ok(deadline));
        assert!(Instant::now() >= deadline);
    });
}

#[test]
fn no_tick_is_left_after_a_reset_or_a_stop() {
    everywhere(|| {
        let cancellations: [fn(&Timer) -> bool; 3] =
            [Timer::stop, |timer| timer.reset(LONG), |timer| timer.reset(Duration::MAX)];
        for cancel in cancellations {
            let timer = Timer::new(Duration::ZERO);
            assert_eq!((timer.receiver().len(), timer.receiver().capacity()), (1, Some(1)));
            assert!(cancel(&timer), "a tick was pending");
            assert!(timer.receiver().is_empty());
            assert_eq!(timer.receiver().try_recv(), Err(TryRecvError::Empty));
        }
        assert!(!Timer::stopped().stop());
    });
}

#[test]
fn a_reset_under_a_lock_reaches_a_thread_that_waits() {
    let waits: [fn(&Timer); 3] = [
        |timer| _ = timer.receiver().recv().unwrap(),
        |timer| {
            select! {
                recv(channel::never::<()>()) -> _ => panic!("nothing is sent"),
                recv(timer.receiver()) -> tick => _ = tick.unwrap(),
            }
        },
        |timer| {
            let mut select = Select::new();
            select.recv(timer.receiver());
            select.ready();
            timer.receiver().try_recv().unwrap();
        },
    ];
    everywhere(move || {
        for wait in waits {
            let timer = Mutex::new(Timer::stopped());
            let theirs = timer.lock().clone();
            let waiter = thread::spawn("waiter", move || wait(&theirs));
            thread::sleep(SHORT);
            assert!(!waiter.is_finished());
            timer.lock().reset(SHORT);
            waiter.join().unwrap();
        }
    });
}

#[test]
fn a_waiting_thread_wakes_at_the_last_deadline_that_was_set() {
    in_simulations(|| {
        for last in [SHORT, 2 * LONG] {
            let timer = Timer::new(LONG);
            let theirs = timer.clone();
            let waiter = thread::spawn("waiter", move || theirs.receiver().recv().unwrap());
            thread::sleep(SHORT);
            let (_, took) = timed(|| (timer.reset(last), waiter.join().unwrap()));
            assert!(took >= last && took < last + TOLERANCE, "{took:?} for {last:?}");
        }
    });
}

#[test]
fn one_of_several_threads_gets_each_tick() {
    everywhere(|| {
        let (timer, (tx, rx)) = (Timer::stopped(), channel::unbounded());
        for _ in 0..3 {
            let (timer, tx) = (timer.clone(), tx.clone());
            thread::spawn("waiter", move || tx.send(timer.receiver().recv().unwrap()));
        }
        for _ in 0..3 {
            let deadline = Instant::now() + SHORT;
            timer.reset_at(deadline);
            assert_eq!(rx.recv(), Ok(deadline));
        }
    });
}

#[test]
fn a_timer_that_was_reset_hides_no_other_channel() {
    everywhere(|| {
        let (timer, (tx, rx)) = (Timer::stopped(), channel::unbounded());
        for number in 0..20 {
            timer.reset(LONG);
            tx.send(number).unwrap();
            select! {
                recv(timer.receiver()) -> _ => panic!("it is not due"),
                recv(rx) -> message => assert_eq!(message, Ok(number)),
                default => panic!("a message is there"),
            }
        }
    });
}

#[test]
fn a_timer_follows_the_clock_of_its_node() {
    in_both_worlds(|| {
        let node = Node::new("slow");
        node.set_clock_rate(-500_000);
        let (_, took) = timed(|| node.spawn("waiter", || Timer::new(2 * SHORT).receiver().recv()).join().unwrap());
        assert!(took >= 4 * SHORT - TOLERANCE, "over after {took:?}");
    });
}

#[test]
fn a_thread_that_waits_for_a_timer_dies_with_its_node() {
    in_both_worlds(|| {
        let node = Node::new("server");
        let waiter = node.spawn("waiter", || Timer::new(2 * LONG).receiver().recv());
        thread::sleep(SHORT);
        node.crash();
        assert!(waiter.join().is_err());
    });
}

#[test]
fn a_timer_has_no_thread() {
    let outcome = simulate(Config::seed(0), || Timer::new(SHORT).receiver().recv().is_ok());
    assert_eq!((outcome.result.unwrap(), outcome.threads), (true, 1));
}
