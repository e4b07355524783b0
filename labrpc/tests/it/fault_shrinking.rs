//! Tests that a replay can keep or remove each individual loss, delay or duplicate. Shrinking depends on this.

use labsim::decision::{Decider, Kept, Kind, Taken};
use labsim::links::Link;
use labsim::{Config, simulate, thread};

use super::{Pair, ms};

/// Makes 100 calls over a faulty network, allowing only the faults in `kept`. If `has_reply_faults` is set, the return
/// link is faulty too. Returns each call's duration in milliseconds (`None` if it was lost), the number of times that
/// the handler ran, and the faults that occurred.
fn calls(kept: Kept, has_reply_faults: bool) -> ((Vec<Option<u128>>, u64), Taken) {
    let decider = Decider::new(kept);
    let theirs = decider.clone();
    let outcome = simulate(Config::seed(1).record(true), move || {
        theirs.install();
        let pair = Pair::new();
        let handled = pair.serve_echo();
        let add_faults = |link: &mut Link| (link.loss, link.duplicate, link.delay) = (0.1, 0.2, ms(0)..ms(9));
        pair.change_request_link(add_faults);
        if has_reply_faults {
            pair.change_reply_link(add_faults);
        }
        pair.network.set_reliable(false);
        pair.network.set_long_reordering(true);
        pair.network.add_fault(|arrival| _ = arrival.random_stream("drop").chance(0.1).then(|| arrival.lose()));
        let took =
            (0..100).map(|_| pair.timed_echo()).map(|(result, took)| result.ok().map(|_| took.as_millis())).collect();
        thread::sleep(ms(100));
        (took, handled.get())
    });
    (outcome.result.unwrap(), decider.take())
}

#[test]
fn a_message_with_its_faults_removed_arrives_once_without_delay() {
    assert_eq!(calls(Kept::default(), true).0, (vec![Some(0); 100], 100));
    let all = calls(Kept::all(), true).1;
    assert!(
        [Kind::Fault, Kind::Loss, Kind::Duplicate, Kind::Delay].iter().all(|kind| all.counts[kind] > 5),
        "{:?}",
        all.counts
    );
}

#[test]
fn a_loss_that_is_kept_alone_hits_the_same_call() {
    let ((whole, _), all) = calls(Kept::all(), false);
    let mut texts = String::new();
    for name in all.names.into_iter().filter(|name| name.kind() == Kind::Loss) {
        let ((took, _), taken) = calls(Kept { names: [name].into(), ..Kept::default() }, false);
        let lost = Vec::from_iter((0..100).filter(|call| took[*call].is_none()));
        assert!(lost.len() == 1 && whole[lost[0]].is_none(), "{name}: {lost:?}");
        texts += &taken.story[0].text;
    }
    assert!(texts.contains("the answer of ") && texts.ends_with(" is lost"), "{texts}");
}
