//! `replicas`: shows which replicas are lagging, by how much and why, or waits until they are in sync.
//!
//! The text has the verdict, a table of replicas, the causes, and the next step. A run that cannot connect to a broker
//! prints the leaders and ISRs of this host's metadata log. The JSON fields are documented in `docs/json.md`.

use std::io::{self, Write};
use std::time::{Duration, Instant};

use clap::Args as ClapArgs;
use serde::Serialize;

use crate::check::cluster_facts::ClusterFacts;
use crate::check::verdict::Urgency;
use crate::cli::admin_run::run_admin_request;
use crate::cli::args::ApplyArgs;
use crate::cli::args::value::{parse_duration_s, parse_topic};
use crate::cli::output::{self, Align, Style, Table};
use crate::cli::report::JsonReport;
use crate::cli::report::findings::write_next_step;
use crate::client::Quorum;
use crate::client::cluster::BrokerNode;
use crate::context::clock;
use crate::format::argument::parse_partition;
use crate::observe::cluster::{ClusterSample, InSyncEstimate, LagCause, ReplicaRow};
use crate::ops::cluster::connection::BlockingClient;
use crate::ops::cluster::next_step::{HIDDEN_TOPICS, after_sample};
use crate::ops::cluster::replicas::{inspect_replicas, scope_of, stored_replicas, wait_until_in_sync};
use crate::ops::cluster::sampler::ReplicaScope;
use crate::ops::diagnosis::cause_in_sample;
use crate::ops::{Context, Exit, OpError};
use crate::plan::{AdminRequest, TruncationCause};
use crate::present::next_step::NextFields;
use crate::present::partition_text::MAX_NAMES;
use crate::present::replicas::facts::ReplicaForecast;
use crate::present::replicas::{self, ReplicaReport, ReplicaTotals, UNKNOWN, id_list, totals_text};
use crate::present::text::{count, duration, offset, plural, recent_age, sentence};
use crate::route::next_step::NextStep;
use crate::terms::{Order, Timestamp, TopicPartition};

pub(in crate::cli) const HELP: &str = "\
== replicas
Asks every replica for its own log end offset and compares it with the leader's.
The lag of a replica that does not answer is unknown.

Examples:
  krescue replicas orders --all --bootstrap-server kafka-1:9092
  krescue replicas --wait-in-sync 30m    # during a rolling restart
  krescue replicas --cancel-reassignment orders-7 --apply

To throttle replication or to restore the preferred leaders, use Kafka's tools:
  kafka-configs.sh --bootstrap-server HOST:PORT --alter --entity-type brokers \\
    --entity-name ID --add-config follower.replication.throttled.rate=BYTES
    # Also set follower.replication.throttled.replicas on the topic.
    # Remove both afterwards.
  kafka-leader-election.sh --bootstrap-server HOST:PORT \\
    --election-type preferred --all-topic-partitions

Exit codes:
  0  Every replica is in sync
  1  krescue failed
  2  Usage error
  3  A replica is out of sync (still, after --wait-in-sync), a broker does not
     answer, or ACLs hide topics
  4  This host's log dirs belong to another cluster
";

#[derive(Debug, ClapArgs)]
#[command(mut_arg("apply", |apply| apply.requires("cancel_reassignment")))]
#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
pub(crate) struct ReplicasArgs {
    /// Show only these topics or partitions
    #[arg(value_name = "TOPIC[-N]", value_delimiter = ',', value_parser = parse_topic)]
    pub topic: Vec<String>,
    /// Show only this broker's replicas [default with --wait-in-sync: this host's broker]
    #[arg(long, value_name = "ID", visible_alias = "broker-id")]
    pub broker: Option<i32>,
    /// Print JSON lines
    #[arg(long)]
    pub json: bool,
    /// Wait up to this long (such as 30m) until the broker's replicas are in sync
    #[arg(long, value_name = "DURATION", value_parser = parse_duration_s)]
    pub wait_in_sync: Option<u64>,
    /// Also show the replicas that are in sync
    #[arg(long)]
    pub all: bool,
    /// Plan to cancel the running reassignment of these partitions
    #[arg(
        long,
        value_name = "PARTITION",
        value_delimiter = ',',
        value_parser = parse_partition,
        conflicts_with_all = ["topic", "broker", "wait_in_sync", "all"]
    )]
    pub cancel_reassignment: Vec<TopicPartition>,
    #[command(flatten)]
    pub answers: ApplyArgs,
}

const TEXT_PROGRESS_INTERVAL: Duration = Duration::from_secs(10);
const JSON_PROGRESS_INTERVAL: Duration = Duration::from_secs(2);
const BAR_CELLS: usize = 10;

/// The number of replicas in the table without `--all` or `--verbose`.
const MAX_ROWS: usize = 30;

/// The number of causes that are listed without `--all` or `--verbose`.
const MAX_CAUSES: usize = 12;

/// The number of partitions in the table from the metadata log without `--all` or `--verbose`.
const MAX_METADATA_LOG_ROWS: usize = 20;

pub(in crate::cli) fn replicas(context: &Context, args: &ReplicasArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    let cluster = match BlockingClient::new(context) {
        Ok(cluster) => cluster,
        Err(error) => {
            let is_report = args.cancel_reassignment.is_empty() && args.wait_in_sync.is_none();
            if is_report && let Some(facts) = stored_replicas(context, &error) {
                write_from_metadata_log(facts, args, out)?;
            }
            return Err(error);
        }
    };
    if !args.cancel_reassignment.is_empty() {
        let request = AdminRequest::CancelReassignments(args.cancel_reassignment.clone());
        return run_admin_request(context, &cluster, &request, &args.answers, args.json, out);
    }
    let mut scope = ReplicaScope { broker: args.broker, ..cluster.block_on(scope_of(&cluster.client, &args.topic)) };
    let mut report = if let Some(seconds) = args.wait_in_sync {
        scope.broker = Some(cluster.target_broker(args.broker)?);
        wait_with_progress(context, &cluster, &scope, seconds, args.json, out)?
    } else {
        cluster.block_on(inspect_replicas(context, &cluster, &scope))?
    };
    // The logs of this host's broker can show what the replicas cannot: a lost quorum, or a flapping follower.
    report.local_cause = cause_in_sample(context, &report);
    // A problem of this host's broker does not fail a wait, which has succeeded once the replicas are in sync.
    let has_findings = report.has_findings() || (report.local_cause.is_some() && args.wait_in_sync.is_none());
    let exit = if has_findings { Exit::Findings } else { Exit::Ok };
    let next = cluster.block_on(after_sample(cluster.admin(context), &report, &scope));
    if args.json {
        write_json(context, &cluster, &report, exit, &next, out)?;
    } else {
        write_report(&report, &next, args.all, out)?;
    }
    Ok(exit)
}

fn wait_with_progress(
    context: &Context,
    cluster: &BlockingClient,
    scope: &ReplicaScope,
    seconds: u64,
    json: bool,
    out: &mut dyn Write,
) -> Result<ReplicaReport, OpError> {
    let interval = if json { JSON_PROGRESS_INTERVAL } else { TEXT_PROGRESS_INTERVAL };
    let mut last_printed_at: Option<Instant> = None;
    let on_progress = |report: &ReplicaReport| -> Result<(), OpError> {
        if last_printed_at.is_some_and(|at| at.elapsed() < interval) {
            return Ok(());
        }
        last_printed_at = Some(Instant::now());
        let progress = CatchUpLine::of(&report.rows);
        if json {
            JsonReport::new(out).write_line_of_kind("progress", &progress)?;
        } else {
            let bar = output::bar(progress.replicas_in_sync, progress.replicas_total, BAR_CELLS);
            writeln!(out, "{bar} {}", progress.text)?;
        }
        Ok(out.flush()?)
    };
    let timeout = Duration::from_secs(seconds);
    let report = cluster.block_on(wait_until_in_sync(context, cluster, scope, timeout, on_progress))?;
    if !json && report.totals().out_of_sync > 0 {
        writeln!(out, "Stopped waiting after {}.", duration(seconds))?;
    }
    Ok(report)
}

type FormatCell = fn(&ReplicaRow) -> String;

/// The columns of the table. A column with no known value is left out.
const COLUMNS: [(&str, Align, FormatCell); 10] = [
    ("PARTITION", Align::Left, |row| row.partition.to_string()),
    ("BROKER", Align::Right, |row| row.broker.to_string()),
    ("LEADER", Align::Right, |row| id_list(row.leader.as_slice())),
    ("ISR", Align::Left, |row| id_list(&row.isr)),
    // Without a leader there is no lag, and only the ends compare the replicas.
    ("LOG END", Align::Right, |row| match (row.leader, row.log_end) {
        (Some(_), _) => "-".to_owned(),
        (None, end) => end.map_or_else(|| UNKNOWN.to_owned(), offset),
    }),
    ("LAG", Align::Right, replicas::lag_records),
    ("LAG BYTES", Align::Right, replicas::lag_bytes),
    ("LAG TIME", Align::Right, replicas::lag_time),
    ("RATE", Align::Right, replicas::bytes_rate),
    ("ETA", Align::Left, replicas::in_sync_in),
];

/// Writes the report. The table has the replicas that need attention, or every replica if `all` is set.
fn write_report(report: &ReplicaReport, next: &NextStep, all: bool, out: &mut dyn Write) -> io::Result<()> {
    let rows: Vec<&ReplicaRow> = if all { report.rows.iter().collect() } else { report.rows_needing_attention() };
    let lists_everything = all || output::verbose();
    let limit = |max| if lists_everything { usize::MAX } else { max };
    write_verdict(report, out)?;
    write_table(&rows, limit(MAX_ROWS), out)?;
    write_causes(report, &rows, limit(MAX_CAUSES), out)?;
    write_quorum(report, out)?;
    let sample = &report.sample;
    let provenance = format!(
        "Sampled {} with {} in {} ms.",
        plural(sample.metadata.brokers.len() as u64, "broker", "brokers"),
        plural(sample.request_count, "request", "requests"),
        count(sample.took_ms)
    );
    output::verbose_paragraph(out, provenance)?;
    if !report.hidden.is_empty() && next.code.as_deref() != Some(HIDDEN_TOPICS) {
        writeln!(out)?;
        output::hanging_paragraph(out, "Fix: ", replicas::HIDDEN_TOPICS_REMEDY)?;
    }
    write_next_step(out, next)
}

fn write_verdict(report: &ReplicaReport, out: &mut dyn Write) -> io::Result<()> {
    let problems = report.problems();
    let Some((worst, others)) = problems.split_first() else {
        let totals = report.totals();
        if totals.replicas == 0 {
            return writeln!(out, "No replicas found.");
        }
        let text = format!(
            "{} {} of {}, all in sync.",
            output::good("HEALTHY:"),
            plural(totals.replicas, "replica", "replicas"),
            plural(totals.partitions, "partition", "partitions")
        );
        return output::verdict::write_styled(out, Style::Good, text);
    };
    let style = match worst.urgency {
        Urgency::Danger => Style::Danger,
        _ => Style::Warning,
    };
    let label = style.paint(format!("{}:", worst.label));
    output::verdict::write_styled(out, style, format!("{label} {}", worst.text))?;
    for problem in others {
        output::paragraph(out, 0, &problem.text)?;
    }
    let forecasts = report.rows.iter().filter_map(|row| report.forecast(row));
    replicas::truncation_summary(forecasts).map_or(Ok(()), |text| output::paragraph(out, 0, text))
}

fn write_table(rows: &[&ReplicaRow], limit: usize, out: &mut dyn Write) -> io::Result<()> {
    let shown = rows.get(..limit).unwrap_or(rows);
    let mut columns = COLUMNS.to_vec();
    columns.retain(|(_, _, cell)| {
        let is_known = |row: &&ReplicaRow| !matches!(cell(row).as_str(), UNKNOWN | "-");
        shown.iter().any(is_known)
    });
    let headings: Vec<_> = columns.iter().map(|(heading, align, _)| (*heading, *align)).collect();
    let mut table = Table::new(&headings);
    for row in shown {
        table.row(columns.iter().map(|(_, _, cell)| cell(row)).collect());
    }
    table.write_section(out)?;
    output::write_omitted_count(out, rows.len().saturating_sub(limit))
}

/// Writes each cause once for each broker, with the partitions that it affects. A remedy is written only once.
fn write_causes(report: &ReplicaReport, rows: &[&ReplicaRow], limit: usize, out: &mut dyn Write) -> io::Result<()> {
    let notes = rows.iter().flat_map(|row| report.notes(row).into_iter().map(move |note| (*row, note)));
    let groups = output::group_by(notes, |(row, note)| (row.broker, note.clone()));
    let mut printed_remedies = Vec::new();
    let mut last_heading = String::new();
    for ((broker, note), members) in groups.iter().take(limit) {
        let names = output::abridged_list(members.iter().map(|(row, _)| &row.partition), MAX_NAMES);
        let heading = format!("On broker {broker}: {names}");
        if heading != last_heading {
            writeln!(out)?;
            output::paragraph(out, 0, &heading)?;
            last_heading = heading;
        }
        output::paragraph(out, 2, sentence(&note.text))?;
        if let Some(remedy) = note.remedy.filter(|remedy| !printed_remedies.contains(remedy)) {
            printed_remedies.push(remedy);
            output::hanging_paragraph(out, "  Fix: ", remedy)?;
        }
    }
    output::write_omitted_count(out, groups.len().saturating_sub(limit))
}

/// Writes the controller quorum if a voter is missing, and otherwise only with `--verbose`.
fn write_quorum(report: &ReplicaReport, out: &mut dyn Write) -> io::Result<()> {
    let Some(quorum) = &report.quorum else {
        return Ok(());
    };
    if quorum.live_voters().is_none_or(|voters| voters.len() == quorum.voters.len()) {
        return output::verbose_paragraph(out, replicas::quorum_text(quorum));
    }
    writeln!(out)?;
    output::paragraph(out, 0, replicas::quorum_text(quorum))
}

/// A partition in this host's metadata log. If the node has no listener that krescue may use, `replicas` prints these
/// lines and then fails with exit code 2.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(in crate::cli) struct StoredPartitionLine<'a> {
    topic: &'a str,
    partition: i32,
    leader_id: Option<i32>,
    leader_epoch: Option<i32>,
    replicas: &'a [i32],
    isr: &'a [i32],
    /// The age of the last record in that log.
    age_ms: Option<i64>,
}

/// Prints the leaders and ISRs of this host's metadata log.
fn write_from_metadata_log(mut facts: ClusterFacts, args: &ReplicasArgs, out: &mut dyn Write) -> io::Result<()> {
    facts.rows.retain(|row| is_selected(row, args));
    // Each row of a partition has its leader and its ISR.
    let by_partition = facts.rows.chunk_by(|a, b| a.partition == b.partition);
    let mut partitions: Vec<&ReplicaRow> = by_partition.filter_map(<[_]>::first).collect();
    let now = clock::now();
    let written_at = (facts.at != Timestamp::NONE).then_some(facts.at);
    if args.json {
        let mut json = JsonReport::new(out);
        for row in partitions {
            let line = StoredPartitionLine {
                topic: &row.partition.topic,
                partition: row.partition.partition,
                leader_id: row.leader,
                leader_epoch: row.leader_epoch.map(|epoch| epoch.0),
                replicas: &row.replicas,
                isr: &row.isr,
                age_ms: written_at.map(|at| now.0.saturating_sub(at.0).max(0)),
            };
            json.write_line_of_kind("stored_partition", &line)?;
        }
        return Ok(());
    }
    if partitions.is_empty() {
        return Ok(());
    }
    let age = written_at.map_or_else(|| "at an unknown time".to_owned(), |at| recent_age(at, now));
    let state = totals_text(&facts.totals());
    output::paragraph(out, 0, format!("From this host's metadata log, last written {age}: {state}."))?;
    // The partitions without a leader come first, then the under-replicated ones.
    partitions.order_by_key(|row| (row.leader.is_some(), row.isr.len() >= row.replicas.len()));
    let limit = if args.all || output::verbose() { partitions.len() } else { MAX_METADATA_LOG_ROWS };
    let left = Align::Left;
    let mut table = Table::new(&[("PARTITION", left), ("LEADER", Align::Right), ("ISR", left), ("REPLICAS", left)]);
    for row in partitions.iter().take(limit) {
        table.row(vec![
            row.partition.to_string(),
            id_list(row.leader.as_slice()),
            id_list(&row.isr),
            id_list(&row.replicas),
        ]);
    }
    table.write_section(out)?;
    if partitions.len() > limit {
        let text = format!("{} more. Show them with --all.", count((partitions.len() - limit) as u64));
        writeln!(out, "{}", output::dim(text))?;
    }
    writeln!(out)
}

fn is_selected(row: &ReplicaRow, args: &ReplicasArgs) -> bool {
    let partition = &row.partition;
    let is_named = |name: &String| {
        name.trim_end_matches(':') == partition.topic || parse_partition(name).is_ok_and(|named| named == *partition)
    };
    (args.topic.is_empty() || args.topic.iter().any(is_named)) && args.broker.is_none_or(|id| id == row.broker)
}

fn write_json(
    context: &Context,
    cluster: &BlockingClient,
    report: &ReplicaReport,
    exit: Exit,
    next: &NextStep,
    out: &mut dyn Write,
) -> Result<(), OpError> {
    let sample = &report.sample;
    let now = clock::now();
    let mut json = JsonReport::new(out);
    let run = LiveRunLine {
        schema: 1,
        krescue_version: env!("CARGO_PKG_VERSION"),
        command: "replicas",
        kafka_version: None,
        now: sample.at.rfc3339(),
        host: context.host_name.clone(),
        node_id: cluster.node_id,
        cluster_id: sample.metadata.cluster_id.clone(),
        bootstrap: cluster.bootstrap(),
        found_by: cluster.bootstrap_source.clone(),
        brokers: sample.metadata.brokers.iter().map(|broker| broker.id).collect(),
        requests: sample.request_count,
        took_ms: sample.took_ms,
    };
    json.write_line_of_kind("run", &run)?;
    for broker in &sample.metadata.brokers {
        json.write_line_of_kind("broker", &BrokerLine::of(broker, sample))?;
    }
    if let Some(quorum) = &report.quorum {
        json.write_line_of_kind("quorum", &QuorumLine::of(quorum))?;
    }
    for reassignment in &report.reassignments {
        json.write_line_of_kind("reassignment", reassignment)?;
    }
    for row in &report.rows {
        json.write_line_of_kind("replica", &ReplicaLine::of(row, report.forecast(row), now))?;
    }
    Ok(json.write_line_of_kind("summary", &ReplicasSummaryLine::of(report, exit, next))?)
}

/// The first line of `replicas`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(in crate::cli) struct LiveRunLine {
    schema: u32,
    krescue_version: &'static str,
    command: &'static str,
    /// Always `null`: the protocol does not report the Kafka version.
    kafka_version: Option<String>,
    /// The time of the sample.
    now: String,
    host: String,
    node_id: Option<i32>,
    cluster_id: Option<String>,
    /// The address that krescue used. `found_by` is its origin.
    bootstrap: String,
    found_by: String,
    /// The brokers that the cluster lists.
    brokers: Vec<i32>,
    /// The number of requests of the last sample, which took `took_ms`.
    requests: u64,
    took_ms: u64,
}

/// The state of one replica and of its partition.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[expect(clippy::struct_excessive_bools, reason = "a field each, as documented")]
pub(in crate::cli) struct ReplicaLine<'a> {
    topic: &'a str,
    partition: i32,
    broker: i32,
    /// Whether the replica is the leader. `in_sync` says whether it is in the ISR, and `only_in_sync` whether alone.
    leader: bool,
    in_sync: bool,
    log_end_offset: Option<i64>,
    /// The least possible lag. krescue reads the leader's log end offset before and after the replica's.
    lag_records: Option<u64>,
    /// The greatest possible lag.
    lag_records_most: Option<u64>,
    lag_bytes: Option<u64>,
    /// Whether `lag_bytes` is the difference of two sizes, rather than an estimate from the average record size.
    lag_bytes_exact: Option<bool>,
    /// How long ago the leader's log ended at this replica's log end offset.
    lag_ms: Option<u64>,
    /// Whether `lag_ms` comes from earlier samples of the leader, rather than from its current rate.
    lag_ms_exact: Option<bool>,
    /// The first offset in this replica's local files.
    log_start_offset: Option<i64>,
    bytes: Option<u64>,
    dir: Option<String>,
    /// The log dir that the replica is being moved to. `moving_left` offsets are left to copy.
    moving_to: Option<String>,
    moving_left: Option<i64>,
    /// The seconds until the move ends; `null` before the second sample.
    moved_in_s: Option<u64>,
    leader_id: Option<i32>,
    leader_epoch: Option<i32>,
    replicas: &'a [i32],
    isr: &'a [i32],
    /// The eligible leader replicas; `null` if the brokers do not support them.
    elr: Option<&'a [i32]>,
    min_isr: Option<usize>,
    under_min_isr: Option<bool>,
    only_in_sync: bool,
    offline: bool,
    /// This and `bytes_per_s` say how fast the replica grows.
    records_per_s: Option<f64>,
    bytes_per_s: Option<f64>,
    /// The seconds until the replica is in sync. It is `null` if it is not catching up or there is no estimate.
    in_sync_in_s: Option<u64>,
    /// Whether the lag does not shrink.
    falls_behind: bool,
    /// How long ago the replica reported its log end offset.
    age_ms: Option<i64>,
    /// Why it lags, as sentences. krescue needs 20 seconds of samples to find some causes.
    causes: Vec<String>,
    /// The offset of the corrupt batch in the leader's log at which the replica is stuck.
    leader_corrupt_offset: Option<i64>,
    /// What is missing to find a cause, if `causes` has none.
    missing_fact: Option<&'static str>,
    /// While this host's broker is down: the records that its replica will truncate when it follows the leader again.
    will_cut_records: Option<u64>,
    /// The log end offset after that truncation.
    will_cut_to_offset: Option<i64>,
    /// How many of those were acknowledged: they are below its high watermark, and have not expired on the leader.
    will_cut_acknowledged: Option<u64>,
    will_cut_cause: Option<TruncationCause>,
}

impl<'a> ReplicaLine<'a> {
    fn of(row: &'a ReplicaRow, forecast: Option<&ReplicaForecast>, now: Timestamp) -> Self {
        let truncation = forecast.map(|forecast| forecast.forecast);
        let moving = row.moving.as_ref();
        Self {
            topic: &row.partition.topic,
            partition: row.partition.partition,
            broker: row.broker,
            leader: row.is_leader(),
            in_sync: row.is_in_sync(),
            log_end_offset: row.log_end.map(|end| end.0),
            lag_records: row.lag_records,
            lag_records_most: row.lag_records_most,
            lag_bytes: row.lag_bytes,
            lag_bytes_exact: row.lag_bytes.map(|_| row.lag_bytes_exact),
            lag_ms: row.lag_ms,
            lag_ms_exact: row.lag_ms.map(|_| row.lag_ms_exact),
            log_start_offset: row.log_start.map(|start| start.0),
            bytes: row.bytes,
            dir: row.dir.as_ref().map(|dir| dir.display().to_string()),
            moving_to: moving.map(|(dir, _)| dir.display().to_string()),
            moving_left: moving.map(|(_, left)| *left),
            moved_in_s: row.moved_in_s,
            leader_id: row.leader,
            leader_epoch: row.leader_epoch.map(|epoch| epoch.0),
            replicas: &row.replicas,
            isr: &row.isr,
            elr: row.eligible.as_deref(),
            min_isr: row.min_isr,
            under_min_isr: row.is_under_min_isr(),
            only_in_sync: row.is_only_isr_member(),
            offline: row.offline,
            records_per_s: row.records_per_s,
            bytes_per_s: row.bytes_per_s,
            in_sync_in_s: row.in_sync_in.seconds(),
            falls_behind: row.in_sync_in == InSyncEstimate::Never,
            age_ms: row.log_end_at.map(|at| now.0 - at.0),
            causes: row.causes.iter().map(replicas::lag_cause_text).collect(),
            leader_corrupt_offset: row.causes.iter().find_map(|cause| match cause {
                LagCause::LeaderCorrupt { offset, .. } => Some(offset.0),
                _ => None,
            }),
            missing_fact: replicas::unexplained_text(row),
            will_cut_records: truncation.map(|cut| cut.records),
            will_cut_to_offset: truncation.map(|cut| cut.cut_to.0),
            will_cut_acknowledged: truncation.map(|cut| cut.acknowledged),
            will_cut_cause: truncation.and_then(|cut| cut.cause),
        }
    }
}

/// One broker that the cluster lists.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(in crate::cli) struct BrokerLine {
    broker: i32,
    address: String,
    rack: Option<String>,
    /// The error, if the broker did not answer.
    failure: Option<String>,
    offline_dirs: Option<Vec<String>>,
}

impl BrokerLine {
    fn of(broker: &BrokerNode, sample: &ClusterSample) -> Self {
        let answer = sample.brokers.get(&broker.id);
        let offline_dirs = answer.and_then(|answer| answer.log_dirs.as_ref()).map(|dirs| {
            let offline = dirs.iter().filter(|dir| dir.error.is_some());
            offline.map(|dir| dir.path.display().to_string()).collect()
        });
        Self {
            broker: broker.id,
            address: broker.address.to_string(),
            rack: broker.rack.clone(),
            failure: answer.and_then(|answer| answer.failure.clone()),
            offline_dirs,
        }
    }
}

/// The controller quorum.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(in crate::cli) struct QuorumLine {
    /// The active controller.
    leader: i32,
    epoch: i32,
    voters: Vec<i32>,
    /// The voters that are fetching; `null` if the controller does not report this (before Kafka 3.3).
    current: Option<Vec<i32>>,
    /// How many of them may fail while a controller can still be elected; `null` if `current` is.
    may_fail: Option<usize>,
    text: String,
}

impl QuorumLine {
    fn of(quorum: &Quorum) -> Self {
        Self {
            leader: quorum.leader,
            epoch: quorum.epoch,
            voters: quorum.voters.iter().map(|voter| voter.id).collect(),
            current: quorum.live_voters(),
            may_fail: quorum.tolerated_failures(),
            text: replicas::quorum_text(quorum),
        }
    }
}

/// The progress of `replicas --wait-in-sync`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(in crate::cli) struct CatchUpLine {
    replicas_total: u64,
    replicas_in_sync: u64,
    /// The total lag of the replicas that are not in sync; `null` if one lag is unknown.
    lag_records: Option<u64>,
    /// The seconds until the last replica is in sync; `null` if one of them has no estimate.
    in_sync_in_s: Option<u64>,
    text: String,
}

impl CatchUpLine {
    fn of(rows: &[ReplicaRow]) -> Self {
        let lagging: Vec<_> = rows.iter().filter(|row| !row.is_in_sync()).collect();
        let replicas_total = rows.len() as u64;
        let replicas_in_sync = replicas_total - lagging.len() as u64;
        let lag_records: Option<u64> = lagging.iter().map(|row| row.lag_records).sum();
        let estimate = InSyncEstimate::worst_of(rows);
        let in_sync_in_s = if lagging.is_empty() { None } else { estimate.seconds() };
        let all = plural(replicas_total, "replica", "replicas");
        let mut parts = vec![format!("{} of {all} in sync", count(replicas_in_sync))];
        if let Some(lag) = lag_records {
            let worst = if lagging.len() > 1 { lagging.iter().max_by_key(|row| row.lag_records) } else { None };
            let worst = worst.map_or_default(|row| format!(" (most in {})", row.partition));
            parts.push(format!("{} behind{worst}", plural(lag, "record", "records")));
        }
        if let Some(seconds) = in_sync_in_s {
            parts.push(format!("about {} left", duration(seconds)));
        } else if estimate == InSyncEstimate::Never {
            parts.push("not catching up".to_owned());
        }
        Self { replicas_total, replicas_in_sync, lag_records, in_sync_in_s, text: parts.join(", ") }
    }
}

/// The last line of `replicas`, with the numbers of `partitions` and `replicas`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(in crate::cli) struct ReplicasSummaryLine {
    #[serde(flatten)]
    totals: ReplicaTotals,
    /// The records that this host's replicas will truncate; `null` while its broker is serving.
    will_cut_records: Option<u64>,
    /// The topics that ACLs hide from krescue. The other counts leave them out.
    hidden_topics: Vec<String>,
    /// The number of their partitions; `null` if more topics may be hidden.
    hidden_partitions: Option<u64>,
    exit: u8,
    cause: Option<String>,
    #[serde(flatten)]
    next: NextFields,
}

impl ReplicasSummaryLine {
    fn of(report: &ReplicaReport, exit: Exit, next: &NextStep) -> Self {
        let hidden = &report.hidden;
        let forecasts = report.rows.iter().filter_map(|row| report.forecast(row));
        Self {
            totals: report.totals(),
            will_cut_records: forecasts.map(|replica| replica.forecast.records).reduce(u64::saturating_add),
            hidden_topics: hidden.topics.clone(),
            hidden_partitions: (!hidden.may_be_more).then_some(hidden.partitions),
            exit: exit.code(),
            cause: replicas::hidden_text(hidden),
            next: next.fields(),
        }
    }
}
