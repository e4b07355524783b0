//! The `up` subcommand, which runs a cluster's servers as child processes on 127.0.0.1.
//!
//! The cluster's folder contains a data folder and a log file for each server. The servers exit when this process does,
//! but their data is kept.
//!
//! The interactive shell is implemented in `shell.rs`.

use std::collections::BTreeMap;
use std::fs::{self, File, TryLockError};
use std::io::Write;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, bail, ensure};
use clap::{Args, value_parser};

use crate::client::{Client, Options};
use crate::discovery::{self, PORT, PORTS, Survey};
use crate::identity_file::StoredIdentity;
use crate::tuning_flags::Tuning;
use crate::{complain, private_files, removal_detection, say, shell, shutdown};

const POLL: Duration = Duration::from_millis(30);
/// How long a server gets to shut down before it is killed.
const STOP_TIME: Duration = Duration::from_secs(5);
/// The name of the file that records the cluster's first port and its initial number of servers.
const PLAN: &str = "up.json";

#[derive(Args)]
pub(crate) struct Up {
    /// The data folder; if it already contains a cluster, that cluster is restarted
    #[arg(long, value_name = "FOLDER", default_value = "cluster-data")]
    dir: PathBuf,
    /// The number of servers in a new cluster [default: 3]
    #[arg(long, value_name = "N", value_parser = value_parser!(u16).range(1..i64::from(PORTS)))]
    servers: Option<u16>,
    /// The first of a new cluster's 20 ports: ten for servers, then ten for their metrics [default: 7400]
    #[arg(long, value_parser = value_parser!(u16).range(1..=65_500))]
    port: Option<u16>,
    /// Do not open the interactive shell; keep the cluster running until SIGTERM or SIGINT
    #[arg(long)]
    no_shell: bool,
    #[command(flatten)]
    tuning: Tuning,
}

#[derive(Clone, Copy, serde::Serialize, serde::Deserialize)]
struct Plan {
    version: u32,
    port: u16,
    servers: u16,
}

/// The cluster that `up` runs on this machine.
pub(crate) struct LocalCluster {
    up: Up,
    plan: Plan,
    /// The folder of TLS certificates that is passed to the servers, if any.
    tls: Option<PathBuf>,
    servers: BTreeMap<u32, Server>,
    /// The open `up.json`, whose file lock keeps a second `up` process out of the folder.
    _lock: File,
}

struct Server {
    port: u16,
    process: Option<Child>,
}

fn address(port: u16) -> String {
    format!("127.0.0.1:{port}")
}

fn is_free(port: u16) -> bool {
    [port, port + PORTS].into_iter().all(|port| TcpListener::bind(address(port)).is_ok())
}

impl Up {
    pub(crate) fn run(self, options: Options) -> Result<()> {
        ensure!(
            options.cluster.is_empty(),
            "`up` starts its own cluster, so it does not accept --cluster; use --port instead"
        );
        self.tuning.check()?;
        let tls = options.tls.as_ref().map(std::path::absolute).transpose()?;
        let mut client = Client::new(options)?;
        let (plan, lock) = self.plan().with_context(|| format!("cannot use {}", self.dir.display()))?;
        let mut local = LocalCluster { up: self, plan, tls, servers: BTreeMap::new(), _lock: lock };
        // Handle signals explicitly, because PID 1 in a container only receives signals that it has a handler for. The
        // shell may be blocked on input, so in that mode the process exits immediately. The servers then shut down
        // cleanly when their standard input is closed.
        let (signal_tx, signal_rx) = mpsc::channel();
        let handler_tx = signal_tx.clone();
        let has_shell = !local.up.no_shell;
        shutdown::on_signal(move |signal| match signal {
            "SIGTERM" if has_shell => std::process::exit(143),
            _ if has_shell => std::process::exit(130),
            _ => _ = handler_tx.send(()),
        })?;
        local.start_all()?;
        client.move_to(local.addresses());
        if !has_shell {
            while signal_rx.recv_timeout(10 * POLL).is_err() {
                local.report_ended();
            }
            return Ok(());
        }
        shell::run(&mut local, &mut client)
    }

    fn plan(&self) -> Result<(Plan, File)> {
        let path = self.dir.join(PLAN);

        // Save a new cluster's plan, so that a restart uses the same ports.
        if !path.exists() {
            let plan = Plan { version: 1, port: self.port.unwrap_or(PORT), servers: self.servers.unwrap_or(3) };
            let is_taken = !(plan.port..plan.port + plan.servers).all(is_free);
            ensure!(
                !is_taken,
                "a port in the range starting at {} is in use; check whether a cluster is already running, or choose \
                 another --port",
                plan.port
            );
            private_files::create_folder(&self.dir)?;
            ensure!(
                fs::read_dir(&self.dir)?.next().is_none(),
                "the folder contains unrelated files; choose a new folder with --dir"
            );
            let text = serde_json::to_vec(&plan)?;
            private_files::open(&path)?.write_all(&text).inspect_err(|_| _ = fs::remove_file(&path))?;
        }

        // Lock the plan to keep other `up` processes out, then check that it matches the flags.
        let file = File::options().read(true).write(true).open(&path)?;
        labsim::disk::sync_file(&file)?;
        file.try_lock().map_err(|error| match error {
            TryLockError::WouldBlock => {
                anyhow!("another `up` is using this folder; use its shell, or choose a different --dir and --port")
            }
            TryLockError::Error(error) => anyhow!("cannot lock {PLAN}: {error}; use a folder on a local disk"),
        })?;
        let plan: serde_json::Value = serde_json::from_reader(labsim::text::reader(&file))
            .context("the folder's up.json is damaged; correct it, or start each server with `serve --dir`")?;
        let plan = serde_json::from_value(plan)
            .ok()
            .filter(|plan: &Plan| plan.version == 1 && plan.port <= 65_500 && plan.servers < PORTS);
        let plan @ Plan { port, servers, .. } = plan.context(
            "this release cannot read the folder's up.json; start each server separately with `serve --dir`",
        )?;
        let is_same = self.port.is_none_or(|own| own == port) && self.servers.is_none_or(|own| own == servers);
        ensure!(
            is_same,
            "the cluster in this folder was created with --port {port} --servers {servers}; omit these flags, or \
             choose another --dir"
        );
        Ok((plan, file))
    }
}

impl LocalCluster {
    fn path(&self, id: u32, extension: &str) -> PathBuf {
        self.up.dir.join(format!("S{id}")).with_extension(extension)
    }

    pub(crate) fn addresses(&self) -> Vec<String> {
        self.servers.values().map(|server| address(server.port)).collect()
    }

    pub(crate) fn has_only(&self, id: u32) -> bool {
        self.servers.keys().eq([&id])
    }

    /// Starts a process for each server that has not been removed from the local cluster. If a server fails to start,
    /// its error is printed and the others keep running, so that the user can replace it from the shell.
    fn start_all(&mut self) -> Result<()> {
        let Plan { port, servers, .. } = self.plan;
        let mut ports: BTreeMap<u32, u16> = (0..).zip(port..port + servers).collect();
        ports.retain(|id, _| !self.path(*id, "removed").exists());

        // Servers that joined later are not in the plan, so read their ports from their identity files.
        for entry in fs::read_dir(&self.up.dir)? {
            let id = entry?.file_name().to_str().and_then(|name| name.strip_prefix('S')?.parse().ok());
            let Some(id) = id.filter(|id| *id >= u32::from(servers)) else { continue };
            let stored = StoredIdentity::open(&self.path(id, "")).inspect_err(complain).ok().flatten();
            ports.extend(stored.and_then(|stored| Some((id, stored.get().address.rsplit(':').next()?.parse().ok()?))));
        }
        // Start the servers that have data first, so that they can detect whether another server's folder was wiped.
        let (old, new): (Vec<_>, Vec<_>) = ports.into_iter().partition(|(id, _)| self.path(*id, "").exists());
        for mut group in [old, new] {
            if !self.servers.is_empty()
                && let Ok(survey) = Survey::all(&self.addresses())
            {
                group.retain(|(id, _)| survey.configuration().is_member(*id));
            }
            group.iter().try_for_each(|(id, port)| self.spawn(*id, *port))?;
            group.iter().for_each(|(id, _)| _ = self.wait_for(*id).inspect_err(complain));
        }
        ensure!(self.servers.values().any(|server| server.process.is_some()), "none of the servers started");
        self.wait_for_leader();
        say(format!("data and logs are in {}", self.up.dir.display()))
    }

    fn wait_for_leader(&self) {
        let deadline = Instant::now() + (10 * self.up.tuning.election()).min(Duration::from_secs(10));
        while Instant::now() < deadline && Survey::all(&self.addresses()).is_ok_and(|survey| survey.leader().is_none())
        {
            std::thread::sleep(POLL);
        }
    }

    fn spawn(&mut self, id: u32, port: u16) -> Result<()> {
        let Plan { port: first, servers, .. } = self.plan;
        let (role, cluster) = if id < u32::from(servers) {
            (format!("--id={id}"), (first..first + servers).map(address).collect())
        } else {
            (format!("--join={}", address(port)), [self.addresses(), vec![address(port)]].concat())
        };
        let log = private_files::open(&self.path(id, "log"))?;
        let mut serve = Command::new(std::env::current_exe()?);
        serve.args([
            "serve",
            "--attached",
            &role,
            "--cluster",
            &cluster.join(","),
            "--metrics",
            &address(port + PORTS),
        ]);
        serve.args(self.tls.iter().flat_map(|folder| [Path::new("--tls"), folder]));
        serve.args(self.up.tuning.flags()).arg("--dir").arg(std::path::absolute(self.path(id, ""))?);
        let process = serve.stdin(Stdio::piped()).stdout(log.try_clone()?).stderr(log).spawn();
        let process =
            process.context("cannot start a server; if you have rebuilt this program, quit and run it again")?;
        self.servers.insert(id, Server { port, process: Some(process) });
        Ok(())
    }

    /// Waits until the newly started process of server `id` replies to a status request, and prints its address. Fails
    /// if the process exits first.
    fn wait_for(&mut self, id: u32) -> Result<()> {
        let port = self.servers[&id].port;
        loop {
            let process = self.check(id)?;
            let answer = discovery::probe(&[address(port)]).pop().and_then(Result::ok);
            // Compare process ids, because a server from another cluster may be using this port.
            if let Some(process) = process.filter(|own| answer.is_some_and(|status| status.figures.process == *own)) {
                return say(format!(
                    "S{id} is running on {} as process {process}; http://{}/metrics",
                    address(port),
                    address(port + PORTS)
                ));
            }
            std::thread::sleep(POLL);
        }
    }

    /// Returns the process id of server `id`, or `None` if it is not running. If the process has exited on its own, the
    /// next call returns an error explaining why.
    fn check(&mut self, id: u32) -> Result<Option<u32>> {
        let log = self.path(id, "log");
        let server = self
            .servers
            .get_mut(&id)
            .with_context(|| format!("there is no server S{id} in this folder; run `status` to list the servers"))?;
        let Some(process) = &mut server.process else { return Ok(None) };
        let Some(status) = process.try_wait()? else { return Ok(Some(process.id())) };
        server.process = None;
        if let Some(message) = removal_detection::recorded(&self.path(id, "")) {
            bail!(message);
        }

        // Quote the last error or panic from the log, unless the process was killed by a signal.
        let text = String::from_utf8_lossy(&fs::read(&log)?).into_owned();
        let reason = ["error: ", "thread '"]
            .iter()
            .filter_map(|mark| text.rfind(mark))
            .max()
            .filter(|_| status.code().is_some());
        let reason = reason.into_iter().flat_map(|at| text[at..].lines().take(2));
        bail!(
            "S{id} exited ({status}); see its log in {}{}",
            log.display(),
            reason.map(|line| format!("\n  {line}")).collect::<String>()
        )
    }

    pub(crate) fn report_ended(&mut self) {
        for id in Vec::from_iter(self.servers.keys().copied()) {
            let checked = if removal_detection::recorded(&self.path(id, "")).is_some() {
                say(format!("S{id} was removed from the cluster")).and_then(|()| self.retire(id))
            } else {
                self.check(id).map(drop)
            };
            let _ = checked.inspect_err(complain);
        }
    }

    pub(crate) fn start(&mut self, id: u32) -> Result<()> {
        ensure!(self.check(id)?.is_none(), "S{id} is already running");
        self.spawn(id, self.servers[&id].port)?;
        self.wait_for(id)
    }

    pub(crate) fn stop(&mut self, id: u32) -> Result<()> {
        ensure!(self.check(id)?.is_some(), "S{id} is not running; start it with `start S{id}`");
        let server = self.servers.get_mut(&id).expect("it runs");
        server.process.iter_mut().try_for_each(shutdown::request)?;
        server.wait_for_exit();
        say(format!("S{id} was stopped"))
    }

    pub(crate) fn kill(&mut self, id: u32) -> Result<()> {
        ensure!(self.check(id)?.is_some(), "S{id} is not running; start it with `start S{id}`");
        self.servers.entry(id).and_modify(Server::kill);
        say(format!("S{id} was killed"))
    }

    /// Starts a new server, and returns its address.
    pub(crate) fn start_new(&mut self) -> Result<String> {
        let id = Survey::all(&self.addresses())?.next_id()?;
        // Prefer the port that corresponds to the server's id, and otherwise use the next free one.
        let ports = (self.plan.port..self.plan.port + PORTS).cycle().skip(id as usize).take(PORTS.into());
        let mut unused = ports.filter(|port| self.servers.values().all(|server| server.port != *port));
        let port = unused.find(|port| is_free(*port)).context("all ten ports are in use; remove a server first")?;
        self.spawn(id, port)?;
        self.wait_for(id).map(|()| address(port))
    }

    /// Stops a server that was removed from the cluster, and renames its data folder to end in `.removed`.
    pub(crate) fn retire(&mut self, id: u32) -> Result<()> {
        let folder = self.path(id, "");
        let removed_folder = self.path(id, "removed");
        if self.servers.remove(&id).is_none() && !folder.exists() {
            return Ok(());
        }
        fs::create_dir_all(&folder)?;
        fs::rename(&folder, &removed_folder).with_context(|| format!("cannot move {}", folder.display()))?;
        say(format!("its data is now in {}", removed_folder.display()))
    }
}

impl Drop for LocalCluster {
    /// Stops all servers at the same time.
    fn drop(&mut self) {
        let processes = self.servers.values_mut().filter_map(|server| server.process.as_mut());
        processes.for_each(|process| drop(process.stdin.take()));
    }
}

impl Server {
    /// Waits for the process to exit after a shutdown request, and kills it if it takes too long.
    fn wait_for_exit(&mut self) {
        let deadline = Instant::now() + STOP_TIME;
        while let Some(Ok(None)) = self.process.as_mut().map(Child::try_wait)
            && Instant::now() < deadline
        {
            std::thread::sleep(POLL);
        }
        self.kill();
    }

    fn kill(&mut self) {
        if let Some(mut process) = self.process.take() {
            let _ = process.kill().and_then(|()| process.wait()); // If this fails, closing its stdin still stops it.
        }
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        drop(self.process.as_mut().map(|process| process.stdin.take()));
        self.wait_for_exit();
    }
}
