//! Tests a thread's ID, name, stack size and thread-locals.

use std::cell::RefCell;

use labsim::channel::{Sender, unbounded};
use labsim::std_like::thread;
use labsim::sync::RwLock;

use super::everywhere;

#[test]
fn a_handle_and_its_thread_agree_on_id_and_name() {
    everywhere(|| {
        for (builder, name) in
            [(thread::Builder::new(), None), (thread::Builder::new().name("own".into()), Some("own"))]
        {
            let handle = builder
                .spawn(|| {
                    thread::park();
                    thread::current()
                })
                .unwrap();
            let outside = handle.thread().clone();
            outside.unpark();
            let inside = handle.join().unwrap();
            assert_eq!((inside.id(), inside.name(), outside.name()), (outside.id(), name, name));
            assert_ne!(inside.id(), thread::current().id());
        }
    });
}

#[test]
fn a_thread_gets_the_stack_that_it_asks_for() {
    everywhere(|| {
        let deep = || std::hint::black_box(&mut [1_u8; 3 << 20])[7];
        assert_eq!(thread::Builder::new().stack_size(8 << 20).spawn(deep).unwrap().join().unwrap(), 1);
    });
}

#[test]
fn a_thread_local_is_dropped_with_its_thread_and_may_use_labsim_then() {
    struct Last(Sender<bool>);
    impl Drop for Last {
        fn drop(&mut self) {
            drop(RwLock::new(()).read());
            thread::yield_now();
            self.0.send(LAST.try_with(|_| {}).is_err()).unwrap();
        }
    }
    labsim::thread_local!(static LAST: RefCell<Option<Last>> = const { RefCell::new(None) });
    everywhere(|| {
        let (tx, rx) = unbounded();
        thread::spawn(|| {
            LAST.set(Some(Last(tx)));
            thread::yield_now();
            assert!(thread::spawn(|| LAST.take().is_none()).join().unwrap());
        })
        .join()
        .unwrap();
        assert_eq!(rx.recv(), Ok(true));
    });
}
