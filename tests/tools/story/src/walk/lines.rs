//! Collects the lines of a story, and keeps the most important ones.

use std::cmp::Reverse;

use labsim::shared_sort;

use super::Walk;
use crate::events::Event;
use crate::{Step, Story};

/// The maximum number of lines, not counting those that `needed_faults.rs` adds. A race of two controllers needs eight.
const LINES_MAX: usize = 8;

/// The importance of a line, in ascending order. If not all lines fit, the least important are omitted.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Weight {
    Context,
    Evidence,
    /// The incorrect value passed through this event.
    Path,
    /// The finding cites this event.
    Cited,
}

pub(super) struct Line {
    weight: Weight,
    step: Step,
}

impl<'a> Walk<'a> {
    /// Adds a line with the default sentence for `event`. Does nothing if `event` is `None` or has no sentence.
    pub(super) fn show(&mut self, weight: Weight, event: impl Into<Option<Event<'a>>>) {
        let Some(event) = event.into() else { return };
        if let Some(known) = self.lines.iter_mut().find(|line| line.step.event == event.number) {
            known.weight = known.weight.max(weight);
        } else if let Some(text) = self.trace.sentence(event) {
            self.tell(weight, event, text);
        }
    }

    /// Adds a line with `text` for `event`, replacing any existing line for that event.
    pub(super) fn tell(&mut self, weight: Weight, event: Event<'a>, text: String) {
        let step = self.run.line(event, text);
        match self.lines.iter_mut().find(|line| line.step.event == event.number) {
            Some(known) => *known = Line { weight: known.weight.max(weight), step },
            None => self.lines.push(Line { weight, step }),
        }
    }

    /// Adds a line with the weight `Path`. Its text is the name of the event's node, followed by `words`.
    pub(super) fn pass(&mut self, event: Event<'a>, words: impl AsRef<str>) {
        self.tell(Weight::Path, event, self.trace.actor(event) + words.as_ref());
    }

    pub(super) fn has_line(&self, event: Event<'_>) -> bool {
        self.lines.iter().any(|line| line.step.event == event.number)
    }

    /// Returns true if the lines trace the incorrect value through at least one event.
    pub(crate) fn has_path(&self) -> bool {
        self.lines.iter().any(|line| line.weight == Weight::Path)
    }

    /// Adds the finding's evidence, and returns the story.
    pub(crate) fn into_story(mut self) -> Story {
        let subjects = super::subjects::of(self.run);
        if subjects.is_empty() {
            self.show_cited();
        }
        self.with_subjects(subjects)
    }

    /// Adds the evidence about `subjects` and a final line for the finding, and returns the story.
    pub(crate) fn with_subjects(mut self, subjects: &[super::Subject]) -> Story {
        self.story.facts = self.run.contradiction();
        for subject in subjects {
            self.show_subject(*subject);
        }
        if self.lines.is_empty() {
            self.show_causes();
        }
        let has_cited = self.lines.iter().any(|line| line.weight == Weight::Cited);
        if !self.is_concluded && (!has_cited || self.run.finding.waited_since.is_some()) {
            self.lines.push(Line { weight: Weight::Cited, step: self.run.finding_step() });
        }
        self.added_to(Story::default())
    }

    /// Merges the walk's lines into `told`, a story from one of the explainers in `explain`.
    pub(crate) fn added_to(mut self, told: Story) -> Story {
        self.lines.retain(|line| told.steps.iter().all(|step| step.event != line.step.event));
        self.drop_unordered_saves();
        shared_sort::by_key(&mut self.lines, |line| line.step.event);
        // Among lines of equal weight, drop those in the middle first, since they only pass the value along.
        while self.lines.len() > LINES_MAX {
            let last = self.lines.len() - 1;
            let lightest = (0..last).min_by_key(|at| (self.lines[*at].weight, *at < 2, Reverse(last - at)));
            self.lines.remove(lightest.unwrap_or(0));
        }

        let mut story = if told.steps.is_empty() { self.story.clone() } else { told };
        for Line { step, .. } in self.lines {
            let position = story.steps.iter().position(|known| known.event > step.event);
            story.steps.insert(position.unwrap_or(story.steps.len()), step);
        }
        story.hint = story.hint.or(self.story.hint);
        self.story.beside.retain(|note| !story.beside.contains(note));
        story.beside.extend(self.story.beside);
        story
    }

    /// Drops the writes and syncs that share a critical section with a change in the story. A change is recorded when
    /// the lock is released, so the record does not show which of the two came first.
    fn drop_unordered_saves(&mut self) {
        let run = self.run;
        let events = self.lines.iter().filter_map(|line| run.trace.event(line.step.event));
        let mut unordered = Vec::new();
        for change in events.filter(|event| event.is_change()) {
            let earlier = run.disk_events_for(change).take_while(|save| save.number < change.number);
            unordered.extend(earlier.filter(|save| save.thread == change.thread).map(|save| save.number));
        }
        self.lines.retain(|line| !unordered.contains(&line.step.event));
    }
}
