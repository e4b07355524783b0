//! Derives the links between events that the recorder cannot know, because they depend on later events.
//!
//! Two events are linked only by an ID, a digest, a recorded cause, or their order within one thread or channel.

pub(super) mod completion;
pub(super) mod disk_owners;
pub(super) mod elections;
