//! Builds the story of a run: it models the record, runs each analysis, and passes their results to `choice.rs`.

use grading::check::{Class, Code, Finding, Kind};
use labsim::record::Record;

use crate::choice::{Candidates, Chosen, choose};
use crate::events::descriptions::seconds;
use crate::events::sentences::entry;
use crate::events::{GroupRecord, Trace, What, add_faults, add_fields, server_id, topology};
use crate::facts::{Awaited, Model, Run};
use crate::findings::headline;
use crate::overview::{fault_summary, highlights, server_table};
use crate::stall::Stall;
use crate::time::Measurement;
use crate::walk::{Walk, is_about_raft};
use crate::{Mark, Story, TimeAccount, derived_fields, explain};

impl Story {
    /// Builds the story of a recorded run: the events that led to `finding`, a failure or a warning, within the server
    /// group that it is about. Without a finding, the story lists the highlights of all groups, such as elections and
    /// crashes. `servers` is the number of servers that the test starts with.
    pub fn of_finding(record: &Record, servers: usize, finding: Option<&Finding>) -> Self {
        match finding {
            Some(finding) => Self::with_mark(record, servers, finding).0,
            None => highlights::of_run(record, servers),
        }
    }

    /// Builds the story of `finding` and chooses its mark, which is `None` if there is nothing to say about a location.
    pub fn with_mark(record: &Record, servers: usize, finding: &Finding) -> (Self, Option<Mark>) {
        let trace = Trace::new(record);
        let model = Model::new(&trace, topology(record, servers));
        let Chosen { story, mark, .. } = Self::assemble(record, &model, finding);
        (story, mark)
    }

    /// Like [`with_mark`](Self::with_mark), but also says where the time went. It [completes](crate::events::complete)
    /// the record, and adds the field `is_repetition` to requests that a stall repeats.
    pub fn for_report(
        record: &mut Record,
        servers: usize,
        finding: &Finding,
    ) -> (Self, Option<Mark>, Option<TimeAccount>) {
        add_faults(record, servers);
        let trace = Trace::new(record);
        let model = Model::new(&trace, topology(record, servers));
        let Chosen { story, mark, account, repetitions } = Self::assemble(record, &model, finding);
        let mut fields = derived_fields::of(&model);
        fields.extend(repetitions.into_iter().map(|send| (send, ("is_repetition", true.into()))));
        add_fields(record, fields);
        (story, mark, account)
    }

    fn assemble(record: &Record, model: &Model<'_>, finding: &Finding) -> Chosen {
        let group = GroupRecord::of_finding(record, &model.topology, finding);
        let mut local = finding.clone();
        if local.group.take() != group.layout.name {
            local.node = None; // The finding's server is not in this group.
        }
        // A named group has a record of its own, in which its servers are the first nodes.
        let group_trace = group.own_trace();
        let group_model = group_trace.as_ref().map(|trace| Model::new(trace, group.topology()));
        let runs = Run::new(model, finding).zip(Run::new(group_model.as_ref().unwrap_or(model), &local));
        let Some((whole, of_group)) = runs else {
            return Chosen { story: Self { headline: headline(finding), ..Self::default() }, ..Chosen::default() };
        };
        let isolated = group.nodes(&of_group.cluster.isolated()).into_iter().filter(|_| group.layout.is_raft);
        let awaited = Awaited::of(&whole, isolated.map(server_id));

        // Raft's rules are traced within one group. A client call may span several groups, so it needs the whole run.
        let is_narrated = whole.cited().any(|event| event.narration().is_some());
        let is_walk_in_group = of_group.group.is_raft && is_about_raft(finding) && !is_narrated;
        let mut walk = Walk::new(if is_walk_in_group { &of_group } else { &whole });
        let mark = explain::mark(&whole).or_else(|| walk.find_mark());
        let explained = explain::story(&of_group).filter(|_| !is_narrated);
        let has_lock_cycle = explained.as_ref().is_some_and(|story| !story.lock_orders.is_empty());
        let stall = Stall::of(&whole, &awaited).filter(|_| !has_lock_cycle);
        let since = stall.as_ref().map(|stall| stall.since);
        let candidates = Candidates {
            explained,
            mark,
            walk,
            is_walk_in_group,
            clues: stall.iter().flat_map(Stall::clues).collect(),
            measurement: Measurement::of(&whole, &group.layout, since, &awaited),
            act: explain::Act::of(&whole),
        };

        let mut chosen = choose(&whole, &group, candidates);
        let story = &mut chosen.story;
        story.since_us = since.map_or(story.since_us, |since| since.as_micros().try_into().ok());
        story.beside.extend(no_op(&of_group));
        story.beside.extend(explain::mistyped_calls::describe_unknown_method(&whole));
        story.add_finding(finding, &local);
        if !is_narrated || finding.group.is_some() && finding.code != Code::Registered {
            story.add_state(&of_group, &group);
        }
        chosen
    }

    /// Adapts a story about one server group to a run with several groups. It prefixes each line with the group's name,
    /// and converts the group's server numbers to the run's node numbers.
    pub(crate) fn in_group(mut self, group: &GroupRecord<'_>) -> Self {
        self.steps.iter_mut().for_each(|step| step.text = group.named(&step.text));
        self.beside.iter_mut().for_each(|line| *line = group.named(line));
        self.facts.iter_mut().for_each(|fact| fact.server += u64::from(group.layout.first));
        self
    }

    /// Adds the headline and the hint from `finding`. `local` is the same finding without its group name.
    fn add_finding(&mut self, finding: &Finding, local: &Finding) {
        if self.headline.is_empty() {
            self.headline = headline(local);
        }
        if let Some(name) = finding.group.as_ref().filter(|_| finding.code != Code::Registered) {
            self.headline = format!("Group {name}: {}", self.headline);
        }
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

/// Returns a note about the run's first no-op if it has a command, or if the failure suggests that it was not applied.
fn no_op(run: &Run<'_>) -> Option<String> {
    let (event, no_op) = run.first_no_op().filter(|_| run.finding.class() != Class::Warning)?;
    let is_about_indexes = matches!(run.finding.code, Code::ApplyOutOfOrder | Code::AppliedWithOtherTerm);
    let requirement = match run.has_empty_command(no_op) {
        Some(false) => "A no-op must have an empty command",
        None if is_about_indexes => "A no-op must have an empty command, and the service must receive it",
        Some(true) if is_about_indexes && !run.before.iter().any(is!(What::Apply { command: "", .. })) => {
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
