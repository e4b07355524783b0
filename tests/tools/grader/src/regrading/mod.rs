//! Compares the submissions with the grades in the output folder, and stops `lab grade` before it writes anything if a
//! new grade might be wrong or unfair.
//!
//! Every shard checks the whole class against every journal in the folder, because a student moves to another shard
//! when the class grows.

mod history;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::path::Path;

use clap::Args;

use self::history::{History, Record};
use crate::journal::Limits;
use crate::submission::{Reader, Submission};

/// The next step for an upload whose author may know the seeds.
const NEW_SEEDS: &str = "to grade on new seeds, choose a new --out and do not reuse the secret; if the reports have not \
     been returned, pass --same-seeds";

/// The flags that confirm a doubtful regrading.
#[derive(Args, Debug, Default)]
#[command(next_help_heading = "Regrading")]
pub(crate) struct RegradeOptions {
    /// Grade late submissions and resubmissions on this folder's secret seeds, although the earlier reports reveal them
    #[arg(long)]
    pub(crate) same_seeds: bool,
    /// Grade what the command specifies, even if a repair, an upload or a limit appears to be out of date
    #[arg(long)]
    pub(crate) as_given: bool,
}

/// A reason not to grade a submission without confirmation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Doubt {
    OldRepair,
    OmittedRepair,
    OlderDownload,
    OlderUpload,
    LowerLimits,
    Resubmission,
    LateSubmission,
}

/// The parts of a `lab grade` command that determine what is regraded.
pub(crate) struct Regrading<'a> {
    pub(crate) reader: &'a Reader,
    pub(crate) limits: Limits,
    pub(crate) has_secret_seeds: bool,
    pub(crate) options: &'a RegradeOptions,
}

impl Regrading<'_> {
    /// Fails if grading the `submissions` into `out` raises a doubt that the options do not settle.
    pub(crate) fn check(&self, submissions: &[Submission], out: &Path) -> Result<(), String> {
        let history = History::read(out)?;
        let mut keys = BTreeMap::<Doubt, Vec<&str>>::new();
        for submission in submissions {
            for doubt in self.doubts(submission, &history) {
                keys.entry(doubt).or_default().push(&submission.identity.key);
            }
        }
        keys.retain(|doubt, _| if doubt.is_about_seeds() { !self.options.same_seeds } else { !self.options.as_given });
        if keys.is_empty() {
            return Ok(());
        }
        let paragraphs = keys.iter().map(|(doubt, keys)| {
            let (problem, advice) = doubt.words();
            format!("{problem}: {}\n  {advice}\n", keys.join(", "))
        });
        Err(String::from_iter(paragraphs) + "nothing was graded")
    }

    fn doubts(&self, submission: &Submission, history: &History) -> Vec<Doubt> {
        let records = &history.of(&submission.identity);
        let is_newer = |other: &Submission| submission.seems_older_than(other) && self.differ(submission, other);
        let about_choice = match submission.repaired() {
            Some(upload) => self.is_old_repair(submission, upload, records).then_some(Doubt::OldRepair),
            None => submission.replaced.iter().any(is_newer).then_some(Doubt::OlderDownload),
        };
        let is_late = records.is_empty() && !history.expects(&submission.identity);
        let about_change =
            if is_late { Some(Doubt::LateSubmission) } else { self.doubt_about_change(submission, records) };
        // Any report reveals the seeds to the whole class, so it does not matter whose it is.
        let are_seeds_known = self.has_secret_seeds && history.has_revealed_seeds;
        let applies = |doubt: &Doubt| are_seeds_known || !doubt.is_about_seeds();
        about_choice.into_iter().chain(about_change).filter(applies).collect()
    }

    /// Returns true if `repair` may have been made from an earlier submission than `upload`, which it replaces.
    fn is_old_repair(&self, repair: &Submission, upload: &Submission, records: &[&Record]) -> bool {
        let repair_digest = self.reader.digest(repair);
        let upload_digest = self.reader.digest(upload);
        if repair_digest == upload_digest {
            return false;
        }
        let is_for_upload = |record: &&Record| record.is_for(&upload.identity, &upload_digest, &repair_digest);
        // The uploads that this same repair has replaced are the best evidence, followed by any graded upload.
        let of_repair = records.iter().filter(|record| record.sources == repair_digest).filter_map(is_for_upload).max();
        if let Some(has_replaced_upload) = of_repair {
            return !has_replaced_upload;
        }
        match records.iter().filter_map(is_for_upload).max() {
            Some(is_known_upload) => !is_known_upload || repair.seems_older_than(upload),
            None => repair.seems_older_than(upload) || repair.replaced.iter().any(|other| self.differ(upload, other)),
        }
    }

    /// Compares a submission with the student's current grade.
    fn doubt_about_change(&self, submission: &Submission, records: &[&Record]) -> Option<Doubt> {
        let mut current = Vec::from_iter(records.iter().filter(|record| record.is_current));
        // A student who has moved to another shard may have a later grade there.
        let is_in_own_shard = current.iter().map(|record| record.is_in_own_shard).max()?;
        current.retain(|record| record.is_in_own_shard == is_in_own_shard);
        let digest = self.reader.digest(submission);
        if let Some(record) = current.iter().find(|record| record.has_graded(&digest)) {
            return record.could_fall_under(self.limits).then_some(Doubt::LowerLimits);
        }
        if submission.repaired().is_some() {
            None
        } else if current.iter().any(|record| record.has_repaired(&digest)) {
            Some(Doubt::OmittedRepair)
        } else if current.iter().any(|record| record.is_newer_than(&submission.identity)) {
            Some(Doubt::OlderUpload)
        } else if current.iter().any(|record| record.is_final) || self.reader.read(submission).is_ok() {
            Some(Doubt::Resubmission)
        } else {
            None
        }
    }

    fn differ(&self, one: &Submission, other: &Submission) -> bool {
        self.reader.digest(one) != self.reader.digest(other)
    }
}

impl Doubt {
    /// Returns true if the doubt is that the student may have known the seeds.
    fn is_about_seeds(self) -> bool {
        matches!(self, Self::Resubmission | Self::LateSubmission)
    }

    /// Returns the problem and the next step.
    fn words(self) -> (&'static str, &'static str) {
        match self {
            Self::OldRepair => (
                "a repair may be older than the upload that it replaces",
                "omit the repair to grade the upload, or pass --as-given to grade the repair",
            ),
            Self::OmittedRepair => (
                "a submission was graded from a repair that this command omits",
                "pass the repair again, or pass --as-given to grade the original upload",
            ),
            Self::OlderDownload => (
                "the download listed last appears to be older than another one, in which a submission differs",
                "list the newest download last, or pass --as-given to keep this order",
            ),
            Self::OlderUpload => (
                "an upload is older than the one that was graded",
                "pass the newest download, or pass --as-given to grade the older upload",
            ),
            Self::LowerLimits => (
                "a submission would be regraded with lower limits than before",
                "repeat the earlier --time-limit and --memory, or pass --as-given to use the lower limits",
            ),
            Self::Resubmission => {
                ("a submission has changed, and the earlier reports reveal the secret seeds", NEW_SEEDS)
            }
            Self::LateSubmission => ("a submission is new, and the earlier reports reveal the secret seeds", NEW_SEEDS),
        }
    }
}
