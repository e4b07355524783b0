//! Implements `lab bugs`, which plants known bugs in the solution and checks that the test suites find them.

use std::path::Path;
use std::process::ExitCode;

use clap::Args;
use indicatif::ProgressBar;

use runner::cli::{print, processors, progress_bar, workspace};
use runner::run::{Job, SeedRange, parse_seed};
use tests::check::{Class, Kind};
use tests::suites::{HandoutStep, LabTest, Registry};

use course::catalog::{
    self, Assertions, Bug, HEADING, Harm, MeasuredReport, Row, ScratchCopy, ShownHarm, Shrunk, TestTrial, TestYield,
    block_line, block_seeds, first_finding, run_block,
};

/// Inject known bugs into a copy of the solution, one at a time, and show which tests detect them
#[derive(Args)]
pub(crate) struct Bugs {
    /// The bugs to test, selected by number, lab part or a substring of the name [default: all]
    #[arg(value_name = "NAME")]
    words: Vec<String>,
    /// Test the bugs in the bugs/hard folders, which are modeled on real projects, instead of the bug catalog
    #[arg(long)]
    hard: bool,
    /// Test the bugs in the bugs/alternative folders, which are planted in the alternative solutions
    #[arg(long, conflicts_with_all = ["hard", "no_view"])]
    alternative: bool,
    /// Run only the swarm tests of each bug's part
    #[arg(long)]
    swarm: bool,
    /// Run the handout steps instead of the tests, and show the first step that detects each bug
    #[arg(long, conflicts_with_all = ["swarm", "blocks", "from", "shrink", "harm", "search_harm"])]
    steps: bool,
    /// Compare the tests by bugs found and CPU time used, running each with seeds 0..N or A..B
    #[arg(long, value_name = "N or A..B", conflicts_with_all = ["steps", "blocks", "from", "shrink", "harm", "search_harm"])]
    by_test: Option<SeedRange>,
    /// Grade each bug N times, using a new block of seeds each time
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..))]
    blocks: u32,
    /// The first seed, in decimal or in hexadecimal with a 0x prefix
    #[arg(long, value_name = "SEED", default_value = "0", value_parser = parse_seed)]
    from: u64,
    /// Keep the solution's own assertions, which a student's Raft does not have
    #[arg(long)]
    assertions: bool,
    /// Disable the solution's published view, so that the tests see only messages and disk contents
    #[arg(long)]
    no_view: bool,
    /// Also apply the edits in tests/suites/raft/bugs/NAME.edit to each bug's Raft, such as no-op or falling-indexes
    #[arg(long, value_name = "NAME")]
    with: Vec<String>,
    /// Run the bugs that violate no safety rule with N seeds of swarm_2d and adversary_2d, and fail if they are accused of
    /// violating one
    #[arg(long, value_name = "N", conflicts_with_all = ["steps", "by_test", "blocks", "from", "shrink", "harm", "search_harm"])]
    safe: Option<u64>,
    /// Also shrink each failing run and replay the result 100 times to check that it fails reliably
    #[arg(long)]
    shrink: bool,
    /// Also compute the score that each bug receives; if grading finds no safety violation, search for one in
    /// 500 more adversary runs
    #[arg(long)]
    harm: bool,
    /// Measure `cargo lab run PART --harm` instead: for each bug whose first finding is a safety violation, show which
    /// harm the search finds and how long it takes
    #[arg(long, conflicts_with_all = ["blocks", "from", "shrink", "harm"])]
    search_harm: bool,
    /// How many test runs to execute in parallel [default: one per CPU]
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..))]
    jobs: Option<u16>,
    /// Print JSON instead of the table: one line per bug and block of seeds (per bug and test with --by-test)
    #[arg(long)]
    json: bool,
}

impl Bugs {
    pub(crate) fn execute(self, registry: &Registry) -> Result<ExitCode, String> {
        let root = workspace()?;
        let mut catalog = if self.hard {
            catalog::load_hard(&root)?
        } else if self.alternative {
            catalog::load_alternative(&root)?
        } else {
            catalog::load(&root)?
        };
        for name in self.with.iter().map(String::as_str).chain(self.no_view.then_some("no-view")) {
            catalog::add_edits(&root, name, &mut catalog)?;
        }
        let bugs = self.choose(&catalog)?;
        if let Some(seeds) = self.safe {
            return self.check_safe_bugs(&root, bugs, seeds);
        }
        if self.search_harm {
            return self.search_all(registry, &root, &bugs);
        }
        if let Some(seeds) = self.by_test {
            return self.compare_tests(registry, &root, &bugs, seeds);
        }
        if self.steps {
            return self.try_steps(registry, &root, &bugs);
        }
        let rows = self.measure_all(registry, &root, &bugs)?;
        let missed: Vec<&str> = rows.iter().filter(|row| !row.is_found()).map(|row| row.bug.name.as_str()).collect();
        if !self.json {
            let all = Vec::from_iter(rows.iter().filter_map(Row::report));
            let of_safety = Vec::from_iter(rows.iter().filter(|row| row.is_safety_bug()).filter_map(Row::report));
            print(&format!("report locations for all bugs: {}\n", MeasuredReport::summary(&all)));
            print(&format!("report locations for safety bugs: {}\n", MeasuredReport::summary(&of_safety)));
            print(&format!("{} of {} bugs found\n", rows.len() - missed.len(), rows.len()));
        }
        if !missed.is_empty() {
            eprintln!("these bugs were found in fewer than 95% of the seed blocks: {}", missed.join(", "));
        }
        let is_untrue = |row: &&Row<'_>| row.blocks.iter().flat_map(|block| &block.harm).any(|harm| !harm.holds());
        let untrue: Vec<&str> = rows.iter().filter(is_untrue).map(|row| row.bug.name.as_str()).collect();
        if !untrue.is_empty() {
            eprintln!("these bugs scored too high for their severity: {}", untrue.join(", "));
        }
        let mut are_stories_true = true;
        for row in rows.iter().filter(|row| row.bug.is_safe()) {
            if row.blocks.iter().flat_map(|block| &block.harm).any(Harm::has_safety_violation) {
                eprintln!("{} violates no safety rule, but its grading reports a violation", row.bug.name);
                are_stories_true = false;
            }
        }
        for row in &rows {
            for line in row.blocks.iter().flat_map(|block| &block.report).flat_map(|report| &report.false_lines) {
                eprintln!("the story for {} contradicts the recorded run: {line}", row.bug.name);
                are_stories_true = false;
            }
        }
        if rows.len() < bugs.len() {
            return Err(format!("{} bugs could not be tested; see the errors above", bugs.len() - rows.len()));
        }
        Ok(if missed.is_empty() && untrue.is_empty() && are_stories_true {
            ExitCode::SUCCESS
        } else {
            ExitCode::from(Kind::Harness.exit_code())
        })
    }

    fn choose<'a>(&self, catalog: &'a [Bug]) -> Result<Vec<&'a Bug>, String> {
        if let Some(word) = self.words.iter().find(|word| !catalog.iter().any(|bug| bug.matches(word))) {
            let names: Vec<&str> = catalog.iter().map(|bug| bug.name.as_str()).collect();
            return Err(format!("no bug matches `{word}`; available bugs: {}", names.join(", ")));
        }
        let is_wanted = |bug: &&Bug| self.words.is_empty() || self.words.iter().any(|word| bug.matches(word));
        Ok(catalog.iter().filter(is_wanted).collect())
    }

    /// Implements `--safe`.
    fn check_safe_bugs(&self, root: &Path, mut bugs: Vec<&Bug>, seeds: u64) -> Result<ExitCode, String> {
        bugs.retain(|bug| bug.is_safe());
        if bugs.is_empty() {
            return Err("none of these bugs is listed in tests/suites/raft/bugs/safe.txt".to_owned());
        }
        let mut accused = 0;
        ScratchCopy::open(root)?.build_each(&bugs, self.assertions(), |bug, program| {
            let findings = catalog::safety_findings(program?, seeds, self.workers())?;
            accused += usize::from(!findings.is_empty());
            let line = match &findings[..] {
                _ if self.json => serde_json::json!({ "bug": bug.name, "safety_findings": findings }).to_string(),
                [] => format!("{:<48}no safety finding", bug.name),
                [first, ..] => format!("{:<48}{} ACCUSED RUNS, such as {first}", bug.name, findings.len()),
            };
            print(&format!("{line}\n"));
            Ok(())
        })?;
        Ok(if accused == 0 { ExitCode::SUCCESS } else { ExitCode::from(Kind::Harness.exit_code()) })
    }

    /// Implements `--search-harm`: searches for harm caused by each bug whose first finding is a safety violation.
    fn search_all(&self, registry: &Registry, root: &Path, bugs: &[&Bug]) -> Result<ExitCode, String> {
        let (copy, workers) = (ScratchCopy::open(root)?, self.workers());
        if !self.json {
            print(&format!("{}\n", ShownHarm::HEADING));
        }
        let (mut searched, mut shown) = (0, 0);
        copy.build_each(bugs, self.assertions(), |bug, program| {
            let program = program?;
            let tests = tests_of(registry, bug)?;
            if run_block(program, &tests, 0, workers)?.detection.is_none_or(|it| it.finding.class() != Class::Safety) {
                return Ok(());
            }
            let row = ShownHarm::of(&bug.name, program, &tests, workers)?;
            print(&format!("{}\n", if self.json { serde_json::json!(row).to_string() } else { row.to_string() }));
            (searched, shown) = (searched + 1, shown + usize::from(row.harm.is_some()));
            Ok(())
        })?;
        if !self.json {
            print(&format!("found harm for {shown} of the {searched} bugs that violate a safety rule\n"));
        }
        Ok(ExitCode::SUCCESS)
    }

    /// Implements `--by-test`: runs every test of each bug's part, and prints what each test found.
    fn compare_tests(
        &self,
        registry: &Registry,
        root: &Path,
        bugs: &[&Bug],
        seeds: SeedRange,
    ) -> Result<ExitCode, String> {
        let (copy, bar) = (ScratchCopy::open(root)?, progress_bar(bugs.len() as u64));
        let mut trials = Vec::new();
        copy.build_each(bugs, self.assertions(), |bug, program| {
            bar.set_message(bug.name.clone());
            let tests = self.chosen_tests(registry, bug)?;
            for trial in TestTrial::of_each(bug, program?, &tests, seeds, self.workers())? {
                if self.json {
                    bar.suspend(|| print(&format!("{}\n", serde_json::json!(trial))));
                }
                trials.push(trial);
            }
            bar.inc(1);
            Ok(())
        })?;
        bar.finish_and_clear();
        if !self.json {
            let rows = String::from_iter(TestYield::of_each(&trials).iter().map(|row| format!("{row}\n")));
            print(&format!("{}\n{rows}", TestYield::HEADING));
        }
        Ok(ExitCode::SUCCESS)
    }

    /// For each bug in a part that has steps, prints the first step that fails. If none fails, prints the first step
    /// that reports a warning.
    fn try_steps(&self, registry: &Registry, root: &Path, bugs: &[&Bug]) -> Result<ExitCode, String> {
        let (copy, workers) = (ScratchCopy::open(root)?, self.workers());
        let (mut tried, mut failed, mut warned) = (0, 0, 0);
        let bugs = Vec::from_iter(bugs.iter().copied().filter(|bug| !steps_up_to(registry, &bug.part).is_empty()));
        copy.build_each(&bugs, self.assertions(), |bug, program| {
            let found = first_finding(program?, &steps_up_to(registry, &bug.part), workers)?;
            let has_failed = found.as_ref().is_some_and(|found| found.finding.class() != Class::Warning);
            (tried, failed, warned) =
                (tried + 1, failed + usize::from(has_failed), warned + usize::from(found.is_some() && !has_failed));
            let (step, code) = found.map(|found| (found.test, found.finding.definition().name())).unzip();
            let line = if self.json {
                serde_json::json!({ "bug": bug.name, "step": step, "code": code, "is_red": has_failed }).to_string()
            } else {
                let verdict = if has_failed { "failed" } else { step.map_or("-", |_| "warning") };
                format!("{:<36}{verdict:<9}{:<26}{}", bug.name, step.unwrap_or_default(), code.unwrap_or_default())
            };
            print(&format!("{}\n", line.trim_end()));
            Ok(())
        })?;
        if !self.json {
            print(&format!("tested {tried} bugs: {failed} failed a step, and {warned} more produced a warning\n"));
        }
        Ok(ExitCode::SUCCESS)
    }

    /// Returns the tests of the bug's part, or with `--swarm` only its swarm tests.
    fn chosen_tests(&self, registry: &Registry, bug: &Bug) -> Result<Vec<&'static LabTest>, String> {
        let mut tests = tests_of(registry, bug)?;
        tests.retain(|test| !self.swarm || test.generated_script(0).is_some());
        Ok(tests)
    }

    fn workers(&self) -> usize {
        self.jobs.map_or_else(processors, usize::from)
    }

    fn assertions(&self) -> Assertions {
        if self.assertions { Assertions::Kept } else { Assertions::Removed }
    }

    /// Tests each bug and returns its table row. If a bug cannot be tested, prints the reason immediately and omits its
    /// row.
    fn measure_all<'a>(&self, registry: &Registry, root: &Path, bugs: &[&'a Bug]) -> Result<Vec<Row<'a>>, String> {
        let copy = ScratchCopy::open(root)?;
        let bar = progress_bar(bugs.len() as u64 * u64::from(self.blocks));
        if !self.json {
            print(&format!("{HEADING}\n"));
        }
        let mut rows = Vec::new();
        copy.build_each(bugs, self.assertions(), |bug, program| {
            let row = match program.and_then(|program| self.measure(registry, &copy, bug, program, &bar)) {
                Ok(row) => row,
                Err(error) => {
                    bar.suspend(|| eprintln!("error: {error}"));
                    return Ok(());
                }
            };
            if !self.json {
                let shrunk = row.blocks.iter().flat_map(|block| &block.shrunk).map(|shrunk| format!("  {shrunk}\n"));
                let harm = row.blocks.iter().flat_map(|block| &block.harm).map(|harm| format!("  {harm}\n"));
                bar.suspend(|| print(&format!("{}\n{}", row.render(), String::from_iter(shrunk.chain(harm)))));
            }
            rows.push(row);
            Ok(())
        })?;
        bar.finish_and_clear();
        Ok(rows)
    }

    fn measure<'a>(
        &self,
        registry: &Registry,
        copy: &ScratchCopy,
        bug: &'a Bug,
        program: &Path,
        bar: &ProgressBar,
    ) -> Result<Row<'a>, String> {
        let tests = self.chosen_tests(registry, bug)?;
        let width = block_seeds(&tests);
        let first_seed = |nth: u32| u64::from(nth).checked_mul(width).and_then(|seeds| self.from.checked_add(seeds));
        if first_seed(self.blocks).is_none() {
            return Err(format!(
                "{} blocks of {width} seeds starting at {} exceed the maximum seed; lower --from or --blocks",
                self.blocks, self.from
            ));
        }
        bar.set_message(bug.name.clone());
        let workers = self.workers();
        let mut blocks = Vec::new();
        for first_seed in (0..self.blocks).filter_map(first_seed) {
            let mut block = run_block(program, &tests, first_seed, workers)?;
            if let Some(detection) = &block.detection {
                let arguments = format!("{} --seed {} --strict", detection.test, detection.seed);
                block.report = Some(copy.measure_report(program, &arguments, &bug.edits)?);
            }
            let detection = block.detection.as_ref().filter(|_| self.shrink);
            block.shrunk = detection
                .and_then(|detection| Shrunk::of(program, Job::new(registry.find(detection.test)?, detection.seed)));
            block.harm = self.harm.then(|| Harm::of(program, &copy.root(), &tests, first_seed, workers)).transpose()?;
            if self.json {
                bar.suspend(|| print(&format!("{}\n", block_line(bug, &block))));
            }
            blocks.push(block);
            bar.inc(1);
        }
        Ok(Row { bug, blocks })
    }
}

/// Returns the tests of the lab part that is expected to detect `bug`.
fn tests_of(registry: &Registry, bug: &Bug) -> Result<Vec<&'static LabTest>, String> {
    let tests = Vec::from_iter(registry.all().filter(|test| test.part.name == bug.part));
    if tests.is_empty() { Err(format!("{}: there is no part {}", bug.name, bug.part)) } else { Ok(tests) }
}

/// Returns the steps that a student has completed by the end of `part`, from all handouts in the same folder.
fn steps_up_to(registry: &Registry, part: &str) -> Vec<&'static LabTest> {
    let steps = Vec::from_iter(registry.steps());
    let Some(last) = steps.iter().rposition(|step| step.test.part.name == part) else { return Vec::new() };
    let folder = |step: &HandoutStep| Path::new(step.page()).parent();
    steps[..=last].iter().filter(|step| folder(step) == folder(steps[last])).map(|step| &step.test).collect()
}
