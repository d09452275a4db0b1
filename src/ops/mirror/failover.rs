//! Inspects a MirrorMaker 2 failover: the records that it loses, and where each consumer group resumes on the target.
//!
//! A *flow* is the replication from one source cluster to one target, and a *position* is a group's resume offset in
//! one partition. The dashboard shows the result as a checklist. The files with the resume offsets have the format of
//! `kafka-consumer-groups.sh --reset-offsets --from-file`.
//! A position `can_be_set` if its offset is known and its group has no members on the target.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::fmt::Write as _;
use std::ops::RangeFrom;
use std::path::{Path, PathBuf};

use super::left_out::{NotOnTarget, policy_finding, unknown_groups_finding, unknown_topics_finding};
use super::sources::{MirrorInspection, read_for_dashboard};
use super::{ClusterLocation, MirrorSources};
use crate::disk::files;
use crate::mirror::{
    FailoverPosition, Flow, FlowName, FlowStatus, MirrorClusterFacts, PositionNote, failover_positions, flow_status,
    promotion_checklist,
};
use crate::ops::admin::commands::command_config_option;
use crate::ops::{Context, ErrorCode, OpError};
use crate::present::mirror::{MirrorFinding, OffsetFiles, read_problems};
use crate::present::text::{capitalized, finding_sentence, plural, sentence};
use crate::terms::printable::{is_unprintable, printable};
use crate::terms::shell;

/// The maximum length of a file name's stem, in bytes. It leaves room for a number and `.csv` within Linux's 255.
const MAX_STEM: usize = 240;

pub(crate) struct Failover<'a> {
    pub(super) context: &'a Context,
    pub(super) sources: &'a MirrorSources,
    pub(crate) inspection: &'a MirrorInspection,
    pub(crate) flow: &'a Flow,
    pub(crate) status: FlowStatus,
    pub(crate) positions: Vec<FailoverPosition>,
}

impl<'a> Failover<'a> {
    /// Computes the resume offsets of `groups`, or of all groups if the list is empty.
    /// It fails if one of them has no offsets in the flow.
    pub(crate) fn inspect(
        context: &'a Context,
        sources: &'a MirrorSources,
        mirror: &'a MirrorInspection,
        flow: &FlowName,
        groups: &[String],
    ) -> Result<Self, OpError> {
        let flow = mirror.flow(flow)?;
        let mut positions = failover_positions(&mirror.facts, flow);
        positions.retain(|position| groups.is_empty() || groups.contains(&position.group));
        let is_absent = |group: &&String| positions.iter().all(|position| position.group != **group);
        if let Some(group) = groups.iter().find(is_absent) {
            let text = format!("group {group} has no committed offset and no checkpoint in the flow {}", flow.name);
            let translate = if group.starts_with('-') {
                format!("{} -- {}", sources.command(context, &["translate"]), shell::quote(group))
            } else {
                sources.command(context, &["translate", group])
            };
            let hint = format!("Check the name, or find out why with: {translate}");
            return Err(OpError::usage(text).code(ErrorCode::MirrorInput).hint(hint));
        }
        Ok(Self { context, sources, inspection: mirror, flow, status: flow_status(&mirror.facts, flow), positions })
    }

    /// Returns the address of the target, if it was given as a running cluster.
    pub(crate) fn target_address(&self) -> Option<&'a str> {
        let mut places = self.sources.clusters.iter().filter(|place| place.alias == self.flow.name.target);
        places.find_map(|place| match &place.location {
            ClusterLocation::Live(address) => Some(address.as_str()),
            ClusterLocation::LogDirs(_) => None,
        })
    }

    /// Returns a `kafka-consumer-groups.sh` command that resets `group` on the target.
    pub(crate) fn reset_command(&self, group: &str, offset_options: &str) -> String {
        let key = format!("{}.bootstrap.servers", self.flow.name.target);
        let configured = self.inspection.settings.as_ref().and_then(|settings| settings.get(&key));
        // A value with `${...}` comes from a config provider.
        let configured = configured.filter(|address| !address.is_empty() && !address.contains("${"));
        let address = self.target_address().or(configured).unwrap_or("HOST:PORT");
        format!(
            "kafka-consumer-groups.sh --bootstrap-server {}{} {} --reset-offsets {offset_options} --execute",
            shell::quote(address.replace(' ', "")),
            command_config_option(self.context),
            shell::quote_option("--group", group)
        )
    }

    /// Warns if the partitions in the CSV files could not be checked against the target.
    pub(crate) fn csv_finding(&self) -> Option<MirrorFinding> {
        let alias = &self.flow.name.target;
        let is_unchecked = |row: &FailoverPosition| {
            let exists = self.target_facts().and_then(|target| target.has_partition(&row.remote_topic, row.partition));
            row.can_be_set() && exists.is_none()
        };
        if !self.positions.iter().any(is_unchecked) {
            return None;
        }
        let text = format!(
            "the topics of {alias} are unknown, so the CSV files may name partitions that do not exist there. \
             Kafka's tool rejects such a file completely"
        );
        let next = format!("add a broker of the target: --cluster {}=HOST:PORT", shell::quote(alias));
        Some(MirrorFinding::warning("target_topics_unknown", text).in_flow(self.flow).with_next(next))
    }

    pub(super) fn target_facts(&self) -> Option<&MirrorClusterFacts> {
        self.inspection.facts.clusters.get(&self.flow.name.target)
    }

    /// Returns the warnings about offsets that are missing or uncertain.
    pub(crate) fn findings(&self) -> Vec<MirrorFinding> {
        let flow = self.flow;
        let mut findings = NotOnTarget::from_positions(&self.positions).findings(flow);
        findings.extend(policy_finding(self.inspection, flow));
        findings.extend(unknown_topics_finding(flow, &self.status));
        findings.extend(unknown_groups_finding(self.inspection, flow));
        for row in &self.positions {
            if row.resume_offset.is_none() && !row.notes.contains(&PositionNote::NotOnTarget) {
                findings.push(self.no_position_finding(row));
            }
        }
        findings.extend(self.filter_finding());
        findings
    }

    fn no_position_finding(&self, row: &FailoverPosition) -> MirrorFinding {
        let partition = shell::quote_option("--topic", format!("{}:{}", row.remote_topic, row.partition));
        let reset = |to: &str| self.reset_command(&row.group, &format!("{partition} {to}"));
        let next = match row.committed_at {
            Some(at) => format!(
                "reset the group to the time of its last commit, or earlier if the clocks may differ: {}",
                reset(&format!("--to-datetime {}", at.rfc3339().trim_end_matches('Z')))
            ),
            None => format!("reset the group to the earliest offset: {}", reset("--to-earliest")),
        };
        let text =
            "no resume offset is known. The group has no commit on the target, no checkpoint and no usable offset sync";
        MirrorFinding::warning("no_position", text)
            .in_flow(self.flow)
            .at(format!("{} {}-{}", row.group, row.topic, row.partition))
            .with_next(next)
    }

    /// Warns about offsets that are shown although the flow's filters may exclude them.
    fn filter_finding(&self) -> Option<MirrorFinding> {
        let flow = self.flow;
        let is_unsure = |position: &&FailoverPosition| position.notes.contains(&PositionNote::FilterUnknown);
        let count = self.positions.iter().filter(is_unsure).count();
        let error = flow.group_filter.pattern_error().or_else(|| flow.topic_filter.pattern_error());
        let cause = error.map_or_else(|| "krescue cannot evaluate a filter".to_owned(), ToString::to_string);
        let offsets = plural(count as u64, "resume offset", "resume offsets");
        (count > 0).then(|| {
            let text = format!("{cause}. The result has {offsets} that the flow may not include");
            MirrorFinding::warning("filter_not_understood", text)
                .in_flow(flow)
                .with_next("select the groups to fail over with --group GROUP")
        })
    }
}

/// A checklist as the lines of a dialog. A heading starts with `# `.
pub(crate) struct Checklist {
    pub(crate) lines: Vec<String>,
    /// The message about the files that were written.
    pub(crate) written: Option<String>,
}

/// Reads the clusters again, and returns the steps that switch the clients of `flow` to its target.
pub(crate) fn failover_checklist(
    context: &Context,
    log_dirs: &[PathBuf],
    flow: &FlowName,
    files: OffsetFiles,
) -> Result<Checklist, OpError> {
    let (sources, inspection) = read_for_dashboard(context, log_dirs)?;
    // The empty list selects all groups.
    let failover = Failover::inspect(context, &sources, &inspection, flow, &[])?;
    let mut findings = read_problems(&inspection.facts);
    let (written, mut offset_step_lines) = if files == OffsetFiles::Write {
        let (message, commands) = write_files(context, &failover)?;
        findings.extend(failover.csv_finding());
        (Some(message), commands)
    } else {
        let text = match failover.target_address() {
            Some(_) => "In the failover plan, press f to set them, or press E to write them to files.",
            None => "Close this list and press E to write them to files for kafka-consumer-groups.sh.",
        };
        (None, vec![text.to_owned()])
    };
    findings.extend(failover.findings());
    offset_step_lines.extend(findings.iter().map(warning_line));
    let mut lines: Vec<String> = written.iter().cloned().collect();
    let steps = promotion_checklist(&inspection.facts, failover.flow, context.now, offset_step_lines);
    for (number, step) in (1..).zip(steps) {
        if !lines.is_empty() {
            lines.push(String::new());
        }
        lines.push(format!("# {number}. {}", capitalized(step.title)));
        lines.push(sentence(&step.why));
        lines.extend(step.notes.iter().map(|fact| format!("- {fact}")));
        lines.extend(step.commands);
    }
    Ok(Checklist { lines, written })
}

/// Writes the files into a new folder of the state dir. Returns a message about them, and the command for each.
fn write_files(context: &Context, failover: &Failover<'_>) -> Result<(String, Vec<String>), OpError> {
    let mut time = context.now.rfc3339();
    time.retain(|letter| letter.is_ascii_alphanumeric());
    let dir = context.state_dir()?.value.join("offsets").join(time);
    let files = write_csv(&dir, &failover.positions)?;
    let count = plural(files.len() as u64, "offset file", "offset files");
    let commands = files
        .iter()
        .map(|(group, file)| failover.reset_command(group, &shell::quote_option("--from-file", file.display())));
    let message = format!("Wrote {count} to {}", dir.display());
    Ok((message, commands.collect()))
}

fn warning_line(finding: &MirrorFinding) -> String {
    let place = finding.place.as_ref().map(|place| format!(" for {place}"));
    let next = finding.next.as_deref().map_or_default(capitalized);
    let text = finding_sentence(&finding.text);
    format!("Warning{}: {text} {next}", place.unwrap_or_default())
}

/// Writes one file into `dir` for each group whose offsets can be set. Returns the files by group.
pub(crate) fn write_csv<'a>(
    dir: &Path,
    positions: &'a [FailoverPosition],
) -> Result<BTreeMap<&'a str, PathBuf>, OpError> {
    let failed = |path: &Path, error: &std::io::Error| {
        OpError::failed(format!("cannot write {}", path.display()))
            .code(ErrorCode::FileUnwritable)
            .because(error)
            .hint("Pass a writable directory: --csv DIR.")
    };
    files::create_dir_all(dir, 0o777).map_err(|error| failed(dir, &error))?;
    let contents = csv_contents(positions);
    let names = file_names(contents.keys().copied());
    let mut files = BTreeMap::new();
    for ((group, name), lines) in names.into_iter().zip(contents.values()) {
        let path = dir.join(name);
        files::write(&path, lines).map_err(|error| failed(&path, &error))?;
        files.insert(group, path);
    }
    Ok(files)
}

/// Returns the `topic,partition,offset` lines of each group whose offsets can be set.
fn csv_contents(positions: &[FailoverPosition]) -> BTreeMap<&str, String> {
    let mut files: BTreeMap<&str, String> = BTreeMap::new();
    for row in positions.iter().filter(|row| row.can_be_set()) {
        if let Some(position) = row.resume_offset {
            let file = files.entry(&row.group).or_default();
            // Writing to a `String` cannot fail.
            let _ = writeln!(file, "{},{},{position}", csv_field(&row.remote_topic), row.partition);
        }
    }
    files
}

/// Returns a topic name as one field on one line. A name that Kafka allows is unchanged.
fn csv_field(topic: &str) -> String {
    let topic = printable(topic);
    if topic.contains([',', '"']) { format!("\"{}\"", topic.replace('"', "\"\"")) } else { topic.into_owned() }
}

/// Returns a distinct file name for each group. A name that is taken gets a number, as in `group~2.csv`.
fn file_names<'a>(groups: impl Iterator<Item = &'a str>) -> BTreeMap<&'a str, String> {
    let mut names: BTreeMap<&str, String> = BTreeMap::new();
    let mut taken = BTreeSet::new();
    let mut numbers: HashMap<String, RangeFrom<u64>> = HashMap::new();
    for group in groups {
        let plain = file_name(group);
        let stem = plain.trim_end_matches(".csv");
        let numbered = numbers.entry(stem.to_owned()).or_insert(2..).map(|number| format!("{stem}~{number}.csv"));
        let mut free = std::iter::once(plain.clone()).chain(numbered);
        if let Some(name) = free.find(|name| taken.insert(name.clone())) {
            names.insert(group, name);
        }
    }
    names
}

/// Returns the name of a group's file. Slashes and control characters become `_`, and a long name is shortened.
fn file_name(group: &str) -> String {
    let name: String =
        group.chars().map(|letter| if letter == '/' || is_unprintable(letter) { '_' } else { letter }).collect();
    let name = name.trim_start_matches('.');
    let name = name.split_at(name.floor_char_boundary(MAX_STEM)).0;
    format!("{}.csv", if name.is_empty() { "_" } else { name })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_names_are_shortened_and_stay_distinct() {
        let groups = ["a", "b"].map(|end| format!("x{}{end}", "é".repeat(200)));
        let names = file_names(groups.iter().map(String::as_str));
        let lengths: Vec<usize> = names.values().map(String::len).collect();
        assert_eq!(lengths, [243, 245]);
    }

    #[test]
    fn a_topic_name_is_one_field() {
        assert_eq!(csv_field("a.b-c_d"), "a.b-c_d");
        assert_eq!(csv_field("a,0,\"1\nb"), r#""a,0,""1\nb""#);
    }

    #[test]
    fn groups_with_similar_names_get_separate_files() {
        let names = file_names(["a/b", "a_b", "a_b~2", "..", ".hidden"].into_iter());
        let names: Vec<&str> = names.values().map(String::as_str).collect();
        assert_eq!(names, ["_.csv", "hidden.csv", "a_b.csv", "a_b~2.csv", "a_b~2~2.csv"]);
    }
}
