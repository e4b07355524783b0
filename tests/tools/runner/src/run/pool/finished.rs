//! Defines the form in which a worker sends the result of a request to its pool.
//!
//! Most runs pass and have only their measurements to report. This crate is not optimized, so encoding their empty
//! reports would be a noticeable part of a short run.

use grading::harness::Stats;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use crate::run::{Job, Outcome, ProcessState, Report, Run};

/// The result of a request, without the job, which the pool knows.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Finished {
    /// A [plain pass](Run::is_plain_pass).
    Passed(#[serde(serialize_with = "pack", deserialize_with = "unpack")] Stats),
    Reported(Box<Report<()>>),
}

impl From<Run> for Finished {
    fn from(run: Run) -> Self {
        if run.is_plain_pass() { Self::Passed(run.stats) } else { Report::from(run).into() }
    }
}

impl From<Report> for Finished {
    fn from(report: Report) -> Self {
        Self::Reported(Box::new(report.with_job(())))
    }
}

impl Finished {
    pub(super) fn stats(&self) -> &Stats {
        match self {
            Self::Passed(stats) => stats,
            Self::Reported(report) => &report.run.stats,
        }
    }

    pub(crate) fn has_damaged_process(&self) -> bool {
        matches!(self, Self::Reported(report) if report.run.process != ProcessState::Intact)
    }

    pub(super) fn into_report(self, job: Job) -> Report {
        match self {
            Self::Passed(stats) => Run { stats, ..Run::new(job, Outcome::Passed) }.into(),
            Self::Reported(report) => report.with_job(job),
        }
    }
}

/// Writes `stats` as bytes, which optimized code has encoded.
fn pack<S: Serializer>(stats: &Stats, to: S) -> Result<S::Ok, S::Error> {
    to.serialize_bytes(&stats.to_bytes())
}

fn unpack<'de, D: Deserializer<'de>>(from: D) -> Result<Stats, D::Error> {
    Stats::from_bytes(<&[u8]>::deserialize(from)?).map_err(de::Error::custom)
}

#[cfg(test)]
mod tests {
    use grading::check::{Code, Finding};

    use super::*;
    use crate::run::pool::protocol::{decode, encode};

    #[test]
    fn only_a_plain_pass_has_the_short_form_and_neither_form_loses_anything() {
        let changes: [fn(&mut Run); _] = [
            |_| {},
            |run| run.outcome = Outcome::Unknown("starved".to_owned()),
            |run| run.process = ProcessState::ThreadAbandoned,
            |run| run.warnings.push(Finding::new(Code::Thrift)),
            |run| run.remarks.push("a remark".to_owned()),
            |run| run.decisions.has_variants = true,
            |run| run.faults.push("a fault".to_owned()),
        ];
        for (number, change) in changes.into_iter().enumerate() {
            let mut run = Run::sample("reelection_2a", 3, None);
            run.stats.hash = u64::MAX;
            change(&mut run);
            let received: Finished = decode(&encode(&Finished::from(run.clone())));
            assert_eq!(matches!(received, Finished::Passed(_)), number == 0);
            assert_eq!(format!("{:?}", received.into_report(run.job)), format!("{:?}", Report::from(run)));
        }
    }
}
