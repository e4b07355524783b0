//! Keeps code from earlier releases compiling.

use std::sync::Arc;

use testbed::{Host, Testbed};

use crate::harness::{Events, Lab, Reports, Setup};
use crate::student::{Server, Start};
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

    /// The former name of [`with_service`](Self::with_service).
    #[deprecated = "renamed to `with_service`"]
    pub fn with_constructor(
        testbed: &Testbed,
        name: &str,
        setup: &Setup,
        constructor: impl Fn(&Host, Start) -> Arc<dyn Server> + Send + Sync + 'static,
    ) -> Self {
        Self::with_service(testbed, name, setup, constructor)
    }

    /// The former name of [`check_soft_limit`](Self::check_soft_limit).
    pub fn thrift(&self, most: u64, usual: u64, what: &str) {
        self.check_soft_limit(most, usual, what);
    }
}
