//! Valid Rust that is easy to break with probes. The tests add it to a Raft as a module, with CRLF line endings. Each
//! function asserts its own result, so a probe that changes one also changes the run.
#![deny(warnings)]

use std::cell::RefCell;
use std::fmt::{self, Debug, Formatter};

use labsim::channel::{select, unbounded};
use labsim::sync::Mutex;

pub(crate) fn run() {
    assert_eq!(let_else(None) + let_else(Some(4)), 4);
    assert_eq!(chain(Some(3), "größe"), 10);
    assert_eq!([guards(Some(9)), guards(Some(1)), guards(None)], ["big", "small", "none"]);
    assert_eq!((early("x"), early("21")), (None, Some(42)));
    assert_eq!(outer::inner::largest([Opaque(1), Opaque(7), Opaque(2)]).0, 7);
    assert_eq!(moves(vec!["ä".to_owned(), "bb".to_owned()]), "ä+bb");
    assert_eq!(selected(), 5);
    assert_eq!(dropped_in_order(), ["left", "right", "body", "bound", "scrutinee"]);
    assert_eq!(loops() + DOUBLED.len(), 10);
    assert_eq!((chained(&[1, 2]), depth(3), queued()), (Some(1), 30, 21));
    assert!(include_str!("../../LICENSE").len() > 9);
    unprintable();
}

const fn double(count: usize) -> usize {
    if count > 0 { count * 2 } else { 0 }
}

static DOUBLED: [u8; double(2)] = [0; double(2)];

fn let_else(value: Option<u32>) -> u32 {
    let Some(inner) = value else { return 0 };
    inner
}

fn chain(value: Option<usize>, größe: &str) -> usize {
    if let Some(número) = value
        && número < größe.len()
        && let Some(sum) = número.checked_add(größe.len())
    {
        return sum; // 3 + 7 bytes — not characters
    }
    0
}

fn guards(value: Option<u8>) -> &'static str {
    match value {
        Some(number) if number >= 5 => "big",
        Some(_) => "small",
        None => "none",
    }
}

fn early(text: &str) -> Option<i32> {
    let number: i32 = text.parse().ok()?;
    Some(number * 2)
}

#[derive(Clone, Copy, PartialEq, PartialOrd)]
struct Opaque(u8);

mod outer {
    pub(super) mod inner {
        pub(crate) fn largest<T: Copy + PartialOrd, const N: usize>(values: [T; N]) -> T {
            let mut best = values[0];
            for value in values {
                best = if value > best { value } else { best };
            }
            best
        }
    }
}

fn moves(words: Vec<String>) -> String {
    let mut boxed: Vec<Box<dyn FnOnce() -> String>> = Vec::new();
    // The type of this variable is known only later, and it lacks `Debug`.
    let later = words.into_iter().map(|word| Box::new(move || word) as Box<dyn FnOnce() -> String>).collect();
    keep(&mut boxed, later);
    Vec::from_iter(boxed.into_iter().map(|word| word())).join("+")
}

fn keep<T>(kept: &mut Vec<T>, mut more: Vec<T>) {
    #[cfg(any())]
    kept.clear();
    kept.append(&mut more);
}

fn selected() -> u32 {
    let (sender, receiver) = unbounded();
    let (_idle, never) = unbounded::<u32>();
    sender.send(4).unwrap();
    select! {
        recv(never) -> _ => 0,
        recv(receiver) -> message => {
            let received = message.unwrap();
            received + 1
        }
    }
}

struct Noisy<'a>(&'static str, &'a RefCell<Vec<&'static str>>);

impl Drop for Noisy<'_> {
    fn drop(&mut self) {
        self.1.borrow_mut().push(self.0);
    }
}

fn dropped_in_order() -> Vec<&'static str> {
    let log = RefCell::new(Vec::new());
    if Noisy("left", &log).0.len() < 9 && !Noisy("right", &log).0.is_empty() {
        log.borrow_mut().push("body");
    }
    while let 9 = Noisy("scrutinee", &log).0.len() {
        let _bound = &Noisy("bound", &log);
        break;
    }
    log.into_inner()
}

fn loops() -> usize {
    let mut counts = [0; 2];
    let mut index = 0;
    'outer: loop {
        while index < 100 {
            index += 1;
            counts[index % 2] += 1;
            if index == 6 {
                break 'outer;
            }
        }
    }
    counts.iter().filter(|count| **count > 2).sum()
}

#[derive(Debug)]
struct DiskState(usize);

#[rustfmt::skip]
fn chained(log: &[usize]) -> Option<usize> {
    let term = log
        .get(0)?
        .clone();
    let none = log[..0]
        .iter()
        .filter(|term| **term > 9)
        .count();
    let large = (0..100).filter(|number| *number > 3).count();
    let disk = DiskState(3);
    Some(term + none * large * disk.0)
}

fn depth(count: u64) -> u64 {
    if count == 0 {
        return 0;
    }
    let below = depth(count - 1);
    below + 10
}

fn queued() -> u32 {
    let (sender, receiver) = unbounded();
    labsim::thread::spawn("queue", move || {
        labsim::thread::sleep(std::time::Duration::from_millis(2));
        [20, 1].into_iter().for_each(|message| sender.send(message).unwrap());
    });
    let mut sum = 0;
    while let Ok(message) = receiver.recv() {
        sum += message;
    }
    sum
}

struct Locks(Mutex<u32>);

impl Debug for Locks {
    fn fmt(&self, formatter: &mut Formatter<'_>) -> fmt::Result {
        *self.0.lock() += 1;
        formatter.write_str("locked")
    }
}

struct Panics;

impl Debug for Panics {
    fn fmt(&self, _: &mut Formatter<'_>) -> fmt::Result {
        panic!("not printable")
    }
}

fn unprintable() {
    let (panics, plain) = (Panics, 8);
    let locks = Locks(Mutex::new(0));
    let guard = locks.0.lock();
    let again = (&locks, &panics);
    assert!(*guard + plain == 8 && size_of_val(&again) > 0);
}
