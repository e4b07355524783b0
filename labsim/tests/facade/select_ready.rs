//! Tests `Select::ready` (which does not consume a message), biased selection, and using a `Select` on another thread.

use labsim::channel::{Receiver, Select, bounded, never, select, select_biased};
use labsim::thread;

use super::{SHORT, everywhere};

#[test]
fn ready_waits_for_either_side_and_takes_nothing() {
    for room in [0, 1] {
        everywhere(move || {
            let ((tx, rx), silent) = (bounded(room), never::<()>());
            let (mut receiving, mut sending) = (Select::new(), Select::new());
            let indexes = [receiving.recv(&silent), receiving.recv(&rx), sending.send(&tx)];
            assert!(receiving.try_ready().is_err() && receiving.ready_timeout(SHORT).is_err());
            thread::scope(|scope| {
                scope.spawn("sender", || {
                    tx.send(1).unwrap();
                    assert_eq!(sending.ready(), indexes[2]);
                    tx.send(2).unwrap();
                });
                assert_eq!((receiving.ready(), rx.recv(), rx.recv()), (indexes[1], Ok(1), Ok(2)));
            });
        });
    }
}

#[test]
fn a_biased_selection_takes_the_first_arm_that_is_ready() {
    everywhere(|| {
        let ((_, closed), none) = (bounded::<()>(0), std::hint::black_box(None::<&Receiver<()>>));
        let arm = select_biased! {
            recv(none.unwrap_or(&never())) -> _ => 0,
            recv(closed) -> _ => 1,
            recv(closed) -> _ => 2,
        };
        assert_eq!(arm, 1);
        select! { recv(closed) -> _ => drop(closed) }
    });
}
