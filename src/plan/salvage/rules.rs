//! The cases in which salvage refuses rather than guesses.
//!
//! A salvage repairs the damaged byte ranges of a partition: it copies them from a *donor* (another replica or a
//! backup), corrects them, or drops them. Batches are *ambiguous* if they are intact, but no file shows whether they
//! belong at that place in the log.

use super::findings::{brokers_text, chance_text, runs_text};
use crate::format::compression::Compression;
use crate::format::quantity::size_text;
use crate::log::{CorrectedBatch, Correction, DamagedRange, Defect, Finding, SegmentSource, valid_header_at};
use crate::plan::RecoveryInputs;
use crate::terms::{CommandLine, Offset, Position, ProducerId};

/// Above this size, other damage looks like one flipped bit too often: 0.2 percent of the time, and more.
const LARGE_BATCH: u64 = 1 << 20;
const USE_DONOR: &str = "Copy the batches from another replica with --bootstrap HOST:PORT or --from PARTITION_DIR.";
const USE_BACKUP: &str = "If you have a backup, copy the batches from it with --from PARTITION_DIR.";

fn drop_ambiguous_advice() -> String {
    format!(
        "To give these batches up, save them with {}, and run {} with --drop-ambiguous.",
        CommandLine::export().keep_ambiguous(),
        CommandLine::salvage()
    )
}

/// One reason why a partition is not salvaged.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SalvageRefusal {
    /// In lower case and without a final period.
    pub(crate) cause: String,
    /// The advice for the operator's next step.
    next: String,
    /// What takes the place of `next` if no other replica exists.
    next_if_sole: Option<String>,
    /// The first offset of the transaction that needs a decision.
    transaction: Option<Offset>,
    /// The position of the ambiguous batches that need a decision.
    ambiguous: Option<Position>,
}

impl SalvageRefusal {
    pub(crate) fn new(cause: impl Into<String>, next: impl Into<String>) -> Self {
        Self { cause: cause.into(), next: next.into(), next_if_sole: None, transaction: None, ambiguous: None }
    }

    /// Returns a refusal whose advice is to copy the batches from a donor. The `alternative` follows that advice.
    fn needing_donor(cause: String, alternative: &str) -> Self {
        let next = |donor| format!("{donor} {alternative}").trim_end().to_owned();
        Self::new(cause, next(USE_DONOR)).with_next_if_sole(next(USE_BACKUP))
    }

    /// Returns a refusal that only another kind of repair gets around.
    pub(crate) fn beyond_repair(cause: String) -> Self {
        let next =
            format!("Refetch the replica from the leader, or choose another repair in {}.", CommandLine::recover());
        Self::new(cause, next).with_next_if_sole(format!("Choose another repair in {}.", CommandLine::recover()))
    }

    fn at_ambiguous(self, range: &DamagedRange) -> Self {
        Self { ambiguous: Some(Position(range.position)), ..self }
    }

    fn with_next_if_sole(self, next: impl Into<String>) -> Self {
        Self { next_if_sole: Some(next.into()), ..self }
    }

    /// Returns the finding. `is_sole` says that the partition has no other replica.
    pub(crate) fn finding(&self, is_sole: bool) -> Finding {
        let next = if is_sole { self.next_if_sole.as_ref() } else { None };
        Finding {
            offset: self.transaction,
            position: self.ambiguous,
            ..Finding::of_salvage_refusal(&self.cause).next(next.unwrap_or(&self.next))
        }
    }

    pub(super) fn unknown_transaction(id: ProducerId, first: Offset) -> Self {
        let cause = format!(
            "the transaction of producer {id} from offset {first} may have ended in the damaged bytes, and no file shows how"
        );
        let alternative = format!(
            "Or decide with {}: --transaction {first}=commit delivers its records to \
             read_committed consumers, and --transaction {first}=abort hides them.",
            CommandLine::salvage()
        );
        Self { transaction: Some(first), ..Self::needing_donor(cause, &alternative) }
    }

    pub(super) fn no_offset_for_marker(id: ProducerId, first: Offset) -> Self {
        let cause =
            format!("no lost offset is left for the marker of the transaction of producer {id} from offset {first}");
        Self::needing_donor(cause, "")
    }

    pub(super) fn unused_decision(first: Offset) -> Self {
        Self::new(
            format!("--transaction names offset {first}, where no transaction needs a decision"),
            "Leave that option out.",
        )
    }
}

/// Refuses to correct a bit in a large batch, unless it is compressed with gzip, which has a checksum of its own.
pub(crate) fn check_large_correction(corrected: &CorrectedBatch) -> Option<SalvageRefusal> {
    let header = &corrected.header;
    let is_risky = corrected.corrections.iter().any(|correction| matches!(correction, Correction::Bit { .. }))
        && header.size() > LARGE_BATCH
        && header.attributes.compression() != Ok(Compression::Gzip);
    is_risky.then(|| {
        let cause = format!(
            "the batch at offset {} has {}, so other damage looks like its flipped bit with a chance of {}",
            header.base_offset,
            size_text(header.size()),
            chance_text(header.size())
        );
        let alternative = format!("To accept the risk, run {} with --accept-large-correction.", CommandLine::salvage());
        SalvageRefusal::needing_donor(cause, &alternative)
    })
}

/// Refuses to drop intact batches that may be this log's. `would_keep` says that `--keep-ambiguous` is given already.
pub(crate) fn check_ambiguous(
    source: &mut impl SegmentSource,
    range: &DamagedRange,
    file: &str,
    would_keep: bool,
) -> Option<SalvageRefusal> {
    // With a `doubt`, an intact batch can be read in two ways, and both fit the evidence.
    if let Some(doubt) = range.doubt {
        let cause = format!("near byte {} of {file}, {}", range.position, doubt.readings_text());
        let keep = if would_keep {
            "These batches cannot stay, because their offsets overlap others.".to_owned()
        } else {
            format!("To keep these batches as they are, run {} with --keep-ambiguous.", CommandLine::salvage())
        };
        let alternative = format!("{keep} {}", drop_ambiguous_advice());
        return Some(SalvageRefusal::needing_donor(cause, &alternative).at_ambiguous(range));
    }
    check_overlap(source, range, file).or_else(|| check_misplaced(source, range, file))
}

/// Refuses to drop intact records because of a header field that cannot be corrected.
fn check_misplaced(source: &mut impl SegmentSource, range: &DamagedRange, file: &str) -> Option<SalvageRefusal> {
    // Intact batches can be at the start of the range, unless that may be another file's bytes (`starts_foreign`), and
    // where the scan last found one.
    let first = (!range.starts_foreign()).then_some(range.position);
    let last = range.last_intact.filter(|position| *position >= range.position);
    let (position, header) = first.into_iter().chain(last).find_map(|mut position| {
        loop {
            let header = valid_header_at(source, position, range.end())?;
            if header.records_count > 0 && !header.attributes.is_control() {
                return Some((position, header));
            }
            position += header.size();
        }
    })?;
    let cause = format!(
        "the batch at byte {position} of {file} has intact records, but does not fit the log with base offset {} and \
         leader epoch {}, and no file shows the right values",
        header.base_offset, header.partition_leader_epoch
    );
    Some(SalvageRefusal::needing_donor(cause, &drop_ambiguous_advice()).at_ambiguous(range))
}

/// Refuses to drop intact batches that need more offsets than the valid batches around them leave free. No checksum
/// covers a base offset, so the wrong one may be that of a neighbor.
fn check_overlap(source: &mut impl SegmentSource, range: &DamagedRange, file: &str) -> Option<SalvageRefusal> {
    // The offsets in bytes that may be another file's prove nothing.
    if range.starts_foreign() {
        return None;
    }
    let free_offsets = range.resume_offset?.0.saturating_sub(range.first_offset.0);
    let mut position = range.position;
    let mut offsets = 0_i64;
    while offsets <= free_offsets
        && let Some(header) = valid_header_at(source, position, range.end())
    {
        position += header.size();
        offsets += i64::from(header.last_offset_delta) + 1;
    }
    (offsets > free_offsets || range.defect == Defect::Overlap).then(|| {
        let cause = format!(
            "the offsets of intact batches overlap near byte {} of {file}, and no file shows which ones are right",
            range.position
        );
        SalvageRefusal::new(cause, format!("{USE_DONOR} Or refetch the replica from the leader."))
            .with_next_if_sole(format!("{USE_BACKUP} {}", drop_ambiguous_advice()))
            .at_ambiguous(range)
    })
}

/// Refuses to drop records that another replica may have. `others` are their brokers; `None` if they are unknown.
pub(crate) fn check_drop(
    lost: &[[Offset; 2]],
    others: Option<&[i32]>,
    inputs: &RecoveryInputs,
) -> Option<SalvageRefusal> {
    let [first, _] = lost.first()?;
    let holders = match others {
        Some([]) => return None,
        Some(brokers) => format!("{} may still have them", brokers_text(brokers)),
        None => "It is unknown whether another replica has them".to_owned(),
    };
    let cause = format!(
        "{} would be missing on this replica only. Kafka will not notice and will not fetch them. If this replica \
         leads, consumers skip them. {holders}",
        runs_text(lost)
    );
    let name = inputs.topic_partition.to_string();
    let replicas = inputs.replicas.as_ref();
    // Suggest a refetch only if nothing forbids giving up local records, such as this broker being in the ISR.
    let refetch = if replicas.is_some_and(|replicas| replicas.forbids_set_aside(inputs.now).is_none()) {
        format!(
            " Or let this broker fetch them again: {}.",
            CommandLine::truncate().partition(&name).delete_from(*first)
        )
    } else {
        String::new()
    };
    let next = format!(
        "{USE_DONOR}{refetch} If no replica has them, run {}.",
        CommandLine::salvage().partition(&name).no_other_copy()
    );
    Some(SalvageRefusal::new(cause, next))
}
