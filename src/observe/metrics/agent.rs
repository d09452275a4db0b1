//! Finds a broker's metrics agents and their addresses.

use std::fmt;
use std::fs;
use std::io::ErrorKind;
use std::path::Path;

use crate::format::properties::Properties;
use crate::observe::open_under;
use crate::observe::unit::read_text;
use crate::terms::Order;

/// A kind of metrics agent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum AgentKind {
    /// The JMX exporter of Prometheus (`jmx_prometheus_javaagent`).
    JmxExporter,
    Jolokia,
}

/// A metrics agent and its address.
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

/// The path of the JMX exporter.
const EXPORTER_PATH: &str = "/metrics";
/// Jolokia's default port and path.
const JOLOKIA: (u16, &str) = (8778, "/jolokia");

impl MetricsAgent {
    /// Parses `http://HOST:PORT/PATH`. A path that contains `jolokia` selects Jolokia. An empty path means the
    /// exporter's `/metrics`.
    ///
    /// # Errors
    ///
    /// Returns a message for the user if the URL is malformed or is not `http`.
    pub fn parse_url(url: &str) -> Result<Self, String> {
        let rest = match url.split_once("://") {
            Some(("http", rest)) => rest,
            Some((scheme, _)) => {
                return Err(format!("{scheme}:// is not supported: use http://HOST:PORT/PATH"));
            }
            None => url,
        };
        let (place, path) = match rest.find('/') {
            Some(at) => rest.split_at(at),
            None => (rest, ""),
        };
        let (host, port) = place.rsplit_once(':').unwrap_or((place, "80"));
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
            let (front, _) =
                options.split_once(":/").unwrap_or_else(|| options.rsplit_once(':').unwrap_or((options, "")));
            let (host, port) = front.rsplit_once(':').unwrap_or(("", front));
            return Some(Self {
                kind: AgentKind::JmxExporter,
                host: reachable(host),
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
        let path = value("agentContext").unwrap_or(JOLOKIA.1);
        Some(Self {
            kind: AgentKind::Jolokia,
            host: reachable(value("host").unwrap_or("")),
            port: match value("port") {
                Some(port) => port.parse().ok()?,
                None => JOLOKIA.0,
            },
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
        match read_text(&open_under(&process.join("root"), path)) {
            Err(error) if error.kind() == ErrorKind::PermissionDenied => read_text(path),
            text => text,
        }
    } else {
        read_text(&process.join("cwd").join(path))
    };
    Properties::parse(text.ok()?.as_bytes()).ok()
}

/// Returns the address at which to reach a server that is bound to `host`.
fn reachable(host: &str) -> String {
    match host.trim_matches(['[', ']']) {
        "" | "0.0.0.0" | "*" | "localhost" => "127.0.0.1",
        "::" => "::1",
        other => other,
    }
    .to_owned()
}

/// Returns the agents that the JVM options start, cheapest first: a scrape of all beans takes a second.
fn agents_of<'a>(words: impl IntoIterator<Item = &'a str>, process: &Path) -> Vec<MetricsAgent> {
    let mut agents: Vec<_> = words.into_iter().filter_map(|word| MetricsAgent::from_argument(word, process)).collect();
    agents.order_by_key(|agent| agent.kind != AgentKind::Jolokia);
    agents
}

/// Returns the agents of process `pid`, from its command line and the JVM options in its environment. Returns `None` if
/// it is in another network namespace, where a loopback address would reach a different server.
pub(crate) fn agents_of_process(proc: &Path, pid: u32) -> Option<Vec<MetricsAgent>> {
    let dir = proc.join(pid.to_string());
    let network = |dir: &Path| fs::read_link(dir.join("ns/net")).ok();
    let ours = network(&proc.join("self"));
    let theirs = network(&dir);
    if theirs.is_some() && theirs != ours {
        return None;
    }
    let mut words = split_at_nul(&fs::read(dir.join("cmdline")).unwrap_or_default());
    // Java also reads options from these variables.
    for variable in split_at_nul(&fs::read(dir.join("environ")).unwrap_or_default()) {
        if let Some((name, options)) = variable.split_once('=')
            && ["JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS"].contains(&name)
        {
            words.extend(options.split_whitespace().map(str::to_owned));
        }
    }
    Some(agents_of(words.iter().map(String::as_str), &dir))
}

fn split_at_nul(bytes: &[u8]) -> Vec<String> {
    let words = bytes.split(|byte| *byte == 0);
    words.map(|word| String::from_utf8_lossy(word).into_owned()).collect()
}

#[cfg(test)]
mod tests {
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
        let found = agents_of_process(tmp.path(), 7).unwrap();
        let ports: Vec<u16> = found.iter().map(|agent| agent.port).collect();
        assert_eq!(ports, [8778, 9404]);
        assert_eq!(agents_of_process(tmp.path(), 8), None);
        assert_eq!(agents_of_process(tmp.path(), 9), Some(Vec::new()));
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
        let agents = agents_of(words.iter().copied(), Path::new("/proc/0"));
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
}
