//! A store of settings with one value for each type, for code whose constructor has no argument for them.
//!
//! These values are to a run what environment variables are to a process. A value that is set in a run is seen by all
//! of its threads, and by no other run. A value that is set outside of a run is seen by all threads that belong to no
//! run.
//!
//! Boundary: keeps values of any type. Knows none of them, and takes no step.

use std::any::Any;
use std::sync::Arc;

use parking_lot::Mutex;

use crate::dispatch;
use crate::world::Values;

static OUTSIDE: Values = Mutex::new(Vec::new());

/// Stores `value` as the setting of the type `T` for the calling thread's run, and replaces an earlier one.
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
    // The former value is dropped with no table locked.
    let _former: Vec<_> = with(|values| {
        let former = values.extract_if(.., |other| other.is::<T>()).collect();
        values.push(Arc::clone(&value) as _);
        former
    });
}

/// Returns a clone of the value of type `T` that `environment::set` has stored for the calling thread's run, if there
/// is one.
pub fn get<T: Any + Clone>() -> Option<T> {
    with(|values| values.iter().find(|value| value.is::<T>()).cloned())?.downcast_ref().cloned()
}

fn with<R>(f: impl Fn(&mut Vec<Arc<dyn Any + Send + Sync>>) -> R) -> R {
    dispatch::with_world(|world| f(&mut world.environment.lock())).unwrap_or_else(|| f(&mut OUTSIDE.lock()))
}
