//! Explains the selected row of the Recovery pane: what was found, what Kafka would do, and which repairs there are.
//! `row.startup` is set once a Kafka startup, and not a scan or a job of krescue, gives the row its state.
//! `Verdict::Ask` means that Kafka would delete valid records, and it is `accepted` once the operator has chosen a
//! repair.

use super::{LabelledNote, severity_urgency};
use crate::check::verdict::Urgency;
use crate::dashboard::panes::recovery::state::{PartitionTally, progress};
use crate::dashboard::state::State;
use crate::dashboard::state::logs::row::{DirRow, PartitionRow};
use crate::dashboard::state::logs::status::RowStatus;
use crate::dashboard::state::startup::WatchedStartup;
use crate::dashboard::state::world::World;
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::loss::Count;
use crate::plan::{LossDecision, OnLoss, SegmentSummary, Step, Verdict};
use crate::present::recovery::{loss_reason_text, offset_or_unknown, quarantine_suffix, severity_label, step_text};
use crate::present::text::{self, sentence};

/// A partition can have a finding and a file operation for each of thousands of segments.
const MAX_LISTED: usize = 40;
const OPTION_WIDTH: usize = 33;
/// The label that replaces "loss" if Kafka refetches the records of a finding.
pub(crate) const REFETCHED_LABEL: &str = "Damage";

/// Returns the row title of a log dir's finding: the config, the metadata log, the host, a partition or the dir.
pub(crate) fn finding_subject(dir: &DirRow, finding: &Finding) -> String {
    match finding.code {
        FindingCode::ConfigInvalid | FindingCode::TopicConfigUnused => "Config".to_owned(),
        FindingCode::MetadataLog | FindingCode::MetadataDamaged | FindingCode::MetadataIncompatible => {
            "Metadata log".to_owned()
        }
        FindingCode::OpenFilesLimit
        | FindingCode::MapCountLimit
        | FindingCode::HeapLimit
        | FindingCode::PortInUse
        | FindingCode::HostAdvice
        | FindingCode::ControllerAway
        | FindingCode::StopTooSlow
        | FindingCode::ControlledShutdown => "Host".to_owned(),
        _ => partition_of(finding).map_or_else(|| format!("Log dir {}", dir.label), str::to_owned),
    }
}

/// Returns the partition dir that the file of a preflight finding is in.
fn partition_of(finding: &Finding) -> Option<&str> {
    let name = finding.file.as_deref()?.split('/').next()?;
    let (_, number) = name.rsplit_once('-')?;
    number.parse::<u32>().is_ok().then_some(name)
}

/// Returns the text, the remedy and the place of a finding.
pub(crate) fn finding_notes(finding: &Finding) -> Vec<LabelledNote> {
    let label = if finding.severity == Severity::Fatal { "Fatal" } else { severity_label(finding.severity) };
    let mut notes =
        vec![LabelledNote::new(label, finding.text.clone()).with_urgency(severity_urgency(finding.severity))];
    if !finding.next.is_empty() {
        notes.push(LabelledNote::new("Fix", finding.next.clone()));
    }
    if let Some(file) = &finding.file {
        let at = finding.position.map(|position| format!(", byte {}", text::count(position.0)));
        notes.push(LabelledNote::new("File", format!("{file}{}", at.unwrap_or_default())));
    }
    // The message of any other damage names the offset itself.
    if finding.code == FindingCode::BaseOffsetCorrupt
        && let Some(damage) = finding.damage
        && !damage.survives_startup
        && let Some(resume) = damage.resume_offset
    {
        notes.push(LabelledNote::new("Resume", format!("Consumers can resume at offset {resume}.")));
    }
    notes
}

/// Checks whether a finding is about records that Kafka deletes and then fetches from the leader.
pub(crate) fn is_refetched(world: &World, row: &PartitionRow, finding: &Finding) -> bool {
    finding.severity == Severity::Loss && !finding.survives_startup() && world.logs.is_refetched(row)
}

/// Describes a finding of a partition. Records that Kafka refetches are not called a loss.
pub(crate) fn partition_finding_notes(world: &World, row: &PartitionRow, found: &Finding) -> Vec<LabelledNote> {
    let mut notes = finding_notes(found);
    if is_refetched(world, row, found)
        && let Some(first) = notes.first_mut()
    {
        first.label = REFETCHED_LABEL;
        first.urgency = Some(Urgency::NeedsAction);
    }
    notes
}

pub(crate) fn healthy_notes(world: &World, tally: &PartitionTally) -> Vec<LabelledNote> {
    let is_startup = super::current_startup(world).is_some();
    let result = if is_startup { "Kafka reported no problem" } else { "No damage was found" };
    let text = format!(
        "{result} in {} ({} in {}).",
        text::plural(tally.partitions, "partition", "partitions"),
        text::bytes(tally.bytes),
        text::plural(tally.segments, "segment", "segments"),
    );
    vec![LabelledNote::plain(text).with_urgency(Urgency::Fine)]
}

/// Returns everything about a partition but its file operations, most important first.
pub(crate) fn partition_notes(state: &State, row: &PartitionRow) -> Vec<LabelledNote> {
    let world = state.world_on_screen();
    let mut notes = outcome_notes(state, row);
    // A startup removes the damage that earlier scans found, except for that which Kafka does not notice.
    let is_current = |finding: &&Finding| row.startup.is_none() || finding.survives_startup();
    let findings = row.findings.iter().filter(is_current);
    let findings = findings.filter(|finding| finding.severity > Severity::Routine);
    let describe = |finding| partition_finding_notes(world, row, finding);
    for note in findings.clone().take(MAX_LISTED).flat_map(describe) {
        // The findings of one damage share their remedy.
        if !notes.contains(&note) {
            notes.push(note);
        }
    }
    notes.extend(unlisted_note(findings.count(), "more finding", "more findings"));
    notes.extend(size_notes(world, row));
    notes
}

/// Counts the items beyond `MAX_LISTED`, if there are any.
fn unlisted_note(count: usize, one: &str, many: &str) -> Option<LabelledNote> {
    let unlisted = count.saturating_sub(MAX_LISTED) as u64;
    (unlisted > 0).then(|| LabelledNote::plain(format!("And {}.", text::plural(unlisted, one, many))))
}

/// Says what Kafka does or would do with a partition, and what krescue can do.
pub(crate) fn outcome_notes(state: &State, row: &PartitionRow) -> Vec<LabelledNote> {
    let world = state.world_on_screen();
    let mut notes = startup_events(world, row);
    let (text, urgency) = match (row.status(), &row.verdict) {
        (RowStatus::NeedsDecision | RowStatus::Postponed, Some(Verdict::Ask(ask))) => {
            return decision_notes(state, row, ask);
        }
        (RowStatus::CannotLoad, Some(Verdict::Refused { cause })) => (
            format!("Kafka cannot load this partition. {} krescue leaves it unchanged.", sentence(cause)),
            Some(Urgency::Danger),
        ),
        (RowStatus::Unreadable, Some(Verdict::Unreadable { cause })) => {
            (format!("krescue could not read this partition. {}", sentence(cause)), Some(Urgency::Danger))
        }
        (RowStatus::Skipped, Some(Verdict::Skipped { why })) => {
            (format!("The scan skipped this partition. {}", sentence(why)), None)
        }
        (RowStatus::InProgress, _) => (progress_text(world, row), Some(Urgency::InProgress)),
        _ => match fixed_outcome_text(row) {
            Some(text) => (text.to_owned(), super::status_urgency(row.status())),
            None => return notes,
        },
    };
    notes.insert(0, LabelledNote::plain(text).with_urgency(urgency));
    if let (RowStatus::ToTrim, Some(count)) = (row.status(), row.corrupt_records()) {
        let records = text::plural(count, "corrupt record", "corrupt records");
        let size = text::bytes(row.loss().bytes);
        let text = format!("At least {records} in {size}, and no valid ones.");
        let label = if world.logs.is_refetched(row) { "Refetches" } else { "Loses" };
        notes.push(LabelledNote::new(label, text).with_urgency(Urgency::NeedsAction));
    }
    notes
}

fn fixed_outcome_text(row: &PartitionRow) -> Option<&'static str> {
    let is_startup = row.startup.is_some();
    Some(match (row.status(), &row.verdict) {
        (RowStatus::MetadataLog, _) => {
            "This is the KRaft metadata log. Preflight checks it, and Kafka reads all of it at every startup."
        }
        (RowStatus::NotScanned, _) => "This partition was not scanned yet. Press S to scan.",
        (RowStatus::Waiting, _) if is_startup => "Kafka has not loaded this partition yet.",
        (RowStatus::Waiting, _) => "This partition is waiting for its turn.",
        (RowStatus::Damaged, _) if row.findings.iter().any(Finding::survives_startup) => {
            "Kafka starts without repairing this damage."
        }
        (RowStatus::Ok, _) if is_startup => "Kafka loaded this partition and reported no problem.",
        (RowStatus::ToTrim, _) => {
            "Kafka will trim the end of this partition at startup. Press R to do that now, with a backup."
        }
        (RowStatus::Trimmed, _) if !is_startup => "krescue trimmed the end of this partition.",
        (RowStatus::ToChange, Some(Verdict::TakeBack)) => "The plan restores this partition to its earlier state.",
        (RowStatus::Ok, Some(Verdict::Recover)) => {
            "No damage was found. Recovery only rewrites files that Kafka derives from the records, such as indexes."
        }
        (RowStatus::Ok, _) => "No damage was found.",
        _ => return None,
    })
}

fn progress_text(world: &World, row: &PartitionRow) -> String {
    let Some(meter) = progress::partition_meter(world, row) else {
        return "krescue is changing the files of this partition.".to_owned();
    };
    let amount_read = meter.bytes.map(|bytes| format!(" {} are read.", text::bytes_out_of(bytes.done, bytes.total)));
    let mut recovering = world.startup_in_progress().into_iter().flat_map(WatchedStartup::recovering_partitions);
    let activity = match recovering.find(|(_, work)| work.name == row.dir_name) {
        Some((_, work)) => {
            format!("Kafka's recovery thread {} is reading {:020}.log.", work.thread, work.base_offset.0)
        }
        None if row.startup.is_some() => "Kafka is recovering this partition.".to_owned(),
        None => "krescue is checking the batches of this partition.".to_owned(),
    };
    format!("{activity}{}", amount_read.unwrap_or_default())
}

fn startup_events(world: &World, row: &PartitionRow) -> Vec<LabelledNote> {
    let events = world.startup.iter().flat_map(|startup| &startup.problems);
    let events = events.filter(|event| row.startup.is_some() && event.row_id == Some(row.id));
    let mut notes = Vec::new();
    for event in events.take(MAX_LISTED) {
        let text = LabelledNote::new("Startup", sentence(&event.description.text));
        notes.push(text.with_urgency(severity_urgency(event.severity)));
        if !event.description.next.is_empty() {
            notes.push(LabelledNote::new("Fix", sentence(event.description.next)));
        }
    }
    notes
}

/// Describes a partition of which Kafka would delete valid records, so that the operator must choose a repair.
fn decision_notes(state: &State, row: &PartitionRow, decision: &LossDecision) -> Vec<LabelledNote> {
    let logs = &state.world_on_screen().logs;
    let row_loss = logs.loss_of(row);
    let bytes = text::bytes(row_loss.bytes);
    let amount = match row_loss.records {
        Some(count) => format!("{} ({bytes})", text::plural(count, "record", "records")),
        None => format!("{bytes} of records"),
    };
    let verb = if logs.is_refetched(row) { "delete and refetch" } else { "delete" };
    let text = format!("Kafka would {verb} {amount} at startup.");
    let mut notes = vec![LabelledNote::plain(text).with_urgency(super::loss_urgency(logs, row))];
    notes.extend(repair_options(state.world_on_screen(), row));
    // Skip the reason if the operator has chosen to quarantine (`SetAside`) a replica that has no damage.
    if (decision.decided, decision.reason) != (OnLoss::SetAside, crate::plan::LossReason::NotLoaded) {
        notes.push(LabelledNote::new("Reason", sentence(loss_reason_text(decision.reason))));
    }
    // This is the reason why the replica cannot be moved to the quarantine and refetched.
    if let Some(why) = &decision.no_set_aside {
        notes.push(LabelledNote::new("Refetch", format!("Not available. {}", sentence(why))));
    }
    if let Some(replicas) = &decision.replicas {
        notes.push(LabelledNote::new("Replicas", sentence(&replicas.in_sync_text(state.now))));
    }
    notes
}

/// Lists the repairs that the check has compared. The repair dialog shows the same values.
fn repair_options(world: &World, row: &PartitionRow) -> Vec<LabelledNote> {
    let dir = world.logs.dir_of(row).map(|dir| &dir.path);
    let mut compared = world.logs.advice().into_iter().flat_map(|advice| &advice.repairs);
    let Some(repairs) = compared.find(|repairs| repairs.dir_name == row.dir_name && Some(&repairs.log_dir) == dir)
    else {
        return vec![LabelledNote::new("Options", "Not compared yet.")];
    };
    // Only the first line has the label. A blank one keeps the others indented.
    let mut label = "Options";
    let options = repairs.options.iter().filter(|repair| repair.decision != OnLoss::Ask);
    let notes = options.map(|option| {
        let (loss, urgency) = match option.lost_records() {
            _ if option.outcome.is_err() => ("not available".to_owned(), None),
            Count::Exact(0) => ("loses nothing".to_owned(), None),
            Count::Unknown => ("loss unknown".to_owned(), Some(Urgency::NeedsAction)),
            _ => (format!("loses {}", option.lost_text()), Some(Urgency::NeedsAction)),
        };
        let text = format!("{:<OPTION_WIDTH$}  {loss}", option.label());
        LabelledNote::new(std::mem::replace(&mut label, " "), text).with_urgency(urgency)
    });
    notes.collect()
}

/// Gives the size of a partition, and its offsets if a scan has found them and no startup has followed.
pub(crate) fn size_notes(world: &World, row: &PartitionRow) -> Vec<LabelledNote> {
    let mut notes = Vec::new();
    if let Some((bytes, segments)) = row.bytes.zip(row.segments) {
        let reads = row.startup_read_bytes.filter(|&bytes| bytes > 0);
        let reads = reads.map(|bytes| format!(" Recovery reads {}.", text::bytes(bytes)));
        let segments = text::plural(segments, "segment", "segments");
        let text = format!("{} in {segments}.{}", text::bytes(bytes), reads.unwrap_or_default());
        notes.push(LabelledNote::new("Size", text));
    }
    if row.startup.is_some() {
        return notes;
    }
    let Some(plan) = world.logs.partition_plan(row) else {
        return notes;
    };
    let end = match &plan.verdict {
        Verdict::Ask(ask) if !ask.accepted => "log end after Kafka's truncation",
        _ if row.is_shortened => "log end after recovery",
        _ => "log end",
    };
    let offsets = [
        ("log start", plan.log_start_offset),
        (end, plan.log_end_offset),
        ("recovery point", plan.recovery_point),
        ("checkpointed high watermark", plan.high_watermark),
    ];
    let offsets =
        offsets.into_iter().filter_map(|(label, number)| Some(format!("{label} {}", offset_or_unknown(number?))));
    let offsets: Vec<String> = offsets.collect();
    if !offsets.is_empty() {
        notes.push(LabelledNote::new("Offsets", sentence(&offsets.join(", "))));
    }
    notes
}

pub(crate) fn segment_notes(state: &State, segment: &SegmentSummary) -> Vec<LabelledNote> {
    let mut notes = Vec::new();
    if let Some(valid) = segment.valid_bytes.filter(|&valid| valid < segment.bytes) {
        let valid = text::count(valid);
        let size = text::count(segment.bytes);
        let text = format!("The batches are valid up to byte {valid} of {size}.");
        notes.push(LabelledNote::new("Damage", text).with_urgency(Urgency::NeedsAction));
    }
    let next_offset = if segment.scanned { segment.next_offset } else { None };
    let text = match next_offset {
        Some(next) if segment.skipped_bytes() > 0 => format!(
            "Skipped {}, because only the process crashed. The next offset is {}.",
            text::bytes(segment.skipped_bytes()),
            offset_or_unknown(next)
        ),
        Some(next) => format!(
            "{} in {}. The next offset is {}.",
            text::plural(segment.records, "valid record", "valid records"),
            text::plural(segment.batches, "batch", "batches"),
            offset_or_unknown(next)
        ),
        None => "Not read, because Kafka does not read this segment at startup.".to_owned(),
    };
    notes.push(LabelledNote::new("Segment", text));
    let newest = segment.largest_timestamp.map(|at| text::date_time(at, &state.setup.zone));
    notes.extend(newest.map(|time| LabelledNote::new("Newest", format!("{time} (largest timestamp)"))));
    notes
}

/// Lists the file operations of a partition: those of krescue's plan, or Kafka's own while no repair is chosen. Those
/// on the segment of `file` come first.
pub(crate) fn operation_notes(world: &World, row: &PartitionRow, file: Option<&str>) -> Vec<LabelledNote> {
    if row.startup.is_some() {
        return Vec::new();
    }
    let Some(plan) = world.logs.partition_plan(row) else {
        return Vec::new();
    };
    let (mut label, has_backup) = match &plan.verdict {
        Verdict::Ask(ask) if !ask.accepted => ("Kafka", false),
        verdict if verdict.is_applied() => ("Plan", true),
        _ => return Vec::new(),
    };
    let base_offset = file.and_then(|file| file.split('.').next());
    let is_on_segment = |step: &&Step| base_offset.is_some_and(|base_offset| step.file.starts_with(base_offset));
    let on_segment = plan.steps.iter().filter(is_on_segment);
    let steps = on_segment.chain(plan.steps.iter().filter(|step| !is_on_segment(step)));
    // Only the first line has the label. A blank one keeps the others indented.
    let describe = |operation: &Step| {
        let backup = if has_backup { quarantine_suffix(operation) } else { "" };
        let text = format!("{}{backup}: {}", step_text(operation), operation.reason);
        LabelledNote::new(std::mem::replace(&mut label, " "), sentence(&text))
    };
    let mut notes: Vec<LabelledNote> = steps.take(MAX_LISTED).map(describe).collect();
    notes.extend(unlisted_note(plan.steps.len(), "more file operation", "more file operations"));
    notes
}
