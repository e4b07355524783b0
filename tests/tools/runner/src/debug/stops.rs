//! Selects the points in a run at which the debugger can stop: the source line highlighted in the report, each event in
//! the report's story, and the point requested with `--at`.

use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use grading::check::{Class, Code, Finding};
use labsim::moments::Moment;
use labsim::record::{Event, Record};
use labsim::shared_sort;
use plumbing::place::Place;
use serde::Serialize;
use story::events::node_of;
use story::{MarkKind, Story};

use super::moments::Visit;
use crate::run::{Report, sources};

/// The value of `--at`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum At {
    Line(usize),
    Event(u64),
    Time(Duration),
}

impl FromStr for At {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let time = |number: &str, per_second: f64| {
            Duration::try_from_secs_f64(number.parse::<f64>().ok()? / per_second).ok().map(Self::Time)
        };
        let parsed = match (text.split_once(':'), text.strip_suffix("ms")) {
            (Some(("line", number)), _) => number.parse().ok().map(Self::Line),
            (Some(("event", number)), _) => number.parse().ok().map(Self::Event),
            (_, Some(number)) => time(number, 1000.0),
            _ => text.strip_suffix('s').and_then(|number| time(number, 1.0)),
        };
        parsed.ok_or("expected a story line (line:2), an event number (event:120) or a virtual time (1.5s, 250ms)")
    }
}

/// A moment at which the debugger can stop.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Stop {
    /// The index among all moments of the run.
    moment: usize,
    title: String,
    /// The source location of the critical section that begins at this moment, as a file and a line.
    section: Option<(&'static str, u32)>,
    /// The statement in that section to which the debugger continues, as a file and a line.
    statement: Option<(PathBuf, u32)>,
    lists_threads: bool,
}

/// The stops of a debugging session, in chronological order.
#[derive(Default, Debug, Serialize)]
pub(crate) struct Stops {
    all: Vec<Stop>,
    first: usize,
}

pub(crate) struct Timeline<'a> {
    pub(crate) report: &'a Report,
    pub(crate) record: &'a Record,
    pub(crate) visits: &'a [Visit],
}

impl Timeline<'_> {
    pub(crate) fn stops(&self, at: Option<At>) -> Result<Stops, String> {
        let run = &self.report.run;
        let story =
            self.report.story.clone().unwrap_or_else(|| Story::of_finding(self.record, run.stats.servers, None));
        let lines = Vec::from_iter(story.steps.iter().zip(1..).map(|(step, number)| {
            self.at_event(self.record.event(step.event)?, format!("story line {number}: {}", step.text))
        }));
        let marked = run.finding().and_then(|finding| self.marked(finding, &story));
        let requested = |event: &Event| self.at_event(event, format!("event {} ({})", event.number, event.kind));
        let first = match at {
            // A thread that hangs never reaches the moment of its failure.
            None if marked.is_none() && run.finding().is_some() => return Ok(Stops::default()),
            None => marked.clone().ok_or("this run does not fail; choose a moment with --at, such as --at 250ms")?,
            Some(At::Line(number)) => {
                let line = lines.get(number.wrapping_sub(1)).cloned().flatten();
                line.ok_or_else(|| format!("the story has no line {number}; choose one from 1 to {}", lines.len()))?
            }
            Some(At::Event(number)) => self.record.event(number).and_then(requested).ok_or_else(|| {
                format!("this run has no recorded event {number}; `cargo lab replay RUN --log short` lists the events")
            })?,
            Some(At::Time(time)) => {
                let stop = self.record.events.iter().filter(|event| event.at >= time).find_map(requested);
                stop.ok_or_else(|| format!("the run ends at {:?}; choose an earlier time", run.stats.elapsed))?
            }
        };

        let first_moment = first.moment;
        let mut all = Vec::from_iter([Some(first), marked].into_iter().chain(lines).flatten());
        shared_sort::by_key(&mut all, |stop| stop.moment);
        all.dedup_by_key(|stop| stop.moment);
        Ok(Stops { first: all.partition_point(|stop| stop.moment < first_moment), all })
    }

    /// Returns the stop for the source line that the report marks, or else for the end of the run.
    fn marked(&self, finding: &Finding, story: &Story) -> Option<Stop> {
        let end = self.record.events.iter().rfind(|event| event.kind == "fail")?;
        let mut title = format!("{}: {}", finding.definition(), story.headline);
        let is_blocked = finding.waited_since.is_some()
            || matches!(finding.code, Code::Deadlock | Code::PossibleDeadlock | Code::ThreadStuck | Code::TimeLimit);
        let mark = self.report.mark.as_ref();
        let marked_event = mark.and_then(|mark| self.record.event(mark.event?));
        match mark.map(|mark| (mark.kind, &mark.place)) {
            None | Some((MarkKind::Reported, _)) => {}
            Some((MarkKind::Unknown | MarkKind::Blamed, place)) => {
                title += "\nThis is where the failure was detected.";
                title.extend(place.as_ref().map(|place| format!(" It originated at {place}.")));
            }
            Some((_, place)) => {
                let statement = self.report.marked_statement();
                let section = statement.map(|statement| &*statement.section).or(place.as_deref());
                return Some(Stop {
                    statement: statement.and_then(|statement| file_and_line(&statement.place)),
                    lists_threads: is_blocked,
                    ..self.stop(marked_event?, section, node_of(marked_event?), title)?
                });
            }
        }
        // A history is checked in the test's code, which has nothing to inspect. Stop at the story's last source line
        // instead.
        let is_unmarked = finding.class() == Class::Safety && self.report.marked_place().is_none();
        if let Some(step) = story.steps.iter().rfind(|step| is_unmarked && step.place.is_some()) {
            title = format!(
                "{}: {}\nThe origin is unknown. This is the story's last line in your code: {}",
                finding.definition(),
                story.headline,
                step.text
            );
            return self.at_event(self.record.event(step.event)?, title);
        }
        if is_blocked || finding.place.is_none() || end.text_of("failure") == Some("Panic") {
            let lists_threads = is_blocked || finding.is_omission;
            return Some(Stop { lists_threads, ..self.stop(end, None, None, title)? });
        }

        let groups = story::events::topology(self.record, self.report.run.stats.servers).groups;
        let first_node = groups.iter().find(|group| group.name == finding.group).map_or(0, |group| group.first);
        let node = finding.node.map(|server| u64::from(first_node + server)).or(node_of(end));
        let is_reported = mark.is_some_and(|mark| mark.kind == MarkKind::Reported);
        self.stop(marked_event.filter(|_| is_reported).unwrap_or(end), finding.place.as_deref(), node, title)
    }

    fn at_event(&self, event: &Event, title: String) -> Option<Stop> {
        // For a state change or a lock event, `place` is the start of the critical section.
        let is_section = event.field("server").is_some() || event.text_of("action") == Some("lock");
        let place = event.text_of("place").filter(|_| is_section);
        self.stop(event, place.or_else(|| self.sending_section(event)), node_of(event), title)
    }

    /// Returns the critical section that produced a message, given the event in which a check describes that message. A
    /// handler returns before its reply is sent, so its stack frame is gone by the time of that event.
    fn sending_section(&self, narration: &Event) -> Option<&str> {
        narration.field("narration")?;
        let simultaneous = self.record.events.iter().filter(|event| event.at == narration.at);
        simultaneous.filter(|event| event.thread == narration.thread).find_map(|event| event.text_of("section"))
    }

    /// Returns the stop at the last critical section that began at `place` before `event`, or else at that event.
    fn stop(&self, event: &Event, place: Option<&str>, node: Option<u64>, title: String) -> Option<Stop> {
        // For a `Condvar` wait, stop at the event. Matching by line would find the section after an earlier wait.
        let place = place.filter(|_| event.text_of("action") != Some("wait"));
        // Some events, such as printed lines, are not moments, so use the next event that is.
        let is_event = |visit: &Visit| matches!(visit.moment, Moment::Event(number) if number >= event.number);
        let at_event = self.visits.iter().position(is_event)?;
        let sections = self.visits[..at_event].iter().enumerate().rev().filter_map(|(moment, visit)| {
            let Moment::Section(section) = visit.moment else { return None };
            (place? == section.to_string().replace('\\', "/")).then_some((moment, visit, section))
        });
        let thread = self.visits[at_event].thread;
        let is_of_waker = event.text_of("waker_section") == place;
        let sections = sections.filter(|(_, visit, _)| !is_of_waker || visit.thread != thread);
        let of_thread = sections.clone().find(|(_, visit, _)| visit.thread == thread);
        let of_node = || sections.clone().find(|(_, visit, _)| visit.node.map(|own| u64::from(own.0)) == node);
        let found = of_thread.filter(|_| node_of(event).is_none() || node_of(event) == node).or_else(of_node);
        let moment = found.map_or(at_event, |(moment, ..)| moment);
        let section = found.map(|(.., section)| (section.file(), section.line()));
        Some(Stop { moment, title, section, statement: None, lists_threads: false })
    }
}

fn file_and_line(place: &str) -> Option<(PathBuf, u32)> {
    let (file, line) = Place::parse(place).file_and_line()?;
    Some((sources::root()?.join(file), line.try_into().ok()?))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    #[test]
    fn without_an_origin_the_first_stop_is_the_last_line_of_the_story_in_the_students_code() {
        let event = |number, kind| Event {
            number,
            at: Duration::ZERO,
            node: None,
            thread: 0,
            kind,
            causes: Vec::new(),
            fields: Vec::new(),
        };
        let events =
            Vec::from_iter((1..).zip(["send", "send", "result", "fail"]).map(|(number, kind)| event(number, kind)));
        let visits = Vec::from_iter(events.iter().map(|it| Visit {
            moment: Moment::Event(it.number),
            thread: 0,
            node: None,
            position: None,
        }));
        let mut steps = Vec::from_iter(events[..3].iter().map(|event| story::stepped(event, event.kind)));
        steps[..2].iter_mut().for_each(|step| step.place = Some("kvraft/src/clerk.rs:7".to_owned()));

        let mut report =
            Report::from(crate::run::Run::sample("reelection_2a", 0, Some(Finding::new(Code::ExecutedTwice))));
        report.story = Some(Story { steps, ..Story::default() });
        let record = Record { events, ..Record::default() };
        let stops = Timeline { report: &report, record: &record, visits: &visits }.stops(None).unwrap();
        assert_eq!(stops.all[stops.first].moment, 1);
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(0), ..ProptestConfig::default() })]

        #[test]
        fn a_moment_is_a_number_with_its_unit(number: u16, other in "-[1-9]s|[0-9.]*|line:[a-z]*|NaNs|1e99s") {
            prop_assert_eq!(format!("line:{number}").parse(), Ok(At::Line(number.into())));
            prop_assert_eq!(format!("event:{number}").parse(), Ok(At::Event(number.into())));
            prop_assert_eq!(format!("{number}ms").parse(), Ok(At::Time(Duration::from_millis(number.into()))));
            prop_assert_eq!(format!("{number}s").parse(), Ok(At::Time(Duration::from_secs(number.into()))));
            prop_assert!(other.parse::<At>().is_err());
        }
    }
}
