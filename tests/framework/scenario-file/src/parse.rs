//! Parses the text of a scenario file. Each line is a setting or a step.

use std::collections::BTreeSet;
use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use crate::words::{UNDECODED, Words, printable};
use crate::{Action, Change, Event, Link, Moment, Network, Part, Phase, Repeat, Rpc, Script, Setting, Step, Target};
use crate::{StateField, ThreadStall, Threads};

/// The latest virtual time that a step may name. Every run ends by then.
const TIME_MAX: Duration = Duration::from_secs(120);
/// The maximum number of commands that one `give` action submits.
const COMMANDS_MAX: u64 = 1000;
/// The maximum total size, in bytes, of the commands of one `give` action.
const COMMAND_BYTES_MAX: u64 = 4 << 20;

const QUOTES: [char; 3] = ['"', '\'', '`'];
const HEADERS: [&str; 4] = ["version", "test", "part", "seed"];
const STEPS: [&str; 4] = ["wait", "when", "whenever", "at"];
const ACTIONS: [&str; 23] = [
    "crash",
    "restart",
    "pause",
    "stall",
    "isolate",
    "connect",
    "partition",
    "cut",
    "hold",
    "release",
    "drop",
    "delay",
    "duplicate",
    "depose",
    "give",
    "read",
    "write",
    "ask",
    "network",
    "drift",
    "name",
    "expect",
    "heal",
];
/// Words that authors often try as actions, each with the valid statement that the error message suggests instead.
const SYNONYMS: [(&str, &str); 12] = [
    ("kill", "crash S0"),
    ("stop", "crash S0"),
    ("start", "restart S0"),
    ("sleep", "wait 100ms"),
    ("disconnect", "isolate S0"),
    ("reconnect", "connect S0"),
    ("split", "partition S0 S1"),
    ("lose", "drop"),
    ("command", "give the leader a command"),
    ("submit", "give the leader a command"),
    ("get", "read"),
    ("put", "write"),
];
const PHASES: [(&str, Phase); 4] = [
    ("sends", Phase::Sends),
    ("receives the reply to", Phase::ReceivesReply),
    ("receives", Phase::Receives),
    ("replies to", Phase::Replies),
];

/// An error in a scenario file. It prints as `line 3: MESSAGE`, followed by that line of the file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ParseError {
    /// The 1-based line number of the error, or 0 if the error applies to the whole file.
    pub line: usize,
    /// The text of the line that contains the error.
    pub text: String,
    /// What is wrong, and what to write instead.
    pub message: String,
}

impl fmt::Display for ParseError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { line, text, message } = self;
        if *line == 0 { f.write_str(message) } else { write!(f, "line {line}: {message}\n{line:>4} | {text}") }
    }
}

impl std::error::Error for ParseError {}

impl FromStr for Script {
    type Err = ParseError;

    fn from_str(text: &str) -> Result<Self, ParseError> {
        let of_file = |message| ParseError { line: 0, text: String::new(), message };
        if text.len() > Self::BYTES_MAX {
            return Err(of_file(format!("a scenario file can be at most {} KiB; shorten it", Self::BYTES_MAX >> 10)));
        }
        let text = text.replace("\r\n", "\n");
        let lines: Vec<&str> = text.split(['\n', '\r']).collect();
        let in_line = |line: usize, mut message: String| {
            let text = lines[line - 1].trim();
            if text.split('#').next().is_some_and(|statement| statement.contains(UNDECODED)) {
                message += "; save the file as UTF-8";
            }
            ParseError { line, text: printable(text, 200), message }
        };
        let (mut script, mut names) = (Self::default(), BTreeSet::new());
        let mut setting_lines = Vec::new();
        for (line, text) in (1..).zip(&lines) {
            let words = &mut Words::new(text);
            let follows_long_comment = line > 1 && lines[line - 2].contains('#') && lines[line - 2].len() >= 60;
            let hint =
                if follows_long_comment { "; if this line continues the comment above, begin it with #" } else { "" };
            let setting = script.read_line(words, line).map_err(|message| in_line(line, message + hint))?;
            setting_lines.extend(setting.map(|setting| (setting, line)));
        }
        if script.steps.is_empty() && script.test.is_none() && script.named_part.is_none() && script.settings.is_empty()
        {
            return Err(of_file(
                "the file contains no statements; begin with a line such as `wait for a leader`".to_owned(),
            ));
        }
        for (setting, line) in setting_lines {
            script.check_setting(setting).map_err(|message| in_line(line, message))?;
        }
        for (step, line) in script.steps.iter().zip(&script.lines) {
            script.check_step(step, &mut names).map_err(|message| in_line(*line, message))?;
        }
        Ok(script)
    }
}

impl Script {
    /// Parses one line and adds it to the script. If the line is a setting, returns that setting.
    fn read_line(&mut self, words: &mut Words<'_>, line: usize) -> Result<Option<Setting>, String> {
        let Some(first) = words.peek().map(str::to_lowercase) else { return Ok(None) };
        let setting = words.one_of(Setting::WORDS);
        let is_repeated = if let Some(setting) = setting {
            let value = setting.range().map_or(Ok(1), |(least, most)| words.number(least, most))?;
            self.settings.insert(setting, value).is_some()
        } else if words.take("version") {
            let version = words.number(0, u64::MAX)?;
            if version != Self::VERSION {
                return Err(format!(
                    "these tests support scenario version {}, not {version}; update the tests",
                    Self::VERSION
                ));
            }
            false
        } else if words.take("test") {
            let mut test = words.next("the name of a test, as in `test reelection_2a`")?.to_owned();
            if let Some(number) = words.clause("--only", |words| words.number(0, u64::MAX))? {
                test += &format!(" --only {number}");
            }
            self.test.replace(printable(&test, 200)).is_some()
        } else if words.take("part") {
            let part = words.one_of(&Part::NAMES).ok_or_else(|| words.unexpected("a part from `2a` to `3b`", []))?;
            self.named_part.replace(part).is_some()
        } else if words.take("seed") {
            self.seed.replace(words.number(0, u64::MAX - 1)?).is_some()
        } else {
            self.steps.push(step(words)?);
            self.lines.push(line);
            false
        };
        match words.peek() {
            _ if is_repeated => {
                Err(format!("`{first}` is already set on an earlier line; remove one of the two lines"))
            }
            None => Ok(setting),
            Some(_) => Err(words.unexpected("the end of the line, or a comma before the next action", ["for", "from"])),
        }
    }
}

fn step(words: &mut Words<'_>) -> Result<Step, String> {
    if let Some(is_new) = words.one_of(&[("wait for leader", false), ("wait for new leader", true)]) {
        return Ok(Step::WaitForLeader { is_new, name: words.clause("as", Words::name)? });
    }
    if let Some(repeat) =
        words.one_of(&[("wait until", Repeat::Until), ("when", Repeat::Once), ("whenever", Repeat::Always)])
    {
        let moment = moment(words)?;
        if repeat == Repeat::Until && words.peek().is_none() {
            return Ok(Step::On(repeat, moment, Vec::new()));
        }
        words.expect(":", "when S0 votes: isolate it")?;
        return Ok(Step::On(repeat, moment, actions(words)?));
    }
    if words.take("at") {
        let after = words.duration_within(TIME_MAX)?;
        let moment = Moment { subject: Target::All, event: Event::Any, after, times: 1 };
        words.expect(":", "at 1.5s: isolate the leader")?;
        return Ok(Step::On(Repeat::Once, moment, actions(words)?));
    }
    if words.take("wait for") || words.take("wait") {
        if !words.peek().is_some_and(|word| word.starts_with(|char: char| !char.is_alphabetic())) {
            let wanted = "`wait 100ms`, `wait for a leader`, `wait for a new leader` or `wait until S0 commits`";
            return Err(words.unexpected(wanted, ["leader", "new leader", "until"]));
        }
        return Ok(Step::Wait(words.duration()?));
    }
    actions(words).map(Step::Do)
}

fn moment(words: &mut Words<'_>) -> Result<Moment, String> {
    let subject = words.target()?;
    let event = if let Some(change) = words.one_of(&Change::PHRASES) {
        Event::Change(change)
    } else if let Some(phase) = words.one_of(&PHASES) {
        let rpc = rpc(words)?;
        let number = words.clause("number", |words| words.number(1, u64::MAX))?;
        let peer = (words.take("to") || words.take("from")).then(|| words.target()).transpose()?;
        Event::Message { phase, rpc, number, peer }
    } else {
        let known = PHASES.iter().map(|(phrase, _)| *phrase).chain(Change::PHRASES.map(|(phrase, _)| phrase));
        let wanted = format!("one of: {}", Vec::from_iter(known.clone()).join(", "));
        return Err(words.unexpected(&wanted, known));
    };
    let times = times(words)?;
    let after = words.clause("after", |words| words.duration_within(TIME_MAX))?.unwrap_or_default();
    Ok(Moment { subject, event, after, times })
}

fn times(words: &mut Words<'_>) -> Result<u64, String> {
    if !words.peek().is_some_and(|word| word.starts_with(|char: char| char.is_ascii_digit())) {
        return Ok(if words.take("twice") { 2 } else { 1 });
    }
    let times = words.number(1, u64::MAX)?;
    words.expect("times", "when S0 syncs 3 times: crash it").map(|()| times)
}

fn rpc(words: &mut Words<'_>) -> Result<Rpc, String> {
    let kinds = [
        ("request", Rpc::Any),
        ("entries", Rpc::Entries),
        ("heartbeat", Rpc::Heartbeat),
        ("another request", Rpc::Other),
    ];
    let wanted = "the name of an RPC, `a request`, `entries`, `a heartbeat` or `another request`";
    match words.one_of(&kinds) {
        Some(rpc) => Ok(rpc),
        None if words.peek().is_some_and(|word| [":", ",", "to", "from"].contains(&word)) => {
            Err(words.unexpected(wanted, []))
        }
        None => {
            // Quotation marks distinguish a method name from a keyword, as in `"Heartbeat"`.
            let word = words.next(wanted)?;
            let name = QUOTES.iter().find_map(|quote| word.strip_circumfix(*quote, *quote)).unwrap_or(word);
            Ok(Rpc::Named(name_in_program(name)?))
        }
    }
}

fn actions(words: &mut Words<'_>) -> Result<Vec<Action>, String> {
    let mut actions = vec![action(words)?];
    while words.take(",") {
        actions.push(action(words)?);
    }
    Ok(actions)
}

fn action(words: &mut Words<'_>) -> Result<Action, String> {
    let Some(verb) = ACTIONS.into_iter().find(|verb| words.take(verb)) else { return Err(unknown_action(words)) };
    // `stall Thread for 1s` is not a thread stall: it refers to a server named `Thread`.
    if verb == "stall"
        && !words.clone().take("thread for")
        && let Some(threads) = words.one_of(&[
            ("thread", Threads::Next),
            ("some threads", Threads::Drawn),
            ("some sections", Threads::AtDrawnSections),
        ])
    {
        return thread_stall(words, threads).map(Action::StallThreads);
    }
    Ok(match verb {
        "crash" => Action::Crash(words.target()?, words.clause("for", Words::duration)?),
        "restart" => Action::Restart(words.target()?),
        "pause" | "stall" => {
            let target = words.target()?;
            words.expect("for", &format!("{verb} S0 for 500ms"))?;
            (if verb == "pause" { Action::Pause } else { Action::Stall })(target, words.duration()?)
        }
        "isolate" => Action::Isolate(words.target()?, words.clause("for", Words::duration)?),
        "connect" => Action::Connect(words.target()?),
        "partition" => partition(words)?,
        "cut" => Action::Cut(link(words, verb)?),
        "hold" => Action::Hold(link(words, verb)?),
        "release" => Action::Release,
        "drop" => {
            words.take("it");
            Action::Drop
        }
        "delay" => {
            _ = (words.take("it"), words.take("by"));
            Action::Delay(words.duration()?)
        }
        "duplicate" => {
            words.take("it");
            Action::Duplicate(words.clause("after", Words::duration)?.unwrap_or_default())
        }
        "depose" => words.expect("the leader", "depose the leader").map(|()| Action::Depose)?,
        "give" => give(words)?,
        "read" => Action::Read(words.clause("at", Words::target)?),
        "write" => Action::Write(words.clause("at", Words::target)?),
        "ask" => {
            let leader = words.target()?;
            words.expect("for members", "ask the leader for members S0 S1 S3")?;
            Action::Members(leader, words.targets()?)
        }
        "network" => Action::Network(network(words)?),
        "drift" => Action::Drift(words.target()?, words.percent(-90, 90)?),
        "name" => Action::Name(words.target()?, words.name()?),
        "expect" => words.expect("a leader", "expect a leader").map(|()| Action::ExpectLeader)?,
        _ => Action::Heal,
    })
}

fn unknown_action(words: &mut Words<'_>) -> String {
    let known = ACTIONS.into_iter().chain(STEPS).chain(HEADERS).chain(Setting::WORDS.iter().map(|(word, _)| *word));
    let wanted = "a statement such as `wait`, `when`, `crash`, `isolate` or `give` (see tests/docs/scenarios.md)";
    let is_next = |word: &str| words.peek().is_some_and(|next| next.eq_ignore_ascii_case(word));
    if let Some((_, line)) = SYNONYMS.iter().find(|(word, _)| is_next(word)) {
        return format!("{}; did you mean `{line}`?", words.unexpected(wanted, []));
    }
    match known.clone().find(|word| is_next(word)) {
        Some(word) => format!("`{word}` is not an action; put it on a line of its own"),
        None => words.unexpected(wanted, known),
    }
}

fn thread_stall(words: &mut Words<'_>, mut threads: Threads) -> Result<ThreadStall, String> {
    const EXAMPLE: &str = "stall a thread of S0 until its term changes";
    words.expect("of", EXAMPLE)?;
    let server = words.target()?;
    if threads == Threads::Next && words.take("named") {
        let name = words.next("the name of a thread, as in `stall a thread of S0 named start`")?;
        threads = Threads::Named(name_in_program(name)?);
    }
    let until = words.clause("until", |words| {
        let known = StateField::WORDS.map(|(word, _)| word);
        let field = words.one_of(&StateField::WORDS);
        let field = field.ok_or_else(|| words.unexpected(&format!("one of: {}", known.join(", ")), known))?;
        words.expect("changes", EXAMPLE).map(|()| field)
    })?;
    let duration = words.clause("for", Words::duration)?.unwrap_or(ThreadStall::USUAL_DURATION);
    Ok(ThreadStall { threads, server, until, duration })
}

fn partition(words: &mut Words<'_>) -> Result<Action, String> {
    let mut sides = vec![words.targets()?];
    while words.take("|") {
        sides.push(words.targets()?);
    }
    Ok(if sides.len() == 1 { Action::Partition(sides.remove(0)) } else { Action::Split(sides) })
}

fn link(words: &mut Words<'_>, verb: &str) -> Result<Link, String> {
    let is_two_way = words.take("between");
    let (from, to) = if is_two_way {
        (Some(words.target()?), Some(words.target()?))
    } else {
        (words.clause("from", Words::target)?, words.clause("to", Words::target)?)
    };
    if from.is_none() && to.is_none() {
        let wanted = format!("`{verb} between S0 and S1`, or one direction, as in `{verb} from S0 to S1`");
        return Err(words.unexpected(&wanted, ["between", "from", "to"]));
    }
    let duration = words.clause("for", Words::duration)?;
    Ok(Link { from: from.unwrap_or(Target::All), to: to.unwrap_or(Target::All), is_two_way, duration })
}

fn give(words: &mut Words<'_>) -> Result<Action, String> {
    let to = words.target()?;
    let has_count = words.peek().is_some_and(|word| word.starts_with(|char: char| !char.is_alphabetic()));
    let count = if has_count { words.number(1, COMMANDS_MAX)? } else { 1 };
    if !words.take("command") {
        words.expect("commands", "give the leader 3 commands")?;
    }
    let bytes = words.clause("of", |words| words.number(8, COMMAND_BYTES_MAX / count))?;
    if bytes.is_some() {
        words.expect("bytes", "give the leader a command of 5000 bytes")?;
    }
    Ok(Action::Give { to, count, bytes })
}

fn network(words: &mut Words<'_>) -> Result<Network, String> {
    const FAULTS: [&str; 6] = ["delay", "loss", "duplicate", "late", "sync", "threads"];
    let share = |words: &mut Words<'_>| words.percent(0, 100).map(|percent| percent.unsigned_abs().into());
    let whole_ms = |words: &mut Words<'_>, most_ms| {
        let time = words.duration_within(Duration::from_millis(most_ms))?;
        let is_whole = time.subsec_micros().is_multiple_of(1000);
        if is_whole { Ok(time) } else { Err("this duration must be a whole number of milliseconds".to_owned()) }
    };
    let mut network = Network::default();
    while words.peek().is_some_and(|word| word != ",") {
        match FAULTS.into_iter().find(|fault| words.take(fault)) {
            Some("delay") => network.delay = words.duration_within(Duration::from_secs(10))?,
            Some("loss") => network.loss = share(words)?,
            Some("duplicate") => network.duplicate = share(words)?,
            Some("late") => {
                network.late.0 = share(words)?;
                words.expect("by", "network late 10% by 500ms")?;
                network.late.1 = whole_ms(words, 10_000)?;
            }
            Some("sync") => network.sync = whole_ms(words, 100)?,
            Some(_) => network.threads = words.duration_within(Duration::from_millis(100))?,
            None => return Err(words.unexpected(&format!("one of: {}", FAULTS.join(", ")), FAULTS)),
        }
    }
    Ok(network)
}

/// Checks the name of an RPC or a thread. With a letter that could not be decoded, it would never match.
fn name_in_program(name: &str) -> Result<String, String> {
    let name = printable(name, 200);
    if name.contains(UNDECODED) { Err(format!("`{name}` contains an unreadable character")) } else { Ok(name) }
}
