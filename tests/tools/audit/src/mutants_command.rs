//! Implements `lab mutants`, which grades mutants of correct solutions and compares the results with the recorded
//! verdicts.

use std::collections::VecDeque;
use std::path::Path;
use std::process::ExitCode;

use clap::{ArgGroup, Args};

use grading::check::Kind;
use runner::cli::{print, processors, with_own_code, workspace};

use course::catalog::{MeasuredReport, ScratchCopy};
use course::habits::Program;
use course::mutants::{Diagnosis, Drawn, Generated, Grader, Listing, Mutant, MutantList, Set, Verdict};

/// The solution that mutant numbers refer to if `--solution` is omitted.
const DEFAULT_SOLUTION: &str = "raft";

/// Run the graded tests on randomly sampled mutants of correct solutions, stopping at each mutant's first failure
#[derive(Args)]
#[command(group = ArgGroup::new("drawing").args(["lines", "generate"]))]
pub(crate) struct Mutants {
    /// The mutants to grade, as numbered in the solution's .mutants file [default: all that compile]
    #[arg(value_name = "NUMBER")]
    numbers: Vec<usize>,
    /// Grade only the mutants of this solution, as named in its lab.toml [default: all, or raft if numbers are given]
    #[arg(long, value_name = "NAME")]
    solution: Option<String>,
    /// Grade only the mutants that have survived so far
    #[arg(long, conflicts_with = "numbers")]
    survivors: bool,
    /// Use at most N seeds per test, for a quick check [default: as many as grading uses]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    seeds: Option<u64>,
    /// Skip checking where each failure's report points, which saves time
    #[arg(long)]
    no_reports: bool,
    /// Save the results in the mutant lists
    #[arg(long)]
    record: bool,
    /// Instead of grading, check whether `lab why --lines` shows the changed line of this many failing mutants
    #[arg(long, value_name = "COUNT", conflicts_with_all = ["numbers", "survivors", "no_reports", "record"])]
    lines: Option<usize>,
    /// Measure the reports and listings of the solution's generated mutants in this set, instead of grading
    ///
    /// With --lines, stop after that many failing mutants. Numbers refer to the generated list.
    #[arg(long, value_name = "SET", conflicts_with_all = ["survivors", "no_reports", "record", "draw"])]
    set: Option<Set>,
    /// Write the solution's list of generated mutants, with this many entries
    #[arg(long, value_name = "COUNT", conflicts_with_all = ["numbers", "survivors", "record", "lines", "set"])]
    generate: Option<usize>,
    /// The seed that draws the mutants for --lines or --generate
    #[arg(long, value_name = "SEED", default_value_t = 0, requires = "drawing")]
    draw: u64,
    /// How many test runs to execute in parallel [default: one per CPU]
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..))]
    jobs: Option<u16>,
}

/// The results of the mutants that have been graded so far.
#[derive(Default)]
struct Tally {
    verdicts: Vec<Verdict>,
    reports: Vec<MeasuredReport>,
    has_errors: bool,
}

impl Mutants {
    pub(crate) fn execute(self) -> Result<ExitCode, String> {
        let root = workspace()?;
        if let Some(count) = self.generate {
            return self.write_generated(&root, count);
        }
        if let Some(set) = self.set {
            return self.measure_generated(&root, set);
        }
        let lists = self.load_lists(&root)?;
        let grader = self.grader(&root)?.with_reports(!self.no_reports);
        if let Some(count) = self.lines {
            return measure_listings(&grader.with_reports(false), &root, Drawn::sample(&lists, count, self.draw));
        }

        let mut tally = Tally::default();
        for list in &lists {
            print(&format!("{} ({})\n", list.solution.name, list.file()));
            self.grade_list(&grader, list, &mut tally)?;
        }
        if !self.no_reports {
            print(&format!("report locations: {}\n", MeasuredReport::summary(&Vec::from_iter(&tally.reports))));
        }
        for verdict in Verdict::ALL {
            let count = tally.verdicts.iter().filter(|other| **other == verdict).count();
            print(&format!("{}: {count} of {}\n", verdict.words(), tally.verdicts.len()));
        }
        Ok(if tally.has_errors { ExitCode::from(Kind::Harness.exit_code()) } else { ExitCode::SUCCESS })
    }

    fn grader(&self, root: &Path) -> Result<Grader, String> {
        with_own_code()?;
        let workers = self.jobs.map_or_else(processors, usize::from);
        Ok(Grader::new(ScratchCopy::open(root)?, self.seeds, workers))
    }

    fn named_solution(&self) -> Result<&'static Program, String> {
        Program::named(self.solution.as_deref().unwrap_or(DEFAULT_SOLUTION))
    }

    fn write_generated(&self, root: &Path, count: usize) -> Result<ExitCode, String> {
        let solution = self.named_solution()?;
        let file = Generated::file_of(solution);
        if root.join(&file).exists() {
            return Err(format!("{file} exists, and figures may rest on its sets; delete it to draw a new list"));
        }
        let list = Generated::draw(root, solution, count, self.draw)?;
        std::fs::write(root.join(&file), list).map_err(|error| format!("{file}: {error}"))?;
        print(&format!("Created {file}.\n"));
        Ok(ExitCode::SUCCESS)
    }

    /// Prints how well the failures of the generated mutants in `set` are located, and saves what a student would see.
    fn measure_generated(&self, root: &Path, set: Set) -> Result<ExitCode, String> {
        let solution = self.named_solution()?;
        let mut mutants = Generated::load(root, solution)?;
        mutants.retain(|mutant| mutant.set == set);
        if let Some(number) = self.numbers.iter().find(|number| mutants.iter().all(|it| it.number != **number)) {
            return Err(format!("mutant {number} is not in this set; see {}", Generated::file_of(solution)));
        }
        mutants.retain(|mutant| self.numbers.is_empty() || self.numbers.contains(&mutant.number));

        let grader = self.grader(root)?.with_reports(false).with_debug_information();
        let mut diagnoses = Vec::new();
        for mutant in mutants {
            if Some(diagnoses.len()) == self.lines {
                break;
            }
            let name = format!("{}-generated-{}", solution.name, mutant.number);
            print(&format!("{name}  {}\n", mutant.title));
            match grader.diagnose(root, solution, &mutant.edits)? {
                Ok(diagnosis) => {
                    save_listing(root, &name, &diagnosis.text)?;
                    print(&format!("     {}: {}\n", diagnosis.run, hits(std::slice::from_ref(&diagnosis))));
                    diagnoses.push(diagnosis);
                }
                Err(result) => print(&format!("     {result}\n")),
            }
        }
        print(&format!("of {} failing mutants: {}\n", diagnoses.len(), hits(&diagnoses)));
        Ok(ExitCode::SUCCESS)
    }

    /// Reads the lists that the arguments select, and checks that the requested mutants exist.
    fn load_lists(&self, root: &Path) -> Result<Vec<MutantList>, String> {
        if self.solution.is_none() && self.numbers.is_empty() {
            return MutantList::load_all(root);
        }
        let list = MutantList::load(root, self.named_solution()?)?;
        let count = list.mutants.len();
        if let Some(number) = self.numbers.iter().find(|number| !(1..=count).contains(*number)) {
            return Err(format!("there is no mutant {number}; {} lists mutants 1 to {count}", list.file()));
        }
        Ok(vec![list])
    }

    /// Grades the selected mutants in `list`, prints each result, and adds it to `tally`.
    fn grade_list(&self, grader: &Grader, list: &MutantList, tally: &mut Tally) -> Result<(), String> {
        for mutant in list.mutants.iter().filter(|mutant| self.selects(mutant)) {
            let (verdict, result, report) = grader.grade(&list.solution, mutant)?;
            print(&format!("{:>3}  {}\n     {result}\n", mutant.number, mutant.title));
            if let Some(report) = report {
                print(&format!("     location: {}\n", report.accuracy.name()));
                tally.reports.push(report);
            }
            if self.record {
                list.record(mutant.number, &result)?;
            }
            if let Some(objection) = self.objection(list, mutant, verdict) {
                print(&format!("     error: {objection}\n"));
                tally.has_errors = true;
            }
            tally.verdicts.push(verdict);
        }
        Ok(())
    }

    fn selects(&self, mutant: &Mutant) -> bool {
        match (self.survivors, self.numbers.is_empty()) {
            (true, _) => mutant.verdict == Verdict::Survives,
            (_, true) => mutant.verdict != Verdict::DoesNotCompile,
            _ => self.numbers.contains(&mutant.number),
        }
    }

    /// Returns an error message if `verdict` is unacceptable for `mutant`. With `--seeds`, the run that detects a
    /// mutant may be skipped, so only an unexpected failure is an error, unless `--record` is also given.
    fn objection(&self, list: &MutantList, mutant: &Mutant, verdict: Verdict) -> Option<String> {
        if self.seeds.is_some() && !self.record && verdict != Verdict::Fails {
            None
        } else if verdict == Verdict::Survives && mutant.harmless.is_none() {
            Some(format!("the mutant survived; improve the tests or add a `# Harmless: WHY` line to {}", list.file()))
        } else if verdict != mutant.verdict && !self.record {
            Some(format!("the recorded verdict is `{}`; use --record to accept the new one", mutant.verdict.words()))
        } else {
            None
        }
    }
}

/// Counts the `diagnoses` that locate their change in each way.
fn hits(diagnoses: &[Diagnosis]) -> String {
    let marked = diagnoses.iter().filter(|it| it.marks_changed_function).count();
    let decisive = diagnoses.iter().filter(|it| it.is_in_decisive_reaction).count();
    let listed = diagnoses.iter().filter(|it| it.is_listed).count();
    let near = diagnoses.iter().filter(|it| it.is_one_row_away).count();
    let [values, sourced] = [0, 1].map(|column| diagnoses.iter().map(|it| it.values[column]).sum::<usize>());
    let length = median(diagnoses.iter().map(|it| it.length).collect());
    format!(
        "{marked} marked in the changed function, {decisive} in the decisive reaction, {listed} in the listing, {near} \
         within one row; {length} lines; {sourced} of {values} values with a source"
    )
}

fn median(mut lengths: Vec<usize>) -> usize {
    lengths.sort_unstable();
    lengths.get(lengths.len() / 2).copied().unwrap_or_default()
}

fn save_listing(root: &Path, name: &str, text: &str) -> Result<(), String> {
    let folder = root.join("target/bank/listings");
    let saved =
        std::fs::create_dir_all(&folder).and_then(|()| std::fs::write(folder.join(format!("{name}.txt")), text));
    saved.map_err(|error| format!("{}: {error}", folder.display()))
}

/// Prints how well each mutant's failure is listed, and saves the listings in `target/bank/listings`.
fn measure_listings<'l>(
    grader: &Grader,
    root: &Path,
    (sample, mut spares): (Vec<Drawn<'l>>, Vec<Drawn<'l>>),
) -> Result<ExitCode, String> {
    let mut lengths = Vec::new();
    let mut found = 0;
    let mut found_if_verbose = 0;
    let mut near = 0;
    let count = sample.len();
    let mut queue = VecDeque::from(sample);
    while let Some(drawn) = queue.pop_front() {
        let view = if drawn.lacks_view { "-no-view" } else { "" };
        let name = format!("{}-{}{view}", drawn.list.solution.name, drawn.mutant.number);
        let result = match grader.list_lines(root, drawn)? {
            None if spares.is_empty() => "does not fail".to_owned(),
            None => {
                spares.pop().into_iter().for_each(|spare| queue.push_front(spare));
                "does not fail, and is replaced".to_owned()
            }
            Some(Listing { run, text: None, .. }) => format!("{run} has no listing"),
            Some(Listing { run, text: Some(text), has_changed_line, has_it_if_verbose, is_one_row_away }) => {
                save_listing(root, &name, &text)?;
                lengths.push(text.lines().count());
                found += usize::from(has_changed_line);
                found_if_verbose += usize::from(has_it_if_verbose);
                near += usize::from(is_one_row_away);
                let verb = if has_changed_line { "contain" } else { "lack" };
                let but = if has_it_if_verbose && !has_changed_line { ", which --verbose shows" } else { "" };
                format!("{run}: {} lines {verb} the change{but}", text.lines().count())
            }
        };
        print(&format!("{name}  {}\n     {result}\n", drawn.mutant.title));
    }
    let median = median(lengths);
    print(&format!(
        "{found} of {count} listings contain the change, {found_if_verbose} with --verbose, and {near} after at most one --at; \
         the median listing has {median} lines\n"
    ));
    Ok(ExitCode::SUCCESS)
}
