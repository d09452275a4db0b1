//! The findings for damaged places.

use crate::log::{Damage, DamageCause, DamagedPlace, Finding, FindingCode, Severity};
use crate::terms::{CommandLine, Offset};

fn next_repair() -> String {
    format!(
        "Stop the broker and run {}, which names the repair. Until then, move \
     consumers past the damage.",
        CommandLine::preflight()
    )
}

fn next_if_truncated() -> String {
    format!("Run {} to see what would be lost and choose a repair.", CommandLine::recover())
}

/// What startup does with a corrupt batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Fate {
    /// Kafka truncates the segment here.
    Truncated,
    /// Kafka does not read the segment.
    Unread,
    /// Kafka truncates the log or fails before it gets here.
    NotReached,
}

/// Returns the finding for a place. `known` is what recovery or verification has reported there, without offsets.
pub(super) fn finding(place: &DamagedPlace, file: &str, fate: Fate, known: Option<Finding>) -> Finding {
    let (code, cause) = match place.cause {
        DamageCause::BaseOffset(stored) => return base_offset_finding(place, file, stored),
        DamageCause::Header => {
            let text = "has a corrupt magic or length. Consumers fail here.";
            return intact_finding(FindingCode::CrcMismatch, place, file, text);
        }
        DamageCause::LeaderEpoch => {
            let text = "has a corrupt leader epoch. A new follower stops here.";
            return intact_finding(FindingCode::LeaderEpochsChanged, place, file, text);
        }
        DamageCause::Foreign => {
            let text = "is from another log. Consumers get its records as this partition's.";
            return intact_finding(FindingCode::BaseOffsetCorrupt, place, file, text);
        }
        DamageCause::Ambiguous => {
            let text = "is ambiguous. Consumers may get wrong records or offsets without an error.";
            return intact_finding(FindingCode::BaseOffsetCorrupt, place, file, text);
        }
        DamageCause::Checksum => (FindingCode::CrcMismatch, "checksum mismatch"),
        DamageCause::Invalid => (FindingCode::CrcMismatch, "not a valid batch"),
        DamageCause::Length => (FindingCode::LengthTooSmall, "invalid length"),
        DamageCause::Incomplete => (FindingCode::TornTail, "the file ends inside it"),
    };
    let mut finding = known.unwrap_or_else(|| {
        let next = match fate {
            Fate::Truncated => next_if_truncated(),
            Fate::Unread | Fate::NotReached => next_repair(),
        };
        located(code, place, file).loses(place.len, None).next(next)
    });
    // The corrupt batch held records too, so zero is never the number that is lost.
    finding.lost_records = finding.lost_records.filter(|records| *records > 0);
    let damage = Damage { survives_startup: fate == Fate::Unread, ..place.damage };
    let outcome = match (fate, finding.lost_records) {
        (Fate::Truncated, Some(_)) => {
            " Kafka would truncate the segment here and delete the valid records after it.".to_owned()
        }
        (Fate::Truncated, None) => " Kafka would truncate the segment here.".to_owned(),
        (Fate::Unread, _) => " Kafka does not check this segment at startup, and consumers fail here.".to_owned(),
        (Fate::NotReached, _) => String::new(),
    };
    let resume = match (damage.resume_offset, fate) {
        (Some(offset), Fate::Unread) => format!("They can resume at offset {offset}."),
        (Some(offset), _) => {
            format!("Valid records resume at offset {offset}.")
        }
        (None, Fate::Truncated) => {
            format!("No valid batch was found after it, so new records will start at offset {}.", damage.first_offset)
        }
        (None, _) => "No valid batch was found after it.".to_owned(),
    };
    let offsets = damage.offsets_text();
    finding.text = format!("Corrupt batch at {offsets} ({cause}).{outcome} {resume}");
    finding.damage = Some(damage);
    if fate == Fate::Unread {
        finding.next = next_repair();
    }
    finding
}

/// Returns the finding for damage that no checksum shows, so that Kafka's startup keeps it.
fn intact_finding(code: FindingCode, place: &DamagedPlace, file: &str, problem: &str) -> Finding {
    let offsets = place.damage.offsets_text();
    Finding {
        text: format!("The data at {offsets} {problem} Kafka does not notice this at startup."),
        damage: Some(place.damage),
        ..located(code, place, file).loses(place.len, None).next(next_repair())
    }
}

fn base_offset_finding(place: &DamagedPlace, file: &str, stored: Offset) -> Finding {
    let damage = place.damage;
    let outcome = match damage.resume_offset {
        Some(resume) if damage.survives_startup => {
            format!("Consumers can skip or repeat records here without an error. They can resume at offset {resume}.")
        }
        _ => "Kafka may take a wrong log end offset from it.".to_owned(),
    };
    let mut finding = located(FindingCode::BaseOffsetCorrupt, place, file).loses(0, None).next(next_repair());
    finding.text = format!("The batch at {} has the corrupt base offset {stored}. {outcome}", damage.offsets_text());
    finding.damage = Some(damage);
    finding
}

fn located(code: FindingCode, place: &DamagedPlace, file: &str) -> Finding {
    Finding::new(code, Severity::Loss, "").file(file).at(place.position).offset(place.damage.first_offset)
}
