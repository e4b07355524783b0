//! Implements `lab replay --log` and the flags that narrow the log.

use std::borrow::Cow;
use std::io::{BufWriter, ErrorKind, Write};
use std::ops::Range;
use std::time::Duration;

use clap::builder::NonEmptyStringValueParser;
use clap::{Args, ValueEnum};
use labsim::Trace;
use labsim::record::{Event, Record};
use story::events::{LogFilter, LogFormat, write_log};

use crate::run::{logger, provided_code};

#[derive(Args)]
pub(super) struct LogOptions {
    /// Print the recorded events in this format. The report goes to standard error
    #[arg(long, value_enum)]
    log: Option<Log>,
    /// Log only what involves this server or client, such as S0 or C1. With several, such as S0,S2, log their events and
    /// the messages between them
    #[arg(long, value_name = "NAMES", value_delimiter = ',', requires = "log")]
    server: Vec<String>,
    /// Log only the messages of these methods, such as RequestVote
    #[arg(long, value_name = "NAMES", value_delimiter = ',', requires = "log")]
    method: Vec<String>,
    /// Log only the notes with these topics, such as vote. A `log` message has its level and its target, and a printed line has printed
    #[arg(long, value_name = "NAMES", value_delimiter = ',', value_parser = NonEmptyStringValueParser::new(), requires = "log")]
    topic: Vec<String>,
    /// Log only this period, in seconds, such as 1.5..2 or 3.. The format `calls` lists the calls that begin in it
    #[arg(long, value_name = "FROM..UNTIL", value_parser = period, allow_hyphen_values = true, requires = "log")]
    time: Option<Range<Duration>>,
}

/// The format in which `--log` prints a run's events.
#[derive(Clone, Copy, ValueEnum)]
enum Log {
    /// Print each event's time in milliseconds, topic, server and text, as expected by MIT's log coloring scripts
    Dslogs,
    /// Print events in columns: number, seconds, node, kind, thread and text
    Short,
    /// Print one line for each RPC, with its result and its duration
    Calls,
    /// Print one line for each thread switch: which thread runs next, and why the last one stopped
    Threads,
}

impl LogOptions {
    pub(super) fn is_requested(&self) -> bool {
        self.log.is_some()
    }

    /// Returns true if the log lists thread switches, which a file of recorded events does not contain.
    pub(super) fn needs_trace(&self) -> bool {
        matches!(self.log, Some(Log::Threads))
    }

    pub(super) fn print(&self, record: &Record, trace: &Trace) -> Result<(), String> {
        let Some(log) = self.log else { return Ok(()) };
        let mut shown = Cow::Borrowed(record);
        if !matches!(log, Log::Calls) && record.events.iter().any(provided_code::is_hidden_note) {
            shown.to_mut().events.retain(|event| !provided_code::is_hidden_note(event));
        }
        if matches!(log, Log::Calls) && !self.topic.is_empty() {
            return Err("--topic selects notes, which `--log calls` does not list; use `--log short`".to_owned());
        }
        let filter = LogFilter::new(&shown, &self.server, &self.method, &self.topic, self.time.clone())?;
        print_record(|out| match log {
            Log::Dslogs => write_log(LogFormat::Dslogs, &shown, &filter, out),
            Log::Short => write_log(LogFormat::Short, &shown, &filter, out),
            Log::Calls => story::write_calls(&shown, &filter, out),
            Log::Threads => story::write_switches(&shown, trace, &filter, out),
        })
    }
}

/// Prints the program's own printed lines and `log` messages.
pub(super) fn print_own_output(record: &Record) -> Result<(), String> {
    let is_own = |topic: &str| topic == labsim::note::PRINTED || logger::is_topic_of_record(topic);
    let is_shown = |event: &&Event| {
        event.kind == "note" && event.text_of("topic").is_some_and(is_own) && !provided_code::is_hidden_note(event)
    };
    let events = record.events.iter().filter(is_shown).cloned().collect();
    let notes = Record { events, threads: record.threads.clone(), nodes: record.nodes.clone(), ..*record };
    print_record(|out| write_log(LogFormat::Short, &notes, &LogFilter::default(), out))
}

/// Lets `write` print a run's events to standard output. A closed pipe is not an error.
fn print_record(write: impl FnOnce(&mut dyn Write) -> std::io::Result<()>) -> Result<(), String> {
    let mut out = BufWriter::new(std::io::stdout().lock());
    match write(&mut out).and_then(|()| out.flush()) {
        Err(error) if error.kind() != ErrorKind::BrokenPipe => Err(format!("could not print the events: {error}")),
        _ => Ok(()),
    }
}

/// Parses a period such as `1.5..2`, `3s..` or `..200ms`.
fn period(text: &str) -> Result<Range<Duration>, String> {
    let usage = || "expected a period in seconds, such as 1.5..2, 3.. or ..200ms".to_owned();
    let moment = |text: &str, default| {
        let (number, scale) =
            text.strip_suffix("ms").map_or((text.strip_suffix('s').unwrap_or(text), 1e9), |number| (number, 1e6));
        let nanos = number
            .parse::<f64>()
            .ok()
            .map(|number| (number * scale).round())
            .filter(|nanos| (0.0..1e18).contains(nanos));
        if text.is_empty() { Some(default) } else { nanos.map(|nanos| Duration::from_nanos(nanos as u64)) }
    };
    let (from, until) = text.split_once("..").filter(|(_, until)| !until.starts_with('.')).ok_or_else(usage)?;
    let (from, until) =
        moment(from.trim(), Duration::ZERO).zip(moment(until.trim(), Duration::MAX)).ok_or_else(usage)?;
    if from < until { Ok(from..until) } else { Err("the period must end after it begins".to_owned()) }
}

#[cfg(test)]
mod tests {
    use labsim::rand::Stream;

    use super::*;

    #[test]
    fn a_period_may_be_open_and_may_have_units() {
        let ms = Duration::from_millis;
        assert_eq!(period("1.5..2"), Ok(ms(1500)..ms(2000)));
        assert_eq!(period("0.266s.."), Ok(ms(266)..Duration::MAX));
        assert_eq!(period("..200ms"), Ok(ms(0)..ms(200)));
        for wrong in ["", "3", "2..1", "1..1", "-1..2", "1...2", "nan..", "s..", "1..2..3", "1-2"] {
            assert!(period(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn any_text_is_rejected_or_is_a_period_that_is_not_empty() {
        let pieces = ["..", ".", "0", "7", "1e400", "-", "ms", "s", " ", "inf", "é"];
        let mut random = Stream::new(0, "periods", 0, 0);
        let mut text = || String::from_iter((0..4).map(|_| pieces[random.below(pieces.len() as u64) as usize]));
        let periods = Vec::from_iter((0..5000).filter_map(|_| period(&text()).ok()));
        assert!(periods.len() > 20 && periods.iter().all(|period| !period.is_empty()));
    }
}
