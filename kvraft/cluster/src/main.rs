//! The `cluster` program, which runs this workspace's Raft and key-value service as real processes. Its manual is
//! `kvraft/cluster/README.md`.
//!
//! | Files | Purpose |
//! |---|---|
//! | `serve.rs`, `identity_file.rs` | running one server |
//! | `tuning_flags.rs`, `connection_limits.rs`, `listen_address.rs` | server settings |
//! | `metrics.rs`, `metrics_exporter.rs` | server metrics |
//! | `shutdown.rs`, `removal_detection.rs` | stopping a server |
//! | `backup.rs`, `restore.rs`, `backup_format.rs`, `offline_data_access.rs` | backups |
//! | `cluster_id.rs`, `access_control.rs`, `client_connection.rs`, `certs.rs` | authentication and access control |
//! | `private_files.rs` | file permissions |
//! | `discovery.rs`, `status.rs` | server discovery and status reports |
//! | `client.rs`, `history_recorder.rs`, `load_generator.rs`, `value_argument.rs` | clients |
//! | `membership_commands.rs`, `raft_feature_probe.rs` | membership changes, and checking that Raft supports them |
//! | `local_cluster.rs`, `shell.rs` | a cluster on this machine |
//!
//! Boundary: uses only the raft and kvraft interfaces described in the handouts, so it also works with a student's
//! crates.

mod access_control;
mod backup;
mod backup_format;
mod certs;
mod client;
mod client_connection;
mod cluster_id;
mod connection_limits;
mod discovery;
mod history_recorder;
mod identity_file;
mod listen_address;
mod load_generator;
mod local_cluster;
mod membership_commands;
mod metrics;
mod metrics_exporter;
mod offline_data_access;
mod private_files;
mod raft_feature_probe;
mod removal_detection;
mod restore;
mod serve;
mod shell;
mod shutdown;
mod status;
mod tuning_flags;
mod value_argument;

use std::io::Write;
use std::process::ExitCode;

use anyhow::Result;
use clap::{Parser, Subcommand};
use labrpc::tcp::Role;

use crate::client::{Client, Options, Request};

/// The exit code after a panic. `cargo lab` uses the same code.
const PANIC: i32 = 13;

/// Runs this workspace's Raft and key-value service as real processes. To start a cluster on this machine, use the `up`
/// subcommand.
#[derive(Parser)]
#[command(version, after_help = "For more information, see kvraft/cluster/README.md")]
struct Arguments {
    #[command(subcommand)]
    command: Command,
    #[command(flatten)]
    options: Options,
}

#[derive(Subcommand)]
enum Command {
    /// Start a cluster on this machine and open an interactive shell
    Up(local_cluster::Up),
    /// Run one server of a cluster in this process
    Serve(serve::Serve),
    /// Copy the data of a running cluster into a file
    Backup(backup::Backup),
    /// Create the data folders of a new cluster from a backup file, or from the data folder of one surviving server
    Restore(restore::Restore),
    /// Create a certificate authority and the TLS certificates that --tls needs
    Certs(certs::Certs),
    #[command(flatten)]
    Request(Request),
}

fn main() -> ExitCode {
    // Exit on a panic. Locks are not poisoned, so other threads would otherwise keep using the state that caused it.
    let report = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        report(panic);
        if !labsim::is_simulated() {
            std::process::exit(PANIC);
        }
    }));
    // The log may be a file on a full disk, where `eprintln!` would panic.
    labsim::watch::subscribe_outside(|note: &labsim::note::Note| _ = writeln!(std::io::stderr(), "{note}"));
    run(Arguments::parse()).inspect_err(complain).map_or(ExitCode::FAILURE, |()| ExitCode::SUCCESS)
}

fn run(Arguments { command, options }: Arguments) -> Result<()> {
    let is_operator = matches!(command, Command::Up(_) | Command::Serve(_) | Command::Request(Request::Member(_)));
    client_connection::open(certs::host(
        options.tls.as_deref(),
        if is_operator { Role::Server } else { Role::Client },
    )?);
    match command {
        Command::Up(up) => up.run(options),
        Command::Serve(serve) => serve.run(&options.cluster, options.tls.is_some()),
        Command::Backup(backup) => backup.run(options.timeout),
        Command::Restore(restore) => restore.run(&options.cluster),
        Command::Certs(certs) => certs.run(),
        Command::Request(request) => Client::new(options)?.run(request),
    }
}

/// Prints a line to stdout, and ignores a broken pipe.
fn say(line: impl std::fmt::Display) -> Result<()> {
    match writeln!(std::io::stdout(), "{line}") {
        Err(error) if error.kind() != std::io::ErrorKind::BrokenPipe => Err(error.into()),
        _ => Ok(()),
    }
}

/// Starts a named thread. The name appears in the thread's log messages.
fn spawn(name: &str, body: impl FnOnce() + Send + 'static) -> Result<()> {
    std::thread::Builder::new().name(name.to_owned()).spawn(body)?;
    Ok(())
}

fn complain(error: &anyhow::Error) {
    let _ = writeln!(std::io::stderr(), "error: {error:#}"); // There is nowhere else to report a failure.
}
