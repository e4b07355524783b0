//! Removes the parts that `tests/course.toml` drops, and explains their absence to a user who names one.

use std::collections::BTreeMap;

use crate::{COURSE_FILE, Course, Part};

/// The names of the removed parts, each with the part whose `dropped = true` has removed it.
pub(crate) type DroppedParts = BTreeMap<String, String>;

/// Removes the parts in `names` and those that depend on them. `parts` must be in the order of their needs.
pub(crate) fn remove(parts: &mut Vec<Part>, names: Vec<String>) -> DroppedParts {
    let mut dropped = DroppedParts::from_iter(names.into_iter().map(|name| (name.clone(), name)));
    for part in &*parts {
        if let Some(cause) = part.needs.iter().find_map(|needed| dropped.get(needed)).cloned() {
            dropped.entry(part.name.clone()).or_insert(cause);
        }
    }
    parts.retain(|part| !dropped.contains_key(&part.name));
    dropped
}

impl Course {
    /// Says why the part `name` is not in the course, if it has been dropped. Case is ignored.
    pub fn why_dropped(&self, name: &str) -> Option<String> {
        let (name, cause) = self.dropped.get_key_value(&name.to_lowercase())?;
        let dependent = if name == cause { String::new() } else { format!(", which part {name} depends on") };
        Some(format!("{COURSE_FILE} drops part {cause}{dependent}"))
    }

    /// Rejects `names` if one of them is a dropped part.
    ///
    /// # Errors
    ///
    /// The message gives the reason, and lists the remaining parts.
    pub fn reject_dropped(&self, names: &[impl AsRef<str>]) -> Result<(), String> {
        let Some(reason) = names.iter().find_map(|name| self.why_dropped(name.as_ref())) else { return Ok(()) };
        let remaining = Vec::from_iter(self.parts.iter().map(|part| part.name.as_str())).join(", ");
        Err(format!("{reason}; the remaining parts are {remaining}"))
    }
}
