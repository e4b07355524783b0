//! Builds the story of a run by combining the results of the modules `walk`, `stall`, `time`, `explain` and `overview`.

use grading::check::{Class, Code, Finding, Kind, RuleId};
use labsim::record::Record;

use crate::events::descriptions::seconds;
use crate::events::sentences::entry;
use crate::events::{Event, What};
use crate::events::{GroupRecord, Trace, add_fields, server_id, topology};
use crate::facts::Run;
use crate::findings::headline;
use crate::overview::{fault_summary, highlights, needed_faults, server_table};
use crate::stall::Stall;
use crate::time::Measurement;
use crate::walk::{Walk, is_about_raft};
use crate::{Origin, Story, TimeAccount, explain};

#[derive(Default)]
struct Assembled {
    story: Story,
    origin: Option<Origin>,
    account: Option<TimeAccount>,
    /// The events that send the requests which the story describes as repeated.
    repetitions: Vec<u64>,
}

impl Story {
    /// Builds the story of a recorded run: the events that led to `finding`, a failure or a warning, within the server
    /// group that it is about. Without a finding, the story lists the highlights of all groups, such as elections and
    /// crashes. `servers` is the number of servers that the test starts with.
    pub fn of_finding(record: &Record, servers: usize, finding: Option<&Finding>) -> Self {
        match finding {
            Some(finding) => Self::with_origin(record, servers, finding).0,
            None => {
                let steps = highlights::of_run(record, servers);
                Self { headline: "All checks passed".to_owned(), steps, ..Self::default() }
            }
        }
    }

    /// Builds the story of `finding` and finds its origin, as [`of_finding`](Self::of_finding) and [`Origin::of`] do.
    #[doc(hidden)]
    pub fn with_origin(record: &Record, servers: usize, finding: &Finding) -> (Self, Option<Origin>) {
        let Assembled { story, origin, .. } = Self::assemble(record, servers, finding);
        (story, origin)
    }

    /// Like [`with_origin`](Self::with_origin), but also says where the time went, and adds the field `is_repetition` to
    /// requests that a stall repeats.
    #[doc(hidden)]
    pub fn for_report(
        record: &mut Record,
        servers: usize,
        finding: &Finding,
    ) -> (Self, Option<Origin>, Option<TimeAccount>) {
        let Assembled { story, origin, account, repetitions } = Self::assemble(record, servers, finding);
        add_fields(record, repetitions.into_iter().map(|send| (send, ("is_repetition", true.into()))).collect());
        (story, origin, account)
    }

    fn assemble(record: &Record, servers: usize, finding: &Finding) -> Assembled {
        let group = GroupRecord::of_finding(record, servers, finding);
        let mut local = finding.clone();
        if local.group.take() != group.layout.name {
            local.node = None; // The finding's server is not in this group.
        }
        let [whole_trace, group_trace] = [record, &group.record].map(Trace::new);
        let whole = Run::new(&whole_trace, topology(record, servers), finding);
        let Some((whole, of_group)) = whole.zip(Run::new(&group_trace, group.topology(), &local)) else {
            return Assembled {
                story: Self { headline: headline(finding), ..Self::default() },
                ..Assembled::default()
            };
        };

        // Raft's rules are traced within one group. A client call may span several groups, so it needs the whole run.
        let is_narrated = whole.cited().any(|event| event.narration().is_some());
        let is_in_group = of_group.group.is_raft && is_about_raft(finding) && !is_narrated;
        let mut walk = Walk::new(if is_in_group { &of_group } else { &whole });
        let isolated = group.nodes(&of_group.cluster.isolated()).into_iter().filter(|_| group.layout.is_raft);
        let isolated = Vec::from_iter(isolated.map(server_id));
        let explained = explain::story(&of_group).filter(|_| !is_narrated);
        let has_lock_cycle = explained.as_ref().is_some_and(|story| !story.lock_orders.is_empty());
        let mut stall =
            Stall::of(&whole, isolated.iter().copied()).filter(|_| !has_lock_cycle && !cites_timer_reset(finding));
        let measurement = match &mut stall {
            Some(stall) => stall.measure(&group.layout),
            None => Measurement::of_run(&whole, &group.layout, &isolated),
        };
        let act = explain::Act::of(&whole);
        let origin = (explain::origin(&whole).or_else(|| walk.find_origin()))
            .or_else(|| stall.as_ref()?.origin(act.is_some()))
            .or_else(|| measurement.as_ref()?.mark.clone())
            .or_else(|| Some(act.as_ref()?.mark.clone()));
        let is_traced = walk.has_path();
        let mut story = match explained {
            Some(explained) if is_in_group => walk.added_to(explained).in_group(&group),
            Some(explained) => walk.added_to(explained.in_group(&group)),
            None if is_in_group => walk.into_story().in_group(&group),
            None => walk.into_story(),
        };

        stall.iter().for_each(|stall| stall.add_to(&mut story));
        let has_clues = stall.as_ref().is_some_and(Stall::has_clues);
        if measurement.is_some() && !has_clues {
            // Earlier faults and single messages would distract from the account.
            story.steps = vec![whole.finding_step()];
        } else {
            needed_faults::add(&mut story.steps, &whole, is_traced, has_clues);
        }
        if let Some(act) = act.filter(|act| origin.as_ref() == Some(&act.mark)) {
            act.add_to(&mut story.steps);
        }
        story.beside.extend(no_op(&of_group));
        story.beside.extend(explain::mistyped_calls::describe_unknown_method(&whole));
        story.add_finding(finding, &local);
        if !is_narrated || finding.group.is_some() && finding.code != Code::Registered {
            story.add_state(&of_group, &group);
        }
        let account = measurement.map(|measurement| measurement.account);
        story.rule = account.as_ref().and_then(|account| RuleId::from(account.rule?).statement()).or(story.rule);
        let repetitions = stall.iter().flat_map(Stall::repeated_requests).map(|send| send.number).collect();
        Assembled { story, origin, account, repetitions }
    }

    /// Adapts a story about one server group to a run with several groups. It prefixes each line with the group's name,
    /// and converts the group's server numbers to the run's node numbers.
    fn in_group(mut self, group: &GroupRecord<'_>) -> Self {
        self.steps.iter_mut().for_each(|step| step.text = group.named(&step.text));
        self.beside.iter_mut().for_each(|line| *line = group.named(line));
        self.facts.iter_mut().for_each(|fact| fact.server += u64::from(group.layout.first));
        self
    }

    /// Adds the headline, the rule and the hint from `finding`. `local` is the same finding without its group name.
    fn add_finding(&mut self, finding: &Finding, local: &Finding) {
        if self.headline.is_empty() {
            self.headline = headline(local);
        }
        if let Some(name) = finding.group.as_ref().filter(|_| finding.code != Code::Registered) {
            self.headline = format!("Group {name}: {}", self.headline);
        }
        self.rule = finding.rule_id().and_then(|rule| rule.statement());
        self.hint = self.hint.take().or_else(|| finding.guess.clone());
    }

    /// Adds the table of the group's servers. If the failure is a lack of progress, also adds the latest faults.
    fn add_state(&mut self, run: &Run<'_>, group: &GroupRecord<'_>) {
        let is_late = run.finding.waited_since.is_some() || matches!(run.finding.kind, Kind::Liveness | Kind::Stuck);
        self.servers = server_table::table(run, is_late);
        // A single fault is not listed, because the story's steps already show it.
        let faults = is_late.then(|| fault_summary::last_faults(run.trace, run.before, group));
        self.faults = faults.filter(|faults| faults.len() > 1).unwrap_or_default();
    }
}

/// Returns true if an election is overdue because the server has reset its timer. Its threads are then idle, and not stalled.
fn cites_timer_reset(finding: &Finding) -> bool {
    let is_overdue = matches!(finding.code, Code::NoElection | Code::NoNewElection);
    is_overdue && finding.moments.iter().any(|moment| Some(*moment) > finding.since && *moment < finding.at)
}

/// Returns a note about the run's first no-op if it has a command, or if the failure suggests that it was not applied.
fn no_op(run: &Run<'_>) -> Option<String> {
    let (event, no_op) = run.first_no_op().filter(|_| run.finding.class() != Class::Warning)?;
    let is_about_indexes = matches!(run.finding.code, Code::ApplyOutOfOrder | Code::AppliedWithOtherTerm);
    let is_applied = |event: &Event<'_>| matches!(event.what, What::Apply { command: "", .. });
    let requirement = match run.has_empty_command(no_op) {
        Some(false) => "A no-op must have an empty command",
        None if is_about_indexes => "A no-op must have an empty command, and the service must receive it",
        Some(true) if is_about_indexes && !run.before.iter().any(|event| is_applied(&event)) => {
            "The service must receive a no-op like any other entry, at its index in the log"
        }
        _ => return None,
    };
    Some(format!(
        "{} holds {} at {}s as that term's leader, but no client submitted that entry. {requirement} (raft/docs/2b.md)",
        run.trace.actor(event),
        entry(no_op),
        seconds(event.at)
    ))
}
