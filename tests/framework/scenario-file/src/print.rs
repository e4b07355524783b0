//! Formats a script and its components in the syntax that the parser accepts.

use std::fmt::{self, Display, Formatter};
use std::time::Duration;

use crate::{Action, Change, Event, Link, Moment, Network, Phase, Repeat, Rpc, Script, Setting, Step, Target};
use crate::{StateField, ThreadStall, Threads};

impl Display for Script {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        writeln!(f, "version {}", Self::VERSION)?;
        self.test.iter().try_for_each(|test| writeln!(f, "test {test}"))?;
        self.named_part.iter().try_for_each(|part| writeln!(f, "part {}", part.name()))?;
        self.seed.iter().try_for_each(|seed| writeln!(f, "seed {seed}"))?;
        for (setting, value) in &self.settings {
            if setting.range().is_some() { writeln!(f, "{setting} {value}") } else { writeln!(f, "{setting}") }?;
        }
        let mut begins_block = true;
        for step in &self.steps {
            writeln!(f, "{}{step}", if begins_block { "\n" } else { "" })?;
            begins_block = step.actions().contains(&Action::Heal);
        }
        Ok(())
    }
}

impl Display for Setting {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(Self::WORDS[*self as usize].0)
    }
}

impl Display for Step {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Self::Wait(duration) => write!(f, "wait {}", Time(*duration)),
            Self::WaitForLeader { is_new, name } => {
                write!(f, "wait for a {}leader{}", if *is_new { "new " } else { "" }, Clause("as", name.as_ref()))
            }
            Self::Do(actions) => List(actions, ", ").fmt(f),
            Self::On(repeat, moment, actions) => {
                match repeat {
                    _ if moment.event == Event::Any => write!(f, "at {}", Time(moment.after)),
                    Repeat::Until => write!(f, "wait until {moment}"),
                    Repeat::Once => write!(f, "when {moment}"),
                    Repeat::Always => write!(f, "whenever {moment}"),
                }?;
                if actions.is_empty() { Ok(()) } else { write!(f, ": {}", List(actions, ", ")) }
            }
        }
    }
}

impl Display for Moment {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{} ", Anyone(&self.subject))?;
        match &self.event {
            Event::Any => f.write_str("does anything"),
            Event::Change(change) => f.write_str(Change::PHRASES[*change as usize].0),
            Event::Message { phase, rpc, number, peer } => {
                let (verb, preposition) = match phase {
                    Phase::Sends => ("sends", "to"),
                    Phase::Receives => ("receives", "from"),
                    Phase::Replies => ("replies to", "from"),
                    Phase::ReceivesReply => ("receives the reply to", "from"),
                };
                let peer = Clause(preposition, peer.as_ref().map(Anyone));
                write!(f, "{verb} {rpc}{}{peer}", Clause("number", *number))
            }
        }?;
        match self.times {
            1 => Ok(()),
            2 => f.write_str(" twice"),
            times => write!(f, " {times} times"),
        }?;
        Clause("after", (!self.after.is_zero()).then_some(Time(self.after))).fmt(f)
    }
}

impl Display for Rpc {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Any => "a request",
            Self::Entries => "entries",
            Self::Heartbeat => "a heartbeat",
            Self::Other => "another request",
            Self::Named(name) if needs_quotes(name) => return write!(f, "\"{name}\""),
            Self::Named(name) => name,
        })
    }
}

/// Returns true if a method name must be quoted, because it starts without a capital letter or looks like a keyword.
fn needs_quotes(method: &str) -> bool {
    let is_word = |word: &str| word.eq_ignore_ascii_case(method);
    !method.starts_with(char::is_uppercase) || ["request", "entries", "heartbeat", "another"].into_iter().any(is_word)
}

impl Display for Target {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Self::Server(number) => write!(f, "S{number}"),
            Self::Client(Some(number)) => write!(f, "C{number}"),
            Self::Client(None) => f.write_str("a client"),
            Self::Named(name) => f.write_str(name),
            Self::Leader => f.write_str("the leader"),
            Self::Follower => f.write_str("a follower"),
            Self::It => f.write_str("it"),
            Self::Peer => f.write_str("its peer"),
            Self::All => f.write_str("all"),
        }
    }
}

impl Display for Action {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let lasting = |duration: &Option<Duration>| Clause("for", duration.map(Time));
        match self {
            Self::Crash(target, duration) => write!(f, "crash {target}{}", lasting(duration)),
            Self::Restart(target) => write!(f, "restart {target}"),
            Self::Pause(target, duration) => write!(f, "pause {target} for {}", Time(*duration)),
            Self::Stall(target, duration) => write!(f, "stall {target} for {}", Time(*duration)),
            Self::StallThreads(stall) => stall.fmt(f),
            Self::Isolate(target, duration) => write!(f, "isolate {target}{}", lasting(duration)),
            Self::Connect(target) => write!(f, "connect {target}"),
            Self::Partition(side) => write!(f, "partition {}", List(side, " ")),
            Self::Split(sides) => {
                write!(f, "partition {}", List(&Vec::from_iter(sides.iter().map(|side| List(side, " "))), " | "))
            }
            Self::Cut(link) => write!(f, "cut{link}"),
            Self::Hold(link) => write!(f, "hold{link}"),
            Self::Release => f.write_str("release"),
            Self::Drop => f.write_str("drop"),
            Self::Delay(duration) => write!(f, "delay {}", Time(*duration)),
            Self::Duplicate(after) => {
                write!(f, "duplicate{}", Clause("after", (!after.is_zero()).then_some(Time(*after))))
            }
            Self::Depose => f.write_str("depose the leader"),
            Self::Give { to, count, bytes } => {
                if *count == 1 { write!(f, "give {to} a command") } else { write!(f, "give {to} {count} commands") }?;
                bytes.iter().try_for_each(|bytes| write!(f, " of {bytes} bytes"))
            }
            Self::Read(at) => write!(f, "read{}", Clause("at", at.as_ref())),
            Self::Write(at) => write!(f, "write{}", Clause("at", at.as_ref())),
            Self::Members(leader, members) => write!(f, "ask {leader} for members {}", List(members, " ")),
            Self::Network(network) => write!(f, "network{network}"),
            Self::Drift(target, percent) => write!(f, "drift {target} {percent:+}%"),
            Self::Name(target, name) => write!(f, "name {target} {name}"),
            Self::ExpectLeader => f.write_str("expect a leader"),
            Self::Heal => f.write_str("heal"),
        }
    }
}

impl Display for ThreadStall {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Self { threads, server, until, duration } = self;
        match threads {
            Threads::Next => write!(f, "stall a thread of {server}"),
            Threads::Named(name) => write!(f, "stall a thread of {server} named {name}"),
            Threads::Drawn => write!(f, "stall some threads of {server}"),
            Threads::AtDrawnSections => write!(f, "stall some sections of {server}"),
        }?;
        until.iter().try_for_each(|field| write!(f, " until its {} changes", StateField::WORDS[*field as usize].0))?;
        write!(f, " for {}", Time(*duration))
    }
}

impl Display for Link {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Self { from, to, is_two_way, duration } = self;
        if *is_two_way {
            return write!(f, " between {from} and {to}{}", Clause("for", duration.map(Time)));
        }
        let from = Clause("from", (*from != Target::All || *to == Target::All).then_some(from));
        write!(f, "{from}{}{}", Clause("to", (*to != Target::All).then_some(to)), Clause("for", duration.map(Time)))
    }
}

impl Display for Network {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let share = |word, percent| Clause(word, (percent > 0).then(|| format!("{percent}%")));
        write!(f, " delay {}{}{}", Time(self.delay), share("loss", self.loss), share("duplicate", self.duplicate))?;
        if self.late != Self::default().late {
            write!(f, " late {}% by {}", self.late.0, Time(self.late.1))?;
        }
        let threads = Clause("threads", (self.threads != Self::default().threads).then_some(Time(self.threads)));
        write!(f, "{}{threads}", Clause("sync", (!self.sync.is_zero()).then_some(Time(self.sync))))
    }
}

/// Prints a duration exactly to the microsecond: in milliseconds below a second, and otherwise in seconds.
pub(crate) struct Time(pub(crate) Duration);

impl Display for Time {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let (per_unit, unit) = if self.0 < Duration::from_secs(1) { (1e3, "ms") } else { (1e6, "s") };
        write!(f, "{}{unit}", self.0.as_micros() as f64 / per_unit)
    }
}

/// Prints a space, a word and a value, such as ` for 20ms`. Prints nothing if there is no value.
struct Clause<T>(&'static str, Option<T>);

impl<T: Display> Display for Clause<T> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        self.1.iter().try_for_each(|value| write!(f, " {} {value}", self.0))
    }
}

/// Prints a target inside a `Moment`, where `Target::All` is written as `a server` instead of `all`.
struct Anyone<'a>(&'a Target);

impl Display for Anyone<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        if *self.0 == Target::All { f.write_str("a server") } else { self.0.fmt(f) }
    }
}

/// Prints items with a separator between them.
struct List<'a, T>(&'a [T], &'static str);

impl<T: Display> Display for List<'_, T> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        (0..).zip(self.0).try_for_each(|(at, item)| write!(f, "{}{item}", if at == 0 { "" } else { self.1 }))
    }
}
