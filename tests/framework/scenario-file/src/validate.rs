//! Checks that a script is consistent: every name is defined, every server exists, and every action is possible.

use std::collections::BTreeSet;

use crate::words::UNDECODED;
use crate::words::{nearest, quoted};
use crate::{Action, Change, Event, Moment, Part, Phase, Repeat, Script, Setting, Step, Target};

/// The maximum number of snapshot chunks that the commands of one action may fill. Each chunk takes a round trip.
const PIECES_MAX: u64 = 200;

impl Script {
    pub(crate) fn check_setting(&self, setting: Setting) -> Result<(), String> {
        if let Some(test) = &self.test {
            return Err(format!("the test `{test}` has its own settings; remove either this line or the `test` line"));
        }
        match setting {
            Setting::Members if self.get(setting) > Some(self.servers() as u64) => {
                Err(format!("there are only {} servers; use `servers N` to change the cluster size", self.servers()))
            }
            Setting::SnapshotEvery | Setting::StaggeredSnapshots if self.has_service() => {
                Err("the key-value service takes its own snapshots; use `max-raft-state 1000` instead".to_owned())
            }
            Setting::StaggeredSnapshots if self.get(Setting::SnapshotEvery).is_none() => {
                Err("this setting requires the test service to take snapshots; add `snapshot-every 5`".to_owned())
            }
            _ => self.check_part(setting.part()),
        }
    }

    fn check_part(&self, needed: Part) -> Result<(), String> {
        match self.named_part.filter(|named| !named.includes(needed)) {
            Some(named) => Err(format!(
                "this line needs part {}; change or remove the line `part {}`",
                needed.name(),
                named.name()
            )),
            None => Ok(()),
        }
    }

    /// Checks one step. `names` holds the server names defined by earlier steps, and this step's names are added to it.
    pub(crate) fn check_step(&self, step: &Step, names: &mut BTreeSet<String>) -> Result<(), String> {
        let (mut moment, mut waits) = (None, true);
        match step {
            Step::WaitForLeader { name, .. } => name.iter().try_for_each(|name| define(name, names))?,
            Step::On(repeat, own, _) => (moment, waits) = (Some(own), *repeat == Repeat::Until),
            Step::Wait(_) | Step::Do(_) => {}
        }
        if self.test.is_some() && waits {
            return Err(
                "a statement added to a test must begin with `at`, `when` or `whenever`, as in `at 1.5s: isolate the \
                 leader`"
                    .to_owned(),
            );
        }
        moment.map_or(Ok(()), |moment| self.check_moment(moment, names))?;
        step.actions().iter().try_for_each(|action| self.check_action(action, moment, names))
    }

    fn check_moment(&self, moment: &Moment, names: &BTreeSet<String>) -> Result<(), String> {
        if matches!(moment.event, Event::Change(change) if change.needs_own_service()) && self.has_service() {
            return Err(
                "the tests cannot observe this event inside the key-value service; use `commits`, `writes` or \
                 `receives InstallSnapshot`"
                    .to_owned(),
            );
        }
        for target in moment.targets() {
            match target {
                Target::It | Target::Peer => return Err(format!("`{target}` can be used only after the colon")),
                Target::Client(_) if matches!(moment.event, Event::Change(_)) => {
                    return Err("a client can only send requests and receive replies; name a server instead".to_owned());
                }
                _ => self.check_server(target, names)?,
            }
        }
        Ok(())
    }

    fn check_server(&self, target: &Target, names: &BTreeSet<String>) -> Result<(), String> {
        let servers = self.servers();
        match target {
            Target::Server(number) if self.test.is_none() && *number >= servers => Err(format!(
                "there is no S{number}: the servers are S0 to S{}; use `servers N` to change the cluster size",
                servers - 1
            )),
            Target::Named(name) if !names.contains(name) => {
                let known = names.iter().map(String::as_str).chain(["leader", "follower"]);
                let name = quoted(name);
                let hint = nearest(known, |_| name.clone()).map(|known| format!("did you mean `{known}`?"));
                let hint = hint.unwrap_or(format!(
                    "define it first with `wait for a leader as {name}` or `name a follower {name}`"
                ));
                Err(format!("the name `{name}` is not defined on an earlier line; {hint}"))
            }
            _ => Ok(()),
        }
    }

    fn check_action(
        &self,
        action: &Action,
        moment: Option<&Moment>,
        names: &mut BTreeSet<String>,
    ) -> Result<(), String> {
        let phase = moment.and_then(|moment| match moment.event {
            Event::Message { phase, .. } => Some(phase),
            Event::Change(Change::Votes | Change::Acknowledges) => Some(Phase::Replies),
            Event::Change(_) | Event::Any => None,
        });
        for target in &action.targets() {
            match target {
                Target::It if moment.is_none_or(|moment| moment.event == Event::Any) => {
                    return Err(
                        "`it` refers to the server that triggered the statement, as in `when S0 votes: crash it`; \
                         name a server here instead"
                            .to_owned(),
                    );
                }
                Target::Peer if phase.is_none() => {
                    return Err(
                        "`its peer` refers to the other end of a message, as in `when S0 votes: isolate its peer`; \
                         name a server here instead"
                            .to_owned(),
                    );
                }
                Target::Client(_) => {
                    return Err("this action applies to servers, not clients; name a server instead".to_owned());
                }
                _ => self.check_server(target, names)?,
            }
        }
        match action {
            Action::Drop | Action::Delay(_) if !matches!(phase, Some(Phase::Sends | Phase::Replies)) => {
                Err("this action needs an outgoing message, as in `when S0 sends entries to S1: drop` or `when S1 \
                     replies to entries: drop`"
                    .to_owned())
            }
            Action::Duplicate(_) if phase != Some(Phase::Sends) => {
                Err("only an outgoing request can be duplicated, as in `when S0 sends entries: duplicate`".to_owned())
            }
            Action::Give { .. } if self.has_service() => {
                Err("the key-value service gets its commands from clients; use `write` or `read`".to_owned())
            }
            Action::Give { count, bytes: Some(bytes), .. }
                if self.get(Setting::PieceBytes).is_some_and(|piece| count * bytes / piece > PIECES_MAX) =>
            {
                Err(format!(
                    "a snapshot of these commands would need more than {PIECES_MAX} chunks and would not arrive in \
                     time; increase `piece-bytes`"
                ))
            }
            Action::Stall(..) if self.has_service() => {
                Err("the key-value service cannot be stalled as a whole; use `pause` or `stall some threads of S0`"
                    .to_owned())
            }
            Action::Name(Target::All, _) => {
                Err("a name must refer to a single server, as in `name a follower B`".to_owned())
            }
            Action::Heal | Action::Network(_) if self.test.is_some() => {
                Err("`network` and `heal` cannot be added to a test, because the test manages its own network; use \
                     `for` to give each fault a duration"
                    .to_owned())
            }
            Action::ExpectLeader if self.test.is_some() => {
                Err("the test performs its own checks; remove either this action or the `test` line".to_owned())
            }
            Action::Name(_, name) => {
                define(name, names)?;
                Ok(())
            }
            _ => self.check_part(action.part()),
        }
    }
}

/// Adds a server name to `names`. A name may be defined again, unless two different names may have been decoded as one.
fn define(name: &str, names: &mut BTreeSet<String>) -> Result<(), String> {
    if !names.insert(name.to_owned()) && name.contains(UNDECODED) {
        return Err(format!("`{name}` cannot be told apart from an earlier name"));
    }
    Ok(())
}
