//! Computes the digests in a workspace's list of handed-out files.

use std::hash::Hasher;

/// Returns the FNV-1a hash of a file, in hexadecimal. The values are stored, so they must be the same in every release.
pub fn digest(bytes: &[u8]) -> String {
    let mut hasher = fnv::FnvHasher::default();
    hasher.write(bytes);
    format!("{:016x}", hasher.finish())
}
