//! Describes findings, which are anomalies in Kafka's files, and the steps of a plan, each of which changes one file.

use crate::format::file_name::LOCK;
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::{DirRepair, HandOver, LossReason, Quarantine, Step, StepAction};
use crate::present::text::{self, capitalized};
use crate::terms::Offset;

/// Returns the kind of a finding in a few words.
pub(crate) fn code_label(code: FindingCode) -> String {
    let text = match code {
        FindingCode::TornTail => "torn write",
        FindingCode::ZeroTail => "zeros at the end",
        FindingCode::PreallocatedTail => "preallocated space",
        FindingCode::CrcMismatch => "CRC mismatch",
        FindingCode::LengthTooSmall | FindingCode::LengthPastEnd => "bad batch length",
        FindingCode::OffsetsGoBack => "offsets out of order",
        FindingCode::SegmentDropped => "later segment lost",
        FindingCode::EndBelowHighWatermark => "acknowledged records missing",
        FindingCode::IndexRebuilt => "index rebuild",
        FindingCode::SnapshotRebuilt => "snapshot rebuild",
        FindingCode::Leftover => "stale file",
        FindingCode::ForeignName => "invalid name",
        FindingCode::Refused => "cannot be loaded",
        FindingCode::UncleanStop => "unclean shutdown",
        FindingCode::ClusterNotAsked => "cluster not reachable",
        FindingCode::ControllerAway => "controller not reachable",
        FindingCode::NotLookedAt => "not checked",
        FindingCode::SpaceStillMissing => "volume may fill up",
        FindingCode::BootTime => "startup time",
        FindingCode::BelowMinIsr => "below min ISR",
        FindingCode::MetadataLog => "missing or misplaced",
        FindingCode::MetaProperties => "meta.properties",
        FindingCode::PartitionMetadata => "partition.metadata",
        _ => return code.name().replace('_', " "),
    };
    text.to_owned()
}

pub(crate) fn severity_label(severity: Severity) -> &'static str {
    match severity {
        Severity::Routine => "Harmless",
        Severity::Warning => "Warning",
        Severity::Loss => "Data loss",
        Severity::Fatal => "Blocks startup",
    }
}

/// Returns the kind and the place of a finding: `CRC mismatch at offsets 333 to 334`.
pub(crate) fn finding_text(finding: &Finding) -> String {
    let kind = code_label(finding.code);
    match (finding.damage, finding.offset, finding.position) {
        (Some(damage), ..) => format!("{kind} at {}", damage.offsets_text()),
        (None, Some(offset), _) => format!("{kind} at offset {offset}"),
        (None, None, Some(at)) => format!("{kind} at byte {}", text::count(at.0)),
        (None, None, None) => kind,
    }
}

/// Returns the kind of a finding as the label of a table cell.
pub(crate) fn finding_label(finding: &Finding) -> String {
    match finding.code {
        FindingCode::LogDir if finding.file.as_deref() == Some(LOCK) => "Unused .lock file".to_owned(),
        // These codes name only a place, so the message must say what is wrong there.
        FindingCode::LogDir | FindingCode::Volume | FindingCode::HostAdvice => first_clause(finding.first_sentence()),
        other => capitalized(&code_label(other)),
    }
}

/// Returns the beginning of a sentence that fits a table cell.
fn first_clause(sentence: &str) -> String {
    const MAX_CHARS: usize = 32;
    let mut clause = String::new();
    for word in sentence.split(' ') {
        let unpunctuated = word.trim_end_matches([',', ':', ';', '.']);
        if clause.chars().count() + unpunctuated.chars().count() > MAX_CHARS {
            if clause.is_empty() {
                clause.extend(unpunctuated.chars().take(MAX_CHARS));
            }
            return format!("{}…", clause.trim_end());
        }
        clause.push_str(unpunctuated);
        if unpunctuated != word {
            break;
        }
        clause.push(' ');
    }
    clause.trim_end().to_owned()
}

pub(crate) fn offset_or_unknown(offset: impl Into<Option<Offset>>) -> String {
    offset.into().map_or_else(|| text::UNKNOWN.to_owned(), text::offset)
}

/// Returns why Kafka would delete valid records.
pub(crate) fn loss_reason_text(reason: LossReason) -> &'static str {
    match reason {
        LossReason::BatchesBehindCut => "valid batches follow the damage in the same segment",
        LossReason::LaterSegments => "Kafka deletes all segments after the damage",
        LossReason::SegmentEmptied => "Kafka empties a segment whose offsets are out of order",
        LossReason::LogStartBeyondEnd => {
            "Kafka deletes all segments, because the log start offset is after the log end offset"
        }
        LossReason::SwapIncomplete => "Kafka replaces segments with an incomplete .swap file",
        LossReason::SegmentReplaced => "Kafka replaces a segment with a part of one that it splits",
        LossReason::NotLoaded => "Kafka cannot load the partition",
    }
}

/// Describes a step in the imperative. The length of an index is left out, because most of it may be preallocated.
pub(crate) fn step_text(step: &Step) -> String {
    let file = &step.file;
    match &step.action {
        StepAction::Remove { .. } if is_index(file) => format!("delete {file}"),
        StepAction::Remove { len } => format!("delete {file} ({})", text::bytes(*len)),
        StepAction::SetLen { from, to } if is_index(file) || to >= from => {
            let verb = if to < from { "trim" } else { "extend" };
            format!("{verb} {file} to {}", text::bytes(*to))
        }
        StepAction::SetLen { from, to } => {
            format!("truncate {file} at byte {} (−{})", text::count(*to), text::bytes(from.saturating_sub(*to)))
        }
        StepAction::Write { content, replaces } => match replaces {
            Some(_) => format!("rewrite {file} ({})", text::bytes(content.len)),
            None => format!("write {file} ({})", text::bytes(content.len)),
        },
        // A file that shrinks without a backup, as in a compaction. A salvage keeps a backup, and takes the next arm.
        StepAction::CopyPart { source, len, replaces: Some(old), .. }
            if source == file && step.quarantine == Quarantine::Regenerable && len < old =>
        {
            format!("rewrite {file} ({} of {} stay)", text::bytes(*len), text::bytes(*old))
        }
        StepAction::CopyPart { source, start: 0, len, .. } if source == file => {
            format!("rewrite {file} with its repairs ({})", text::bytes(*len))
        }
        StepAction::CopyPart { source, start, len, .. } => {
            format!("write {file} from {source}, starting at byte {} ({})", text::count(*start), text::bytes(*len))
        }
        StepAction::Allocate { len, .. } => format!("preallocate {file} (sparse, {} long)", text::bytes(*len)),
        StepAction::Rename { to } => format!("rename {file} to {to}"),
        StepAction::RemoveDir => format!("delete the directory {file}"),
        StepAction::Restore { .. } | StepAction::Append { .. } if is_index(file) => format!("restore {file}"),
        StepAction::Restore { kept, .. } => format!("restore {file} ({})", text::bytes(kept.len)),
        StepAction::Append { from, kept, .. } => {
            format!("restore {} after byte {} of {file}", text::bytes(kept.len), text::count(*from))
        }
        StepAction::CopyOut { to, len, .. } => format!("copy {file} to {} ({})", to.display(), text::bytes(*len)),
        StepAction::MoveDir { from, to } => format!("rename {} to {}", from.display(), to.display()),
        StepAction::SetOwner { to, .. } => {
            let what = if file == "." { "the directory" } else { file };
            set_owner_text(what, to)
        }
    }
}

fn is_index(file: &str) -> bool {
    let mut parts = file.split('.').skip(1);
    file.strip_suffix(".log").is_none() && parts.any(|part| matches!(part, "index" | "timeindex"))
}

pub(crate) fn set_owner_text(what: &str, to: &crate::plan::FileOwner) -> String {
    format!("set the owner of {what} to user {} and group {}, mode {:o}", to.uid, to.gid, to.mode & 0o7777)
}

/// Describes a repair of a log dir in the imperative.
pub(crate) fn repair_text(repair: &DirRepair) -> String {
    let name = repair.name();
    match repair {
        DirRepair::Write { text, replaces, .. } => {
            let verb = if replaces.is_some() { "rewrite" } else { "write" };
            format!("{verb} {name} ({})", text::bytes(text.len() as u64))
        }
        DirRepair::SetOwner { to, .. } => {
            let what = if name == "." { "the log dir" } else { name };
            set_owner_text(what, to)
        }
        DirRepair::RemoveDir { .. } => format!("delete the empty directory {name}"),
        DirRepair::CreateDir { .. } => format!("create the directory {name}"),
        DirRepair::RenameDir { to, .. } => format!("rename the directory {name} to {to}"),
    }
}

/// Returns a suffix for a step whose bytes are saved in the quarantine.
pub(crate) fn quarantine_suffix(step: &Step) -> &'static str {
    match step.quarantine {
        Quarantine::Keep if step.removed_bytes() > 0 => ", copied to the quarantine first",
        _ => "",
    }
}

/// Explains a `--hand-over` value, which sets how much of a recovered log dir Kafka reads again at startup.
pub(crate) fn hand_over_text(hand_over: HandOver) -> &'static str {
    match hand_over {
        HandOver::None => "the checkpoints stay as they are, so Kafka repeats the whole recovery",
        HandOver::Verify => "the recovery points are updated, so Kafka reads only each last segment again",
        HandOver::Clean => "a clean shutdown is marked, so Kafka skips recovery",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_label_of_a_log_dir_finding_says_what_was_found() {
        let finding = |text| Finding::new(FindingCode::LogDir, Severity::Warning, text);
        assert_eq!(finding_label(&finding("The log dir is offline: the broker is running.")), "The log dir is offline");
        assert_eq!(
            finding_label(&finding("The log dir does not exist. Kafka will exit.")),
            "The log dir does not exist"
        );
        assert_eq!(
            finding_label(&finding("A former log dir held 12 partitions in sync.")),
            "A former log dir held 12…"
        );
        assert_eq!(finding_label(&finding("It is harmless.").file(LOCK)), "Unused .lock file");
    }
}
