//! Keeps code from earlier releases compiling.

use crate::harness::{Events, Lab, Reports};
use crate::suites::{self, LabTest};

/// Returns the first lab test, as a placeholder during deserialization. The real test replaces it afterwards.
impl Default for &'static LabTest {
    fn default() -> Self {
        suites::all().next().expect("there are tests")
    }
}

#[doc(hidden)]
impl Lab {
    /// The former name of [`observe`](Self::observe).
    #[deprecated = "renamed to `observe`"]
    pub fn look_on<E: Events>(&self, callback: impl Fn(&E::Event<'_>) + Send + Sync + 'static)
    where
        Self: Reports<E>,
    {
        self.observe(callback);
    }
}
