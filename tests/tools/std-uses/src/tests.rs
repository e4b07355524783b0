//! Tests the scanner on example code. Each line that should be reported is marked with a comment such as `//~ Sleep`,
//! and reporting any other line fails the test.

use proptest::prelude::*;

use super::*;
use crate::table::{ESCAPES, Item, When};

fn found_in(files: &[(&str, &str)]) -> Vec<StdUse> {
    find("src/lib.rs", &|path| files.iter().find(|(name, _)| *name == path).map(|(_, text)| (*text).to_owned()))
}

#[track_caller]
fn check_files(files: &[(&str, &str)]) {
    let mut expected = Vec::new();
    for (name, text) in files {
        assert!(text.parse::<proc_macro2::TokenStream>().is_ok(), "{name} is not Rust");
        let marked = (1..).zip(text.lines()).filter_map(|(line, text)| Some((line, text.split_once("//~ ")?.1)));
        expected.extend(marked.map(|(line, kind)| format!("{name}:{line} {kind}")));
    }
    let found = Vec::from_iter(found_in(files).iter().map(|one| format!("{}:{} {:?}", one.file, one.line, one.kind)));
    let missed = Vec::from_iter(expected.iter().filter(|place| !found.contains(place)));
    let wrong = Vec::from_iter(found.iter().filter(|place| !expected.contains(place)));
    assert!(missed.is_empty() && wrong.is_empty(), "missed: {missed:?}\nwrongly found: {wrong:?}");
}

#[track_caller]
fn check(source: &str) {
    check_files(&[("src/lib.rs", source)]);
    check_files(&[("src/lib.rs", &format!("\u{feff}{}", source.replace('\n', "\r\n")))]);
}

#[test]
fn the_samples_are_reported_as_marked() {
    check(include_str!("../samples/escaping.rs"));
    check(include_str!("../samples/harmless.rs"));
}

/// Returns the ways to import the item at `path`. Each is an import, and the name that the item then has.
fn imports_of(path: &str) -> Vec<(String, String)> {
    let segments = Vec::from_iter(path.split("::"));
    let mut imports = vec![(String::new(), path.to_owned()), (String::new(), format!("::{path}"))];
    for count in 1..=segments.len() {
        let imported = segments[..count].join("::");
        let rest = String::from_iter(segments[count..].iter().map(|name| format!("::{name}")));
        imports.push((format!("use {imported};"), segments[count - 1..].join("::")));
        imports.push((format!("use {{{imported} as Other}};"), format!("Other{rest}")));
        imports.push((format!("mod own {{ pub use {imported} as Other; }} use own::*;"), format!("Other{rest}")));
        // A glob cannot import the functions of a type.
        if count < segments.len() && segments[count - 1].starts_with(char::is_lowercase) {
            imports.push((format!("use {imported}::*;"), segments[count..].join("::")));
        }
    }
    imports
}

#[test]
fn every_row_of_the_table_is_found_however_it_is_imported() {
    for escape in ESCAPES {
        for (import, name) in escape.paths.iter().flat_map(|path| imports_of(path)) {
            for (when, kind) in escape.scan {
                let code = match when {
                    When::Called if escape.item == Item::Macro => format!("{name}! {{}}"),
                    When::Called => format!("fn f() {{ {name}(); }}"),
                    When::Calls(functions) => format!("fn f() {{ {name}::{}(); }}", functions[0]),
                    When::InStatic => format!("static S: {name} = make();"),
                    When::Named | When::OutsideStatic => format!("struct S(Arc<{name}>);"),
                    When::MayWait => format!("fn f(cell: &{name}) {{ cell.wait(); }}"),
                };
                let found = found_in(&[("src/lib.rs", &format!("{import}\n{code}"))]);
                let found = Vec::from_iter(found.iter().map(|one| (one.kind, one.line)));
                assert_eq!(found, [(*kind, 2)], "{import} {code}");
            }
        }
    }
}

#[test]
fn a_static_is_found_unless_it_is_reset_or_holds_a_setting_of_the_process() {
    check(
        "use std::sync::{atomic::*, LazyLock, Once, OnceLock};
        type Id = AtomicI64;
        static NEXT: Id = Id::new(0); //~ Static
        static IDS: Ids = Ids { next: AtomicU32::new(0) }; //~ Static
        static DEBUG: LazyLock<bool> = LazyLock::new(|| std::env::var(\"DEBUG\").is_ok());
        static PER_RUN: labsim::sync::LazyLock<AtomicU8> = labsim::sync::LazyLock::new(Default::default);
        labsim::thread_local! { static PER_THREAD: AtomicU8 = AtomicU8::new(0); }
        struct Raft { name: &'static str, is_dead: AtomicBool, this: OnceLock<Weak<Raft>> }
        fn f(raft: &Raft) {
            static LEVEL: OnceLock<bool> = OnceLock::new();
            static LOGGER: Once = Once::new();
            static STARTED: Once = Once::new(); //~ Static
            let count = AtomicU64::new(0);
            LEVEL.get_or_init(|| { use std::env::var; var(\"LEVEL\").is_ok() });
            LOGGER.call_once(|| log::set_logger(&Printer).unwrap());
            STARTED.call_once(start);
            raft.this.get_or_init(|| labsim::sync::Arc::downgrade(raft));
            changed.wait(&mut guard);
        }",
    );
    check("fn f(cell: &std::sync::OnceLock<u8>) { cell.get_or_init(|| state.lock().id); } //~ Lock");
}

#[test]
fn a_thread_local_is_stds_unless_labsims_macro_is_in_scope() {
    check(
        "thread_local!(); //~ ThreadLocal
        mod imported { use labsim::std_like::thread_local; thread_local!(); }
        mod other_glob { use labsim::sync::*; thread_local! {} } //~ ThreadLocal
        fn f(thread_local: u8) { thread_local != 1; }",
    );
    check("#[macro_use] extern crate labsim; mod inner { thread_local!(); }");
}

#[test]
fn calls_are_found_under_any_name() {
    check(
        "use std::{thread::{self as os, sleep as nap, Builder}, time::{self, Duration, UNIX_EPOCH}};
        extern crate std as standard;
        type Clock = time::Instant;
        fn f(pause: Duration, since: Clock) {
            nap(pause); //~ Sleep
            os::spawn(|| ()); //~ Thread
            Builder::new().spawn(|| ()); //~ Thread
            let now = Clock::now(); //~ Clock
            let now = <Clock>::now(); //~ Clock
            let now = None.unwrap_or_else(standard::time::SystemTime::now); //~ Clock
            UNIX_EPOCH.elapsed(); //~ Clock
            let pause = rand::random::<u64>(); //~ Random
            select! { default => { println!(\"{:?}\", 0..Clock::now()) } } //~ Clock
            return ::std::thread::sleep(pause); //~ Sleep
        }
        macro_rules! later { ($body:expr) => { std::thread::spawn(move || $body) } } //~ Thread
        mod globs {
            use std::thread::*;
            use std::*;
            fn f() { sleep(D); } //~ Sleep
            fn g() { time::Instant::now(); } //~ Clock
            fn h() { use rand::*; rng(); } //~ Random
        }",
    );
}

#[test]
fn locks_and_channels_are_found_unless_they_are_labsims() {
    check(
        "use std::sync::{Arc, Condvar, Mutex as Lock, MutexGuard, atomic::AtomicU64, mpsc};
        use labsim::sync::Mutex;
        #[derive(Default)]
        struct Votes {
            count: Arc<Lock<u8>>, //~ Lock
            changed: Condvar, //~ Lock
            state: Mutex<Arc<AtomicU64>>,
        }
        fn f(guard: MutexGuard<u8>) {
            let votes = Arc::new(std::sync::Mutex::new(0)); //~ Lock
            let log = parking_lot::RwLock::<Log>::default(); //~ Lock
            let (sender, receiver) = mpsc::channel::<u8>(); //~ Channel
            let (sender, receiver) = crossbeam_channel::bounded(1); //~ Channel
            let (sender, receiver) = labsim::channel::bounded(1);
            std::thread::park(); //~ Lock
            std::sync::Mutex::new(()); // lab: allow
        }
        mod globs {
            use std::sync::*;
            use labsim::sync::Condvar;
            fn f(all: Barrier) {} //~ Lock
            fn g(changed: Condvar, shared: Arc<u8>) {}
        }",
    );
}

#[test]
fn other_things_with_the_same_names_are_not_found() {
    check(
        r##"use labsim::{rand, thread, time::Instant};
        use std::thread::*;
        use std::time::*;
        /// std::thread::sleep(D)
        fn spawn(sleep: Duration, at: std::time::Instant) {
            // std::thread::sleep(D); /* " */
            let text = ("std::thread::sleep(D)", r#"" std::thread::spawn(f)"#, '"');
            thread::sleep(sleep);
            spawn(Instant::now(), rand::random());
            self.sleep(Options { scope: 1 });
            std::thread::sleep(D); // lab: allow
        }
        impl Timer {
            fn sleep(&self) { sleep(D) } //~ Sleep
        }
        fn inner() { use std::time::Instant; Instant::now(); } //~ Clock
        fn outer() { Instant::now(); }
        mod own { struct Instant; mod std { } fn f() { Instant::now(); std::thread::sleep(D); sleep(D) } }"##,
    );
}

#[test]
fn code_for_the_crates_own_tests_is_left_out() {
    check(
        "#[cfg(test)]
        use std::time::Instant;
        #[cfg(not(test))]
        use labsim::time::Instant;
        #[cfg(test)] #[allow(unused)]
        mod tests { fn f() { std::thread::sleep(D) } }
        #[test]
        fn a<A, B>() { std::thread::sleep(D) }
        #[cfg(all(unix, test))]
        impl<A, B> X for Y<A, B> { fn f() { std::thread::sleep(D) } }
        #[cfg(any(test, unix))]
        fn b() { std::thread::sleep(D) } //~ Sleep
        fn c() {
            Instant::now();
            #[cfg(test)]
            let a: Pair<A, B> = Pair { a }.with(std::thread::sleep(D));
            #[cfg(test)]
            if a { } else { std::thread::sleep(D) }
            #[cfg(not(test))]
            std::thread::sleep(D); //~ Sleep
        }",
    );
}

#[test]
fn modules_are_followed_through_their_files() {
    let sleeps = "fn f() { std::thread::sleep(D) }";
    check_files(&[
        (
            "src/lib.rs",
            "mod prelude; pub mod a; mod missing; mod own_tests; #[cfg(test)] mod tests; pub use a::*;
            #[path = \"../other/b.rs\"] mod b; mod inline { mod deep; } use std::thread;
            fn f() { Instant::now() }",
        ),
        ("src/prelude/mod.rs", "pub(crate) use std::thread::sleep as pause; pub use crate::*;"),
        (
            "src/a.rs",
            "mod c; use super::*; use crate::prelude::*; use std::time::Instant;
            fn f() { pause(D) } //~ Sleep
            fn g() { thread::spawn(f) } //~ Thread",
        ),
        ("src/a/c.rs", "fn f() { super::super::prelude::pause(D) } //~ Sleep"),
        ("other/b.rs", "#[path = \"b.rs\"] mod again; fn f() { crate::thread::sleep(D) } //~ Sleep"),
        ("src/inline/deep.rs", "fn f() { std::thread::sleep(D) } //~ Sleep"),
        ("src/own_tests.rs", &format!("#![cfg(test)] {sleeps}")),
        ("src/tests.rs", sleeps),
        ("src/unused.rs", sleeps),
    ]);
}

#[test]
fn the_order_of_a_table_is_found_where_it_is_used() {
    check(
        "use std::collections::{hash_map::HashMap as Table, *};
        type Peers<T> = Table<u64, T>;
        struct Votes(pub HashSet<u64>);
        enum Role { Candidate(u8, HashSet<u64>), Leader { next: Peers<u64> } }
        struct State<'a> { pub ends: Arc<Mutex<Peers<End>>>, acks: BTreeMap<u64, HashSet<u64>>, all: &'a mut Peers<u8> }
        #[derive(Clone, serde::Serialize)]
        struct Snapshot {
            values: Table<String, String>, //~ HashOrder
            #[serde(skip)]
            cache: Table<String, String>,
        }
        fn waiting() -> Option<HashSet<u64>> { None }
        impl Votes { fn f(&self) { self.0.iter().next(); } } //~ HashOrder
        fn f(state: &State, given: &HashSet<u64>) {
            for (id, end) in state.ends.lock().iter() { send(end) } //~ HashOrder
            for id in given { send(id) } //~ HashOrder
            for id in &state.acks[&1] { send(id) } //~ HashOrder
            for (_, acks) in &state.acks {
                acks.iter().for_each(send); //~ HashOrder
            }
            let ends = std::mem::take(&mut *state.ends.lock());
            let ends: Vec<_> = ends.into_values().collect(); //~ HashOrder
            for end in ends { send(end) }
            let mut made = Table::<u8, u8>::new();
            made
                .drain() //~ HashOrder
                .take(1).count();
            let collected = list.iter().collect::<HashSet<_>>();
            queue.extend(collected); //~ HashOrder
            if let Some(ids) = waiting() { ids.iter().find(is_late); } //~ HashOrder
            labrpc::encode(&(1, &state.all)); //~ HashOrder
            labrpc::encode(&(Table::<_, _>::from_iter(&sorted), 1)); //~ HashOrder
            match role {
                Role::Candidate(_, voters) => voters.iter().for_each(send), //~ HashOrder
                Role::Leader { next } => for id in next.keys() { if late[id] { break } }, //~ HashOrder
            }
        }",
    );
}

#[test]
fn a_table_whose_order_does_not_matter_is_not_found() {
    check(
        "use std::collections::*;
        struct State { matched: HashMap<u64, u64>, logs: HashMap<u64, Vec<u8>>, fixed: HashMap<u8, u8, Fnv> }
        struct Other { matched: Vec<u64>, sets: Vec<HashSet<u8>> }
        impl<T> Trait<T> for Other { fn f(&self) { for index in &self.matched { send(index) } } }
        fn f(state: &mut State, other: Other) {
            state.matched.insert(1, state.matched.get(&2).copied().unwrap_or(state.matched.len()));
            for byte in &state.logs[&1] { send(byte) }
            state.logs.get(&1).unwrap().iter().for_each(send);
            state.fixed.keys().for_each(send);
            for set in &other.sets { send(set.len()) }
            state.matched.values().filter(|index| **index >= 3).count();
            state.matched.values().copied().max();
            let mut indexes: Vec<_> = state.matched.values().collect();
            indexes.push(&7);
            indexes.sort_unstable();
            let sorted: BTreeSet<_> = state.matched.keys().collect();
            for id in state.matched.keys().collect::<BTreeSet<_>>() { send(id) }
            send(BTreeMap::from_iter(&state.matched));
            for (_, index) in &state.matched { if (*index >= n) { count += 1 } }
            for index in state.matched.values_mut() { *index = 0 }
            let matched = vec![1];
            for index in matched { send(index) }
        }
        fn g(logs: &[u8], table: HashSet<u8>) { logs.iter().for_each(send) }
        fn h() { let table = list(); table.iter().for_each(send) }",
    );
}

#[test]
fn the_name_of_a_table_does_not_make_a_table_of_another_value() {
    check(
        "use std::collections::*;
        struct Leader { peers: HashMap<u64, u64>, data: HashMap<u64, Sender>, votes: HashSet<u64> }
        struct Raft { peers: Vec<End> }
        fn a(raft: &Raft) { for peer in &raft.peers { send(peer) } }
        fn b() { for peer in &current().peers { send(peer) } }
        fn c(leader: &mut Leader) { for peer in &leader.peers { send(peer) } } //~ HashOrder
        fn d(message: Message) { match message { Message::Snapshot(data) => out.extend(data) } }
        fn e() { let (sender, data) = make(); data.iter().for_each(send) }
        fn f() { let write = |data: &[u8]| data.iter().for_each(send); }
        fn g(leader: &mut Leader) {
            leader.data = leader.votes.iter().map(make).collect();
            leader.votes.extend(leader.data.keys());
            leader.peers.values_mut().for_each(|next| *next = 0);
            leader.data.retain(|_, waiter| waiter.is_open());
            leader.data.retain(|_, waiter| waiter.send(1).is_err()); //~ HashOrder
            rand::rngs::StdRng::from_os_rng(); //~ Random
        }",
    );
}

/// Generates random sequences of tokens that the scanner recognizes, nested in random brackets.
fn soup() -> impl Strategy<Value = String> {
    const WORDS: &str = "use mod fn impl for in let type struct enum as pub self super crate extern a b std thread sleep \
                         collections HashMap iter collect encode from_iter Some if else :: : ; , . = => -> < > * & ? ! # 0 \
                         #[cfg(test)] #[derive(Serialize)] #[path=\"lib.rs\"] std::collections::HashSet";
    let word = prop::sample::select(Vec::from_iter(WORDS.split(' '))).prop_map(str::to_owned);
    let tree = word.prop_recursive(3, 80, 12, |inner| {
        let brackets = prop::sample::select(vec![("{", "}"), ("(", ")"), ("[", "]")]);
        (brackets, prop::collection::vec(inner, 0..12))
            .prop_map(|((open, close), words)| format!("{open}{}{close}", words.join(" ")))
    });
    prop::collection::vec(tree, 0..20).prop_map(|words| words.join(" "))
}

proptest! {
    #[test]
    fn any_tokens_leave_a_use_before_them_in_place(soup in soup()) {
        let source = format!("mod first {{ fn f() {{ std::thread::sleep(D) }} }}\nmod second {{ {soup} }}");
        let found = found_in(&[("src/lib.rs", &source)]);
        prop_assert!(found.iter().any(|one| (one.kind, one.line, one.column) == (Kind::Sleep, 1, 22)), "{found:?}");
    }

    #[test]
    fn text_in_a_comment_or_a_string_is_never_found(soup in soup()) {
        let source = format!("// {soup}\n/* {} */ const A: &str = {soup:?};", soup.replace('*', ""));
        prop_assert_eq!(found_in(&[("src/lib.rs", &source)]), []);
    }
}
