//! Runs the harm searches that grading requires, one lab part at a time, and shows their progress. Each search
//! determines whether a part's safety violations can cause observable damage.

use std::time::Instant;

use grading::suites::{Registry, course};

use super::progress::Progress;
use crate::report::Card;
use crate::run::{HarmSearch, HarmSearcher, PartSearch, Pool, Setting, interrupted};

/// The limits on the harm searches that one command runs.
#[derive(Clone, Copy, Default)]
pub(super) struct SearchLimits {
    /// The budget of each search in simulator operations, if the command line overrides the course's budget.
    pub(super) operations: Option<u64>,
    pub(super) deadline: Option<Instant>,
}

/// Runs the harm searches that the scores on `card` depend on, and adds their results to the card. `store` is called
/// for each complete search. `is_quiet` suppresses the progress lines that are printed when there is no terminal.
///
/// # Errors
///
/// If no worker process starts.
pub(super) fn search_parts(
    card: &mut Card,
    registry: &Registry,
    setting: &Setting,
    limits: SearchLimits,
    is_quiet: bool,
    mut store: impl FnMut(&PartSearch),
) -> Result<(), String> {
    let weights = course().weights;
    let budget = limits.operations.unwrap_or(weights.harm_search_steps);
    let is_too_short = budget < weights.harm_search_steps;
    let mut pool = Pool::new(setting);
    for first in card.due_searches(registry) {
        let is_late = limits.deadline.is_some_and(|deadline| deadline <= Instant::now());
        if is_late || interrupted().is_some() {
            break;
        }
        let part = first.case.test.part.name;
        let progress = Progress::new(100, is_quiet);
        progress.announce(&format!("{part}: a safety rule was violated; searching for harm (press Ctrl-C to stop)"));
        let on_progress = |search: &HarmSearch| {
            let percent = (search.steps / (budget / 100).max(1)).min(100);
            let text = format!("searching {part} for harm; {} runs", search.all_runs());
            progress.bar.set_position(percent);
            progress.bar.set_message(text.clone());
            progress.remind(|| format!("{text}, {percent}% of the budget used"));
        };
        let searched = HarmSearcher::new(&mut pool, registry, budget, &on_progress).search_part(first, limits.deadline);
        progress.bar.finish_and_clear();
        let mut search = searched?;
        search.is_complete &= search.harm.is_some() || !is_too_short;
        if search.is_complete {
            store(&search);
        } else if let Some(reason) = &search.cut_short {
            crate::report::to_stderr(&format!(
                "warning: while searching for harm in {part}, a run was cut short: {reason}\n"
            ));
        }
        card.add_search(search);
    }
    Ok(())
}
