//! `metadata`: checks, shows, saves, repairs and rebuilds the KRaft metadata log.
//!
//! - `check` shows the state of the metadata log, what startup would do, and the recommended repair.
//! - `show` lists the topics, partitions, configs and voters that the metadata log holds.
//! - `backup` saves the cluster's metadata, or verifies a backup.
//! - `repair`, `rebuild` and `quorum` only build a request here. `PlanRun` plans and applies it.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};

use clap::{Args as ClapArgs, Subcommand};
use serde_json::{Value, json};

use crate::cli::args::ApplyArgs;
use crate::cli::output::{self, Align, Style, Table, write_json_line};
use crate::cli::plan_run::PlanRun;
use crate::cli::report::findings::{
    finding_layout, worst_style, write_findings, write_next_command, write_provenance, write_verdict,
};
use crate::cli::report::{JsonReport, Report as _, RunSummary};
use crate::engine::Reading;
use crate::host::HostAccess;
use crate::metadata::inspection::{AccessKind, ReadableRecords};
use crate::metadata::release_support::parse_level;
use crate::metadata::{MetadataImage, feature_levels};
use crate::ops::check::exit_for_problems;
use crate::ops::metadata::{
    better_backup, export_facts, inspect_node, read_backup, read_local_node, save_backup, ways_to_end_repair,
};
use crate::ops::{Context, Exit, OpError};
use crate::plan::metadata::{Backup, BackupSource, LocalNode, RecommendedRepair, advise};
use crate::plan::preflight::{METADATA_LOG_DIR, MetadataStartup, metadata_log_problems};
use crate::present::findings::Occasion;
use crate::present::metadata::{advice_step, check_headline, check_rows, configs_without_secrets, ids_text};
use crate::present::offline::request::{MetadataAction, MetadataInputs, Request};
use crate::present::text::{self, plural, sentence};
use crate::settings::QuarantineSetting;
use crate::terms::{CommandLine, Placeholder};

pub(in crate::cli) const HELP: &str = "\
== metadata
Works on __cluster_metadata-0, the KRaft metadata log. No other command changes
it. Start with check, which names the repair.

Examples:
  krescue metadata check
  krescue metadata repair --apply
== metadata check
Examples:
  krescue metadata check
  krescue metadata check --json

{inspect}
== metadata show
Shows what can still be read, also from a damaged log. Secrets are hidden.

Examples:
  krescue metadata show
  krescue metadata show --verbose    # with every partition
== metadata repair
A broker or one voter of a healthy quorum fetches the log again. The only voter
drops damaged files, or merges the valid records into a new snapshot. Stray
partitions that the repaired log knows are renamed back.

Examples:
  krescue metadata repair
  krescue metadata repair --from /tmp/broker-2 --apply

{plan}
== metadata rebuild
Keeps the topic ids and every readable record. Where settings may be lost, it
turns retention off and keeps access closed. Stop all nodes first.

Examples:
  krescue metadata rebuild --backup metadata.backup
  krescue metadata rebuild --topic-config topics.txt --apply
  krescue metadata rebuild --facts node-2.json node-3.json

{plan}
== metadata quorum
Compares the logs of the surviving nodes, and plans a quorum of one voter on the
node with the newest. All nodes must be stopped.

Examples:
  krescue metadata quorum --facts node-4.json node-5.json
  krescue metadata quorum --facts node-4.json node-5.json --apply

{plan}
== metadata export
The facts are the ends of the metadata log and of each replica, with the topic
ids. They hold no secrets. Keep the node stopped until the repair is done.

Examples:
  krescue metadata export > node-2.json
  krescue metadata export --config controller.properties > node-3.json
== metadata backup
Works while the node is running or stopped, and is safe to run from a timer. The
file holds credentials, so only its owner can read it. Restore it with
metadata rebuild --backup FILE.

Examples:
  krescue metadata backup --to /var/backups/krescue --keep 48
  krescue metadata backup --verify metadata.backup
";

#[derive(Debug, ClapArgs)]
#[non_exhaustive]
pub(crate) struct MetadataArgs {
    /// Print JSON lines
    #[arg(long, global = true)]
    pub json: bool,
    #[command(subcommand)]
    pub command: MetadataCommand,
}

impl MetadataArgs {
    pub(crate) fn quarantine(&self) -> Option<QuarantineSetting> {
        match &self.command {
            MetadataCommand::Repair { plan, .. } | MetadataCommand::Rebuild(plan) | MetadataCommand::Quorum(plan) => {
                plan.quarantine.clone()
            }
            MetadataCommand::Check
            | MetadataCommand::Show
            | MetadataCommand::Export
            | MetadataCommand::Backup { .. } => None,
        }
    }
}

/// The subcommands of `metadata`.
#[derive(Debug, Subcommand)]
#[non_exhaustive]
pub(crate) enum MetadataCommand {
    /// Show the damage, what startup would do, and the recommended repair
    Check,
    /// Show the topics, partitions, configs and voters in the log
    Show,
    /// Repair the log in the way that fits this node's role
    #[command(mut_arg("backup", |arg| arg.hide(true)))]
    Repair {
        /// Fetch the log from the leader even if this node's copy is undamaged
        #[arg(long, conflicts_with_all = ["from", "yes"])]
        refetch: bool,
        /// The options of the plan.
        #[command(flatten)]
        plan: MetadataPlanArgs,
    },
    /// Write a new log from the partition dirs and a backup
    Rebuild(MetadataPlanArgs),
    /// Make this node the only voter, after a majority of the voters is lost
    #[command(mut_arg("backup", |arg| arg.hide(true)))]
    Quorum(MetadataPlanArgs),
    /// Print this stopped node's facts as JSON, for --facts on another host
    Export,
    /// Save topics, settings, ACLs, quotas and credentials, or verify a backup
    #[non_exhaustive]
    Backup {
        /// Write the backup into this directory
        #[arg(long, value_name = "DIR", required_unless_present = "verify")]
        to: Option<PathBuf>,
        /// Keep the newest N backups of this cluster in DIR
        #[arg(long, value_name = "N", default_value = "48")]
        keep: NonZeroUsize,
        /// Check a backup and show what it holds
        #[arg(long, value_name = "FILE", conflicts_with_all = ["to", "keep"])]
        verify: Option<PathBuf>,
    },
}

/// The options of the commands that change the metadata log.
#[derive(Debug, ClapArgs)]
#[non_exhaustive]
#[expect(clippy::struct_excessive_bools, reason = "independent flags")]
pub(crate) struct MetadataPlanArgs {
    /// Use another node's log: a folder with its metadata log and meta.properties
    #[arg(long, value_name = "DIR", conflicts_with = "yes")]
    pub from: Option<PathBuf>,
    /// The output of "metadata export" from each of the other nodes
    #[arg(long, value_name = "FILE", num_args = 1.., value_delimiter = ',', conflicts_with = "yes")]
    pub facts: Vec<PathBuf>,
    /// Go on although nodes or partitions are missing
    #[arg(long, conflicts_with = "yes")]
    pub allow_missing: bool,
    /// Restore this backup, or "none" [default: the newest on this host]
    #[arg(long, value_name = "FILE", conflicts_with_all = ["from", "yes"])]
    pub(crate) backup: Option<PathBuf>,
    /// Keep the recorded retention: no setting changed after the records end
    #[arg(long, conflicts_with = "yes")]
    pub(crate) trust_settings: bool,
    /// Set a feature level in a rebuilt log, such as metadata.version=3.9-IV0
    #[arg(long, value_name = "NAME=LEVEL", value_parser = parse_feature, conflicts_with = "yes")]
    pub(crate) feature: Vec<(String, i16)>,
    /// Count controllers that do not answer as stopped
    #[arg(long, conflicts_with = "yes")]
    pub(crate) assume_stopped: bool,
    #[command(flatten)]
    pub answers: ApplyArgs,
    /// Keep the old directory here [default: quarantine in the state dir]
    #[arg(long, value_name = "DIR")]
    pub quarantine: Option<QuarantineSetting>,
}

fn parse_feature(text: &str) -> Result<(String, i16), String> {
    let parsed = text.split_once('=').and_then(|(name, level)| Some((name.to_owned(), parse_level(name, level)?)));
    parsed.ok_or_else(|| {
        "write a feature and its level, such as metadata.version=21 or metadata.version=3.9-IV0".to_owned()
    })
}

pub(in crate::cli) fn metadata(context: &Context, args: &MetadataArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    let json = args.json;
    let (action, plan) = match &args.command {
        MetadataCommand::Check => return check(context, json, out),
        MetadataCommand::Show => return show(context, json, out),
        MetadataCommand::Export => {
            write_json_line(out, &export_facts(context)?)?;
            return Ok(Exit::Ok);
        }
        MetadataCommand::Backup { to, keep, verify } => {
            return match (to, verify) {
                (Some(dir), _) => take_backup(context, dir, *keep, json, out),
                (None, Some(file)) => verify_backup(file, json, out),
                (None, None) => Err(OpError::usage("name a directory with --to, or a backup with --verify")),
            };
        }
        MetadataCommand::Repair { refetch, plan } => (MetadataAction::Repair { refetch: *refetch }, plan),
        MetadataCommand::Rebuild(plan) => (MetadataAction::Rebuild, plan),
        MetadataCommand::Quorum(plan) => (MetadataAction::SingleVoter, plan),
    };
    if plan.backup.is_some() && action != MetadataAction::Rebuild {
        return Err(OpError::usage("only a rebuild restores a backup")
            .hint(format!("Run: {}", CommandLine::metadata_rebuild().backup(Placeholder::File))));
    }
    let inputs = MetadataInputs {
        from: plan.from.clone(),
        facts: plan.facts.clone(),
        backup: plan.backup.clone(),
        features: plan.feature.iter().cloned().collect(),
        allow_missing: plan.allow_missing,
        assume_stopped: plan.assume_stopped,
        trust_settings: plan.trust_settings,
    };
    PlanRun::new(context, Request::Metadata(action, inputs), &plan.answers, json, out).run()
}

/// Runs `metadata check`. It recommends no repair while an earlier one is unfinished or the log cannot be checked.
fn check(context: &Context, json: bool, out: &mut dyn Write) -> Result<Exit, OpError> {
    let host = inspect_node(context)?.with_access(HostAccess::NODE_CHECK);
    let node = read_local_node(&host)?;
    let problems = metadata_log_problems(&node.startup, &node.log);
    let interrupted = ways_to_end_repair(context, &node);
    let can_advise = node.diagnosis.obstacle.is_none() && interrupted.is_none();
    let repair = if can_advise { advise(&node) } else { RecommendedRepair::None };
    // A backup that loses less than the advised repair turns the advice into a rebuild from it.
    let backup_search = better_backup(context, &node, repair);
    let backup = backup_search.as_ref().ok().and_then(Option::as_deref);
    let repair = if backup.is_some() { RecommendedRepair::Rebuild } else { repair };
    let is_fine = repair == RecommendedRepair::None && node.diagnosis.startup == MetadataStartup::Starts;
    let exit = if is_fine { exit_for_problems(&problems) } else { Exit::Findings };
    let headline = check_headline(&node, repair, exit == Exit::Ok);
    let run = host.run_line(context, "metadata check", Reading::Everything);
    if json {
        JsonReport::new(out).run(&run)?;
        write_json_line(out, &metadata_log_line(&node, repair, backup, interrupted.is_some()))?;
        let mut report = JsonReport::new(out);
        problems.iter().try_for_each(|problem| report.problem(problem))?;
        report.end_with_headline(exit, headline)?;
        return Ok(exit);
    }
    let style = match worst_style(&problems) {
        Style::Good if exit != Exit::Ok => Style::Warning,
        style => style,
    };
    write_verdict(out, style, headline)?;
    writeln!(out)?;
    output::write_field_table(out, check_rows(&node))?;
    write_findings(out, &problems, Occasion::Startup, finding_layout())?;
    write_provenance(out, &run)?;
    for (text, command) in interrupted.unwrap_or_default() {
        writeln!(out)?;
        output::next_command(out, text, command)?;
    }
    if let Err(error) = &backup_search {
        output::paragraph(out, 0, output::warning(sentence(&error.message)))?;
    }
    if let Some((text, command)) = advice_step(&node, repair, backup) {
        write_next_command(out, context, text, command)?;
    }
    Ok(exit)
}

fn metadata_log_line(
    node: &LocalNode,
    repair: RecommendedRepair,
    backup: Option<&Path>,
    is_interrupted: bool,
) -> Value {
    let log = node.inspection();
    let segments = log.iter().flat_map(|log| &log.segments);
    let segments =
        segments.map(|file| json!({"file": file.name, "base_offset": file.base_offset, "bytes": file.bytes}));
    let snapshots = log.iter().flat_map(|log| &log.snapshots);
    let snapshots = snapshots.map(
        |file| json!({"file": file.name, "end_offset": file.end_offset, "epoch": file.epoch, "bytes": file.bytes}),
    );
    let end = node.diagnosis.has_records.then_some(node.records.end);
    json!({
        "kind": "metadata_log",
        "dir": node.metadata_home().map(|home| home.path.join(METADATA_LOG_DIR).display().to_string()),
        "role": node.diagnosis.role,
        "voters": node.voters(),
        "epoch": end.map(|end| end.epoch),
        "end_offset": end.map(|end| end.offset),
        "segments": segments.collect::<Vec<_>>(),
        "snapshots": snapshots.collect::<Vec<_>>(),
        "strays": node.stray_count(),
        "startup": node.diagnosis.startup,
        "interrupted": is_interrupted,
        "repair": repair,
        "command": advice_step(node, repair, backup).map(|(_, command)| command.to_string()),
    })
}

fn show(context: &Context, json: bool, out: &mut dyn Write) -> Result<Exit, OpError> {
    let host = inspect_node(context)?;
    let node = read_local_node(&host)?;
    let records = &node.records;
    if records.applied_count == 0 {
        return Err(OpError::failed("the metadata log is missing, empty or unreadable")
            .hint(format!("See why, and what repairs it: {}", CommandLine::metadata_check())));
    }
    let is_complete = records.loss_offsets.is_empty() && records.unknown_record.is_none();
    let exit = if is_complete { Exit::Ok } else { Exit::Findings };
    if json {
        JsonReport::new(out).run(&host.run_line(context, "metadata show", Reading::Everything))?;
        write_image_json(out, &node, is_complete)?;
        JsonReport::new(out).end_without_plan(&RunSummary { exit, ..RunSummary::empty() })?;
        return Ok(exit);
    }
    let answer = format!(
        "The metadata up to offset {} (epoch {}) has {}.",
        text::offset(records.end.offset),
        records.end.epoch,
        plural(records.image.topics().count() as u64, "topic", "topics")
    );
    output::paragraph(out, 0, output::heading(answer))?;
    if !is_complete {
        let text = format!(
            "Some records are lost or unknown, so this is incomplete. For details, run {}.",
            CommandLine::metadata_check()
        );
        output::paragraph(out, 0, output::warning(text))?;
    }
    writeln!(out)?;
    write_cluster(out, &node)?;
    writeln!(out)?;
    write_topics(out, &records.image)?;
    Ok(exit)
}

/// Returns the dynamic configs of all brokers (`None`) and of each known broker that has any.
fn broker_configs(node: &LocalNode) -> Vec<(Option<i32>, BTreeMap<&str, &str>)> {
    let mut ids: BTreeSet<Option<i32>> = node.other_brokers().into_iter().map(Some).collect();
    ids.extend([None, Some(node.id())]);
    let configs = ids.into_iter().map(|id| (id, configs_without_secrets(node.records.image.broker_configs(id))));
    configs.filter(|(_, configs)| !configs.is_empty()).collect()
}

const ACCESS_LABELS: [&str; 4] = ["ACLs", "SCRAM credentials", "Delegation tokens", "Quotas"];

fn access_counts(records: &ReadableRecords) -> [u64; 4] {
    [
        records.state.access_count(AccessKind::Acl),
        records.state.access_count(AccessKind::ScramCredential),
        records.state.access_count(AccessKind::DelegationToken),
        records.image.quotas().len() as u64,
    ]
}

fn configs_text(configs: &BTreeMap<&str, &str>) -> String {
    let pairs: Vec<String> = configs.iter().map(|(key, value)| format!("{key}={value}")).collect();
    pairs.join(", ")
}

fn write_cluster(out: &mut dyn Write, node: &LocalNode) -> io::Result<()> {
    let records = &node.records;
    let mut table = Table::without_headings(&[Align::Left; 2]).indented(2);
    let mut row = |label: &str, value: String| table.row(vec![label.to_owned(), value]);
    row("Features", crate::present::metadata::features_text(&feature_levels(&records.image)));
    match &records.voters {
        Some(voters) => {
            for voter in voters {
                row("Voter", voter.to_string());
            }
        }
        None => row("Voters", format!("{} (from controller.quorum.voters)", ids_text(&node.voters()))),
    }
    let brokers: Vec<i32> = records.image.brokers().map(|(id, _)| id).collect();
    row("Brokers", ids_text(&brokers));
    for (id, configs) in broker_configs(node) {
        let label = id.map_or_else(|| "Configs of all brokers".to_owned(), |id| format!("Configs of broker {id}"));
        row(&label, configs_text(&configs));
    }
    for (label, count) in ACCESS_LABELS.into_iter().zip(access_counts(records)) {
        row(label, text::count(count));
    }
    table.write(out)
}

fn write_topics(out: &mut dyn Write, image: &MetadataImage) -> io::Result<()> {
    let mut table = Table::new(&[
        ("Topic", Align::Left),
        ("Id", Align::Left),
        ("Partitions", Align::Right),
        ("Brokers", Align::Left),
    ]);
    for (name, topic) in image.topics() {
        let brokers: BTreeSet<i32> =
            topic.partitions.values().flat_map(|partition| partition.replicas.iter().copied()).collect();
        table.row(vec![
            name.to_owned(),
            topic.topic_id.to_string(),
            text::count(topic.partitions.numbered().len() as u64),
            ids_text(&Vec::from_iter(brokers)),
        ]);
        let configs = configs_without_secrets(image.topic_configs(name));
        if !configs.is_empty() {
            table.line_under_row(format!("  {}", configs_text(&configs)));
        }
        if !output::verbose() {
            continue;
        }
        for (number, partition) in topic.partitions.numbered() {
            let leader = partition.leader.map_or_else(|| "no leader".to_owned(), |id| format!("leader {id}"));
            table.line_under_row(format!(
                "  Partition {number}: {leader} in epoch {}; replicas {}; ISR {}",
                partition.leader_epoch,
                ids_text(&partition.replicas),
                ids_text(&partition.isr)
            ));
        }
    }
    table.write(out)?;
    if !output::verbose() {
        writeln!(out)?;
        output::paragraph(out, 0, output::dim("Show each partition with --verbose."))?;
    }
    Ok(())
}

fn write_image_json(out: &mut dyn Write, node: &LocalNode, is_complete: bool) -> io::Result<()> {
    let records = &node.records;
    let image = &records.image;
    let [acls, scram_credentials, delegation_tokens, quotas] = access_counts(records);
    let configs = broker_configs(node).into_iter().map(|(id, configs)| json!({"broker": id, "configs": configs}));
    let line = json!({
        "kind": "metadata_image",
        "epoch": records.end.epoch,
        "end_offset": records.end.offset,
        "complete": is_complete,
        "features": feature_levels(image),
        "voters": node.voters(),
        "dynamic_quorum": records.voters.is_some(),
        "brokers": image.brokers().map(|(id, _)| id).collect::<Vec<_>>(),
        "broker_configs": configs.collect::<Vec<_>>(),
        "next_producer_id": records.state.next_producer_id,
        "acls": acls,
        "scram_credentials": scram_credentials,
        "delegation_tokens": delegation_tokens,
        "quotas": quotas,
    });
    write_json_line(out, &line)?;
    for (name, topic) in image.topics() {
        let line = json!({
            "kind": "metadata_topic",
            "topic": name,
            "topic_id": topic.topic_id,
            "partitions": topic.partitions.numbered().len(),
            "configs": configs_without_secrets(image.topic_configs(name)),
        });
        write_json_line(out, &line)?;
        for (number, partition) in topic.partitions.numbered() {
            let line = json!({
                "kind": "metadata_partition",
                "topic": name,
                "partition": number,
                "leader": partition.leader,
                "leader_epoch": partition.leader_epoch,
                "replicas": partition.replicas.as_slice(),
                "isr": partition.isr.as_slice(),
            });
            write_json_line(out, &line)?;
        }
    }
    Ok(())
}

fn take_backup(
    context: &Context,
    dir: &Path,
    keep: NonZeroUsize,
    json: bool,
    out: &mut dyn Write,
) -> Result<Exit, OpError> {
    let saved = save_backup(context, dir, keep)?;
    let exit = if saved.warnings.is_empty() { Exit::Ok } else { Exit::Findings };
    if json {
        let deleted: Vec<String> = saved.deleted.iter().map(|path| path.display().to_string()).collect();
        let extra = json!({
            "written": saved.is_written,
            "deleted": deleted,
            "quorum_errors": saved.quorum_errors,
            "warnings": saved.warnings,
        });
        write_backup_json(out, &saved.backup, &saved.path, extra, exit)?;
        return Ok(exit);
    }
    let path = saved.path.display();
    let answer = if saved.is_written {
        format!("Saved the cluster's metadata in {path}")
    } else {
        format!("The metadata has not changed since the backup {path}")
    };
    output::paragraph(out, 0, output::heading(answer))?;
    write_backup_contents(out, &saved.backup)?;
    writeln!(out)?;
    for warning in &saved.warnings {
        output::paragraph(out, 0, output::warning(warning))?;
    }
    for error in &saved.quorum_errors {
        output::verbose_paragraph(out, error)?;
    }
    if !saved.deleted.is_empty() {
        let count = plural(saved.deleted.len() as u64, "older backup", "older backups");
        output::paragraph(out, 0, format!("Deleted {count}."))?;
    }
    output::paragraph(out, 0, "The file holds credentials. Keep a copy on another host, and keep it private.")?;
    Ok(exit)
}

fn verify_backup(path: &Path, json: bool, out: &mut dyn Write) -> Result<Exit, OpError> {
    let backup = read_backup(path)?;
    if json {
        write_backup_json(out, &backup, path, json!({}), Exit::Ok)?;
    } else {
        output::paragraph(out, 0, output::heading("The backup is intact."))?;
        write_backup_contents(out, &backup)?;
    }
    Ok(Exit::Ok)
}

fn write_backup_contents(out: &mut dyn Write, backup: &Backup) -> io::Result<()> {
    let Backup { origin, records, .. } = backup;
    let node = format!("node {} on {}", origin.node_id, origin.host);
    let source = match origin.source {
        BackupSource::Quorum => format!("The quorum's leader, asked by {node}"),
        BackupSource::RunningNode => format!("The files of the running {node}. No controller gave its log."),
        BackupSource::StoppedNode => format!("The files of the stopped {node}"),
    };
    let end = format!(
        "Offset {} in epoch {}, at {}",
        text::offset(records.end.offset),
        records.end.epoch,
        backup.as_of().utc_text()
    );
    let mut rows = vec![("Cluster", origin.cluster_id.clone()), ("Source", source), ("End", end)];
    rows.push(("Topics", text::count(records.image.topics().count() as u64)));
    rows.extend(ACCESS_LABELS.into_iter().zip(access_counts(records).map(text::count)));
    writeln!(out)?;
    output::write_field_table(out, rows)
}

/// Prints the line of a backup with the fields of the object `extra`, and the summary.
fn write_backup_json(out: &mut dyn Write, backup: &Backup, path: &Path, extra: Value, exit: Exit) -> io::Result<()> {
    let Backup { origin, records, .. } = backup;
    let [acls, scram_credentials, delegation_tokens, quotas] = access_counts(records);
    let mut line = json!({
        "kind": "metadata_backup",
        "file": path.display().to_string(),
        "cluster_id": origin.cluster_id,
        "created": origin.created,
        "host": origin.host,
        "node_id": origin.node_id,
        "source": origin.source,
        "timestamp": backup.as_of(),
        "epoch": records.end.epoch,
        "end_offset": records.end.offset,
        "features": feature_levels(&records.image),
        "topics": records.image.topics().count(),
        "acls": acls,
        "scram_credentials": scram_credentials,
        "delegation_tokens": delegation_tokens,
        "quotas": quotas,
    });
    if let (Some(line), Value::Object(extra)) = (line.as_object_mut(), extra) {
        line.extend(extra);
    }
    write_json_line(out, &line)?;
    JsonReport::new(out).end_without_plan(&RunSummary { exit, ..RunSummary::empty() })
}
