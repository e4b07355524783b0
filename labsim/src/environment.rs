//! A store of settings keyed by type, for configuring code that cannot receive them as constructor arguments.
//!
//! These settings are like environment variables, but scoped to a run. A value set during a run is visible to all
//! threads in that run, and to no other run. A value set outside a run is visible to all threads that are not part of a
//! run.
//!
//! Boundary: this module stores values of any type without interpreting them, and performs no simulator operations.

use std::any::Any;
use std::sync::Arc;

use parking_lot::Mutex;

use crate::dispatch;
use crate::world::Values;

static OUTSIDE: Values = Mutex::new(Vec::new());

/// Stores `value` as the current run's setting of type `T`, replacing any previous value.
///
/// ```
/// use labsim::{Config, environment, simulate};
/// #[derive(Clone, PartialEq, Debug)]
/// struct Retries(u32);
///
/// environment::set(Retries(1));
/// let outcome = simulate(Config::seed(1), || {
///     let before = environment::get::<Retries>();
///     environment::set(Retries(2));
///     (before, environment::get())
/// });
/// assert_eq!(outcome.result.unwrap(), (None, Some(Retries(2))));
/// assert_eq!(environment::get(), Some(Retries(1)));
/// ```
pub fn set<T: Any + Send + Sync>(value: T) {
    let value = Arc::new(value);
    // Drop the previous value only after the table has been unlocked.
    let _former: Vec<_> = with(|values| {
        let former = values.extract_if(.., |other| other.is::<T>()).collect();
        values.push(Arc::clone(&value) as _);
        former
    });
}

/// Returns a clone of the current run's setting of type `T`, if one has been stored with [`set`].
pub fn get<T: Any + Clone>() -> Option<T> {
    with(|values| values.iter().find(|value| value.is::<T>()).cloned())?.downcast_ref().cloned()
}

fn with<R>(f: impl Fn(&mut Vec<Arc<dyn Any + Send + Sync>>) -> R) -> R {
    dispatch::with_world(|world| f(&mut world.environment.lock())).unwrap_or_else(|| f(&mut OUTSIDE.lock()))
}
