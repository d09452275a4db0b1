//! `volumes`: the state, usage and growth of each log dir and of its volume.
//!
//! A `Pressure` is the forecast for one volume. With `--bootstrap`, the command shows the log dirs of every broker of a
//! cluster.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::ops::ControlFlow;
use std::path::PathBuf;

use clap::Args as ClapArgs;
use serde::Serialize;

use crate::cli::args::value::parse_whole_percent;
use crate::cli::output::{self, Align, Style, Table};
use crate::cli::report::findings::write_next_step;
use crate::cli::report::{JsonReport, Report, RunSummary, SummaryAdvice, TextReport};
use crate::engine::Reading;
use crate::host::{Host, HostAccess, has_problems};
use crate::log::{Finding, Severity, UsageKind};
use crate::ops::check::{CheckDepth, check};
use crate::ops::listing::metadata_lines;
use crate::ops::offline::planning_options;
use crate::ops::offline::prepare::Unobserved;
use crate::ops::volumes::cluster::ClusterVolumes;
use crate::ops::volumes::pressure::{VolumeSampling, read_pressures_and_past};
use crate::ops::volumes::usage::{self, UsageWalk, growable_bytes};
use crate::ops::{Context, Exit, OpError};
use crate::plan::volumes::{
    DirProblem, GrowthSource, LogDirState, Pressure, RecentGrowth, UsageCause, VolumeForecast, VolumeRow,
};
use crate::present::text::{bytes, plural};
use crate::present::volumes::{
    self, FOOTNOTE, NEARLY_FULL, cause_name, cells, cluster_headline, is_nearly_full, outlook_name, worst_volume_text,
};
use crate::route;
use crate::terms::{CommandLine, Timestamp};

pub(in crate::cli) const HELP: &str = "\
== volumes
On a running broker it watches the volumes for 3 seconds, for the forecast,
or for up to 35 seconds if a flood may just have begun.
With --bootstrap, shows the log dirs of every broker in the cluster.

Examples:
  krescue volumes
  krescue volumes --full-at 90
  krescue volumes --bootstrap-server kafka-1:9092

{inspect}
";

#[derive(Debug, ClapArgs)]
pub(crate) struct VolumesArgs {
    /// Print JSON lines
    #[arg(long)]
    pub json: bool,
    /// Treat a volume as full at this usage
    #[arg(long, value_name = "PERCENT", default_value_t = 100, value_parser = parse_whole_percent)]
    pub full_at: u8,
    /// The broker's server.log, to find why a log dir went offline [default: the running broker's]
    #[arg(long, value_name = "FILE")]
    pub log: Option<PathBuf>,
}

/// The width of a usage bar in the cluster's table. It is short so that the table fits 80 columns.
const BAR_CELLS: usize = 10;

pub(in crate::cli) fn volumes(context: &Context, args: &VolumesArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    if context.bootstrap.is_some() {
        return cluster_volumes(context, args, out);
    }
    // The metadata log is read too, because `cordoned.log.dirs` can be a dynamic setting.
    let host = Host::find(context, HostAccess::METADATA)?;
    let (volumes, log_problem) = usage::inspect_volumes_and_log(&host, args.log.as_deref());
    if let Some(problem) = log_problem {
        output::warn(problem);
    }
    let mut usage_walk = UsageWalk::new(context, volumes);
    usage_walk.run(host.disk(), |_| ControlFlow::Continue(()));
    // The forecast also reads the last day of each volume, from which the partitions get their recent writes.
    let (pressures, histories) = read_pressures_and_past(context, &host, VolumeSampling::UntilDecided);
    for facts in &mut usage_walk.facts {
        RecentGrowth::add_writes(&histories, facts);
    }
    let report = usage_walk.report(u64::from(args.full_at));
    let is_stopped = host.broker_state.is_down();
    let run = host.run_line(context, "volumes", Reading::Structure);
    let findings: Vec<(&VolumeRow, Vec<Finding>)> = report.rows.iter().map(|row| (row, report.findings(row))).collect();
    let has_problems = has_problems(findings.iter().flat_map(|(_, findings)| findings));
    let exit = if has_problems { Exit::Findings } else { Exit::Ok };
    // Only a volume in trouble is worth the check of the whole broker, which chooses the next step.
    let needs_space = pressures.iter().any(route::is_at_risk) || report.rows.iter().any(VolumeRow::is_exhausted);
    let next = if needs_space {
        check(&host, CheckDepth::Structure, &mut Unobserved)?.proposal.map(|proposal| proposal.next_step)
    } else {
        None
    };
    if args.json {
        let mut json = JsonReport::new(out);
        json.run(&run)?;
        for (row, dir_findings) in &findings {
            let pressure = pressures.iter().find(|pressure| pressure.has_dir(&row.facts.dir));
            json.write_line_of_kind("volume", &VolumeLine::of(row, pressure, report.full_at, is_stopped))?;
            for finding in dir_findings {
                json.finding(Some(&row.facts.dir), None, finding)?;
            }
        }
        let advice = next.map_or_default(|step| SummaryAdvice::from_step(&step, None));
        json.end_without_plan(&RunSummary { exit, advice, ..RunSummary::empty() })?;
        return Ok(exit);
    }
    TextReport::new(out).run(&run)?;
    for line in metadata_lines(&host) {
        output::verbose_paragraph(out, format!("Metadata: {line}"))?;
    }
    write_volumes(out, &findings, &pressures, is_stopped)?;
    let tidy_up = || Some(route::optional_tidy_step(&report, is_stopped)?.with_options(planning_options(context)));
    if let Some(next) = next.or_else(tidy_up) {
        write_next_step(out, &next)?;
    }
    Ok(exit)
}

/// Asks every broker and prints its log dirs, the fullest first.
fn cluster_volumes(context: &Context, args: &VolumesArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    let cluster = ClusterVolumes::read(context)?;
    let has_problems = cluster.dirs.iter().any(|dir| dir.needs_attention(args.full_at));
    let exit = if has_problems || !cluster.unanswered.is_empty() { Exit::Findings } else { Exit::Ok };
    if args.json {
        let mut json = JsonReport::new(out);
        for line in &cluster.dirs {
            json.write_line_of_kind("broker_volume", line)?;
        }
        for (broker, cause) in &cluster.unanswered {
            let text = format!("the log dirs of broker {broker} are unknown: {cause}");
            json.write_broker_finding(
                "cluster_not_asked",
                Severity::Warning,
                &text,
                &CommandLine::replicas().to_string(),
            )?;
        }
        json.end_without_plan(&RunSummary { exit, ..RunSummary::empty() })?;
    } else {
        write_cluster_text(out, &cluster, args.full_at, exit)?;
    }
    Ok(exit)
}

fn write_cluster_text(out: &mut dyn Write, cluster: &ClusterVolumes, full_at: u8, exit: Exit) -> io::Result<()> {
    let is_fine = exit == Exit::Ok && !cluster.dirs.iter().any(is_nearly_full);
    let style = if is_fine { Style::Good } else { Style::Warning };
    let answer = cluster_headline(&cluster.dirs, cluster.unanswered.len(), full_at);
    output::verdict::write(out, style, answer)?;
    writeln!(out)?;
    let mut table = Table::new(&[
        ("BROKER", Align::Right),
        ("LOG DIR", Align::Left),
        ("STATE", Align::Left),
        ("USED", Align::Left),
        ("FREE", Align::Right),
        ("SIZE", Align::Right),
        ("KAFKA", Align::Right),
        ("REPLICAS", Align::Right),
    ]);
    for volume in &cluster.dirs {
        let [broker, dir, state, size, free, mut used, kafka, replicas] = cells(volume);
        let style =
            if volume.needs_attention(full_at) || is_nearly_full(volume) { Style::Danger } else { Style::Plain };
        if let Some(percent) = volume.used_percent {
            used = format!("{} {used:>4}", style.paint(output::bar(percent, 100, BAR_CELLS)));
        }
        let state = style.paint(state).to_string();
        table.row(vec![broker, dir, state, used, free, size, kafka, replicas]);
    }
    table.write(out)?;
    writeln!(out)?;
    output::paragraph(out, 0, output::dim(FOOTNOTE))?;
    for (broker, cause) in &cluster.unanswered {
        let code = output::dim("[cluster_not_asked]");
        let text = format!("Broker {broker} did not answer: {cause} {code}");
        output::hanging_paragraph(out, format!("{} ", output::warning("Warning:")), text)?;
    }
    if !is_fine {
        let label = "On the host of an affected broker, find the cause:";
        output::next_command(out, label, CommandLine::volumes().to_string())?;
    }
    Ok(())
}

/// Writes the answer, a table of the log dirs, and the contents and findings of each.
fn write_volumes(
    out: &mut dyn Write,
    dirs: &[(&VolumeRow, Vec<Finding>)],
    pressures: &[Pressure],
    is_stopped: bool,
) -> io::Result<()> {
    let worst_severity = |findings: &[Finding]| findings.iter().map(|finding| finding.severity).max();
    let rows: Vec<&VolumeRow> = dirs.iter().map(|(row, _)| *row).collect();
    let problem_rows = dirs.iter().filter(|(_, findings)| worst_severity(findings) > Some(Severity::Routine));
    let problem_rows: Vec<&VolumeRow> = problem_rows.map(|(row, _)| *row).collect();
    let filling_text = worst_volume_text(&rows, pressures);
    let style = match dirs.iter().filter_map(|(_, findings)| worst_severity(findings)).max() {
        None | Some(Severity::Routine) if filling_text.is_some() => Style::Warning,
        None | Some(Severity::Routine) => Style::Good,
        Some(Severity::Warning) => Style::Warning,
        Some(Severity::Loss | Severity::Fatal) => Style::Danger,
    };
    let headline = match filling_text {
        Some(filling_text) if problem_rows.is_empty() || rows.iter().any(|row| row.is_exhausted()) => filling_text,
        Some(filling_text) => format!("{} {filling_text}", volumes::headline(&rows, &problem_rows)),
        None => volumes::headline(&rows, &problem_rows),
    };
    output::verdict::write(out, style, headline)?;
    writeln!(out)?;
    write_overview(out, &rows)?;
    let mut hidden_notes = 0;
    for (row, findings) in dirs {
        write_usage_and_growth(
            out,
            row,
            pressures.iter().find(|pressure| pressure.has_dir(&row.facts.dir)),
            is_stopped,
        )?;
        let is_row_nearly_full = row.facts.space.is_some_and(|space| space.used_percent() >= NEARLY_FULL);
        for finding in findings {
            let is_listed = finding.severity > Severity::Routine || is_row_nearly_full || output::verbose();
            if !is_listed {
                hidden_notes += 1;
                continue;
            }
            let mut finding = finding.clone();
            // The finding's own advice is dropped, because the next step at the end of the output has the command.
            if row.full_finding().as_ref() == Some(&finding) && is_row_nearly_full {
                finding.next.clear();
            }
            TextReport::new(out).finding(Some(&row.facts.dir), None, &finding)?;
        }
    }
    if hidden_notes > 0 {
        let notes = plural(hidden_notes, "harmless note is", "harmless notes are");
        writeln!(out, "\n{}", output::dim(format!("{notes} hidden. Add --verbose to see all.")))?;
    }
    Ok(())
}

fn write_overview(out: &mut dyn Write, rows: &[&VolumeRow]) -> io::Result<()> {
    let mut table = Table::new(&[
        ("LOG DIR", Align::Left),
        ("STATE", Align::Left),
        ("USED", Align::Left),
        ("FREE", Align::Right),
        ("SIZE", Align::Right),
    ]);
    for row in rows {
        let space = row.facts.space;
        let style = match row.state {
            LogDirState::Online => Style::Plain,
            LogDirState::Cordoned | LogDirState::Unknown => Style::Warning,
            _ => Style::Danger,
        };
        // The percentage is rounded up, as `df` does it.
        let used = space.map(|space| output::usage_bar(space.used_percent(), 100));
        table.row(vec![
            row.facts.dir.display().to_string(),
            style.paint(row.state.label()).to_string(),
            used.unwrap_or_else(|| volumes::UNKNOWN.to_owned()),
            volumes::bytes_or_unknown(space.map(|space| space.free)),
            volumes::bytes_or_unknown(space.map(|space| space.total)),
        ]);
    }
    table.write(out)
}

fn write_usage_and_growth(
    out: &mut dyn Write,
    row: &VolumeRow,
    pressure: Option<&Pressure>,
    is_stopped: bool,
) -> io::Result<()> {
    let facts = &row.facts;
    let mount = facts.fs_type.as_ref().zip(facts.mount_point.as_ref());
    let mount = mount.map(|(fs, path)| format!(" ({fs}, mounted on {})", path.display()));
    let dir = output::heading(facts.dir.display());
    writeln!(out, "\n{dir}{}", mount.unwrap_or_default())?;
    let mut table = Table::without_headings(&[Align::Right, Align::Left]).indented(2);
    for (size, text) in volumes::contents(row) {
        table.row(vec![bytes(size), text]);
    }
    // Log dirs on one volume have the same figures for the volume.
    let has_own_volume = facts.space.is_some() && row.shares_with.is_none();
    if has_own_volume {
        let text = "other files on the whole volume, not Kafka's".to_owned();
        table.row(vec![volumes::bytes_or_unknown(row.foreign), text]);
    }
    table.write(out)?;
    if row.has_unreadable_parts() {
        let text = "Some files could not be read, so these sizes are incomplete.";
        output::paragraph(out, 2, output::warning(text))?;
    }
    if has_own_volume {
        output::paragraph(out, 2, output::join_lines(volumes::growth_sentences(row, pressure, is_stopped)))?;
    }
    for sentence in volumes::detail_sentences(row) {
        output::verbose_paragraph(out, format!("  {sentence}"))?;
    }
    Ok(())
}

/// A log dir and its volume.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(in crate::cli) struct VolumeLine {
    dir: String,
    state: LogDirState,
    /// When the broker took the log dir offline.
    since: Option<String>,
    /// The first error that took it offline.
    cause: Option<String>,
    /// The mount point of the device `source`, whose file system has the type `fs`.
    mount: Option<String>,
    source: Option<String>,
    fs: Option<String>,
    /// The first log dir on the same volume, if that is another one. Do not add up the `total` and `free` of both.
    shares_with: Option<String>,
    total: Option<u64>,
    /// The part of the volume's `total` size that the broker can use. Root can use `free_root`.
    free: Option<u64>,
    free_root: Option<u64>,
    used_percent: Option<u64>,
    inodes: Option<u64>,
    free_inodes: Option<u64>,
    /// The disk space of Kafka's files in this log dir. `kafka_logical` is the sum of their lengths.
    kafka: Option<u64>,
    kafka_logical: Option<u64>,
    /// The part of `kafka` that is [reserved after the ends of segments](forecast.md#preallocated-blocks).
    preallocated: Option<u64>,
    /// The used space on the volume that does not belong to Kafka's files.
    foreign: Option<u64>,
    /// The disk space of the files in this log dir that are not Kafka's.
    foreign_in_dir: Option<u64>,
    /// The disk space of the log dir by type of file, including files that are not Kafka's.
    kinds: BTreeMap<UsageKind, u64>,
    /// The disk space of stale files, such as `.deleted` segments.
    leftovers: u64,
    /// The length of the index files minus their disk space.
    sparse_indexes: u64,
    /// The bytes of `.log` files that have no disk block.
    holes: u64,
    /// The disk space of deleted files that a process keeps open.
    held: u64,
    /// The number of partition directories.
    dirs: u64,
    segments: u64,
    /// How far Kafka's data in this log dir is above or below the average of all log dirs.
    imbalance_percent: Option<i64>,
    /// The current write rate in bytes per second, before deletions. It is `null` for a stopped broker.
    rate_now: Option<u64>,
    /// The seconds until the volume is full at that rate, allowing for retention, or `null` if it does not fill.
    full_in_s: Option<u64>,
    /// The growth in bytes per second over the last 10 minutes. `rate_24h` covers the last 24 hours.
    rate_10m: Option<i64>,
    rate_24h: Option<i64>,
    rate_10m_source: Option<GrowthSource>,
    rate_24h_source: Option<GrowthSource>,
    /// The seconds until the volume is full at `rate_10m`, or 0 if it is full. `full_in_24h_s` uses `rate_24h`.
    full_in_10m_s: Option<u64>,
    full_in_24h_s: Option<u64>,
    /// Whether Kafka places the next new replica here.
    takes_next: bool,
    /// By how much the file system can grow on its device.
    growable: Option<u64>,
    /// What grows fastest on a filling volume, or takes the most of a full one, as [a
    /// code](scripting.md#what-fills-a-volume).
    filled_by: Option<&'static str>,
    filled_by_topic: Option<String>,
    filled_by_path: Option<String>,
    /// The sum of `retention.bytes` over the volume's replicas, if it exceeds `total`.
    excess_limits: Option<u64>,
    projection: Option<ProjectionFields>,
}

impl VolumeLine {
    fn of(row: &VolumeRow, pressure: Option<&Pressure>, full_at: u64, is_stopped: bool) -> Self {
        let served = pressure.filter(|pressure| pressure.is_served);
        // What fills a volume is named only if it is nearly full or will be full soon.
        let tight = pressure.filter(|pressure| pressure.is_tight());
        let share = tight.and_then(|pressure| pressure.fastest().or_else(|| pressure.largest()));
        let cause = share.map(|share| &share.cause);
        let facts = &row.facts;
        let space = facts.space;
        let kafka = row.kinds.kafka();
        let is_counted = row.is_counted();
        let offline = facts.problems.iter().find_map(|problem| match problem {
            DirProblem::Offline { since, cause } => Some((*since, cause.clone())),
            _ => None,
        });
        let (offline_since, offline_cause) = offline.unwrap_or_default();
        let [recent_growth, daily_growth] = row.growth;
        let [recent_full_in, daily_full_in] = row.full_in;
        Self {
            dir: facts.dir.display().to_string(),
            state: row.state,
            since: offline_since.map(Timestamp::rfc3339),
            cause: offline_cause,
            mount: facts.mount_point.as_ref().map(|path| path.display().to_string()),
            source: facts.source.clone(),
            fs: facts.fs_type.clone(),
            shares_with: row.shares_with.as_ref().map(|path| path.display().to_string()),
            total: space.map(|space| space.total),
            free: space.map(|space| space.free),
            free_root: space.map(|space| space.free_root),
            used_percent: space.map(|space| space.used_percent()),
            inodes: space.and_then(|space| space.inodes),
            free_inodes: space.and_then(|space| space.free_inodes),
            kafka: is_counted.then_some(kafka.allocated),
            kafka_logical: is_counted.then_some(kafka.len),
            preallocated: is_counted.then(|| facts.preallocated(|_| true)),
            foreign: row.foreign,
            foreign_in_dir: is_counted.then(|| row.kinds.of(UsageKind::Foreign).allocated),
            kinds: row.kinds.kinds().map(|(kind, usage)| (kind, usage.allocated)).collect(),
            leftovers: row.leftovers().allocated,
            sparse_indexes: row.sparse_indexes(),
            holes: row.holes(),
            held: row.held_bytes(),
            dirs: facts.usage.logs.len() as u64,
            segments: facts.usage.logs.iter().map(|log| log.segments).sum(),
            imbalance_percent: row.imbalance,
            rate_now: (pressure.is_some() && !is_stopped).then(|| served.map_or(0, Pressure::bytes_per_s)),
            full_in_s: served
                .and_then(|pressure| pressure.forecast.proved.seconds_until_full(pressure.space.free_below(full_at))),
            projection: served.map(|pressure| ProjectionFields::of(&pressure.forecast)),
            rate_10m: recent_growth.map(|growth| growth.bytes_per_s),
            rate_24h: daily_growth.map(|growth| growth.bytes_per_s),
            rate_10m_source: recent_growth.map(|growth| growth.source),
            rate_24h_source: daily_growth.map(|growth| growth.source),
            full_in_10m_s: recent_full_in,
            full_in_24h_s: daily_full_in,
            takes_next: row.takes_next,
            growable: growable_bytes(row),
            filled_by: cause.map(cause_name),
            filled_by_topic: cause.and_then(UsageCause::topic).map(str::to_owned),
            filled_by_path: match cause {
                Some(UsageCause::File(path)) => Some(path.display().to_string()),
                _ => None,
            },
            excess_limits: pressure.and_then(|pressure| pressure.excess_limits),
        }
    }
}

/// Where the usage [is heading](forecast.md) while Kafka serves the volume. `--full-at` does not change it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
struct ProjectionFields {
    /// `full` (the volume will fill), `levels_off`, `steady`, or `grows` (it still grows where the forecast ends).
    outlook: &'static str,
    /// For `full`: the time until then.
    full_in_seconds: Option<u64>,
    /// The usage at which the volume levels off, after `level_in_seconds`.
    level_bytes: Option<u64>,
    level_percent: Option<u64>,
    level_in_seconds: Option<u64>,
    /// How far the forecast looks ahead. `horizon_bytes` is the usage at that time.
    horizon_seconds: u64,
    horizon_bytes: u64,
}

impl ProjectionFields {
    fn of(forecast: &VolumeForecast) -> Self {
        let (level_bytes, level_in_seconds) = forecast.outlook.level().unzip();
        Self {
            outlook: outlook_name(forecast.outlook),
            full_in_seconds: forecast.outlook.full_in(),
            level_bytes,
            level_percent: level_bytes.map(|bytes| forecast.percent(bytes)),
            level_in_seconds,
            horizon_seconds: forecast.view_s,
            horizon_bytes: forecast.final_usage(),
        }
    }
}
