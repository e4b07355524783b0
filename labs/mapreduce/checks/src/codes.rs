//! Declares the codes that the tests of MapReduce report. `docs/rules.md` explains their rules.

use testbed::CodeDefinition as Code;

pub(crate) const WRONG_MAP_INPUT: Code =
    Code::failure("wrong-map-input", "WholeInput", "The job's pairs would differ from those of a sequential run.");
pub(crate) const READ_TOO_EARLY: Code =
    Code::failure("read-too-early", "WholeInput", "A reduce task needs the files of all map tasks.");
pub(crate) const UNUSABLE_FILE: Code =
    Code::failure("unusable-file", "WholeInput", "A reduce task cannot get its values, however often it runs.");
pub(crate) const KEY_LOST: Code = Code::safety("key-lost", "WholeInput", "The user gets only a part of the result.");
pub(crate) const WRONG_VALUES: Code = Code::safety("wrong-values", "WholeInput", "The user gets a wrong result.");
pub(crate) const WRONG_VALUES_UNUSED: Code =
    Code::warning("wrong-values-unused", "WholeInput", "With other timing the wrong result may reach the user.");
pub(crate) const WRONG_OUTPUT: Code = Code::safety("wrong-output", "Output", "The user gets a wrong result.");
pub(crate) const MIXED_ATTEMPTS: Code =
    Code::safety("mixed-attempts", "OneAttempt", "No sequential run of the job gives this output.");
pub(crate) const DONE_TOO_EARLY: Code =
    Code::safety("done-too-early", "Finished", "A user who reads the outputs now gets only a part of the result.");
pub(crate) const EXIT_TOO_EARLY: Code =
    Code::failure("exit-too-early", "Finished", "If the other workers crash, nobody is left to finish the job.");
pub(crate) const OUTPUT_DAMAGED: Code =
    Code::safety("output-damaged", "Finished", "The user may read the outputs at any time after the job.");
pub(crate) const TASKS_IN_TURN: Code =
    Code::failure("tasks-in-turn", "Parallel", "More workers would not make the job faster.");
pub(crate) const TASK_REPEATED: Code =
    Code::failure("task-repeated", "NoNeedlessWork", "A worker spends its time on a result that is not needed.");
pub(crate) const BUSY_POLLING: Code =
    Code::warning("busy-polling", "NoNeedlessWork", "Many idle workers would overload the coordinator.");
pub(crate) const WORKER_FAILS: Code =
    Code::failure("worker-fails", "JobEnds", "Without a fault, the cause of the error lies in the program.");
pub(crate) const ENDLESS_WORK: Code = Code::failure("endless-work", "JobEnds", "Some loop seems to have no end.");
pub(crate) const JOB_NEVER_ENDS: Code = Code::failure("job-never-ends", "JobEnds", "The user waits for ever.");
pub(crate) const WORKER_NEVER_RETURNS: Code =
    Code::failure("worker-never-returns", "JobEnds", "The worker's process stays on its machine for ever.");
