//! Defines `Host`, the settings that all connections of one process share: admission control, TLS and error logging.

use std::fmt;
use std::sync::Arc;

use super::admission_policy::{Gate, Pass, Visitor};
use super::log_dedup::Reports;
#[cfg(feature = "tls")]
use super::tls::Tls;

/// The admission policy (`Gate`) and TLS settings for a process's incoming and outgoing connections. By default,
/// neither is enabled.
#[derive(Clone, Default)]
pub struct Host {
    pub(super) gate: Option<Arc<dyn Gate>>,
    #[cfg(feature = "tls")]
    pub(super) tls: Option<Tls>,
    pub(super) reports: Arc<Reports>,
}

impl Host {
    /// Sets the gate that decides which connections this host accepts.
    #[must_use]
    pub fn with_gate(mut self, gate: Arc<dyn Gate>) -> Self {
        self.reports = Arc::new(Reports::to(Arc::clone(&gate)));
        self.gate = Some(gate);
        self
    }

    /// Enables mutual TLS for all of this host's connections.
    #[cfg(feature = "tls")]
    #[must_use]
    pub fn with_tls(self, tls: Tls) -> Self {
        Self { tls: Some(tls), ..self }
    }

    pub(super) fn introduction(&self) -> Vec<u8> {
        self.gate.as_ref().map(|gate| gate.introduction()).unwrap_or_default()
    }

    pub(super) fn revision(&self) -> u64 {
        self.gate.as_ref().map_or(0, |gate| gate.revision())
    }

    pub(super) fn admit(&self, visitor: Visitor<'_>) -> Result<Pass, String> {
        self.gate.as_ref().map_or_else(|| Ok(Pass::client(|_| Ok(()))), |gate| gate.admit(visitor))
    }

    pub(super) fn approve(&self, introduction: &[u8]) -> Result<(), String> {
        self.gate.as_ref().map_or(Ok(()), |gate| gate.approve(introduction))
    }
}

impl fmt::Debug for Host {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Host").finish_non_exhaustive()
    }
}
