//! Builds and runs the program with probes. If the probes change the run, it tries again with fewer of them.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use crate::copy::Dropped;
use crate::protocol::{Detail, Plan, Recording, Wanted};
use crate::request::Request;
use crate::source::Sources;
use crate::{compilation, note, unwritable};

/// Returns what the probes report in a run that is the same as the ordinary one.
pub(crate) fn record(request: &Request, sources: &mut Sources, wanted: Wanted) -> Result<Recording, String> {
    let dropped = Dropped::restore(request, sources);
    let program = compilation::build(request, sources)?;
    dropped.store(sources);
    note_dropped(sources);

    let attempt = |program: &Path, detail| run(request, program, wanted.clone(), detail);
    if let Ok(recording) = attempt(&program, Detail::AllValues)? {
        return Ok(recording);
    }
    if let Ok(recording) = attempt(&program, Detail::PlainValues)? {
        note("note: formatting a value with `Debug` changes this run, so only integers and booleans are shown");
        return Ok(recording);
    }

    for source in &mut sources.0 {
        source.dropped.extend((0..source.probes.len()).filter(|index| source.probes[*index].kind.has_values()));
    }
    let recording = attempt(&compilation::build(request, sources)?, Detail::NoValues)?.map_err(|ending| {
        format!(
            "with probes, this run {ending}; check that it depends only on its seed with `cargo lab run TEST \
             --check-determinism`, or use `cargo lab debug` instead"
        )
    })?;
    note("note: the probes for values change this run, so only the lines are shown");
    Ok(recording)
}

fn note_dropped(sources: &Sources) {
    let all: usize = sources.0.iter().map(|source| source.probes.len()).sum();
    let dropped =
        Vec::from_iter(sources.0.iter().flat_map(|source| source.dropped.iter().map(move |index| (source, index))));
    if let Some((source, index)) = dropped.first() {
        let (count, place) = (dropped.len(), format!("{}:{}", source.path, source.probes[**index].line));
        note(&format!(
            "note: the compiler rejects {count} of {all} probes, so a few lines such as {place} lack their values"
        ));
    }
}

/// Runs `program`. The inner error says how the run differs from the ordinary one.
fn run(request: &Request, program: &Path, wanted: Wanted, detail: Detail) -> Result<Result<Recording, String>, String> {
    let plan = Plan { run: request.run.clone(), prints: request.prints, wanted, detail };
    let input = request.folder.join("plan.json");
    let output = request.folder.join("recording.json");
    let _ = fs::remove_file(&output);
    let plan = serde_json::to_vec(&plan).expect("plain data is valid JSON");
    fs::write(&input, plan).map_err(|error| unwritable(&input, &error))?;

    // As for `lab`'s workers, `LAB_EMULATOR` runs a program that was built for another system.
    let emulator = std::env::var_os("LAB_EMULATOR").filter(|emulator| !emulator.is_empty());
    let mut command = Command::new(emulator.as_deref().unwrap_or(program.as_os_str()));
    command.args(emulator.map(|_| program)).args([&input, &output]);
    let status = command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).status();
    let status = status.map_err(|error| format!("cannot start {}: {error}", program.display()))?;

    let recording = fs::read(&output).ok().and_then(|bytes| serde_json::from_slice::<Recording>(&bytes).ok());
    let _ = [input, output].map(fs::remove_file);
    Ok(match recording {
        Some(recording) if recording.identity == request.identity => Ok(recording),
        Some(_) => Err("differs from the ordinary one".to_owned()),
        None => Err(format!("does not finish ({status})")),
    })
}
