//! Converts JSON to event field values. It is used both when writing and when reading a record.

use std::borrow::Cow;
use std::collections::BTreeSet;

use labsim::record::Value;
use serde_json::Value as Json;

/// The largest number that an event stores as an integer. Sums of such numbers do not overflow, and JavaScript
/// represents them exactly.
const NUMBER_MAX: u64 = 1 << 53;

/// Converts JSON to the value of an event's field.
pub fn from_json(value: Json) -> Value {
    let whole = |number: &Json| number.as_u64().filter(|number| *number <= NUMBER_MAX);
    match value {
        Json::Null => Value::Nothing,
        Json::Bool(flag) => Value::Flag(flag),
        Json::Number(_) => {
            whole(&value).map_or_else(|| Value::Fraction(value.as_f64().unwrap_or_default()), Value::Number)
        }
        Json::String(text) => Value::Text(Cow::Owned(text)),
        Json::Array(all) => match all.iter().map(whole).collect() {
            Some(numbers) => Value::Numbers(numbers),
            None => Value::List(all.into_iter().map(from_json).collect()),
        },
        Json::Object(fields) => {
            Value::Fields(fields.into_iter().map(|(name, value)| (intern(name), from_json(value))).collect())
        }
    }
}

/// Interns a name, such as an event kind or a field name, by leaking it once. There are only a few hundred such names.
pub fn intern(name: String) -> &'static str {
    // A contended parking_lot lock reads the clock, which would add a simulator operation nondeterministically.
    static ALL: std::sync::Mutex<BTreeSet<&'static str>> = std::sync::Mutex::new(BTreeSet::new());
    let mut all = ALL.lock().unwrap_or_else(std::sync::PoisonError::into_inner);
    if let Some(known) = all.get(name.as_str()) {
        return known;
    }
    let new: &'static str = Box::leak(name.into_boxed_str());
    all.insert(new);
    new
}
