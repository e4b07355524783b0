//! Checks each configuration that becomes current against the OneConfiguration and CompleteChange rules.
//!
//! The watcher learns which configuration is current from puts to the configuration store and from the results of
//! `query`.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use shard_config::{ConfigNumber, ShardConfig};
use testbed::check::{Code, Finding};

use super::shard_history::{ShardHistory, found};
use super::{Watcher, narrate, remark};
use crate::student::StepKind;

#[derive(Default)]
pub(super) struct Configurations {
    /// The distinct configurations that the test has passed to controllers, keyed by number, with the time of each
    /// call.
    pub(super) proposed: BTreeMap<ConfigNumber, Vec<(ShardConfig, Duration)>>,
    /// The times of events related to claims: a controller stores a configuration under a key other than `current`, a
    /// put overwrites it or returns `Maybe`, or a controller acts on that result.
    pub(super) claims: Vec<(ConfigNumber, Duration)>,
    /// The configuration number of the claim that each key holds.
    claimed: BTreeMap<String, ConfigNumber>,
    /// The numbers of the configurations that controllers have tried to put under `current`.
    pub(super) sent: BTreeSet<ConfigNumber>,
    /// Every configuration that has been current, and the time at which the watcher first saw it become current.
    pub(super) published: BTreeMap<ConfigNumber, (ShardConfig, Duration)>,
}

impl Configurations {
    /// Records a successful put under a key other than `current`. `claim` is the number of the configuration in
    /// `value`, if it contains one.
    pub(super) fn stored(&mut self, caller: &str, key: &str, value: &str, claim: Option<ConfigNumber>) {
        let before = match claim {
            Some(number) => self.claimed.insert(key.to_owned(), number),
            None => self.claimed.remove(key),
        };
        // Replacing the claim for an earlier number is normal. Any other overwrite is worth reporting.
        let erased = before.filter(|before| claim.is_none_or(|number| number <= *before));
        if claim.is_none() && erased.is_none() {
            return;
        }
        let at = remark(|| {
            let put = match claim {
                Some(number) => format!("{caller} stores its claim to configuration {number}"),
                None => format!("{caller} puts {} under the key {key:?}", linear::quoted(value)),
            };
            match erased {
                Some(number) => format!("{put}, overwriting a claim to configuration {number}"),
                None => put,
            }
        });
        self.claims.extend(claim.into_iter().chain(erased).map(|number| (number, at)));
    }

    /// Returns the times at which the configurations with this number were proposed and claimed.
    pub(super) fn moments_of(&self, number: ConfigNumber) -> impl Iterator<Item = Duration> {
        let proposals = self.proposed.get(&number).into_iter().flatten().map(|(_, at)| *at);
        proposals.chain(self.claims.iter().filter(move |(claimed, _)| *claimed == number).map(|(_, at)| *at))
    }

    /// Checks that the Installs with this number all belong to one configuration. `called_at` is the start time of the
    /// controller call that sent the latest phase.
    pub(super) fn check_installs(
        &self,
        number: ConfigNumber,
        shards: &[ShardHistory],
        called_at: Option<Duration>,
    ) -> Option<Finding> {
        let rivals = self.proposed.get(&number).filter(|rivals| rivals.len() > 1)?;
        let answers = shards.iter().flat_map(ShardHistory::first_answers);
        let installs = answers.filter(|done| (done.step.kind, done.step.number) == (StepKind::Install, number));
        let mut installs = Vec::from_iter(installs);
        installs.sort_by_key(|install| install.at);
        let published = self.published.get(&number);
        let has_all =
            |config: &ShardConfig| installs.iter().all(|install| config.owners[install.step.shard] == install.group);
        if published.map_or_else(|| rivals.iter().any(|(config, _)| has_all(config)), |(config, _)| has_all(config)) {
            return None;
        }
        let last = installs.last()?;
        let text = format!(
            "g{} answered Ok to {}, but a different configuration already had the number {number}",
            last.group, last.step
        );
        let first = published.map_or(installs[0].at, |(_, at)| *at);
        let moments = self.moments_of(number).chain(called_at).chain([first, last.at]);
        let finding = Finding::quoting(Code::TwoConfigurations, text).evidence(moments);
        Some(finding.origin(None, "the bug may be in how a controller claims the number of a configuration"))
    }
}

impl Watcher {
    /// Returns the highest configuration number that is known to have been current.
    pub(crate) fn current_number(&self) -> ConfigNumber {
        self.configurations.published.last_key_value().map_or(0, |(number, _)| *number)
    }

    /// Records that the test gives `config` to a controller at the time `at`.
    pub(crate) fn propose(&mut self, config: &ShardConfig, at: Duration) {
        let rivals = self.configurations.proposed.entry(config.number).or_default();
        if rivals.iter().all(|(known, _)| known != config) {
            rivals.push((config.clone(), at));
        }
    }

    /// Returns the times of the proposals, the claims and the last move phase for this configuration number.
    pub(crate) fn moments_of_change(&self, number: ConfigNumber) -> Vec<Duration> {
        let last_step = self.shards.iter().flat_map(|history| history.moments_of(number)).max();
        self.configurations.moments_of(number).chain(last_step).collect()
    }

    /// Checks a configuration that is, or just was, current. `floor` is the highest configuration number that was
    /// current earlier, and `text` describes the event that revealed the configuration.
    pub(crate) fn is_current(&mut self, config: &ShardConfig, floor: ConfigNumber, text: &str) {
        let (number, Configurations { proposed, sent, published, .. }) = (config.number, &self.configurations);
        let is_proposed = proposed.get(&number).is_some_and(|rivals| rivals.iter().any(|(known, _)| known == config));
        let finding = match published.get(&number) {
            _ if !is_proposed => {
                let moments =
                    proposed.keys().last().into_iter().flat_map(|latest| self.configurations.moments_of(*latest));
                found(
                    Code::WrongConfiguration,
                    format!("{text}, but the test never requested it: {}", config.encode()),
                    moments,
                )
            }
            Some((first, at)) if first != config => {
                let text = format!("{text}, but a different configuration already had the number {number}");
                found(Code::TwoConfigurations, text, self.configurations.moments_of(number).chain([*at]))
            }
            first if number < floor => {
                let moments = first.into_iter().chain(published.get(&floor)).map(|(_, at)| *at);
                let moments = self.configurations.moments_of(number).take(1).chain(moments);
                found(
                    Code::ConfigurationGoesBack,
                    format!("{text}, although configuration {floor} was already published"),
                    moments,
                )
            }
            Some(_) => return,
            None if !sent.contains(&number) => {
                let text = format!("{text}, but no controller stored it under `CURRENT` using `ShardConfig::encode`");
                found(Code::GivenMessageMissing, text, self.configurations.moments_of(number))
            }
            None if number > 1 && !sent.contains(&(number - 1)) => {
                let text = format!("{text}, but configuration {} was skipped", number - 1);
                found(Code::WrongConfiguration, text, self.configurations.moments_of(number))
            }
            None => {
                let at = narrated_configuration(config, text);
                self.configurations.published.insert(number, (config.clone(), at));
                let finding = self.check_arrivals(config, at);
                return self.add(finding);
            }
        };
        self.findings.push(finding);
    }

    /// Checks that each shard is at its owner, and is not frozen there. A later change may have begun already.
    fn check_arrivals(&self, config: &ShardConfig, at: Duration) -> Option<Finding> {
        let number = config.number;
        let is_rivalled = self.configurations.proposed[&number].len() > 1;
        self.shards.iter().zip(config.owners).enumerate().find_map(|(shard, (history, owner))| {
            let is_frozen = history.frozen_at(owner).is_some_and(|frozen| frozen.step.number == number);
            let (is_foreign_step, flaw) = match history.holder {
                _ if history.installed > number => return None,
                holder if holder != owner => (history.installed == number, format!("the shard is at g{holder}")),
                _ if is_frozen => (true, "the shard is frozen there".to_owned()),
                _ => return None,
            };
            let code = if is_foreign_step && is_rivalled { Code::TwoConfigurations } else { Code::PublishedEarly };
            let text = format!("configuration {number} is current and assigns shard {shard} to g{owner}, but {flaw}");
            let moments = self.configurations.moments_of(number).chain(history.moments_of(number).take(2));
            Some(Finding::quoting(code, text).evidence(moments.chain([at])))
        })
    }
}

fn narrated_configuration(config: &ShardConfig, text: &str) -> Duration {
    let fields = || {
        vec![
            ("configuration", config.number.into()),
            ("owners", Vec::from(config.owners.map(u64::from)).into()),
            ("group_ids", Vec::from_iter(config.groups.keys().map(|group| u64::from(*group))).into()),
            ("is_highlight", true.into()),
        ]
    };
    narrate("configuration", || text.to_owned(), fields)
}
