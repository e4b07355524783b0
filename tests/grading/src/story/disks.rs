//! A promise that is not on disk, one that a restart has forgotten, and a disk whose files do not fit together.
//!
//! A student's files have a format of their own. So the record shows when a file was written and synced, and not what
//! is in it.
//!
//! Boundary: as `mod.rs`.

use labsim::record::Event;

use super::causes::contradiction;
use super::failed::{entry_fact, fact};
use super::sentences::{log, said};
use super::{Failed, Field, Step, Story, step};
use crate::events::words::texts;
use crate::events::{Life, node_of};

const OF_LOG: [&str; 3] = ["append", "truncate", "snapshot"];

/// The change that a server promises, and what it did with its disk after that.
pub(super) fn unsaved(failed: &Failed<'_>) -> Option<Story> {
    let server = failed.server()?;
    let message = &failed.broken.message;
    let kinds: &[&str] = match () {
        () if message.contains(" entry ") => &OF_LOG,
        () if message.contains(" its term is ") => &["term"],
        () => &["vote"],
    };
    let change = failed.last(server, |event| kinds.contains(&event.kind))?;
    // A change is seen when its lock is released, which may be after its sync.
    let occasion = failed.occasion(change);
    let since = occasion.as_ref().map_or(change.number, |step| step.event);
    let disk = failed.last(server, |event| matches!(event.kind, "write" | "sync") && event.number > since);
    let mut made = changed(failed, change)?;
    match disk {
        None => made.text += ", in memory only",
        Some(disk) if disk.number < change.number => made.text += &format!(", and {}", disk_words(disk)?),
        Some(_) => {}
    }
    if disk.is_some_and(|disk| disk.kind == "write" && disk.number < change.number) {
        made.text += "; no sync follows";
    }
    let disk = disk.filter(|disk| disk.number > change.number);
    let commit = failed.just(server, &["commit"]);
    let facts = match commit.zip(failed.now(server).filter(|life| life.saved < life.commit)) {
        Some((commit, Life { commit: index, saved, .. })) => vec![
            entry_fact(commit, server, *index, format!("S{server} commits entry {index}")),
            fact(commit, Field::Message, format!("its last sync covered entries up to {saved}")),
        ],
        None => contradiction(failed),
    };
    let steps = [occasion, Some(made), disk.and_then(on_disk), commit.and_then(|commit| failed.occasion(commit))];
    Some(Story { headline: format!("S{server} promises what a restart would forget"), ..failed.story(steps, facts) })
}

/// A server starts with less than it had when it crashed.
pub(super) fn forgotten(failed: &Failed<'_>) -> Option<Story> {
    let server = failed.server()?;
    let (boot, crash) = (failed.just(server, &["boot"])?, failed.last(server, |event| event.kind == "crash")?);
    let (then, now) = (failed.crashed[server as usize].as_ref()?, failed.now(server)?);
    let (kinds, field, words): (&[&str], _, fn(&Life) -> String) = if then.term != now.term {
        (&["term"], Field::Role, |life| format!("term {}", life.term))
    } else if then.vote != now.vote {
        (&["vote"], Field::Vote, |life| life.vote.map_or("no vote".to_owned(), |vote| format!("a vote for S{vote}")))
    } else if then.last() != now.last() {
        (&OF_LOG, Field::Message, |life| log(life.last()))
    } else {
        return None;
    };
    let last = |kinds: &[&str]| failed.last(server, |event| kinds.contains(&event.kind) && event.number < crash.number);
    let starts = format!("S{server} starts with {}", words(now));
    let facts =
        vec![fact(crash, field, format!("S{server} crashes with {}", words(then))), fact(boot, field, starts.clone())];
    let steps = [
        last(kinds).and_then(|change| changed(failed, change)),
        last(&["sync"]).and_then(on_disk),
        said(failed.record, crash),
    ];
    let mut story =
        Story { headline: format!("S{server} forgets {} in a crash", words(then)), ..failed.story(steps, facts) };
    *story.steps.last_mut()? = step(boot, starts);
    Some(story)
}

/// The last sync has left a disk from which the server cannot restart: the files that were written for it.
pub(super) fn synced_wrongly(failed: &Failed<'_>) -> Option<Story> {
    let server = failed.server()?;
    let sync = failed.last(server, |event| event.kind == "sync")?;
    let earlier = failed.before.iter().rev().filter(|event| event.number < sync.number && event.node == sync.node);
    let writes = earlier.take_while(|event| event.kind != "sync").filter(|event| event.kind == "write").take(2);
    let headline = format!("After a sync, S{server} could not restore its state from its disk");
    Some(Story { headline, ..failed.story(writes.chain([sync]).map(on_disk), Vec::new()) })
}

fn changed(failed: &Failed<'_>, change: &Event) -> Option<Step> {
    let own_vote =
        || Some(step(change, format!("S{} votes for itself in term {}", node_of(change)?, change.number_of("term")?)));
    said(failed.record, change).or_else(own_vote)
}

/// A write or a sync.
fn on_disk(event: &Event) -> Option<Step> {
    Some(step(event, format!("S{} {}", node_of(event)?, disk_words(event)?)))
}

fn disk_words(event: &Event) -> Option<String> {
    Some(match (event.text_of("file"), &texts(event, "files")[..]) {
        (Some(file), _) => {
            format!("writes the file `{file}`: {} -> {} bytes", event.number_of("before")?, event.number_of("after")?)
        }
        (None, []) => "syncs its disk, and has written nothing".to_owned(),
        (None, files) => format!("syncs `{}`", files.join("`, `")),
    })
}
