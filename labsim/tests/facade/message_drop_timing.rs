//! Tests that labsim's channels drop unread messages at the same moments as crossbeam's and std's.
//!
//! Each script runs against the real library first, and labsim must produce the same log in every execution mode. These
//! tests therefore fail if a new version of crossbeam-channel or std changes its behavior.

use std::sync::{Arc, Mutex};

use labsim::{Check, FailureKind, channel, thread};

use super::{assert_failed, everywhere, failure_of, in_a_real_world, wait_until};

/// The capacities that are tested: unbounded, zero, and two bounded capacities.
const CAPACITIES: [Option<usize>; 4] = [None, Some(0), Some(1), Some(3)];

type Log = Arc<Mutex<Vec<String>>>;

/// A message that logs when it is dropped.
struct Message(usize, Log);

impl Drop for Message {
    fn drop(&mut self) {
        self.1.lock().unwrap().push(format!("message {} is dropped", self.0));
    }
}

/// A sender or receiver, wrapped in a closure so that the same test can drive labsim, crossbeam and std channels.
/// Calling it tries to send the given message (or to receive one) and returns the result as text.
type End = Box<dyn Fn(Message) -> String>;

/// A function that creates a channel and returns its ends: two senders, followed by one or two receivers.
type Ends = fn(Option<usize>) -> Vec<End>;

macro_rules! as_in_crossbeam {
    ($library:ident) => {
        |capacity: Option<usize>| -> Vec<End> {
            let (tx, rx) = capacity.map_or_else($library::unbounded::<Message>, $library::bounded);
            let sender = |tx: $library::Sender<Message>| -> End {
                Box::new(move |message| format!("{:?}, {} queued", tx.try_send(message), tx.len()))
            };
            let receiver = |rx: $library::Receiver<Message>| -> End {
                Box::new(move |_| format!("{:?}, {} queued", rx.try_recv().map(|message| message.0), rx.len()))
            };
            vec![sender(tx.clone()), sender(tx), receiver(rx.clone()), receiver(rx)]
        }
    };
}

macro_rules! as_in_std {
    ($($library:ident)::+) => {
        |capacity: Option<usize>| -> Vec<End> {
            use $($library)::+::sync::mpsc;
            let (senders, rx) = match capacity {
                None => {
                    let (tx, rx) = mpsc::channel::<Message>();
                    ([tx.clone(), tx].map(|tx| Box::new(move |message| format!("{:?}", tx.send(message))) as End), rx)
                }
                Some(capacity) => {
                    let (tx, rx) = mpsc::sync_channel(capacity);
                    ([tx.clone(), tx].map(|tx| Box::new(move |message| format!("{:?}", tx.try_send(message))) as End), rx)
                }
            };
            let receiver: End = Box::new(move |_| format!("{:?}", rx.try_recv().map(|message| message.0)));
            senders.into_iter().chain([receiver]).collect()
        }
    };
}

/// Runs one scenario on a channel made by `ends`, and returns a log that shows when its messages were dropped. It sends
/// three messages, and then drops the senders and receivers one by one, using the remaining ones after each drop.
/// `order` picks one of the 24 orders of these drops.
fn script(ends: Ends, capacity: Option<usize>, mut order: usize) -> Vec<String> {
    let (log, mut ends, mut count) = (Log::default(), ends(capacity), 0);
    let note = |line: String| log.lock().unwrap().push(line);
    let mut use_end = |end: &End| {
        count += 1;
        note(end(Message(count, Arc::clone(&log))));
    };
    (0..3).for_each(|_| use_end(&ends[0]));
    while !ends.is_empty() {
        let at = order % ends.len();
        order /= ends.len();
        note(format!("end {at} goes"));
        drop(ends.remove(at));
        note("it is gone".to_owned());
        ends.iter().rev().for_each(&mut use_end);
    }
    log.lock().unwrap().clone()
}

fn assert_same(real: Ends, labsims: Ends) {
    let cases = CAPACITIES.into_iter().flat_map(|capacity| (0..24).map(move |order| (capacity, order)));
    let expected: Vec<_> = cases.map(|(capacity, order)| (capacity, order, script(real, capacity, order))).collect();
    let compare = move || {
        for (capacity, order, log) in &expected {
            assert_eq!(&script(labsims, *capacity, *order), log, "capacity {capacity:?}, order {order}");
        }
    };
    compare();
    in_a_real_world(compare.clone());
    Check::new().seeds(0..1).find(compare).inspect(|failed| panic!("in a simulation: {:?}", failed.result));
}

#[test]
fn channels_drop_messages_when_crossbeams_do() {
    assert_same(as_in_crossbeam!(crossbeam_channel), as_in_crossbeam!(channel));
}

#[test]
fn channels_like_stds_drop_messages_when_stds_do() {
    assert_same(as_in_std!(std), as_in_std!(labsim::std_like));
}

/// Drops the receiver of a full channel while three threads are blocked in `send` or about to block. Evaluates to the
/// number of failed sends and the number of queued messages that have not been dropped, counted while one sender still
/// exists.
macro_rules! receiver_goes_before_waiting_senders {
    ($bounded:path, $capacity:expr) => {{
        let ((tx, rx), token) = ($bounded($capacity), Arc::new(()));
        (0..$capacity).for_each(|_| tx.send(Arc::clone(&token)).unwrap());
        let begun = Arc::new(());
        let senders = [(); 3].map(|()| {
            let (tx, token, begun) = (tx.clone(), Arc::clone(&token), Arc::clone(&begun));
            thread::spawn("sender", move || {
                drop(begun);
                tx.send(token).is_err()
            })
        });
        wait_until(|| Arc::strong_count(&begun) == 1);
        drop(rx.into_iter());
        let failed = senders.into_iter().map(|sender| usize::from(sender.join().unwrap())).sum::<usize>();
        (failed, Arc::strong_count(&token) - 1)
    }};
}

#[test]
fn waiting_senders_get_their_messages_back() {
    for capacity in [0, 2] {
        let of_crossbeam = receiver_goes_before_waiting_senders!(crossbeam_channel::bounded, capacity);
        let of_std = receiver_goes_before_waiting_senders!(std::sync::mpsc::sync_channel, capacity);
        assert_eq!((of_crossbeam, of_std), ((3, capacity), (3, 0)));
        everywhere(move || {
            use labsim::std_like::sync::mpsc::sync_channel;
            assert_eq!(receiver_goes_before_waiting_senders!(channel::bounded, capacity), of_crossbeam);
            assert_eq!(receiver_goes_before_waiting_senders!(sync_channel, capacity), of_std);
        });
    }
}

#[test]
fn a_crash_ends_a_wait_for_room_in_a_channel_like_stds() {
    super::in_both_worlds(|| {
        let (node, (tx, rx)) = (labsim::node::Node::new("S1"), labsim::std_like::sync::mpsc::sync_channel(1));
        let sender = node.spawn("sender", move || (0..3).try_for_each(|number| tx.send(number)));
        assert_eq!(rx.recv(), Ok(0));
        thread::sleep(super::SHORT);
        node.crash();
        assert!(sender.join().is_err());
    });
}

/// Shows that the failure report names the channel if a thread hangs waiting for the reply to a message that is never
/// read. The program hangs on OS threads too.
#[test]
fn a_wait_for_the_reply_to_an_unread_message_fails_and_names_the_channel() {
    let made = format!("the bounded channel created at {}:{}:", file!(), line!() + 2);
    let program = |keeps_sender: bool| {
        let ((jobs, queue), (reply_to, reply)) = (channel::bounded(1), channel::bounded::<()>(1));
        jobs.send(reply_to).unwrap();
        thread::spawn("worker", move || drop(queue)).join().unwrap();
        let _kept = keeps_sender.then_some(jobs);
        assert!(reply.recv().is_err());
        channel::never::<()>().recv().unwrap();
    };
    let failed = Check::new().find(move || program(true)).expect("the program hangs");
    assert_failed(&failed.result.unwrap_err(), FailureKind::Deadlock, &made);
    let beside_a_timer = failure_of(0, move || {
        thread::spawn("ticker", || channel::tick(super::LONG).iter().count());
        program(true);
    });
    assert_failed(&beside_a_timer, FailureKind::TimeLimit, &made);
    let other_hang = failure_of(0, move || program(false));
    assert!(other_hang.kind == FailureKind::Deadlock && !other_hang.message.contains("bounded"), "{other_hang}");
}
