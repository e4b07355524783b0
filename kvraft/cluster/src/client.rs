//! Runs a client's requests, such as put, get and status, from the command line or the interactive shell.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Result, bail, ensure};
use clap::{Args, Subcommand};
use kvraft::{Clerk, ClerkError, Why};
use labrpc::ClientEnd;
use labrpc::tcp::ConnectionError;
use parking_lot::Mutex;

use crate::discovery::{self, NoReplyError, Survey};
use crate::history_recorder::{Call, History};
use crate::load_generator::Load;
use crate::membership_commands::Member;
use crate::value_argument::Value;
use crate::{say, status};

/// The maximum combined size of a call's key and value. A larger log entry would delay heartbeats.
pub(crate) const BYTES_MAX: usize = 4 << 20;
/// How long a client uses its cached list of the cluster's members before it asks the servers again.
const MEMBER_CACHE_TTL: Duration = Duration::from_millis(500);

#[derive(Args)]
pub(crate) struct Options {
    /// The addresses of the cluster's servers. A client needs only one to discover the others [default: the local
    /// cluster that `up` starts]
    #[arg(long, global = true, value_name = "A,B,C", value_delimiter = ',', value_parser = discovery::address)]
    pub(crate) cluster: Vec<String>,
    /// How long a client keeps trying a call before it gives up
    #[arg(long, global = true, value_name = "SECONDS", default_value = "5", value_parser = seconds)]
    pub(crate) timeout: Duration,
    /// Append each client call and its result to this file, so that `cargo lab history --model kv` can check them for
    /// linearizability
    #[arg(long, global = true, value_name = "FILE")]
    history: Option<PathBuf>,
    /// Use mutual TLS with the certificates in this folder (create them with `certs`)
    #[arg(long, global = true, value_name = "FOLDER")]
    pub(crate) tls: Option<PathBuf>,
}

pub(crate) fn seconds(text: &str) -> Result<Duration, String> {
    let seconds = text.parse().ok().filter(|seconds| (0.001..=1e7).contains(seconds));
    seconds.map(Duration::from_secs_f64).ok_or_else(|| "expected a number of seconds from 0.001 to 10000000".to_owned())
}

#[derive(Subcommand)]
pub(crate) enum Request {
    /// Set the value of a key
    #[command(allow_negative_numbers = true)]
    Put {
        key: String,
        #[command(flatten)]
        value: Value,
    },
    /// Print the value of a key, or an empty line if the key does not exist
    #[command(allow_negative_numbers = true)]
    Get { key: String },
    /// Append text to the value of a key
    #[command(allow_negative_numbers = true)]
    Append {
        key: String,
        #[command(flatten)]
        value: Value,
    },
    /// Print each server's role, term and log position, one line per server
    Status {
        /// Print the status as JSON
        #[arg(long)]
        json: bool,
    },
    /// Add a server to the cluster, or remove one
    #[command(subcommand)]
    Member(Member),
    /// Measure throughput and latency with many concurrent clients
    Load(Load),
}

pub(crate) struct Client {
    shared: Arc<Shared>,
    /// The clerk that makes this client's calls, and the random client id under which the history file records them.
    /// After a failed call both are dropped, and the next call gets new ones.
    clerk: Option<(u64, Clerk)>,
}

struct Shared {
    timeout: Duration,
    history: History,
    known: Mutex<ClusterAddresses>,
}

/// The addresses of the cluster's servers and their RPC endpoints, shared by all clients of one process.
#[derive(Default)]
struct ClusterAddresses {
    given: Vec<String>,
    ends: Vec<ClientEnd>,
    since: Option<Instant>,
}

impl ClusterAddresses {
    fn addresses(&self) -> Vec<String> {
        let members = self.ends.iter().map(|end| labrpc::tcp::split(&end.address()).1.to_owned());
        self.given.iter().cloned().chain(members.filter(|member| !self.given.contains(member))).collect()
    }
}

impl Client {
    pub(crate) fn new(options: Options) -> Result<Self> {
        let history = History::open(options.history.as_deref())?;
        let known = ClusterAddresses { given: options.cluster, ..ClusterAddresses::default() };
        Ok(Self {
            shared: Arc::new(Shared { timeout: options.timeout, history, known: Mutex::new(known) }),
            clerk: None,
        })
    }

    /// Creates another client of the same cluster, which records its calls in the same history file.
    pub(crate) fn sibling(&self) -> Self {
        Self { shared: Arc::clone(&self.shared), clerk: None }
    }

    /// Replaces this client's server addresses with `given`, and clears its cached member list.
    pub(crate) fn move_to(&mut self, given: Vec<String>) {
        *self.shared.known.lock() = ClusterAddresses { given, ..ClusterAddresses::default() };
        self.clerk = None;
    }

    pub(crate) fn addresses(&self) -> Vec<String> {
        self.shared.known.lock().addresses()
    }

    pub(crate) fn has_history(&self) -> bool {
        self.shared.history.is_on()
    }

    /// Returns an RPC endpoint for each cluster member, refreshing the cached list if it is stale. Never fails once a
    /// lookup has succeeded.
    pub(crate) fn ends(&self) -> Result<Vec<ClientEnd>> {
        let mut known = self.shared.known.lock();
        let started = Instant::now();
        while known.since.is_none_or(|since| since.elapsed() > MEMBER_CACHE_TTL) {
            match Survey::until(&known.addresses(), |status| status.figures.is_leader) {
                // Wait for the cluster to form. Until then, its servers cannot serve requests and could still join any
                // cluster.
                Ok(survey) if known.ends.is_empty() && !survey.is_formed() => {
                    if started.elapsed() >= self.shared.timeout {
                        survey.check_not_waiting()?;
                        bail!(
                            "the cluster has not formed yet: a majority of its servers must connect to each other \
                             first. Run `status` to check the servers"
                        );
                    }
                    std::thread::sleep(MEMBER_CACHE_TTL / 10);
                    continue;
                }
                Ok(survey) => known.ends = survey.ends(),
                Err(error)
                    if known.ends.is_empty()
                        && error.is::<NoReplyError>()
                        && started.elapsed() < self.shared.timeout =>
                {
                    continue;
                }
                Err(error) if known.ends.is_empty() => return Err(error),
                Err(_) => {}
            }
            known.since = Some(Instant::now());
        }
        Ok(known.ends.clone())
    }

    /// Performs a get, put or append, and returns the value for a get. The inner error means that the cluster did not
    /// return a result, so a retry may succeed. The outer error is any other failure, such as a value that is too
    /// large.
    pub(crate) fn call(&mut self, key: &str, call: Call<'_>) -> Result<Result<Option<String>, ClerkError>> {
        let bytes = key.len() + if let Call::Put(value) | Call::Append(value) = call { value.len() } else { 0 };
        ensure!(
            bytes <= BYTES_MAX,
            "the key and value total {bytes} bytes, which exceeds the limit of 4 MiB; append the value in parts"
        );
        match self.call_once(key, call)? {
            // This client's idle session was evicted. The call was not executed, so retry it in a new session.
            Err(ClerkError::NotExecuted(Why::SessionExpired)) => self.call_once(key, call),
            result => Ok(result),
        }
    }

    fn call_once(&mut self, key: &str, call: Call<'_>) -> Result<Result<Option<String>, ClerkError>> {
        let (number, mut clerk) = match self.clerk.take() {
            Some(clerk) => clerk,
            None => (rand::random_range(0..1 << 40), Clerk::new(self.ends()?).with_patience(self.shared.timeout)),
        };
        let result = self.shared.history.call(number, &mut clerk, key, call)?;
        self.clerk = result.is_ok().then_some((number, clerk));
        Ok(result)
    }

    pub(crate) fn run(&mut self, request: Request) -> Result<()> {
        let result = match request {
            Request::Put { key, value } => self.call(&key, Call::Put(&value.read()?))?,
            Request::Get { key } => self.call(&key, Call::Get)?,
            Request::Append { key, value } => self.call(&key, Call::Append(&value.read()?))?,
            Request::Status { json } => return status::show(&Survey::all(&self.addresses())?, json),
            Request::Member(member) => return member.run(&self.addresses()),
            Request::Load(load) => return load.run(self),
        };
        match result {
            Ok(value) => say(value.as_deref().unwrap_or("ok")),
            Err(error) => bail!("{error}{}. Run `status` to check the servers", self.refusal().unwrap_or_default()),
        }
    }

    /// Returns a server's reason for rejecting this client, if any endpoint's most recent error is a rejection.
    fn refusal(&self) -> Option<String> {
        self.shared.known.lock().ends.iter().find_map(|end| match end.last_error()? {
            ConnectionError::Refused(why) => {
                Some(format!("; {} rejected the call: {why}", labrpc::tcp::split(&end.address()).1))
            }
            _ => None,
        })
    }
}
