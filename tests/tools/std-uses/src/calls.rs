//! Finds the uses of the items in `table.rs`.

use crate::Kind;
use crate::mentions::{Mention, mentions};
use crate::names::{Names, is_within};
use crate::table::{ESCAPES, When};
use crate::tokens::{Place, Token, path};

/// The items that read or change a setting of the whole process. A static that guards one is meant to outlive a run.
const PROCESS_SETTINGS: [&str; 8] = [
    "std::env",
    "std::panic::set_hook",
    "log::set_logger",
    "log::set_boxed_logger",
    "log::set_max_level",
    "tracing::subscriber::set_global_default",
    "env_logger",
    "tracing_subscriber",
];

/// The common items and methods at which the simulator may switch threads.
const SWITCHING_ITEMS: [&str; 2] = ["labsim::thread", "labsim::time::Instant"];
const SWITCHING_METHODS: [&str; 4] = ["call", "lock", "recv", "send"];

pub(crate) fn find(tokens: &[Token], names: &Names<'_>) -> Vec<(Kind, Place)> {
    let code = Code { names, method_calls: method_calls(tokens) };
    let mut found = Vec::new();
    for mention in mentions(tokens, names) {
        for escape in ESCAPES {
            let Some(path) = escape.paths.iter().find(|path| is_within(&mention.item, path)) else { continue };
            let member = mention.item[path.len()..].trim_start_matches("::");
            let reported = escape.scan.iter().filter(|(when, _)| code.is_used(*when, &mention, member));
            found.extend(reported.map(|(_, kind)| (*kind, mention.place)));
        }
    }
    found
}

/// The parts of a crate that decide whether a mention is harmless.
struct Code<'a> {
    names: &'a Names<'a>,
    method_calls: Vec<MethodCall<'a>>,
}

struct MethodCall<'a> {
    /// The token before the dot.
    receiver: &'a str,
    method: &'a str,
    arguments: &'a [Token],
}

impl Code<'_> {
    /// Returns true if `mention` is a use of the sort `when`. `member` is the rest of its path after the table's item.
    fn is_used(&self, when: When, mention: &Mention<'_>, member: &str) -> bool {
        match when {
            When::Named => true,
            When::Called => mention.is_call && member.is_empty(),
            When::Calls(functions) => mention.is_call && functions.contains(&member),
            When::InStatic => mention.in_static.is_some_and(|declaration| self.leaks_between_runs(declaration)),
            When::OutsideStatic => mention.in_static.is_none(),
            When::MayWait => {
                mention.in_static.is_none() && self.method_calls.iter().any(|call| self.may_wait_for_cell(call))
            }
        }
    }

    /// Returns false if labsim resets the static with this `declaration`, or if it holds a setting of the process.
    fn leaks_between_runs(&self, declaration: &[Token]) -> bool {
        let Some(name) = declaration.first() else { return false };
        let (outer_type, _) = path(declaration, 2);
        if is_within(&self.names.resolve(&outer_type, name.scope), "labsim") {
            return false;
        }
        // The value comes from the declaration, or from an argument of a method such as `get_or_init`.
        let calls = self.method_calls.iter().filter(|call| call.receiver == name.text);
        let mut sources = calls.map(|call| call.arguments).chain([declaration]);
        !sources.any(|tokens| self.mentions_any(tokens, &PROCESS_SETTINGS))
    }

    /// Returns true if `tokens` name one of the `items`, or something inside one.
    fn mentions_any(&self, tokens: &[Token], items: &[&str]) -> bool {
        mentions(tokens, self.names).iter().any(|used| items.iter().any(|item| is_within(&used.item, item)))
    }

    /// Returns true if `call` may block on a `OnceLock` that is not a static. `get_or_init` blocks only if the simulator
    /// switches threads inside the initializer.
    fn may_wait_for_cell(&self, call: &MethodCall<'_>) -> bool {
        match call.method {
            _ if call.receiver.starts_with(char::is_uppercase) => false,
            "wait" => call.arguments.is_empty(),
            "get_or_init" => {
                self.mentions_any(call.arguments, &SWITCHING_ITEMS)
                    || method_calls(call.arguments).iter().any(|inner| SWITCHING_METHODS.contains(&inner.method))
            }
            _ => false,
        }
    }
}

fn method_calls(tokens: &[Token]) -> Vec<MethodCall<'_>> {
    let mut calls = Vec::from_iter(tokens.iter().flat_map(|token| method_calls(&token.inner)));
    for [receiver, dot, method, arguments] in tokens.array_windows() {
        if dot.text == "." && arguments.text == "(" {
            calls.push(MethodCall { receiver: &receiver.text, method: &method.text, arguments: &arguments.inner });
        }
    }
    calls
}
