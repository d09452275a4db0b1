//! The part of `segments` that explains an unexpected verdict, as text and as JSON.

use std::collections::BTreeSet;
use std::io::{self, Write};

use serde::Serialize;

use super::compaction::{CompactionReport, KeyCounts, large_partitions};
use crate::cli::output;
use crate::ops::Context;
use crate::ops::offline::planning_options;
use crate::ops::retention::HostLogs;
use crate::plan::retention::surprise::Surprise;
use crate::plan::retention::{LogRetention, RetainedLog};
use crate::present::retention::advice::Advice;
use crate::present::text::{plural, topic_list};
use crate::terms::{Order, shell};

/// The number of topics that the list of a host explains without `--verbose`.
const MAX_EXPLAINED: usize = 3;

/// The cause of an unexpected verdict or of a compacted partition's size, and the steps that change it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct Explanation {
    cause: &'static str,
    /// The bytes that the cause keeps, if it is about the size.
    #[serde(skip_serializing_if = "Option::is_none")]
    bytes: Option<u64>,
    text: String,
    steps: Vec<ExplainedStep>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
struct ExplainedStep {
    text: String,
    /// A shell command, if the step has one.
    command: Option<String>,
}

impl Explanation {
    /// Returns the explanation of a partition that was judged by its own limits, if it needs one.
    pub(crate) fn of(context: &Context, read: &HostLogs, log: &RetainedLog, judged: &LogRetention) -> Option<Self> {
        Some(Self::new(context, Advice::of(log, judged, &read.settings, read.host.now)?))
    }

    pub(super) fn new(context: &Context, advice: Advice) -> Self {
        let options = planning_options(context);
        let address = context.bootstrap.as_deref().unwrap_or("HOST:PORT");
        let mut client = shell::option("--bootstrap-server", address);
        if let Some(file) = &context.command_config {
            client.extend(shell::option("--command-config", file.display()));
        }
        let client = shell::join(client);
        let steps = advice
            .steps
            .into_iter()
            .map(|step| ExplainedStep { command: step.command(&options, &client), text: step.text });
        Self { cause: advice.code, bytes: advice.bytes, text: advice.cause, steps: steps.collect() }
    }

    pub(super) fn write_body(&self, out: &mut dyn Write) -> io::Result<()> {
        output::paragraph(out, 2, &self.text)?;
        for step in &self.steps {
            output::hanging(out, "  - ", &step.text)?;
            if let Some(command) = &step.command {
                writeln!(out, "      {}", output::command(command))?;
            }
        }
        Ok(())
    }
}

/// Writes the explanation of a partition's verdicts, and that of its size, below the tables.
pub(crate) fn write_explanations(
    out: &mut dyn Write,
    context: &Context,
    read: &HostLogs,
    log: &RetainedLog,
    judged: &LogRetention,
    keys: &KeyCounts,
) -> io::Result<()> {
    if let Some(advice) = Advice::of_deletion(log, judged, &read.settings, read.host.now) {
        let title = format!("Why {} is not what you may expect", log.facts.dir_name);
        writeln!(out, "\n{}", output::heading(title))?;
        Explanation::new(context, advice).write_body(out)?;
    }
    CompactionReport::of(context, read, log, judged, keys).map_or(Ok(()), |report| report.write(out, log))
}

/// Explains the most important partition of each topic that needs it, and names the topics that do not fit.
pub(crate) fn write_host_explanations(
    out: &mut dyn Write,
    context: &Context,
    read: &HostLogs,
    judged: &[LogRetention],
    keys: &KeyCounts,
) -> io::Result<()> {
    let large = large_partitions(&read.host);
    let rank = |number: usize, log, judged| {
        let surprise = Surprise::of(log, judged, read.host.now).map(Surprise::rank);
        surprise.or(large.contains(&number).then_some(Surprise::ActiveSegment.rank()))
    };
    let logs = read.host.logs.iter().zip(judged).enumerate();
    let mut found: Vec<_> =
        logs.filter_map(|(number, (log, judged))| Some((rank(number, log, judged)?, log, judged))).collect();
    found.order_by_cached_key(|(rank, log, _)| (*rank, std::cmp::Reverse(log.facts.bytes())));
    let mut topics = BTreeSet::new();
    found.retain(|(_, log, _)| topics.insert(log.facts.topic_partition.topic.clone()));
    let explained = if output::verbose() { found.len() } else { found.len().min(MAX_EXPLAINED) };
    let (shown, hidden) = found.split_at(explained);
    for (_, log, judged) in shown {
        write_explanations(out, context, read, log, judged, keys)?;
    }
    if hidden.is_empty() {
        return Ok(());
    }
    let names = hidden.iter().map(|it| it.1.facts.topic_partition.topic.as_str());
    let count = plural(hidden.len() as u64, "more explanation", "more explanations");
    writeln!(out)?;
    let text = format!("Use --verbose to see {count}, for {}.", topic_list(names));
    output::paragraph(out, 0, text)
}
