//! Defines the macros `select!` and `select_biased!`, which wait for several channel operations at once.
//!
//! It reads one arm after the other into a list, and then expands the list three times: to name the
//! ends, to add them, and to finish the operation that was selected. Macro hygiene keeps the names
//! of different arms apart, though they are spelled alike, because each arm is read by its own
//! expansion.
//!
//! What it calls is in `select.rs`.

/// Waits for several sends and receives, and executes the first that is ready. The seed picks among several ready ones.
///
/// It reads as crossbeam's:
///
/// - `recv(rx) -> result => body` receives, and `result` is what
///   [`Receiver::recv`](crate::channel::Receiver::recv) would return;
/// - `send(tx, message) -> result => body` sends. The message is made only if
///   this arm is taken;
/// - `default => body` if no other arm is ready now;
/// - `default(timeout) => body` if none was within a
///   [`Duration`](crate::time::Duration).
///
/// The bodies have one type. An arm whose channel has lost its other end is ready: it fails. In a
/// simulation, a selection that may wait with a lock held fails the run.
///
/// ```
/// use labsim::channel::{bounded, tick, unbounded};
/// use labsim::time::Duration;
/// use labsim::{select, thread};
///
/// let outcome = labsim::simulate(labsim::Config::seed(1), || {
///     let (votes_tx, votes) = unbounded();
///     let (done, is_done) = bounded(0);
///     thread::spawn("voter", move || {
///         for vote in ["yes", "no", "yes"] {
///             thread::sleep(Duration::from_millis(80));
///             votes_tx.send(vote).unwrap();
///         }
///         is_done.recv().unwrap();
///     });
///
///     let heartbeat = tick(Duration::from_millis(50));
///     let (mut count, mut heartbeats) = (0, 0);
///     while count < 3 {
///         select! {
///             recv(votes) -> vote => count += u32::from(vote.is_ok()),
///             recv(heartbeat) -> _ => heartbeats += 1,
///             default(Duration::from_secs(1)) => panic!("no vote and no heartbeat"),
///         }
///     }
///     select! {
///         send(done, ()) -> sent => sent.unwrap(),
///         recv(votes) -> _ => done.send(()).unwrap(), // The voter may have gone.
///     }
///     heartbeats
/// });
/// assert_eq!(outcome.result.unwrap(), 4);
/// ```
#[macro_export]
macro_rules! select {
    // The default arm.
    (@read $new:ident [$($arms:tt)*] [] default $(())? => $($rest:tt)*) => {
        $crate::select!(@body $new [$($arms)*] [] [default try_select ()] $($rest)*)
    };
    (@read $new:ident [$($arms:tt)*] [] default($timeout:expr $(,)?) => $($rest:tt)*) => {
        $crate::select!(@body $new [$($arms)*] [] [default select_timeout ($timeout)] $($rest)*)
    };
    (@read $new:ident [$($arms:tt)*] [$($default:tt)+] default $($rest:tt)*) => {
        ::core::compile_error!("there can be only one `default` arm in a `select!`")
    };

    // An operation.
    (@read $new:ident [$($arms:tt)*] [$($default:tt)*] recv($rx:expr $(,)?) -> $result:pat => $($rest:tt)*) => {
        $crate::select!(@body $new [$($arms)*] [$($default)*] [recv Receiver end index ($rx) () ($result)] $($rest)*)
    };
    (@read $new:ident [$($arms:tt)*] [$($default:tt)*] send($tx:expr, $message:expr $(,)?) -> $result:pat => $($rest:tt)*) => {
        $crate::select!(@body $new [$($arms)*] [$($default)*] [send Sender end index ($tx) ($message) ($result)] $($rest)*)
    };
    (@read $new:ident [$($arms:tt)*] [$($default:tt)*] $($rest:tt)+) => {
        ::core::compile_error!(
            "expected `recv(rx) -> result => body`, `send(tx, message) -> result => body`, `default => body` \
             or `default(timeout) => body`"
        )
    };

    // Its body: a block needs no comma after it, and the last arm neither.
    // (One with a comma is matched first: as an expression, its braces would be called unnecessary.)
    (@body $new:ident [$($arms:tt)*] [$($default:tt)*] [$($arm:tt)*] $body:block, $($rest:tt)*) => {
        $crate::select!(@keep $new [$($arms)*] [$($default)*] [$($arm)* ($body)] $($rest)*)
    };
    (@body $new:ident [$($arms:tt)*] [$($default:tt)*] [$($arm:tt)*] $body:expr, $($rest:tt)*) => {
        $crate::select!(@keep $new [$($arms)*] [$($default)*] [$($arm)* ($body)] $($rest)*)
    };
    (@body $new:ident [$($arms:tt)*] [$($default:tt)*] [$($arm:tt)*] $body:block $($rest:tt)*) => {
        $crate::select!(@keep $new [$($arms)*] [$($default)*] [$($arm)* ($body)] $($rest)*)
    };
    (@body $new:ident [$($arms:tt)*] [$($default:tt)*] [$($arm:tt)*] $body:expr) => {
        $crate::select!(@keep $new [$($arms)*] [$($default)*] [$($arm)* ($body)])
    };

    (@keep $new:ident [$($arms:tt)*] [] [default $($arm:tt)*] $($rest:tt)*) => {
        $crate::select!(@read $new [$($arms)*] [$($arm)*] $($rest)*)
    };
    (@keep $new:ident [$($arms:tt)*] [$($default:tt)*] [$($arm:tt)*] $($rest:tt)*) => {
        $crate::select!(@read $new [$($arms)* [$($arm)*]] [$($default)*] $($rest)*)
    };

    // How long to wait.
    (@selected $select:ident $ends:tt ($($selected:tt)*) []) => {{
        let selected = { $select }.select();
        $crate::select!(@finish selected $ends $($selected)*)
    }};
    (@selected $select:ident $ends:tt ($($selected:tt)*) [$method:ident ($($timeout:expr)?) ($default:expr)]) => {{
        let selected = { $select }.$method($($timeout)?);
        // A `match` would keep the result, which borrows the ends, alive during the default arm.
        if selected.is_ok() {
            let selected = selected.unwrap();
            $crate::select!(@finish selected $ends $($selected)*)
        } else {
            ::core::mem::drop(selected);
            let _ = { $ends };
            $default
        }
    }};

    (@finish $selected:ident $ends:tt
        $([$kind:ident $type:ident $end:ident $index:ident $expr:tt ($($message:expr)?) ($result:pat) ($body:expr)])*
    ) => {
        $(if $selected.index() == $index {
            let result = $selected.$kind(&$end $(, $message)?);
            ::core::mem::drop($ends);
            let $result = result;
            $body
        } else)* {
            ::core::unreachable!("an operation that was never added was selected")
        }
    };

    // All arms are read.
    (@read $new:ident
        [$([$kind:ident $type:ident $end:ident $index:ident ($expr:expr) $message:tt $result:tt $body:tt])*]
        $default:tt
    ) => {
        // The selection works on clones, so that any other part of the macro call can borrow the owner of an end
        // mutably. The clones are dropped before an arm runs, so that the arm can close a channel.
        match ($(<$crate::channel::$type<_> as ::core::clone::Clone>::clone(&$expr),)*) {
            ($($end,)*) => {
                #[allow(unused_mut)] // There may be no arm but `default`.
                let mut select = $crate::channel::Select::$new();
                $(let $index = select.$kind(&$end);)*
                $crate::select!(@selected select ($($end,)*)
                    ($([$kind $type $end $index ($expr) $message $result $body])*)
                    $default
                )
            }
        }
    };

    () => {
        ::core::compile_error!("a `select!` with no arms would block forever")
    };
    ($($arms:tt)+) => {
        $crate::select!(@read new [] [] $($arms)+)
    };
}

/// Selects as [`select!`](crate::select) does, but takes the first arm if several are ready.
#[macro_export]
macro_rules! select_biased {
    ($($arms:tt)+) => {
        $crate::select!(@read new_biased [] [] $($arms)+)
    };
}
