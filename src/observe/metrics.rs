//! Reads the metrics of a starting broker over HTTP, on a background thread.
//!
//! Java agents respond even before Kafka's `main` starts. They report the partitions and segments left to recover. Both
//! gauges exist only during recovery.
//!
//! Two agents are supported. Jolokia answers with one JSON object that has a value for each bean. A bean has a JMX
//! object name, such as `kafka.log:type=LogManager,name=N,dir="/var/lib/kafka"`. The Prometheus JMX exporter is
//! understood however its rules rewrite these names:
//!
//! ```text
//! kafka_log_LogManager_Value{dir="\"/var/lib/kafka\"",name="remainingLogsToRecover"} 7.0     rule ".*"
//! kafka_log_logmanager_remaininglogstorecover{dir="/var/lib/kafka"} 7.0                      the usual rules
//! ```

use std::io::ErrorKind;
use std::path::Path;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::time::Duration;
use std::{fmt, fs};

use serde_json::Value;

use crate::client::http::{HttpError, HttpUrl};
use crate::client::{Address, ClientError};
use crate::format::properties::Properties;
use crate::observe::process::{path_under_root, read_nul_separated};
use crate::observe::unit::read_small_text;
use crate::terms::Order;

const EXPORTER_PATH: &str = "/metrics";
/// Jolokia's defaults.
const JOLOKIA_PORT: u16 = 8778;
const JOLOKIA_PATH: &str = "/jolokia";

/// The pause between a response and the next request. A scrape may cost a busy broker a second.
const POLL_PAUSE: Duration = Duration::from_secs(5);
const TIMEOUT: Duration = Duration::from_secs(15);

/// The path of the request to Jolokia, appended to the agent's base path.
const JOLOKIA_REQUEST: &str = "/read/kafka.log:type=LogManager,name=remaining*,*/Value";

/// The segments that one recovery thread has left in its current partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SegmentsLeft {
    /// The log dir, as the broker names it.
    pub dir: String,
    /// The thread's number within the log dir, from 0.
    pub thread: u64,
    /// The number of segments. It is 0 before the thread's first partition and after its last.
    pub segments: u64,
}

/// The gauges in one response. They are empty unless a recovery is running.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct StartupMetrics {
    /// The number of partitions left, by log dir as the broker names it.
    pub partitions_left: Vec<(String, u64)>,
    /// The segments left in the partitions that are being recovered.
    pub segments_left: Vec<SegmentsLeft>,
}

impl StartupMetrics {
    fn add(&mut self, gauge: Gauge, dir: String, thread: Option<u64>, value: u64) {
        match (gauge, thread) {
            (Gauge::Logs, _) => self.partitions_left.push((dir, value)),
            (Gauge::Segments, Some(thread)) => self.segments_left.push(SegmentsLeft { dir, thread, segments: value }),
            (Gauge::Segments, None) => {}
        }
    }
}

/// A recovery gauge. Names are matched regardless of case and underscores, which exporter rules change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Gauge {
    Logs,
    Segments,
}

impl Gauge {
    fn from_name(name: &str) -> Option<Self> {
        let name = normalized(name);
        if name.contains("remaininglogstorecover") {
            Some(Self::Logs)
        } else if name.contains("remainingsegmentstorecover") {
            Some(Self::Segments)
        } else {
            None
        }
    }
}

fn normalized(name: &str) -> String {
    let letters = name.chars().filter(|c| *c != '_');
    letters.map(|c| c.to_ascii_lowercase()).collect()
}

/// Converts a gauge's value to a count; `None` if it is out of range.
#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "the range is checked")]
fn gauge_count(value: f64) -> Option<u64> {
    const MAX_COUNT: f64 = 1e12;
    (0.0..=MAX_COUNT).contains(&value).then_some(value as u64)
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum AgentKind {
    /// The JMX exporter of Prometheus (`jmx_prometheus_javaagent`).
    JmxExporter,
    Jolokia,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct MetricsAgent {
    /// The kind, which determines the request and the response format.
    pub kind: AgentKind,
    /// The host. An agent that listens on all interfaces is queried on the loopback address.
    pub host: String,
    pub port: u16,
    /// The exporter's metrics path, or Jolokia's base path.
    pub path: String,
}

impl MetricsAgent {
    /// Parses `http://HOST:PORT/PATH`. A path that contains `jolokia` selects Jolokia. An empty path means the
    /// exporter's `/metrics`.
    pub fn parse_url(url: &str) -> Result<Self, String> {
        let rest = match url.split_once("://") {
            Some(("http", rest)) => rest,
            Some((scheme, _)) => return Err(format!("{scheme}:// is not supported: use http://HOST:PORT/PATH")),
            None => url,
        };
        let (address, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
        let (host, port) = address.rsplit_once(':').unwrap_or((address, "80"));
        let port = port.parse().map_err(|_| format!("{port} is not a port: use http://HOST:PORT/PATH"))?;
        let host = host.trim_matches(['[', ']']);
        if host.is_empty() || path.contains(char::is_whitespace) {
            return Err("expected http://HOST:PORT/PATH".to_owned());
        }
        let kind = if path.contains("jolokia") { AgentKind::Jolokia } else { AgentKind::JmxExporter };
        let path = match (kind, path.trim_end_matches('/')) {
            (AgentKind::JmxExporter, "") => EXPORTER_PATH,
            (_, path) => path,
        };
        Ok(Self { kind, host: host.to_owned(), port, path: path.to_owned() })
    }

    /// Returns the agent that a command-line argument starts, if it starts one. `process` is its `/proc/PID`.
    fn from_argument(word: &str, process: &Path) -> Option<Self> {
        let agent = word.strip_prefix("-javaagent:")?;
        let (jar, options) = agent.split_once('=').unwrap_or((agent, ""));
        let jar = jar.rsplit('/').next()?.to_ascii_lowercase();
        if jar.contains("jmx_prometheus") {
            // The options are `[HOST:]PORT:FILE`. A host with colons is in brackets.
            let (address, _) =
                options.split_once(":/").unwrap_or_else(|| options.rsplit_once(':').unwrap_or((options, "")));
            let (host, port) = address.rsplit_once(':').unwrap_or(("", address));
            return Some(Self {
                kind: AgentKind::JmxExporter,
                host: reachable_host(host),
                port: port.parse().ok()?,
                path: EXPORTER_PATH.to_owned(),
            });
        }
        if !jar.contains("jolokia") {
            return None;
        }
        let option = |key: &str| {
            let mut pairs = options.split(',').filter_map(|pair| pair.split_once('='));
            pairs.find(|(name, _)| name.trim() == key)
        };
        // Options on the command line override those in the file. Without the file, the address is unknown.
        let file = match option("config") {
            Some((_, path)) => Some(jolokia_config(process, Path::new(path))?),
            None => None,
        };
        let value = |key: &str| {
            let given = option(key).map(|(_, value)| value);
            given.or_else(|| file.as_ref()?.get(key)).map(str::trim)
        };
        // krescue cannot query an agent that requires TLS.
        if value("protocol").is_some_and(|protocol| protocol != "http") {
            return None;
        }
        let path = value("agentContext").unwrap_or(JOLOKIA_PATH);
        Some(Self {
            kind: AgentKind::Jolokia,
            host: reachable_host(value("host").unwrap_or("")),
            port: value("port").map_or(Ok(JOLOKIA_PORT), str::parse).ok()?,
            path: format!("/{}", path.trim_matches('/')),
        })
    }
}

impl fmt::Display for MetricsAgent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { host, port, path, .. } = self;
        if host.contains(':') {
            write!(f, "http://[{host}]:{port}{path}")
        } else {
            write!(f, "http://{host}:{port}{path}")
        }
    }
}

/// Reads the file of Jolokia's `config=FILE` as the broker sees it.
fn jolokia_config(process: &Path, path: &Path) -> Option<Properties> {
    let text = if path.is_absolute() {
        // Only root and the broker's user may follow the link to its root directory.
        match read_small_text(&path_under_root(&process.join("root"), path)) {
            Err(error) if error.kind() == ErrorKind::PermissionDenied => read_small_text(path),
            text => text,
        }
    } else {
        read_small_text(&process.join("cwd").join(path))
    };
    Properties::parse(text.ok()?.as_bytes()).ok()
}

/// Returns the address at which to reach a server that is bound to `host`.
fn reachable_host(host: &str) -> String {
    match host.trim_matches(['[', ']']) {
        "" | "0.0.0.0" | "*" | "localhost" => "127.0.0.1",
        "::" => "::1",
        other => other,
    }
    .to_owned()
}

/// Returns the agents that the JVM options start, cheapest first: a scrape of all beans takes a second.
fn agents_in_options<'a>(words: impl IntoIterator<Item = &'a str>, process: &Path) -> Vec<MetricsAgent> {
    let mut agents: Vec<_> = words.into_iter().filter_map(|word| MetricsAgent::from_argument(word, process)).collect();
    agents.order_by_key(|agent| agent.kind != AgentKind::Jolokia);
    agents
}

/// Returns the agents of process `pid`, from its command line and the JVM options in its environment. Returns `None` if
/// it is in another network namespace, where a loopback address would reach a different server.
pub(crate) fn metrics_agents_of(proc: &Path, pid: u32) -> Option<Vec<MetricsAgent>> {
    let dir = proc.join(pid.to_string());
    let network = |dir: &Path| fs::read_link(dir.join("ns/net")).ok();
    let ours = network(&proc.join("self"));
    let theirs = network(&dir);
    if theirs.is_some() && theirs != ours {
        return None;
    }
    let mut words = read_nul_separated(&dir.join("cmdline"));
    // Java also reads options from these variables.
    for variable in read_nul_separated(&dir.join("environ")) {
        if let Some((name, options)) = variable.split_once('=')
            && ["JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS"].contains(&name)
        {
            words.extend(options.split_whitespace().map(str::to_owned));
        }
    }
    Some(agents_in_options(words.iter().map(String::as_str), &dir))
}

#[derive(Debug, thiserror::Error)]
pub(super) enum MetricsError {
    #[error("did not respond within {} s", .0.as_secs())]
    Timeout(Duration),
    #[error(transparent)]
    Http(#[from] HttpError),
    #[error("returned HTTP status {0}")]
    Status(u16),
    #[error("not a Jolokia response: {0}")]
    NotJolokia(serde_json::Error),
    #[error("Jolokia returned {}", jolokia_failure(*.status, .message))]
    Jolokia { status: Option<u64>, message: String },
}

impl MetricsError {
    /// Describes the failure for the user, as a clause that includes the agent's URL where it helps.
    fn describe(&self, agent: &MetricsAgent) -> String {
        match self {
            Self::Http(HttpError::Connect(ClientError::Connect { source, .. })) => format!("{agent}: {source}"),
            Self::Http(error) => format!("{agent}: {error}"),
            Self::NotJolokia(_) | Self::Jolokia { .. } => self.to_string(),
            _ => format!("{agent} {self}"),
        }
    }

    /// Describes the failure for krescue's log. The URL and the server's own text are left out, because they may
    /// contain credentials.
    fn redacted(&self) -> String {
        match self {
            Self::Http(HttpError::Connect(ClientError::Connect { source, .. }) | HttpError::Lost(source)) => {
                format!("the connection failed ({})", source.kind())
            }
            Self::Http(error) => error.to_string(),
            Self::NotJolokia(_) => "the response is not JSON".to_owned(),
            Self::Jolokia { status, .. } => format!("Jolokia returned {}", jolokia_failure(*status, "")),
            _ => format!("the agent {self}"),
        }
    }
}

fn jolokia_failure(status: Option<u64>, message: &str) -> String {
    let status = status.map_or_else(|| "no status".to_owned(), |code| format!("status {code}"));
    format!("{status} {message}").trim_end().to_owned()
}

/// The metrics, or the failure as a clause.
type MetricsAnswer = Result<StartupMetrics, String>;

/// A polling thread. Dropping this value stops it.
#[derive(Debug)]
pub(super) struct MetricsPoller {
    answers: Receiver<MetricsAnswer>,
    _stop: Sender<()>,
}

impl MetricsPoller {
    /// Starts polling. Each round uses the first of `agents` that responds. Returns `None` if `agents` is empty.
    pub(super) fn start(agents: Vec<MetricsAgent>) -> Option<Self> {
        if agents.is_empty() {
            return None;
        }
        for agent in &agents {
            tracing::debug!(target: "metrics", kind = ?agent.kind, port = agent.port, "Polling a metrics agent.");
        }
        let (sender, answers) = channel();
        let (stop, stopped) = channel::<()>();
        std::thread::spawn(move || {
            let mut responding = vec![None; agents.len()];
            loop {
                let _ = sender.send(ask_agents(&agents, &mut responding));
                if stopped.recv_timeout(POLL_PAUSE) != Err(RecvTimeoutError::Timeout) {
                    return;
                }
            }
        });
        Some(Self { answers, _stop: stop })
    }

    /// Returns the newest result, if a round has finished since the last call.
    pub(super) fn take_newest_answer(&self) -> Option<MetricsAnswer> {
        self.answers.try_iter().last()
    }
}

/// Returns the metrics of the first agent that responds, or the first error if none does.
///
/// `responding` holds the last outcome of each agent, so that only changes are logged.
fn ask_agents(agents: &[MetricsAgent], responding: &mut [Option<bool>]) -> MetricsAnswer {
    let mut first_error = None;
    for (agent, responding) in agents.iter().zip(responding) {
        let result = ask_agent(agent);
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

fn ask_agent(agent: &MetricsAgent) -> Result<StartupMetrics, MetricsError> {
    match agent.kind {
        AgentKind::JmxExporter => {
            Ok(parse_prometheus(&String::from_utf8_lossy(&http_get(agent, &agent.path, TIMEOUT)?)))
        }
        AgentKind::Jolokia => parse_jolokia(&http_get(agent, &format!("{}{JOLOKIA_REQUEST}", agent.path), TIMEOUT)?),
    }
}

/// Requests `path` and returns the body of a response with status 200. `timeout` limits the whole exchange.
fn http_get(agent: &MetricsAgent, path: &str, timeout: Duration) -> Result<Vec<u8>, MetricsError> {
    let url = HttpUrl::without_tls(Address { host: agent.host.clone(), port: agent.port }, path);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(HttpError::Lost)?;
    let response = runtime.block_on(async { tokio::time::timeout(timeout, url.get()).await });
    let response = response.map_err(|_| MetricsError::Timeout(timeout))??;
    match response.status {
        200 => Ok(response.body),
        status => Err(MetricsError::Status(status)),
    }
}

/// Returns the recovery gauges in the exporter's `text`. Other lines are skipped.
pub(super) fn parse_prometheus(text: &str) -> StartupMetrics {
    let mut metrics = StartupMetrics::default();
    for line in text.lines().filter(|line| !line.starts_with('#')) {
        // A cheap filter: most lines are other metrics.
        if memchr::memmem::find(line.as_bytes(), b"ecover").is_some() {
            add_prometheus_line(line, &mut metrics);
        }
    }
    metrics
}

fn add_prometheus_line(line: &str, metrics: &mut StartupMetrics) -> Option<()> {
    let (name, rest) = line.split_once('{')?;
    let (labels, rest) = split_labels(rest)?;
    let label = |key: &str| {
        let found = labels.iter().find(|(name, _)| normalized(name) == key);
        found.map(|(_, value)| value.as_str())
    };
    let gauge = Gauge::from_name(name).or_else(|| Gauge::from_name(label("name")?))?;
    // A timestamp may follow the value.
    let value = gauge_count(rest.split_whitespace().next()?.parse().ok()?)?;
    let thread = label("threadnum").and_then(|thread| thread.parse().ok());
    metrics.add(gauge, unquoted(label("dir")?), thread, value);
    Some(())
}

/// Splits `KEY="VALUE",…} REST`.
fn split_labels(text: &str) -> Option<(Vec<(String, String)>, &str)> {
    let mut labels = Vec::new();
    let mut rest = text;
    loop {
        rest = rest.trim_start_matches([',', ' ']);
        if let Some(remainder) = rest.strip_prefix('}') {
            return Some((labels, remainder));
        }
        let (key, after) = rest.split_once("=\"")?;
        let mut value = String::new();
        let mut letters = after.char_indices();
        rest = loop {
            match letters.next()? {
                (at, '"') => break after.get(at + 1..)?,
                (_, '\\') => match letters.next()? {
                    (_, 'n') => value.push('\n'),
                    (_, c) => value.push(c),
                },
                (_, c) => value.push(c),
            }
        };
        labels.push((key.trim().to_owned(), value));
    }
}

/// Returns the recovery gauges in Jolokia's response. There are none unless a recovery is running.
pub(super) fn parse_jolokia(text: &[u8]) -> Result<StartupMetrics, MetricsError> {
    let answer: Value = serde_json::from_slice(text).map_err(MetricsError::NotJolokia)?;
    let mut metrics = StartupMetrics::default();
    match answer.get("status").and_then(Value::as_u64) {
        Some(200) => {}
        // No bean matches: no recovery is running.
        Some(404) => return Ok(metrics),
        status => {
            let message = answer.get("error").and_then(Value::as_str).unwrap_or("").to_owned();
            return Err(MetricsError::Jolokia { status, message });
        }
    }
    let beans = answer.get("value").and_then(Value::as_object);
    for (name, bean) in beans.into_iter().flatten() {
        add_jolokia_bean(name, bean, &mut metrics);
    }
    Ok(metrics)
}

fn add_jolokia_bean(name: &str, bean: &Value, metrics: &mut StartupMetrics) -> Option<()> {
    let properties = object_name_properties(name);
    let property = |key: &str| properties.iter().find(|(k, _)| k == key).map(|(_, v)| v);
    let gauge = Gauge::from_name(property("name")?)?;
    let value = gauge_count(bean.get("Value")?.as_f64()?)?;
    let thread = property("threadNum").and_then(|thread| thread.parse().ok());
    metrics.add(gauge, property("dir")?.clone(), thread, value);
    Some(())
}

/// Returns the properties of the JMX object `name` that can be parsed, with unquoted values.
fn object_name_properties(name: &str) -> Vec<(String, String)> {
    let mut properties = Vec::new();
    let mut rest = name.split_once(':').map_or(name, |(_, rest)| rest);
    while let Some((key, after)) = rest.split_once('=') {
        let (value, remainder) = if after.starts_with('"') {
            let end = quoted_end(after);
            let (quoted, remainder) = after.split_at(end);
            (unquoted(quoted), remainder.strip_prefix(',').unwrap_or(remainder))
        } else {
            let (value, remainder) = after.split_once(',').unwrap_or((after, ""));
            (value.to_owned(), remainder)
        };
        properties.push((key.to_owned(), value));
        rest = remainder;
    }
    properties
}

fn quoted_end(text: &str) -> usize {
    let mut escaped = false;
    for (at, c) in text.char_indices().skip(1) {
        match c {
            _ if escaped => escaped = false,
            '\\' => escaped = true,
            '"' => return at + 1,
            _ => {}
        }
    }
    text.len()
}

/// Reverses `ObjectName.quote`. A value without quotes is returned unchanged.
fn unquoted(value: &str) -> String {
    let Some(inside) = value.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')) else {
        return value.to_owned();
    };
    let mut plain = String::with_capacity(inside.len());
    let mut letters = inside.chars();
    while let Some(c) = letters.next() {
        match c {
            '\\' => match letters.next() {
                Some('n') => plain.push('\n'),
                Some(other) => plain.push(other),
                None => plain.push('\\'),
            },
            c => plain.push(c),
        }
    }
    plain
}

#[cfg(test)]
mod tests {
    use std::io::{Read as _, Write as _};
    use std::net::TcpListener;

    use super::*;

    #[test]
    fn the_agents_of_a_process_are_those_that_can_be_asked_from_here() {
        let tmp = tempfile::tempdir().unwrap();
        let link = |pid: &str, to: &str| {
            let dir = tmp.path().join(pid).join("ns");
            fs::create_dir_all(&dir).unwrap();
            std::os::unix::fs::symlink(to, dir.join("net")).unwrap();
        };
        link("self", "net:[1]");
        link("7", "net:[1]");
        link("8", "net:[2]");
        let command = "java\0-javaagent:jolokia.jar\0kafka.Kafka\0";
        fs::write(tmp.path().join("7/cmdline"), command).unwrap();
        let more = "A=b\0JAVA_TOOL_OPTIONS=-Xmx1g -javaagent:/x/jmx_prometheus.jar=9404:/y\0";
        fs::write(tmp.path().join("7/environ"), more).unwrap();
        let found = metrics_agents_of(tmp.path(), 7).unwrap();
        let ports: Vec<u16> = found.iter().map(|agent| agent.port).collect();
        assert_eq!(ports, [8778, 9404]);
        assert_eq!(metrics_agents_of(tmp.path(), 8), None);
        assert_eq!(metrics_agents_of(tmp.path(), 9), Some(Vec::new()));
    }

    #[test]
    fn jolokia_takes_its_address_from_its_config_file() {
        let tmp = tempfile::tempdir().unwrap();
        for (dir, text) in [
            ("root/etc", "# Jolokia\nport = 7777\nhost=*\nagentContext=/jmx/\n"),
            ("cwd", "port=7778\nprotocol=https\n"),
        ] {
            fs::create_dir_all(tmp.path().join(dir)).unwrap();
            fs::write(tmp.path().join(dir).join("j.properties"), text).unwrap();
        }
        for (options, url) in [
            ("config=/etc/j.properties", Some("http://127.0.0.1:7777/jmx")),
            ("port=1,config=/etc/j.properties", Some("http://127.0.0.1:1/jmx")),
            ("config=j.properties", None),
            ("config=j.properties,protocol=http", Some("http://127.0.0.1:7778/jolokia")),
            ("config=missing.properties", None),
        ] {
            let word = format!("-javaagent:/opt/jolokia.jar={options}");
            let agent = MetricsAgent::from_argument(&word, tmp.path());
            assert_eq!(agent.map(|agent| agent.to_string()).as_deref(), url, "{options}");
        }
    }

    fn urls(words: &[&str]) -> Vec<String> {
        let agents = agents_in_options(words.iter().copied(), Path::new("/proc/0"));
        agents.iter().map(ToString::to_string).collect()
    }

    #[test]
    fn agents_are_found_among_a_process_options() {
        assert_eq!(urls(&["-Xmx1g", "-javaagent:/opt/other.jar=1:2"]), [""; 0]);
        assert_eq!(
            urls(&[
                "-javaagent:/opt/jmx_prometheus_javaagent-1.0.1.jar=9404:/etc/kafka/jmx.yml",
                "-javaagent:/opt/jolokia-agent-jvm-2.1.2-javaagent.jar",
            ]),
            ["http://127.0.0.1:8778/jolokia", "http://127.0.0.1:9404/metrics"]
        );
        for (options, url) in [
            ("10.0.0.7:7071:/etc/a:b.yml", "http://10.0.0.7:7071/metrics"),
            ("0.0.0.0:7071:conf/jmx.yml", "http://127.0.0.1:7071/metrics"),
            ("[::]:7071:/etc/jmx.yml", "http://[::1]:7071/metrics"),
        ] {
            let word = format!("-javaagent:/a/jmx_prometheus_javaagent.jar={options}");
            assert_eq!(urls(&[&word]), [url]);
        }
        for (options, url) in [
            ("=port=7777,host=0.0.0.0", "http://127.0.0.1:7777/jolokia"),
            ("=agentContext=/jmx/,port=1", "http://127.0.0.1:1/jmx"),
        ] {
            let word = format!("-javaagent:jolokia-jvm-1.7.2.jar{options}");
            assert_eq!(urls(&[&word]), [url]);
        }
        for word in [
            "-javaagent:jolokia-jvm.jar=protocol=https",
            "-javaagent:jolokia-jvm.jar=port=x",
            "-javaagent:jmx_prometheus_javaagent.jar",
            "-javaagent:",
        ] {
            assert_eq!(urls(&[word]), [""; 0], "{word}");
        }
    }

    #[test]
    fn the_url_determines_the_agent_kind() {
        let urls = |url: &str| MetricsAgent::parse_url(url).map(|agent| agent.to_string());
        assert_eq!(urls("http://h:9404").unwrap(), "http://h:9404/metrics");
        assert_eq!(urls("h:9404/m/").unwrap(), "http://h:9404/m");
        assert_eq!(urls("http://h").unwrap(), "http://h:80/metrics");
        assert_eq!(urls("http://[::1]:1/x").unwrap(), "http://[::1]:1/x");
        let jolokia = MetricsAgent::parse_url("http://h:8778/jolokia/").unwrap();
        assert_eq!((jolokia.kind, jolokia.path.as_str()), (AgentKind::Jolokia, "/jolokia"));
        for bad in ["https://h:1/", "http://h:x/", "http://:1/", "h:1/a b", ""] {
            assert!(urls(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn only_the_text_for_the_user_has_the_url_or_the_server_s_message() {
        let agent = MetricsAgent::parse_url("http://host:1/m?token=secret").unwrap();
        for error in [
            MetricsError::Timeout(Duration::from_secs(15)),
            MetricsError::Http(HttpError::Connect(ClientError::Connect {
                address: "secret:1".to_owned(),
                source: std::io::Error::other("cannot resolve secret"),
            })),
            MetricsError::Status(401),
            MetricsError::Jolokia { status: Some(403), message: "secret".to_owned() },
        ] {
            assert!(error.describe(&agent).contains("secret"), "{error}");
            assert!(!error.redacted().contains("secret"), "{error}");
        }
    }

    const TIMEOUT: Duration = Duration::from_mins(1);

    /// Queries a server that sends `answer` to its first client.
    fn asked(answer: &'static [u8]) -> Result<Vec<u8>, String> {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        let server = std::thread::spawn(move || {
            let (mut stream, _) = listener.accept().unwrap();
            let mut request = [0; 512];
            let read = stream.read(&mut request).unwrap();
            // The client may close the connection early.
            let _ = stream.write_all(answer);
            String::from_utf8_lossy(&request[..read]).into_owned()
        });
        let agent = MetricsAgent::parse_url(&format!("http://127.0.0.1:{port}/m")).unwrap();
        let result = http_get(&agent, &agent.path, TIMEOUT);
        let request = server.join().unwrap();
        assert!(request.starts_with("GET /m HTTP/1.1\r\nHost: 127.0.0.1:"), "{request}");
        result.map_err(|error| error.describe(&agent))
    }

    #[test]
    fn only_a_complete_ok_response_gives_a_body() {
        assert_eq!(asked(b"HTTP/1.1 200 OK\r\nA: b\r\n\r\nx 1\n"), Ok(b"x 1\n".to_vec()));
        let long = b"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nx 1\n";
        assert!(asked(long).unwrap_err().contains("is incomplete"));
        let refused = b"HTTP/1.1 401 Unauthorized\r\n\r\n";
        assert!(asked(refused).unwrap_err().contains("status 401"));
        let chunks = b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n4\r\nx 1\n\r\n0\r\n\r\n";
        assert_eq!(asked(chunks), Ok(b"x 1\n".to_vec()));
        for other in [&b"SSH-2.0-OpenSSH\r\n"[..], b"HTTP/1.1\r\n\r\n"] {
            assert!(asked(other).unwrap_err().contains("not valid HTTP"));
        }
        for empty in [&b""[..], b"\r\n\r\n"] {
            assert!(asked(empty).unwrap_err().contains("is incomplete"));
        }
    }

    #[test]
    fn a_silent_or_missing_server_is_an_error() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        let agent = MetricsAgent::parse_url(&format!("http://127.0.0.1:{port}")).unwrap();
        // The server accepts the connection and never responds.
        let result = http_get(&agent, "/", Duration::from_millis(50));
        assert!(matches!(result, Err(MetricsError::Timeout(_))));
        // A port that is bound but not listening refuses connections, and no other test can take it.
        let closed = tokio::net::TcpSocket::new_v4().unwrap();
        closed.bind("127.0.0.1:0".parse().unwrap()).unwrap();
        let url = format!("http://{}", closed.local_addr().unwrap());
        let agent = MetricsAgent::parse_url(&url).unwrap();
        assert!(http_get(&agent, "/", TIMEOUT).unwrap_err().describe(&agent).contains("http://127.0.0.1:"));
    }

    #[test]
    fn exporter_rules_do_not_change_the_result() {
        let usual = "# TYPE kafka_log_logmanager_remaininglogstorecover gauge\n\
            kafka_log_logmanager_remaininglogstorecover{dir=\"/d 1\",} 7.0\n\
            kafka_log_LogManager_remaining_segments_to_recover{thread_num=\"3\",dir=\"/d 1\"} 2.0 1700000000\n";
        let parsed = parse_prometheus(usual);
        assert_eq!(parsed.partitions_left, [("/d 1".to_owned(), 7)]);
        let left = SegmentsLeft { dir: "/d 1".to_owned(), thread: 3, segments: 2 };
        assert_eq!(parsed.segments_left, [left]);
    }

    /// Output of exporter 1.0.1, recorded during a real recovery of two log dirs with two threads each.
    #[test]
    fn real_prometheus_answers_are_read() {
        let of_3_9_1 = include_str!("../../tests/golden/metrics/3.9.1-jmx_exporter.txt");
        let of_4_4_0 = include_str!("../../tests/golden/metrics/4.4.0-jmx_exporter.txt");
        for (text, logs, segments) in [(of_3_9_1, [13, 1216], [1, 3, 1, 1]), (of_4_4_0, [21, 1222], [1, 1, 0, 1])] {
            let parsed = parse_prometheus(text);
            let dirs = ["/var/lib/kafka/data1", "/var/lib/kafka/data2"].map(str::to_owned);
            let left: Vec<_> = dirs.iter().cloned().zip(logs).collect();
            assert_eq!(parsed.partitions_left, left);
            let left_segments = parsed.segments_left.iter();
            let places: Vec<_> = left_segments.clone().map(|of| (of.dir.as_str(), of.thread)).collect();
            let [first, second] = &dirs;
            assert_eq!(places, [(first.as_str(), 0), (first, 1), (second, 0), (second, 1)]);
            assert_eq!(left_segments.map(|of| of.segments).collect::<Vec<_>>(), segments);
        }
    }

    #[test]
    fn invalid_lines_are_ignored() {
        for line in [
            "kafka_log_LogManager_Value{name=\"remainingLogsToRecover\"} 7.0",
            "kafka_log_LogManager_Value{dir=\"/d\",name=\"remainingLogsToRecover\"} NaN",
            "kafka_log_LogManager_Value{dir=\"/d\",name=\"remainingLogsToRecover\"} -1",
            "kafka_log_LogManager_Value{dir=\"/d\",name=\"remainingLogsToRecover\"}",
            "kafka_log_LogManager_Value{dir=\"/d",
            "x_remaininglogstorecover",
            "x_remaininglogstorecover{",
            "<html>Recover</html>",
        ] {
            assert_eq!(parse_prometheus(line), StartupMetrics::default(), "{line}");
        }
    }

    /// Responses of Jolokia 2.1.2, recorded during and after a real recovery.
    #[test]
    fn real_jolokia_answers_are_read() {
        let of_3_9_1 = include_bytes!("../../tests/golden/metrics/3.9.1-jolokia.json");
        let of_4_4_0 = include_bytes!("../../tests/golden/metrics/4.4.0-jolokia.json");
        for (text, logs, segments) in
            [(&of_3_9_1[..], [2, 1204], [4, 3, 3, 1]), (&of_4_4_0[..], [7, 1214], [2, 1, 0, 0])]
        {
            let mut parsed = parse_jolokia(text).unwrap();
            parsed.partitions_left.sort();
            let dirs = ["/var/lib/kafka/data1", "/var/lib/kafka/data2"].map(str::to_owned);
            let left: Vec<_> = dirs.into_iter().zip(logs).collect();
            assert_eq!(parsed.partitions_left, left);
            parsed.segments_left.sort_by_key(|of| (of.dir.clone(), of.thread));
            let left_segments = parsed.segments_left.iter().map(|of| of.segments);
            assert_eq!(left_segments.collect::<Vec<_>>(), segments);
        }
        let after = include_bytes!("../../tests/golden/metrics/4.4.0-jolokia-after.json");
        assert_eq!(parse_jolokia(after).unwrap(), StartupMetrics::default());
    }

    #[test]
    fn other_responses_are_empty_or_errors() {
        assert_eq!(parse_jolokia(br#"{"status":404}"#).unwrap(), StartupMetrics::default());
        assert!(parse_jolokia(b"<html>").unwrap_err().to_string().contains("not a Jolokia response"));
        let refused = br#"{"status":403,"error":"java.lang.SecurityException : no"}"#;
        assert_eq!(
            parse_jolokia(refused).unwrap_err().to_string(),
            "Jolokia returned status 403 java.lang.SecurityException : no"
        );
        assert_eq!(parse_jolokia(b"[]").unwrap_err().to_string(), "Jolokia returned no status");
        let odd = br#"{"status":200,"value":{"kafka.log:name=remainingLogsToRecover":{"Value":"x"},"":1}}"#;
        assert_eq!(parse_jolokia(odd).unwrap(), StartupMetrics::default());
    }

    #[test]
    fn a_quoted_value_may_hold_anything() {
        let name = r#"kafka.log:dir="/a,b=\"c\"\\",name=remainingLogsToRecover,type=LogManager"#;
        let found = object_name_properties(name);
        let of = |key: &str| found.iter().find(|(k, _)| k == key).map(|(_, v)| v.as_str());
        assert_eq!(of("dir"), Some(r#"/a,b="c"\"#));
        assert_eq!(of("name"), Some("remainingLogsToRecover"));
        assert_eq!(of("type"), Some("LogManager"));
        assert_eq!(object_name_properties("a"), []);
        assert_eq!(object_name_properties("a:dir=\"never closed").len(), 1);
        assert_eq!(object_name_properties("a:dir=\"").len(), 1);
    }
}
