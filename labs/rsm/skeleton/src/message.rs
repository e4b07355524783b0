//! The messages that your clerk and servers exchange. You design them in part VKV; the tests do not inspect them.
//!
//! Any type that implements `Debug`, `Serialize` and `Deserialize` can be a request or a reply.

use rsm_interface::Version;
use serde::{Deserialize, Serialize};

/// The arguments of the Get RPC. You are free to change this type.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct GetArgs {
    pub(crate) key: String,
}
