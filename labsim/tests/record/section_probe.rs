//! Tests the probe with which a report finds the statement that changed an observed value.

use labsim::FailureKind;
use labsim::record::{flow, probe};

use super::*;

/// The lines that accessed the data since the previous sample, and the published value.
type Sample = (Vec<u32>, u64);

/// Runs `body`, and probes its second critical section. The observer publishes the first of two numbers, and panics if the
/// second is odd. Returns the samples, and the values that an ordinary subscriber has received.
fn probed(body: fn(&Mutex<[u64; 2]>)) -> (Vec<Sample>, Vec<u64>) {
    let run = move || {
        flow::start(|_| 0, |_| false);
        body(&Mutex::observed([0, 0], |numbers: &[u64; 2], watch| {
            assert!(numbers[1].is_multiple_of(2), "the data is half-updated");
            watch.publish(|| numbers[0]);
        }));
    };
    let record = recorded(0, run);
    let section = record.events.iter().filter(|event| event.text_of("action") == Some("lock")).nth(1).unwrap().number;

    let (samples_tx, samples) = std::sync::mpsc::channel();
    let (values_tx, values) = std::sync::mpsc::channel();
    let outcome = simulate(Config::seed(0).record(true), move || {
        watch::subscribe(move |_, value: &u64| values_tx.send(*value).unwrap());
        probe::start(section, move |accesses, value| {
            let lines = accesses.iter().map(|access| access.line()).collect();
            samples_tx.send((lines, *value.downcast_ref().unwrap())).unwrap();
        });
        run();
    });
    assert_eq!(outcome.result.unwrap_err().kind, FailureKind::Raised);
    (samples.try_iter().collect(), values.try_iter().collect())
}

#[test]
fn each_sample_of_the_probed_section_names_the_line_before_it() {
    const LINE: u32 = line!();
    let (samples, values) = probed(|numbers| {
        numbers.lock()[0] = 1;
        let mut guard = numbers.lock();
        guard[0] = 2;
        guard.fill(4);
        drop(guard);
        numbers.lock()[0] = 5;
    });
    assert_eq!(samples, [(vec![], 1), (vec![LINE + 4], 2), (vec![LINE + 5], 4)]);
    assert_eq!(values, [1, 4], "the subscriber sees no sample, and the run ends with the section");
}

#[test]
fn an_observer_may_panic_on_half_updated_data() {
    const LINE: u32 = line!();
    let (samples, _) = probed(|numbers| {
        drop(numbers.lock());
        let mut guard = numbers.lock();
        guard[1] = 1;
        guard[0] = 7;
        guard[1] = 2;
    });
    assert_eq!(samples, [(vec![], 0), (vec![LINE + 4, LINE + 5, LINE + 6], 7)]);
}
