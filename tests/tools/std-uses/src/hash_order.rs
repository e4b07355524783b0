//! Finds code that iterates over or serializes a hash table, because the table's order could then affect a run.
//!
//! Lookups are not reported. Neither is an iteration whose result is clearly independent of the order, such as a count,
//! a sum, a list that is sorted afterward, or a loop that calls no functions.

use crate::hash_types::{HashTypes, Shape, WRAPPERS};
use crate::mentions::is_keyword;
use crate::names::Names;
use crate::tokens::{Place, Token, before, between, list, next, next_in_type, path, text};

// Collection methods, grouped by whether they return an iterator, the collection itself or one element.
const ITERATORS: &str = "difference drain extract_if intersection into_iter into_keys into_values iter iter_mut keys \
                         symmetric_difference union values values_mut";
const ITSELF: &str = "and_modify as_mut as_ref borrow borrow_mut clone cloned expect into_inner lock or_default or_insert \
                      or_insert_with read take to_owned unwrap unwrap_or unwrap_or_default unwrap_or_else write";
const ELEMENT: &str = "entry first get get_mut last last_mut pop pop_front remove";
// Iterator methods that preserve the order, and those whose result does not depend on the order.
const ADAPTERS: &str = "chain cloned copied filter filter_map flat_map flatten map";
const UNORDERED: &str = "all any count len max min product sorted sorted_unstable sum";
/// The functions that iterate over their arguments.
const CONSUMERS: &str = "chain encode encode_to_vec extend from_iter serialize to_string to_vec zip";
/// The functions that a loop can call without making its effect depend on the iteration order.
const HARMLESS_CALLS: &str = "Some contains contains_key get insert is_empty len max min";
/// The functions that wake or start a thread.
const WAKERS: &str = "call notify_all notify_one send spawn try_send";
/// The collections that do not preserve insertion order.
const SETS: &str = "BTreeMap BTreeSet BinaryHeap HashMap HashSet";

fn is_one_of(words: &str, word: &str) -> bool {
    words.split(' ').any(|own| own == word)
}

pub(crate) fn find<'a>(tokens: &'a [Token], names: &'a Names<'a>) -> Vec<Place> {
    let types = HashTypes::of(tokens, names);
    let mut search =
        Search { found: types.encoded.clone(), types, variables: Vec::new(), owner: "", parameters: Vec::new() };
    search.walk(tokens, false);
    search.found
}

struct Search<'a> {
    types: HashTypes<'a>,
    /// The variables in scope, in order of declaration.
    variables: Vec<(&'a str, Shape)>,
    /// The type of `self`.
    owner: &'a str,
    /// The parameters of the current function, each with the name of its type.
    parameters: Vec<(&'a str, &'a str)>,
    found: Vec<Place>,
}

/// The analysis of a chain of field accesses and method calls, such as `state.votes.iter().count()`.
#[derive(Default)]
struct Value {
    shape: Shape,
    /// Where the expression depends on the order of a table.
    ordered_at: Option<Place>,
    /// The index of the first token after the expression.
    end: usize,
}

impl<'a> Search<'a> {
    /// Searches `tokens`. `is_unordered` is true if they form an expression whose element order does not matter.
    fn walk(&mut self, tokens: &'a [Token], is_unordered: bool) {
        let (mut at, mut unordered_until) = (0, if is_unordered { usize::MAX } else { 0 });
        // A variable enters scope after its initializer, and a parameter leaves scope after the function's body.
        let (mut declared, mut outside_function) = (None, None);
        while let Some(token) = tokens.get(at) {
            self.variables.extend(declared.take_if(|(from, _)| *from <= at).map(|(_, variable)| variable));
            let mut step = 1;
            match token.text.as_str() {
                "use" => step = next(tokens, at, &[";"]) - at,
                "impl" if outside_function.is_none() => self.owner = implemented_type(between(tokens, at, usize::MAX)),
                "fn" => {
                    outside_function = Some(self.variables.len());
                    let parameters = tokens.get(next_in_type(tokens, at, &["("]));
                    self.parameters.clear();
                    for parameter in parameters.map(|parameters| list(&parameters.inner)).unwrap_or_default() {
                        let name = before(parameter, next(parameter, 0, &[":"]));
                        self.variables.push((name, Shape::new()));
                        self.parameters.push((name, before(parameter, next(parameter, 0, &["<"]))));
                    }
                }
                // Closure parameters shadow any fields with the same names.
                "|" if ["", ",", "=", "move"].contains(&before(tokens, at)) => {
                    for parameter in list(between(tokens, at + 1, next(tokens, at + 1, &["|"]))) {
                        self.variables.push((before(parameter, next(parameter, 0, &[":"])), Shape::new()));
                    }
                }
                "=" if self.is_table(before(tokens, at)) && before(tokens, at.saturating_sub(1)) == "." => {
                    unordered_until = unordered_until.max(next(tokens, at, &[";", ","]));
                }
                "let" => {
                    let equals = next_in_type(tokens, at, &["=", ";"]);
                    let colon = next(&tokens[..equals], at, &[":"]);
                    let (annotation, value) = (between(tokens, colon + 1, equals), self.value(tokens, equals + 1));
                    let name = variable(&tokens[at + 1..colon]);
                    let end = next(tokens, equals, &[";"]);
                    if names_a_set(between(annotation, 0, next(annotation, 0, &["<"]))) || is_sorted(tokens, end, name)
                    {
                        unordered_until = unordered_until.max(end);
                    }
                    let shape = if annotation.is_empty() { value.shape } else { self.types.shape(annotation) };
                    declared = Some((value.end, (name, shape)));
                    self.bind_fields(tokens, at + 1..colon);
                    step = equals - at;
                }
                "in" => {
                    let value = self.value(tokens, at + 1);
                    let body = tokens.get(value.end).filter(|body| body.text == "{");
                    if body.is_some_and(|body| calls_nothing(&body.inner)) {
                        unordered_until = unordered_until.max(value.end);
                    } else if body.is_some() && value.shape.first() == Some(&true) {
                        self.found.push(tokens[value.end - 1].place);
                    }
                    let pattern = tokens[..at].last().map(|last| last.inner.last().unwrap_or(last));
                    declared = pattern.map(|name| (value.end, (name.text.as_str(), element(&value.shape))));
                }
                ":" => {
                    let shape = self.types.shape(between(tokens, at + 1, usize::MAX));
                    self.variables.extend(shape.contains(&true).then(|| (before(tokens, at), shape)));
                }
                "=>" => self.bind_fields(tokens, at.saturating_sub(2)..at),
                "{" => {
                    let outside = (self.variables.len(), self.owner);
                    self.walk(&token.inner, false);
                    self.variables.truncate(outside_function.take().unwrap_or(outside.0));
                    self.owner = outside.1;
                }
                "(" | "[" => {
                    let fills_set = before(tokens, at) == "from_iter" && names_a_set(&tokens[at.saturating_sub(3)..at]);
                    let extends_table =
                        before(tokens, at) == "extend" && self.is_table(before(tokens, at.saturating_sub(2)));
                    let is_unordered = at < unordered_until || fills_set || extends_table;
                    if !is_unordered && is_one_of(CONSUMERS, before(tokens, at)) {
                        self.consume(&token.inner, before(tokens, at).contains("encode"));
                    }
                    self.walk(&token.inner, is_unordered);
                }
                _ => {}
            }
            let begins_operand = (token.is_word() || token.text == "(") && ![".", "::"].contains(&before(tokens, at));
            if begins_operand && at >= unordered_until {
                self.found.extend(self.value(tokens, at).ordered_at);
            }
            at += step.max(1);
        }
    }

    /// Declares the variables of a pattern such as `Role::Candidate(votes)`.
    fn bind_fields(&mut self, tokens: &'a [Token], pattern: std::ops::Range<usize>) {
        for at in pattern.filter(|at| text(tokens, *at) == "(") {
            for (number, field) in list(&tokens[at].inner).into_iter().enumerate() {
                let shape = self.types.field(before(tokens, at), &number.to_string());
                // In `Some(x)`, `x` is often named after the field it came from, so let `shape_of` look up that field.
                let is_wrapper = ["Some", "Ok"].contains(&before(tokens, at));
                self.variables.extend((!is_wrapper).then(|| (variable(field), shape)));
            }
        }
    }

    /// Returns the shape of the named variable. An unknown name is looked up as a field, because a pattern such as
    /// `Leader { next_index }` binds a variable with the field's name.
    fn shape_of(&self, name: &str) -> Shape {
        let variable = self.variables.iter().rfind(|(own, _)| *own == name);
        variable.map_or_else(|| self.types.field("", name), |(_, shape)| shape.clone())
    }

    fn is_table(&self, name: &str) -> bool {
        self.shape_of(name).first() == Some(&true)
    }

    /// Reports each argument that is a hash table. With `is_deep` (for encoders), nested tables are reported too.
    fn consume(&mut self, arguments: &[Token], is_deep: bool) {
        for at in (0..arguments.len()).filter(|at| *at == 0 || before(arguments, *at) == ",") {
            let Value { shape, end, .. } = self.value(arguments, at);
            let Some(last) = arguments.get(end.wrapping_sub(1)) else { continue };
            if shape.first() == Some(&true) || is_deep && shape.contains(&true) {
                self.found.push(last.place);
            } else if last.text == "(" && ["", "&", ","].contains(&before(arguments, end - 1)) {
                self.consume(&last.inner, is_deep); // The argument is a tuple.
            }
        }
    }

    fn value(&self, tokens: &[Token], mut at: usize) -> Value {
        while ["&", "*", "mut"].contains(&text(tokens, at)) {
            at += 1;
        }
        let parameter = self.parameters.iter().find(|(name, _)| *name == text(tokens, at));
        let mut owner = if text(tokens, at) == "self" { self.owner } else { parameter.map_or("", |(_, owner)| owner) };
        let mut value = self.operand(tokens, at);
        let mut iterated_at = None;
        loop {
            let (at, name) = (value.end, text(tokens, value.end + 1));
            match text(tokens, at) {
                "?" => value.end += 1,
                "[" => (value.shape, value.end) = (element(&value.shape), at + 1),
                "." if !name.is_empty() => {
                    let end = path(tokens, at + 1).1.max(at + 2);
                    let is_call = text(tokens, end) == "(";
                    value.end = end + usize::from(is_call);
                    let generics = between(tokens, at + 4, end);
                    let is_set = name == "collect" && names_a_set(between(generics, 0, next(generics, 0, &["<"])));
                    let only_computes = || is_call && calls_nothing(&tokens[end].inner);
                    if name == "retain" && value.shape.first() == Some(&true) && is_call && sends(&tokens[end].inner) {
                        value.ordered_at = value.ordered_at.or(Some(tokens[at + 1].place));
                    }
                    let is_closure = is_call && ["|", "move"].contains(&text(&tokens[end].inner, 0));
                    if is_set || is_one_of(UNORDERED, name) || name == "for_each" && is_closure && only_computes() {
                        iterated_at = None;
                    } else if !is_one_of(ADAPTERS, name) {
                        value.ordered_at = value.ordered_at.or(iterated_at.take());
                    }
                    if is_call && is_one_of(ITERATORS, name) && value.shape.first() == Some(&true) {
                        iterated_at = Some(tokens[at + 1].place);
                    }
                    value.shape = match name {
                        _ if !is_call => self.types.field(owner, name),
                        "collect" => self.types.shape(generics),
                        _ if value.shape.is_empty() => self.types.result(name),
                        _ if is_one_of(ITERATORS, name) => [vec![false], element(&value.shape)].concat(),
                        _ if is_one_of(ITSELF, name) => value.shape,
                        _ if is_one_of(ELEMENT, name) => element(&value.shape),
                        _ => Shape::new(),
                    };
                }
                _ => return Value { ordered_at: value.ordered_at.or(iterated_at), ..value },
            }
            owner = "";
        }
    }

    /// Evaluates the variable, the call or the parentheses with which an expression begins.
    fn operand(&self, tokens: &[Token], at: usize) -> Value {
        let Some(token) = tokens.get(at).filter(|token| !is_keyword(&token.text)) else {
            return Value { end: at, ..Value::default() };
        };
        if token.text == "(" {
            let inner = self.value(&token.inner, 0);
            let shape = if inner.end == token.inner.len() { inner.shape } else { Shape::new() };
            return Value { shape, ordered_at: None, end: at + 1 };
        }
        let (path, end) = path(tokens, at);
        let arguments = tokens.get(end).filter(|arguments| arguments.text == "(");
        let shape = match (&path[..], arguments) {
            ([name], None) => self.shape_of(name),
            ([of @ .., name], Some(_)) if self.types.table(of, token.scope).is_some() => vec![!name.contains("hasher")],
            (["Some" | "Ok"] | [.., "take" | "replace"], Some(arguments)) => self.value(&arguments.inner, 0).shape,
            ([.., of, _], Some(arguments)) if WRAPPERS.contains(of) => self.value(&arguments.inner, 0).shape,
            ([.., name], Some(_)) => self.types.result(name),
            _ => Shape::new(),
        };
        Value { shape, ordered_at: None, end: end + usize::from(arguments.is_some()) }
    }
}

fn element(shape: &Shape) -> Shape {
    shape.get(1..).unwrap_or_default().to_vec()
}

fn names_a_set(tokens: &[Token]) -> bool {
    tokens.iter().any(|token| is_one_of(SETS, &token.text))
}

/// Returns the variable bound by a pattern such as `mut votes` or `Some(votes)`, or "" for other patterns.
fn variable(pattern: &[Token]) -> &str {
    match pattern {
        [wrapper, inner] if ["Some", "Ok"].contains(&&*wrapper.text) => variable(&inner.inner),
        [.., name] if name.is_word() => &name.text,
        _ => "",
    }
}

/// Returns the name of the `Self` type in an `impl` header.
fn implemented_type(tokens: &[Token]) -> &str {
    let head = &tokens[..next(tokens, 0, &["{", "where"])];
    let generics_end = if text(head, 1) == "<" { next_in_type(head, 2, &[">"]) } else { 0 };
    let begin = Some(next_in_type(head, 0, &["for"])).filter(|at| *at < head.len()).unwrap_or(generics_end);
    path(head, begin + 1).0.pop().unwrap_or_default()
}

/// True if the block sorts the variable `name` somewhere after the index `from`.
fn is_sorted(tokens: &[Token], from: usize, name: &str) -> bool {
    let sorts = |method: &str| method.starts_with("sort") || method.starts_with("select_nth");
    (from..tokens.len())
        .any(|at| text(tokens, at) == name && text(tokens, at + 1) == "." && sorts(text(tokens, at + 2)))
}

/// Returns true if a loop body calls only `HARMLESS_CALLS` and never exits the loop early.
fn calls_nothing(tokens: &[Token]) -> bool {
    tokens.iter().enumerate().all(|(at, token)| {
        let callee = tokens[..at].last().filter(|callee| token.text == "(" && !is_keyword(&callee.text));
        let is_call = callee.is_some_and(|callee| {
            callee.is_word() && !is_one_of(HARMLESS_CALLS, &callee.text) || ["!", ">"].contains(&&*callee.text)
        });
        !is_call && !["break", "return", "?"].contains(&&*token.text) && calls_nothing(&token.inner)
    })
}

/// Returns true if the tokens call one of `WAKERS`. Other calls in a `retain` closure are usually just queries.
fn sends(tokens: &[Token]) -> bool {
    tokens.iter().any(|token| is_one_of(WAKERS, &token.text) || sends(&token.inner))
}
