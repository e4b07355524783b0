//! The interactive shell of the `up` subcommand, which runs client requests and starts, stops or kills servers.

use std::io::{BufRead, IsTerminal, Write, stdin, stdout};
use std::ops::ControlFlow;

use anyhow::{Context, Result, anyhow, bail, ensure};
use clap::Parser;

use crate::client::{Client, Request};
use crate::local_cluster::LocalCluster;
use crate::membership_commands::{self, Member};
use crate::{complain, raft_feature_probe, say};

const QUOTE_BYTES_MAX: usize = 64 << 10;

#[derive(Parser)]
#[command(multicall = true, about = None, help_template = "{subcommands}")]
enum Line {
    #[command(flatten)]
    Request(Request),
    /// Shut a server down gracefully, as SIGTERM does; a leader transfers its leadership first
    Stop {
        #[arg(value_parser = membership_commands::server)]
        server: u32,
    },
    /// Kill a server's process, as kill -9 does
    Kill {
        #[arg(value_parser = membership_commands::server)]
        server: u32,
    },
    /// Restart a stopped or killed server from its data folder
    Start {
        #[arg(value_parser = membership_commands::server)]
        server: u32,
    },
    /// Stop all servers and exit; their data is kept
    #[command(alias = "exit")]
    Quit,
}

/// Runs shell commands until the end of input. If the input is a script, returns an error if any command failed.
pub(crate) fn run(local: &mut LocalCluster, client: &mut Client) -> Result<()> {
    let is_interactive = stdin().is_terminal();
    let mut failed = 0;
    if is_interactive {
        say("try: put x 1, get x, status, stop S0, kill S0, member add, member remove S0, help, quit")?;
    }
    // Looking for a byte order mark would wait for more input after an empty line.
    let input: Box<dyn BufRead> =
        if is_interactive { Box::new(stdin().lock()) } else { Box::new(labsim::text::reader(stdin())) };
    let mut lines = input.split(b'\n');
    loop {
        if is_interactive {
            write!(stdout(), "> ").and_then(|()| stdout().flush())?;
        }
        let Some(mut line) = lines.next().transpose()? else { break };
        // In a script, a quoted string may span several lines. Join them so that they are not run as commands.
        while !is_interactive && shlex::bytes::split(&line).is_none() {
            let Some(more) = lines.next().transpose()? else { break };
            line.pop_if(|last| *last == b'\r');
            line.push(b'\n');
            line.extend(more);
            ensure!(
                line.len() <= QUOTE_BYTES_MAX,
                "a multiline quoted string was not closed within 64 KiB; the rest of the script was skipped"
            );
        }
        local.report_ended();
        match execute(&line, local, client).inspect_err(complain) {
            Ok(ControlFlow::Break(())) => break,
            Ok(ControlFlow::Continue(())) => {}
            Err(_) => failed += 1,
        }
    }
    ensure!(is_interactive || failed == 0, "{failed} of the commands failed");
    Ok(())
}

/// Parses one line of shell input. Returns `None` for an empty line, or after printing the requested help.
fn parse(line: &[u8]) -> Result<Option<Line>> {
    let line = std::str::from_utf8(line)
        .ok()
        .filter(|line| !line.contains(['\0', char::REPLACEMENT_CHARACTER]))
        .context("a line is not valid UTF-8 text; save the script as UTF-8")?;
    let words =
        shlex::split(line.trim_start_matches('\u{feff}').trim_end_matches('\r')).context("missing closing quote")?;
    if words.is_empty() {
        return Ok(None);
    }
    match Line::try_parse_from(words) {
        Ok(line) => Ok(Some(line)),
        Err(help) if !help.use_stderr() => say(help.to_string().trim_end()).map(|()| None),
        Err(error) => Err(anyhow!("{}", error.to_string().trim_start_matches("error: ").trim_end())),
    }
}

fn execute(line: &[u8], local: &mut LocalCluster, client: &mut Client) -> Result<ControlFlow<()>> {
    match parse(line)? {
        None => {}
        Some(Line::Quit) => return Ok(ControlFlow::Break(())),
        Some(Line::Stop { server }) => local.stop(server)?,
        Some(Line::Kill { server }) => local.kill(server)?,
        Some(Line::Start { server }) => local.start(server)?,
        Some(Line::Request(Request::Member(member))) => {
            let changed = change(member, local);
            client.move_to(local.addresses());
            changed?;
        }
        Some(Line::Request(Request::Put { value, .. } | Request::Append { value, .. }))
            if value.is_standard_input() =>
        {
            bail!("the shell is already reading commands from standard input; pass a file name to --file")
        }
        Some(Line::Request(request)) => client.run(request)?,
    }
    Ok(ControlFlow::Continue(()))
}

fn change(member: Member, local: &mut LocalCluster) -> Result<()> {
    match member {
        Member::Add { address: None } => {
            raft_feature_probe::changes_members()?;
            Member::Add { address: Some(local.start_new()?) }.run(&local.addresses())
        }
        Member::Add { .. } => member.run(&local.addresses()),
        Member::Remove { server } => {
            ensure!(!local.has_only(server), "S{server} is the last server in this folder; add another one first");
            member.run(&local.addresses()).and_then(|()| local.retire(server))
        }
    }
}
