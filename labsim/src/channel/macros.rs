//! Defines the `select!` and `select_biased!` macros, which wait on multiple channel operations.
//!
//! `select!` parses its arms into a list, one at a time, and then expands the list three times: to bind the channel
//! ends to variables, to add them to a `Select`, and to complete the selected operation. All arms use the same variable
//! names, but each arm is parsed in a separate expansion, so macro hygiene keeps them distinct.
//!
//! The generated code calls into `select.rs`.

/// Waits on multiple sends and receives, and executes the first one that becomes ready. If several are ready, the seed
/// determines which one is executed.
///
/// The syntax is the same as in crossbeam:
///
/// - `recv(rx) -> result => body` receives a message. `result` is what
///   [`Receiver::recv`](crate::channel::Receiver::recv) would return.
/// - `send(tx, message) -> result => body` sends a message. `message` is evaluated only if this arm is selected.
/// - `default => body` runs if no other arm is immediately ready.
/// - `default(timeout) => body` runs if no other arm becomes ready within the given
///   [`Duration`](crate::time::Duration).
///
/// All bodies must have the same type. An operation on a disconnected channel counts as ready and returns an error. In
/// a simulation, using a `select!` that may block while holding a lock fails the run.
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
///         recv(votes) -> _ => done.send(()).unwrap(), // The voter may have exited.
///     }
///     heartbeats
/// });
/// assert_eq!(outcome.result.unwrap(), 4);
/// ```
#[macro_export]
macro_rules! select {
    // Parse the `default` arm.
    (@read $new:ident [$($arms:tt)*] [] default $(())? => $($rest:tt)*) => {
        $crate::select!(@body $new [$($arms)*] [] [default try_select ()] $($rest)*)
    };
    (@read $new:ident [$($arms:tt)*] [] default($timeout:expr $(,)?) => $($rest:tt)*) => {
        $crate::select!(@body $new [$($arms)*] [] [default select_timeout ($timeout)] $($rest)*)
    };
    (@read $new:ident [$($arms:tt)*] [$($default:tt)+] default $($rest:tt)*) => {
        ::core::compile_error!("there can be only one `default` arm in a `select!`")
    };

    // Parse a `recv` or `send` arm.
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

    // Parse an arm's body. The trailing comma is optional after a block and after the last arm. A block followed by a
    // comma is matched first, because matching it as an expression would trigger the `unused_braces` lint.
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

    // Select an operation. The `default` arm, if there is one, determines how long to wait.
    (@selected $select:ident $ends:tt ($($selected:tt)*) []) => {{
        let selected = { $select }.select();
        $crate::select!(@finish selected $ends $($selected)*)
    }};
    (@selected $select:ident $ends:tt ($($selected:tt)*) [$method:ident ($($timeout:expr)?) ($default:expr)]) => {{
        let selected = { $select }.$method($($timeout)?);
        // The result borrows the channel ends, and a `match` would keep it alive while the `default` arm runs.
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

    // All arms have been parsed, so generate the code.
    (@read $new:ident
        [$([$kind:ident $type:ident $end:ident $index:ident ($expr:expr) $message:tt $result:tt $body:tt])*]
        $default:tt
    ) => {
        // Select on clones of the channel ends, so that the rest of the macro invocation can mutably borrow whatever
        // owns the originals. The clones are dropped before an arm's body runs, so that the body can close a channel.
        match ($(<$crate::channel::$type<_> as ::core::clone::Clone>::clone(&$expr),)*) {
            ($($end,)*) => {
                #[allow(unused_mut)] // `default` may be the only arm.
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

/// Like [`select!`](crate::select), but if several arms are ready, executes the one listed first.
#[macro_export]
macro_rules! select_biased {
    ($($arms:tt)+) => {
        $crate::select!(@read new_biased [] [] $($arms)+)
    };
}
