//! Compiles one set of examples against both crossbeam's channels and labsim's, and runs both.

macro_rules! examples {
    ($module:ident, $($library:ident)::+) => {
        mod $module {
            use std::time::Duration;

            use $($library)::+::{Receiver, Select, Sender, TryRecvError, never, select, select_biased, unbounded};

            const DISABLED: Receiver<u32> = never();
            static SHARED: Receiver<u32> = never();

            struct Actor {
                tx: Sender<u32>,
                rx: Receiver<u32>,
                steps: u32,
            }

            impl Actor {
                fn step(&mut self) -> u32 {
                    self.steps += 1;
                    self.steps
                }

                fn next_timeout(&mut self) -> Duration {
                    Duration::from_micros(self.step().into())
                }

                fn borrows_itself_everywhere(&mut self) {
                    let steps = select! {
                        recv(self.rx) -> _ => self.step() + 100,
                        recv(DISABLED) -> _ => 0,
                        default(self.next_timeout()) => self.step(),
                    };
                    assert_eq!(steps, 2);
                    select! {
                        send(self.tx, self.step()) -> sent => sent.unwrap(),
                        recv(self.rx) -> _ => unreachable!(),
                    }
                    let sum = select_biased! {
                        recv(DISABLED) -> _ => 0,
                        recv(&self.rx) -> message => message.unwrap() + self.step(),
                        default => self.step(),
                    };
                    assert_eq!(sum, 3 + 4);
                    select! {
                        recv(self.rx) -> _ => self.step(),
                        default(Duration::ZERO) => self.step(),
                    };
                }
            }

            fn an_arm_closes_its_channel() {
                let (tx, rx) = unbounded();
                select! {
                    send(tx, 1) -> _ => {
                        drop(tx);
                        assert_eq!([rx.try_recv(), rx.try_recv()], [Ok(1), Err(TryRecvError::Disconnected)]);
                    }
                    recv(SHARED) -> _ => unreachable!(),
                }
                let (tx, rx) = unbounded::<u32>();
                select! {
                    recv(rx) -> _ => unreachable!(),
                    recv(SHARED) -> _ => unreachable!(),
                    default => {
                        drop(rx);
                        assert!(tx.send(1).is_err());
                    }
                }
            }

            fn a_disabled_operation_keeps_its_index() {
                let (tx, rx) = unbounded();
                tx.send(1).unwrap();
                let mut select = Select::new();
                assert_eq!([select.recv(&SHARED), select.recv(&rx), select.ready()], [0, 1, 1]);
                select.remove(1);
                assert!(select.try_ready().is_err());
                select.remove(0);
            }

            pub(super) fn run() {
                let (tx, rx) = unbounded();
                Actor { tx, rx, steps: 0 }.borrows_itself_everywhere();
                an_arm_closes_its_channel();
                a_disabled_operation_keeps_its_index();
            }
        }
    };
}

examples!(with_crossbeam, crossbeam_channel);
examples!(with_labsim, labsim::channel);

#[test]
fn the_same_examples_pass_with_both_libraries() {
    with_crossbeam::run();
    super::everywhere(with_labsim::run);
}
