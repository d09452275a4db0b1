//! Polls a broker's metrics agents on a background thread.

use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use super::agent::{AgentKind, MetricsAgent};
use super::error::MetricsError;
use super::sample::BootMetrics;
use super::{http, jolokia, prometheus};

/// The pause between a response and the next request. A scrape may cost a busy broker a second.
const PAUSE: Duration = Duration::from_secs(5);
/// The timeout of one request.
const TIMEOUT: Duration = Duration::from_secs(15);

/// The result of the latest request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MetricsAnswer {
    /// The sequence number, from 1. A different number means a new result.
    pub number: u64,
    /// The metrics, or the failure as a clause.
    pub said: Result<BootMetrics, String>,
}

/// A polling thread. Dropping this value stops it.
#[derive(Debug)]
pub struct MetricsPoll {
    shared: Arc<Shared>,
}

#[derive(Debug, Default)]
struct Shared {
    state: Mutex<Polled>,
    changed: Condvar,
}

#[derive(Debug, Default)]
struct Polled {
    answer: Option<MetricsAnswer>,
    stop: bool,
}

impl Shared {
    fn lock(&self) -> MutexGuard<'_, Polled> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl MetricsPoll {
    /// Starts polling. Each round uses the first of `agents` that responds. Returns `None` if `agents` is empty.
    pub fn start(agents: Vec<MetricsAgent>) -> Option<Self> {
        if agents.is_empty() {
            return None;
        }
        for agent in &agents {
            tracing::debug!(target: "metrics", kind = ?agent.kind, port = agent.port, "Polling a metrics agent.");
        }
        let shared = Arc::new(Shared::default());
        let of_thread = Arc::clone(&shared);
        std::thread::spawn(move || run(&agents, &of_thread));
        Some(Self { shared })
    }

    /// Returns the latest result; `None` until the first round has finished.
    pub fn answer(&self) -> Option<MetricsAnswer> {
        self.shared.lock().answer.clone()
    }
}

impl Drop for MetricsPoll {
    fn drop(&mut self) {
        self.shared.lock().stop = true;
        self.shared.changed.notify_all();
    }
}

fn run(agents: &[MetricsAgent], shared: &Shared) {
    let mut number = 0;
    let mut responding = vec![None; agents.len()];
    loop {
        let result = ask(agents, &mut responding);
        number += 1;
        let mut state = shared.lock();
        state.answer = Some(MetricsAnswer { number, said: result });
        let waited = shared.changed.wait_timeout_while(state, PAUSE, |state| !state.stop);
        let (state, _) = waited.unwrap_or_else(PoisonError::into_inner);
        if state.stop {
            return;
        }
    }
}

/// Returns the metrics of the first agent that responds, or the first error if none does.
///
/// `responding` holds the last outcome of each agent, so that only changes are logged.
fn ask(agents: &[MetricsAgent], responding: &mut [Option<bool>]) -> Result<BootMetrics, String> {
    let mut first_error = None;
    for (agent, responding) in agents.iter().zip(responding) {
        let result = ask_one(agent);
        let changed = responding.replace(result.is_ok()) != Some(result.is_ok());
        let port = agent.port;
        match result {
            Ok(metrics) => {
                if changed {
                    tracing::info!(target: "metrics", "krescue is reading the broker's metrics on port {port}.");
                }
                return Ok(metrics);
            }
            Err(error) => {
                if changed {
                    let why = error.redacted();
                    tracing::warn!(target: "metrics", "krescue cannot read the broker's metrics on port {port}: {why}.");
                }
                first_error.get_or_insert_with(|| error.describe(agent));
            }
        }
    }
    Err(first_error.unwrap_or_else(|| "no metrics agent was found".to_owned()))
}

fn ask_one(agent: &MetricsAgent) -> Result<BootMetrics, MetricsError> {
    match agent.kind {
        AgentKind::JmxExporter => {
            let text = http::get(agent, &agent.path, TIMEOUT)?;
            Ok(prometheus::parse(&String::from_utf8_lossy(&text)))
        }
        AgentKind::Jolokia => {
            let path = format!("{}{}", agent.path, jolokia::REQUEST);
            jolokia::parse(&http::get(agent, &path, TIMEOUT)?)
        }
    }
}
