//! Defines the finding codes that the MapReduce tests report. `docs/rules.md` explains the corresponding rules.

use testbed::CodeDefinition as Code;

pub(crate) const WRONG_MAP_INPUT: Code =
    Code::failure("wrong-map-input", "WholeInput", "Map may produce different pairs than it does in a sequential run.");
pub(crate) const READ_TOO_EARLY: Code =
    Code::failure("read-too-early", "WholeInput", "A reduce task needs the intermediate files from every map task.");
pub(crate) const UNUSABLE_FILE: Code = Code::failure(
    "unusable-file",
    "WholeInput",
    "If every attempt at a task fails after a read, the job never finishes.",
);
pub(crate) const KEY_LOST: Code = Code::safety("key-lost", "WholeInput", "Part of the job's result is missing.");
pub(crate) const WRONG_VALUES: Code =
    Code::safety("wrong-values", "WholeInput", "The job produces an incorrect result.");
pub(crate) const WRONG_VALUES_UNUSED: Code = Code::warning(
    "wrong-values-unused",
    "WholeInput",
    "With different timing, the incorrect result could end up in the output.",
);
pub(crate) const WRONG_OUTPUT: Code = Code::safety("wrong-output", "Output", "The job produces an incorrect result.");
pub(crate) const MIXED_ATTEMPTS: Code =
    Code::safety("mixed-attempts", "OneAttempt", "No sequential run of the job could produce this output.");
pub(crate) const DONE_TOO_EARLY: Code = Code::safety(
    "done-too-early",
    "Finished",
    "A user who reads the output files at this point gets an incomplete result.",
);
pub(crate) const EXIT_TOO_EARLY: Code =
    Code::failure("exit-too-early", "Finished", "If the other workers crash, nobody is left to finish the job.");
pub(crate) const OUTPUT_DAMAGED: Code = Code::safety(
    "output-damaged",
    "Finished",
    "The user may read the output files at any time after the job finishes.",
);
pub(crate) const TASKS_IN_TURN: Code =
    Code::failure("tasks-in-turn", "Parallel", "If tasks run one at a time, adding workers does not speed up the job.");
pub(crate) const TASK_REPEATED: Code =
    Code::failure("task-repeated", "NoNeedlessWork", "A worker wastes time repeating a task that has not failed.");
pub(crate) const BUSY_POLLING: Code = Code::warning(
    "busy-polling",
    "NoNeedlessWork",
    "Many idle workers polling at this rate would overload the coordinator.",
);
pub(crate) const WORKER_FAILS: Code = Code::failure(
    "worker-fails",
    "JobEnds",
    "A worker should return an error only if a fault keeps it from finishing the job.",
);
pub(crate) const ENDLESS_WORK: Code =
    Code::failure("endless-work", "JobEnds", "A small job needs far less work, so the run is stopped.");
pub(crate) const JOB_NEVER_ENDS: Code =
    Code::failure("job-never-ends", "JobEnds", "The user may wait forever for the result.");
pub(crate) const WORKER_NEVER_RETURNS: Code =
    Code::failure("worker-never-returns", "JobEnds", "The worker process may keep running forever after the job.");
