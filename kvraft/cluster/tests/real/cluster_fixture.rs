//! A test fixture that emulates four machines with injectable faults, and runs a cluster on three of them.

use std::fs::{self, File};
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::sync::LazyLock;

use serde_json::Value;
use tempfile::TempDir;

use crate::cuttable_proxy::Proxy;
use crate::{PATIENT, PROGRAM, eventually, ports, run};

pub(crate) const MACHINES: usize = 4;

/// The path of a shared library that injects disk, clock and network faults into a server process through `LD_PRELOAD`.
/// It is compiled from `machine.c` on first use.
static SHIM: LazyLock<PathBuf> = LazyLock::new(|| {
    let folder = PathBuf::from(env!("CARGO_TARGET_TMPDIR"));
    // Another test process may be using the library, so replace it atomically.
    let (own, shim) = (folder.join(format!("machine-{}.so", std::process::id())), folder.join("machine.so"));
    let mut cc = Command::new("cc");
    assert!(cc.args(["-shared", "-fPIC", "tests/real/machine.c", "-ldl", "-o"]).arg(&own).status().unwrap().success());
    fs::rename(own, &shim).unwrap();
    shim
});

pub(crate) struct Machines {
    pub(crate) folder: TempDir,
    pub(crate) port: u16,
    /// The TCP proxies between the machines. `links[from][to]` carries the connections that `from` opens to `to`.
    pub(crate) links: [[Proxy; MACHINES]; MACHINES],
    /// The speed of each machine's clock, as a percentage of real time. A change takes effect when the server next
    /// starts.
    pub(crate) rates: [u64; MACHINES],
    /// The first of the consecutive ports that stored data folders name. The servers' connections to these ports are
    /// redirected to the machines.
    pub(crate) stored_port: Option<u16>,
    processes: [Option<Child>; MACHINES],
}

impl Machines {
    pub(crate) fn new() -> Self {
        let mut machines = Self::unstarted();
        (0..3).for_each(|machine| machines.start(machine, &[&format!("--id={machine}"), &machines.cluster(3)]));
        machines.leader();
        machines
    }

    pub(crate) fn unstarted() -> Self {
        let (folder, port) = (tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap(), ports());
        let links = [(); MACHINES].map(|()| std::array::from_fn(|to| Proxy::to(port + to as u16)));
        Self { folder, port, links, rates: [100; MACHINES], stored_port: None, processes: Default::default() }
    }

    /// Cuts the network link from machine `from` to machine `to` wherever `is_cut(from, to)` is true, and repairs all
    /// other links.
    pub(crate) fn cut(&self, is_cut: impl Fn(usize, usize) -> bool) {
        for (from, links) in self.links.iter().enumerate() {
            links.iter().enumerate().for_each(|(to, link)| link.set_cut(is_cut(from, to)));
        }
    }

    pub(crate) fn address(&self, machine: usize) -> String {
        format!("127.0.0.1:{}", self.port + machine as u16)
    }

    /// Returns the command-line argument `--cluster=A,B,C` that lists the server addresses of the first `count` test
    /// machines.
    pub(crate) fn cluster(&self, count: usize) -> String {
        format!("--cluster={}", (0..count).map(|machine| self.address(machine)).collect::<Vec<_>>().join(","))
    }

    pub(crate) fn path(&self, machine: usize, name: &str) -> PathBuf {
        self.folder.path().join(machine.to_string()).join(name)
    }

    pub(crate) fn log(&self, machine: usize) -> String {
        fs::read_to_string(self.path(machine, "log")).unwrap_or_default()
    }

    /// Starts the server process of `machine` with these `serve` flags, and waits until it listens.
    pub(crate) fn start(&mut self, machine: usize, flags: &[&str]) {
        self.try_start(machine, flags).unwrap();
    }

    /// Starts a server, and returns its log output. The output is an `Err` if the server exits before it listens.
    pub(crate) fn try_start(&mut self, machine: usize, flags: &[&str]) -> Result<String, String> {
        fs::create_dir_all(self.path(machine, "")).unwrap();
        let before = self.log(machine).len();
        let first_port = self.stored_port.unwrap_or(self.port);
        let proxies: String =
            (first_port..).zip(&self.links[machine]).map(|(port, proxy)| format!(" {port}:{}", proxy.port)).collect();
        let mut serve = Command::new(PROGRAM);
        serve.args([
            "serve",
            "--attached",
            "--election-ms=400",
            "--snapshot-kib=32",
            "--metrics",
            &self.address(machine + 10),
        ]);
        serve.args(flags).arg("--dir").arg(self.path(machine, "data")).stdin(Stdio::piped());
        serve.env("LD_PRELOAD", &*SHIM).env("MACHINE", self.path(machine, ""));
        serve.env("MACHINE_RATE", self.rates[machine].to_string()).env("MACHINE_PROXIES", proxies);
        let log = File::options().append(true).create(true).open(self.path(machine, "log")).unwrap();
        let mut process = serve.stderr(log).spawn().unwrap();
        let output =
            eventually("a start", || match (process.try_wait().unwrap(), self.log(machine).split_off(before)) {
                (Some(status), output) => Some(Err(format!("{status}: {output}"))),
                (None, output) => output.contains("listening on").then_some(Ok(output)),
            })?;
        self.processes[machine] = Some(process);
        Ok(output)
    }

    pub(crate) fn running(&self) -> Vec<usize> {
        (0..MACHINES).filter(|machine| self.processes[*machine].is_some()).collect()
    }

    pub(crate) fn signal(&self, machine: usize, signal: &str) {
        let id = self.processes[machine].as_ref().unwrap().id();
        assert!(Command::new("sh").args(["-c", &format!("kill -{signal} {id}")]).status().unwrap().success());
    }

    /// Waits for a server to exit on its own, and returns its exit code.
    pub(crate) fn wait_for_exit(&mut self, machine: usize) -> Option<i32> {
        let status = eventually("an exit", || self.processes[machine].as_mut().unwrap().try_wait().unwrap());
        self.processes[machine] = None;
        status.code()
    }

    /// Kills the servers on these machines simultaneously with SIGKILL.
    pub(crate) fn kill(&mut self, machines: &[usize]) {
        machines.iter().for_each(|machine| self.processes[*machine].as_mut().unwrap().kill().unwrap());
        for machine in machines {
            let status = self.processes[*machine].take().unwrap().wait().unwrap();
            assert!(status.to_string().contains("SIGKILL"), "machine {machine} had ended: {status}");
        }
    }

    /// Simulates a power loss by truncating a killed server's journal to its last synced length.
    pub(crate) fn lose_power(&self, machine: usize) {
        let synced = fs::read_to_string(self.path(machine, "synced")).unwrap();
        let synced: Vec<u64> = synced.split_whitespace().map(|number| number.parse().unwrap()).collect();
        assert!(!synced.is_empty(), "machine {machine} has never synced");
        let journal = File::options().write(true).open(self.path(machine, "data/journal")).unwrap();
        if journal.metadata().unwrap().ino() == synced[0] {
            journal.set_len(synced[1]).unwrap();
        }
    }

    /// Switches one of the disk faults that `machine.c` lists on or off for a machine.
    pub(crate) fn set_disk(&self, machine: usize, fault: &str, is_on: bool) {
        let path = self.path(machine, fault);
        if is_on { fs::write(path, "") } else { fs::remove_file(path) }.unwrap();
    }

    /// Runs a client command against the cluster, and returns its output. `words` is split into arguments at spaces.
    pub(crate) fn ask(&self, words: &str) -> Result<String, String> {
        let cluster = self.cluster(MACHINES);
        let patience = (!words.contains("--timeout")).then_some(PATIENT);
        run(&words.split(' ').chain([&*cluster]).chain(patience).collect::<Vec<_>>(), "")
    }

    /// Runs `status --json`, and returns the JSON object that it prints for each machine's server, or null if it prints
    /// none.
    pub(crate) fn status(&self) -> [Value; MACHINES] {
        let (Ok(text) | Err(text)) = self.ask("status --json");
        let lines: Vec<Value> = text.lines().filter_map(|line| serde_json::from_str(line).ok()).collect();
        std::array::from_fn(|machine| {
            lines.iter().rfind(|line| line["address"] == self.address(machine)).cloned().unwrap_or_default()
        })
    }

    /// Waits until one machine is the leader and all other running machines have its whole log. Returns that machine.
    pub(crate) fn leader(&self) -> usize {
        eventually("a leader that all follow", || {
            let status = self.status();
            let [leader] =
                Vec::from_iter(self.running().into_iter().filter(|machine| status[*machine]["lag"] != 0))[..]
            else {
                return None;
            };
            (status[leader]["role"] == "leader").then_some(leader)
        })
    }

    /// Replaces a dead cluster member. Removes the killed server on machine `old` and deletes its data, then starts and
    /// adds a new server on machine `new`. The two machines may be the same.
    pub(crate) fn replace(&mut self, old: usize, new: usize) {
        let id = eventually("its number", || self.status()[old]["id"].as_u64());
        eventually("a removal", || self.ask(&format!("member remove S{id}")).ok());
        fs::remove_dir_all(self.path(old, "data")).unwrap();
        let flags = ["--join", &self.address(new), &self.cluster(MACHINES)];
        eventually("a new server", || self.try_start(new, &flags).ok());
        eventually("an addition", || self.ask(&format!("member add {}", self.address(new))).ok());
    }
}

impl Drop for Machines {
    fn drop(&mut self) {
        self.processes.iter_mut().flatten().for_each(|process| _ = process.kill().and_then(|()| process.wait()));
        if std::thread::panicking() {
            self.folder.disable_cleanup(true);
            eprintln!("logs, data and histories are in {}", self.folder.path().display());
        }
    }
}
