//! The findings of the `mirror` commands: lint results, and problems with the data that was read.

use serde::Serialize;

use crate::mirror::{ClusterFacts, Facts, Flow, Lint, LintSeverity, MissingPartition};
use crate::terms::command_line::Word;
use crate::terms::{CommandLine, Placeholder, shell};

/// The severity of a finding, worst first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum FindingLevel {
    Error,
    Warning,
    /// The finding is informational and does not affect the exit code.
    Routine,
}

/// A finding. It is also a JSON line, so its field names must not change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct MirrorFinding {
    pub(crate) code: &'static str,
    pub(crate) severity: FindingLevel,
    pub(crate) flow: Option<String>,
    /// The file and line, directory, topic or group that the finding is about.
    pub(crate) place: Option<String>,
    pub(crate) text: String,
    pub(crate) next: Option<String>,
}

impl MirrorFinding {
    pub(crate) fn warning(code: &'static str, text: impl Into<String>) -> Self {
        Self { code, severity: FindingLevel::Warning, flow: None, place: None, text: text.into(), next: None }
    }

    pub(crate) fn of_lint(lint: &Lint) -> Self {
        Self {
            code: lint.code,
            severity: match lint.severity() {
                LintSeverity::Error => FindingLevel::Error,
                LintSeverity::Warning => FindingLevel::Warning,
                LintSeverity::Info => FindingLevel::Routine,
            },
            flow: lint.flow.as_ref().map(ToString::to_string),
            place: lint.place.clone(),
            text: lint.text.clone(),
            next: Some(lint.next.clone()),
        }
    }

    pub(crate) fn in_flow(mut self, flow: &Flow) -> Self {
        self.flow = Some(flow.name.to_string());
        self
    }

    pub(crate) fn at(mut self, place: impl Into<String>) -> Self {
        self.place = Some(place.into());
        self
    }

    pub(crate) fn with_next(mut self, next: impl Into<String>) -> Self {
        self.next = Some(next.into());
        self
    }
}

/// Returns a warning for each cluster, file and partition that could not be read.
pub(crate) fn read_problems(facts: &Facts) -> Vec<MirrorFinding> {
    let mut findings = vec![];
    for (alias, cause) in &facts.unreached {
        let text = format!("the cluster could not be read, so the result leaves it out: {cause}");
        findings.push(MirrorFinding::warning("cluster_unreachable", text).at(alias).with_next(format!(
            "if the cluster is down, read its log dirs instead: --cluster {alias}=DIR[,DIR]",
            alias = shell::quote_display(&alias)
        )));
    }
    for (alias, cluster) in &facts.clusters {
        for finding in &cluster.findings {
            findings.push(
                MirrorFinding::warning("unreadable", &finding.text)
                    .at(format!("{alias} {}", finding.place))
                    .with_next(format!(
                        "the result may be incomplete. Read another replica too, or the running cluster: --cluster {alias}=HOST:PORT", alias = shell::quote_display(&alias))),
            );
        }
        for missing in cluster.missing() {
            findings.push(missing_partition(alias, cluster, &missing));
        }
    }
    findings
}

/// Reports a partition that was not read, with the brokers that have a replica of it.
fn missing_partition(alias: &str, cluster: &ClusterFacts, missing: &MissingPartition) -> MirrorFinding {
    let replica = |id: &i32| {
        let source = cluster.sources.iter().find(|source| source.node_id == Some(*id));
        let topic = cluster.topic(&missing.topic);
        let dir = topic.and_then(|topic| topic.directories.get(&missing.partition)?.get(id));
        let dir = dir
            .map_or_else(String::new, |dir| format!(", in the log dir whose meta.properties has directory.id={dir}"));
        let host = cluster.metadata.as_ref().and_then(|metadata| metadata.hosts.get(id));
        let host = host.map_or("unknown host", String::as_str);
        match source {
            Some(source) => format!("broker {id} ({}, not found in {}){dir}", source.host, source.places.join(", ")),
            None => format!("broker {id} ({host}, log dirs not read){dir}"),
        }
    };
    let replicas: Vec<String> = missing.brokers.iter().map(replica).collect();
    let text = format!("this partition was not read. The cluster metadata places it on {}", replicas.join(" and on "));
    MirrorFinding::warning("partition_missing", text)
        .at(format!("{alias} {}-{}", missing.topic, missing.partition))
        .with_next(format!(
            "on that broker, run `{} > HOST.json` with all its log dirs. Then add --facts HOST.json here",
            CommandLine::mirror_facts().cluster(Word::pair(alias, Placeholder::Dirs))
        ))
}
