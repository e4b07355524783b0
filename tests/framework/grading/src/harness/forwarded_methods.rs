//! Defines the [`RaftGroup`] methods that forward to methods of the same name on [`Group`] and [`Testbed`].
//!
//! `Deref` is enough for a call such as `lab.crash(0)`, but not for a path such as `Lab::crash`, which tests pass as a
//! function.

use labrpc::Network;
use labsim::decision::Kind;
use labsim::links::Link;
use labsim::rand::Stream;
use labsim::time::Duration;

use super::RaftGroup;
use crate::check::Violation;
use testbed::{Group, Testbed};

macro_rules! delegate {
    ($owner:ident: $(fn $name:ident($($argument:ident: $type:ty),*) $(-> $result:ty)?;)*) => {
        impl RaftGroup {$(
            #[doc = concat!("Calls [`", stringify!($owner), "::", stringify!($name), "`] for this group.")]
            #[track_caller]
            pub fn $name(&self, $($argument: $type),*) $(-> $result)? {
                $owner::$name(&self.group, $($argument),*)
            }
        )*}
    };
}

delegate! { Testbed:
    fn network() -> &Network;
    fn below(n: u64) -> u64;
    fn chance(p: f64) -> bool;
    fn stream() -> Stream;
    fn run_for(duration: Duration);
    fn warn(message: impl Into<String>);
    fn note_fault(line: impl Into<String>);
    fn plays(number: u64, text: impl Fn() -> String) -> bool;
    fn rounds(count: u32) -> impl Iterator<Item = u32>;
    fn keeps(kind: Kind, lane: u64, text: impl Fn() -> String) -> bool;
    fn keeps_fault(text: impl Fn() -> String) -> bool;
    fn fail(violation: Violation) -> !;
    fn economy(most: u64, allowed: u64, what: &str);
    fn economy_since(begun: Duration, most: u64, allowed: u64, what: &str);
    fn expect(holds: bool, rule: &'static str, message: impl FnOnce() -> String);
}

delegate! { Group:
    fn count() -> usize;
    fn any_server() -> usize;
    fn requests() -> u64;
    fn is_up(server: usize) -> bool;
    fn crash(server: usize);
    fn restart(server: usize);
    fn restart_all();
    fn disconnect(server: usize);
    fn connect(server: usize);
    fn connect_all();
    fn is_connected(server: usize) -> bool;
    fn change_link(from: usize, to: usize, change: impl FnOnce(&mut Link));
    fn join(one: usize, other: usize, up: bool);
    fn split(side: &[usize]);
    fn mute(server: usize);
    fn deafen(server: usize);
    fn hold_from(server: usize, held: bool);
    fn hold_to(server: usize, held: bool);
    fn release_all();
    fn connect_clients();
    fn change_client_requests(change: impl Fn(&mut Link));
    fn set_sync_delay(server: usize, longest: Duration);
    fn set_start_delay(server: usize, longest: Duration);
    fn heal();
}
