//! The text of each remedy, and the list of them as both front ends show it, least loss first. A *remedy* is one way to
//! free space, and is a row of that list. It is *marked* if it is selected for the plan. A deletion consists of
//! *pieces*, such as a partition's segments from the oldest on, and only its first pieces may be marked.

use std::collections::{BTreeSet, HashMap};

use super::{short_dir, summary};
use crate::format::file_name::DirName;
use crate::format::other_file::OtherFileKind;
use crate::format::quantity::short_list;
use crate::log::UsageKind;
use crate::plan::Class;
use crate::plan::cleanup::{
    Candidates, CleanerObstacle, DeleteDelay, DeletionCost, DirDeletion, RecordRisk, Remedy, RemedyAction, RowName,
    groups_text,
};
use crate::plan::retention::is_internal;
use crate::plan::volumes::{FitTopic, ProtectionReason, SizeLimit, TimeLimitFit};
use crate::present::command_line::short_hash;
use crate::present::text::{self, age, bytes, duration, plural};
use crate::present::volumes::rough_duration;
use crate::terms::{CommandLine, Order, Timestamp, shell};

const MAX_NAMES: usize = 3;

pub(crate) fn remedy_kind(remedy: &Remedy) -> &'static str {
    match &remedy.action {
        RemedyAction::Delete(deletion) => match deletion.cost {
            DeletionCost::Leftover(_) => "leftover",
            DeletionCost::Uploaded => "uploaded",
            DeletionCost::Stray => "stray",
            DeletionCost::PastRetention => "past_retention",
            DeletionCost::Records => "oldest_records",
        },
        RemedyAction::Backup { .. } => "backup",
        RemedyAction::Files { .. } => "other_files",
        RemedyAction::Balance(_) | RemedyAction::Move { .. } => "move",
        RemedyAction::Compact { .. } => "compaction",
        RemedyAction::Replica { .. } => "replica",
        RemedyAction::LocalRetention { .. } => "local_retention",
        RemedyAction::Roll { .. } => "roll",
        RemedyAction::CompactionLag { .. } => "compaction_lag",
        RemedyAction::KeepCompacted { .. } => "keep_compacted",
        RemedyAction::Fit(_) => "fit",
        RemedyAction::Retention(_) | RemedyAction::Shorten { .. } => "retention",
        RemedyAction::DeleteRecords(_) => "delete_records",
    }
}

/// Returns what a remedy costs in few enough words for a column, and how serious that is.
pub(crate) fn remedy_risk(remedy: &Remedy) -> (&'static str, Class) {
    const SAME_AS_KAFKA: (&str, Class) = ("same as Kafka", Class::B);
    // Such a remedy sets a retention limit that deletes nothing now, but will as the topic grows or ages.
    if remedy.deletes_only_later() {
        return ("LOSS LATER", Class::C);
    }
    if remedy.loses_records() {
        return ("DATA LOSS", Class::C);
    }
    // `hastens_kafka` means that Kafka only deletes sooner what it would delete anyway.
    if remedy.hastens_kafka() || remedy.is_compaction() {
        return SAME_AS_KAFKA;
    }
    match &remedy.action {
        RemedyAction::Delete(deletion) if deletion.cost.class() == Class::B => SAME_AS_KAFKA,
        RemedyAction::Backup { .. } => ("ends an undo", Class::B),
        RemedyAction::Files { is_recognized: false, .. } => ("MAY BE NEEDED", Class::C),
        RemedyAction::Files { .. } => ("not Kafka's", Class::B),
        RemedyAction::Replica { .. } => ("fetched again", Class::B),
        _ => ("no data loss", Class::A),
    }
}

pub(crate) fn remedy_object(remedy: &Remedy) -> String {
    match &remedy.action {
        RemedyAction::Delete(deletion) => deletion_contents(deletion),
        RemedyAction::Backup { .. } => "krescue's backup".to_owned(),
        RemedyAction::Files { kind, names, .. } => file_kind_text(*kind, names.len()),
        RemedyAction::Compact { .. } => "overwritten records".to_owned(),
        RemedyAction::Move { .. } => "move the partition".to_owned(),
        RemedyAction::Replica { .. } => "follower replica".to_owned(),
        _ => remedy_title(remedy),
    }
}

/// Returns the partition, the file or the plan that a remedy is about.
pub(crate) fn remedy_place(remedy: &Remedy) -> String {
    match &remedy.action {
        RemedyAction::Delete(deletion) => short_dir(&deletion.dir_name),
        RemedyAction::Backup { plan, .. } => format!("plan {}", short_hash(plan)),
        RemedyAction::Files { dir, names, kind, .. } => match names.first() {
            Some(name) if *kind != OtherFileKind::OldLogs => name.clone(),
            _ => dir.display().to_string(),
        },
        RemedyAction::Compact { partition, .. }
        | RemedyAction::Move { partition, .. }
        | RemedyAction::Replica { partition, .. } => partition.to_string(),
        _ => remedy.topic().unwrap_or_default().to_owned(),
    }
}

/// Returns the command that plans a shorter retention or a move by itself.
pub(crate) fn standalone_command(remedy: &Remedy) -> Option<String> {
    match &remedy.action {
        RemedyAction::Shorten { topic, limits } => {
            let line = CommandLine::cleanup().past_retention().name(shell::name_argument(topic));
            Some(line.what_if(limits.to_string()).to_string())
        }
        RemedyAction::Move { partition, to, .. } => {
            Some(CommandLine::move_replica().partition(partition).to(to).to_string())
        }
        _ => None,
    }
}

fn deletion_contents(deletion: &DirDeletion) -> String {
    let marked = deletion.marked;
    let total = deletion.pieces.len();
    let name = match deletion.cost {
        DeletionCost::Leftover(UsageKind::DeleteDirs) => "deleted partition",
        DeletionCost::Leftover(UsageKind::DeletedFiles) => "deleted segments",
        DeletionCost::Leftover(UsageKind::FutureDirs) => "abandoned move",
        DeletionCost::Leftover(UsageKind::OrphanIndexes) => "orphan indexes",
        DeletionCost::Leftover(UsageKind::IndexCache) => "index cache",
        DeletionCost::Leftover(_) => "stale files",
        DeletionCost::Stray => "stray partition",
        _ if (1..total).contains(&marked) => &format!("{marked} of {total} segments"),
        DeletionCost::Uploaded => &plural(total as u64, "uploaded segment", "uploaded segments"),
        DeletionCost::PastRetention => &plural(total as u64, "expired segment", "expired segments"),
        DeletionCost::Records => &plural(total as u64, "oldest segment", "oldest segments"),
    };
    name.to_owned()
}

/// Returns what deleting the marked pieces of a deletion loses.
pub(crate) fn deletion_loss_text(deletion: &DirDeletion) -> String {
    match deletion.cost {
        DeletionCost::Leftover(UsageKind::FutureDirs) => "no record, but the move is cancelled".to_owned(),
        DeletionCost::Leftover(_) => "nothing that Kafka still uses".to_owned(),
        DeletionCost::Uploaded => "nothing, because the records are in tiered storage".to_owned(),
        DeletionCost::Stray => "a replica that is not in the metadata".to_owned(),
        DeletionCost::PastRetention => "only records that retention would delete anyway".to_owned(),
        DeletionCost::Records if deletion.marked == 0 => "nothing while no segment is selected".to_owned(),
        DeletionCost::Records => format!("{} of valid records", bytes(deletion.lost())),
    }
}

/// Returns which consumer groups have not read the marked pieces of a deletion; `None` for stale files.
fn consumer_groups_text(deletion: &DirDeletion) -> Option<String> {
    if matches!(deletion.cost, DeletionCost::Leftover(_) | DeletionCost::Stray | DeletionCost::Uploaded) {
        return None;
    }
    // The groups' offsets are read only once a segment is selected.
    if deletion.groups_unasked {
        return Some("not checked yet; a plan that deletes segments lists them".to_owned());
    }
    Some(match deletion.groups_below() {
        None => "unknown, because this host has no usable __consumer_offsets".to_owned(),
        Some(below) if below.is_empty() => "no group known on this host still needs these records".to_owned(),
        Some(below) => format!("still unread by {}", groups_text(&below)),
    })
}

/// Returns what Kafka does at startup after the marked pieces are deleted.
pub(crate) fn startup_effect(deletion: &DirDeletion) -> String {
    match (deletion.cost, deletion.new_log_start().or(deletion.log_start)) {
        (DeletionCost::Leftover(UsageKind::FutureDirs), _) => {
            "Kafka starts the move again if it is still wanted".to_owned()
        }
        (DeletionCost::Leftover(UsageKind::IndexCache), _) => "Kafka fetches it from remote storage again".to_owned(),
        (DeletionCost::Leftover(_) | DeletionCost::Stray, _) => "Kafka starts as usual".to_owned(),
        (DeletionCost::Uploaded, _) => {
            "the log start offset stays, and consumers read these records from tiered storage".to_owned()
        }
        (_, Some(start)) => format!(
            "the partition starts at offset {}; if this broker leads it, the followers delete the same records",
            text::offset(start)
        ),
        (_, None) => "the partition starts at its first segment".to_owned(),
    }
}

/// The remedies of a volume whose broker is not writing to it, and the facts that describe them.
#[derive(Debug, Clone, Copy)]
pub(crate) struct CleanupList<'a> {
    pub(crate) remedies: &'a [Remedy],
    pub(crate) candidates: Option<Candidates<'a>>,
    pub(crate) now: Timestamp,
}

impl<'a> CleanupList<'a> {
    /// Returns the remedies with their indexes, least loss first. In each group, the deletions come first.
    pub(crate) fn indexed_rows(&self) -> Vec<(usize, &'a Remedy)> {
        let mut rows: Vec<_> = self.remedies.iter().enumerate().collect();
        rows.order_by_key(|(_, remedy)| (remedy.section_key(), remedy.deletion().is_none()));
        rows
    }

    pub(crate) fn rows(&self) -> Vec<&'a Remedy> {
        self.indexed_rows().into_iter().map(|(_, remedy)| remedy).collect()
    }

    /// Returns a function that gives a row's name for `--select`: for its marked part, or for all of it if it is
    /// unmarked. A name counts segments from the partition's oldest. If 3 expired segments come before a row with 2
    /// marked segments of valid records, the name of that row says 5.
    pub(crate) fn row_namer(&self) -> impl Fn(&Remedy) -> String + 'a {
        let mut by_name: HashMap<&str, Vec<&DirDeletion>> = HashMap::new();
        // Only a deletion of segments has a log start offset. The others delete stale files.
        let deletions = self.remedies.iter().filter_map(Remedy::deletion);
        for deletion in deletions.filter(|deletion| deletion.log_start.is_some()) {
            by_name.entry(&deletion.dir_name).or_default().push(deletion);
        }
        move |remedy| {
            let Some(deletion) = remedy.deletion() else {
                return remedy.row_name().map_or_default(|name| name.to_string());
            };
            let dir_name = deletion.dir_name.clone();
            if deletion.log_start.is_none() {
                return RowName::Stale(dir_name).to_string();
            }
            let same_name = by_name.get(dir_name.as_str()).into_iter().flatten();
            // Costs are ordered by risk, and a partition's row with less risk has the older segments.
            let older = same_name.filter(|other| other.cost < deletion.cost && other.is_same_partition(deletion));
            let older_segments: usize = older.map(|other| other.pieces.len()).sum();
            let own_segments = if remedy.is_marked { deletion.marked } else { deletion.pieces.len() };
            RowName::Segments(dir_name, older_segments + own_segments).to_string()
        }
    }

    /// Returns the one fact about a row that matters most beside its name, in two or three words.
    pub(crate) fn remark(&self, remedy: &Remedy) -> Option<String> {
        Some(match &remedy.action {
            RemedyAction::Delete(deletion) if remedy.loses_records() && self.ends_with_active_segment(deletion) => {
                let remark = self.deletion_remark(deletion);
                remark.map_or_else(|| "all records".to_owned(), |remark| format!("all records, {remark}"))
            }
            RemedyAction::Delete(deletion) => self.deletion_remark(deletion)?.to_owned(),
            RemedyAction::Files { is_recognized: false, owner, .. } => format!("owner {owner}"),
            RemedyAction::Backup { at, .. } | RemedyAction::Files { modified: at, .. } => age(*at, self.now),
            RemedyAction::Move { from, to, .. } => {
                let name = to.file_name().filter(|name| Some(*name) != from.file_name());
                format!("to {}", name.unwrap_or(to.as_os_str()).display())
            }
            RemedyAction::Compact { missing_room: lacks @ 1.., .. } => format!("needs {} first", bytes(*lacks)),
            RemedyAction::Compact { compaction, .. } if compaction.is_partial => "partly read".to_owned(),
            RemedyAction::Replica { leader, .. } => format!("broker {leader} has it"),
            _ => return None,
        })
    }

    fn deletion_remark(&self, deletion: &DirDeletion) -> Option<&'static str> {
        match (deletion.cost, record_risk(&self.candidates?, deletion)) {
            (DeletionCost::PastRetention, _) if self.is_deleted_by_leader(deletion) => Some("gone on the leader"),
            (_, Some(RecordRisk::Read)) => Some("read"),
            (_, Some(RecordRisk::SoleCopyRead)) => Some("only known copy, read"),
            (_, Some(RecordRisk::SoleCopyUnread)) => Some("only known copy"),
            _ => None,
        }
    }

    /// Checks whether the marked part of a deletion, or all of it if it is not marked, leaves its partition empty.
    fn ends_with_active_segment(&self, deletion: &DirDeletion) -> bool {
        let name = DirName::parse(&deletion.dir_name);
        let (Some(candidates), Some(partition)) = (self.candidates, name.partition()) else { return false };
        let end = deletion.new_log_start().or_else(|| deletion.pieces.last()?.next_offset);
        candidates.volume.active_bases.get(partition).is_some_and(|base_offset| end > Some(*base_offset))
    }

    fn is_deleted_by_leader(&self, deletion: &DirDeletion) -> bool {
        let name = DirName::parse(&deletion.dir_name);
        let (Some(candidates), Some(partition)) = (self.candidates, name.partition()) else { return false };
        candidates.volume.deleted_by_leader.contains(partition)
    }

    /// Returns what a row costs and what follows from it, as labelled phrases. The first one is the cost.
    pub(crate) fn details(&self, remedy: &Remedy) -> Vec<(&'static str, String)> {
        let Some(deletion) = remedy.deletion() else {
            return remedy_details(remedy, self.now);
        };
        let deletion = &deletion.marked_or_whole();
        let loss = match deletion.cost {
            DeletionCost::PastRetention if self.is_deleted_by_leader(deletion) => {
                "only records that the leader has already deleted".to_owned()
            }
            _ => deletion_loss_text(deletion),
        };
        let mut facts = vec![("Loses", format!("{}: {loss}", short_dir(&deletion.dir_name)))];
        if let Some(groups) = consumer_groups_text(deletion) {
            let replicas = deletion.elsewhere.as_deref().unwrap_or("unknown, because this host has no metadata");
            facts.extend([("Replicas", replicas.to_owned()), ("Consumers", groups)]);
        }
        facts.push(("After", startup_effect(deletion)));
        facts
    }
}

/// Chooses `count` of `rows` for a short list, and returns their indexes. A group is the rows of one `section_key`,
/// such as the moves. Every group gets a row before any gets two, and marked rows come first. If not all rows fit, a
/// group gets only one, plus its marked rows that lose records.
pub(crate) fn short_list_indexes(rows: &[&Remedy], count: usize) -> Vec<usize> {
    let indexed: Vec<(usize, &Remedy)> = rows.iter().copied().enumerate().collect();
    let mut ranked = Vec::new();
    for group in indexed.chunk_by(|(_, first), (_, second)| first.section_key() == second.section_key()) {
        let (marked, others): (Vec<_>, Vec<_>) = group.iter().copied().partition(|(_, remedy)| remedy.is_marked);
        for (position, (index, remedy)) in marked.into_iter().chain(others).enumerate() {
            let (_, class) = remedy_risk(remedy);
            let is_marked_loss = remedy.is_marked && class == Class::C;
            if position == 0 || rows.len() <= count || is_marked_loss {
                ranked.push((position > 0, !remedy.is_marked, position, index));
            }
        }
    }
    ranked.sort_unstable();
    let mut chosen: Vec<usize> = ranked.into_iter().take(count).map(|(.., index)| index).collect();
    chosen.sort_unstable();
    chosen
}

/// Counts rows by their group: `2 moves, 5 with data loss`. `Remedy::section_key` is a rank from 1 (stale files) to 6 (valid
/// records), and whether the row is a compaction.
pub(crate) fn group_counts_text(rows: &[&Remedy]) -> String {
    let counts = rows.chunk_by(|a, b| a.section_key() == b.section_key()).map(|group| {
        let (one, several) = match group.first().map(|row| row.section_key()) {
            Some((1, false)) => ("stale", "stale"),
            Some((2, false)) => ("not Kafka's", "not Kafka's"),
            Some((3, false)) => ("expired", "expired"),
            Some((_, true)) => ("compaction", "compactions"),
            Some((4, false)) => ("move", "moves"),
            Some((5, false)) => ("replica", "replicas"),
            _ => ("with data loss", "with data loss"),
        };
        plural(group.len() as u64, one, several)
    });
    counts.collect::<Vec<_>>().join(", ")
}

/// For a deletion of valid records, returns whether consumers have read them and whether this is their only known copy.
/// It judges the marked segments, or the first segment if none is marked.
pub(super) fn record_risk(candidates: &Candidates<'_>, deletion: &DirDeletion) -> Option<RecordRisk> {
    if deletion.cost != DeletionCost::Records {
        return None;
    }
    let end = deletion.new_log_start().or_else(|| deletion.pieces.first()?.next_offset)?;
    Some(candidates.risk(DirName::parse(&deletion.dir_name).partition()?, end))
}

fn file_kind_text(kind: OtherFileKind, count: usize) -> String {
    match kind {
        OtherFileKind::HeapDump => "heap dump".to_owned(),
        OtherFileKind::CoreDump => "crash dump".to_owned(),
        OtherFileKind::OldLogs => plural(count as u64, "old log", "old logs"),
        OtherFileKind::Unknown => "unknown file".to_owned(),
    }
}

/// Names files that are not Kafka's, with their kind, size and age.
pub(crate) fn files_text(remedy: &Remedy, now: Timestamp) -> String {
    let RemedyAction::Files { dir, names, kind, modified, owner, is_recognized } = &remedy.action else {
        return remedy_title(remedy);
    };
    let path = match names.first() {
        Some(name) if *kind != OtherFileKind::OldLogs => dir.join(name),
        _ => dir.clone(),
    };
    let owner = if *is_recognized { String::new() } else { format!(", owner {owner}") };
    format!(
        "{} ({}, {}{owner}, written {})",
        shell::quote(path),
        file_kind_text(*kind, names.len()),
        bytes(remedy.freed),
        age(*modified, now)
    )
}

/// Returns the next step if only files that krescue does not recognize would make room. It selects none of them.
pub(crate) fn unrecognized_text(largest: &Remedy, now: Timestamp, list_command: &str) -> String {
    format!(
        "Ask the owner of {} to move it, or enlarge the volume. krescue does not recognize it, and another program \
         may need it. This lists all ways to free space: {list_command}",
        files_text(largest, now)
    )
}

fn remedy_details(remedy: &Remedy, now: Timestamp) -> Vec<(&'static str, String)> {
    let (loses, after) = match &remedy.action {
        RemedyAction::Backup { plan, .. } => (
            format!("the undo of plan {}, and the bytes that it removed", short_hash(plan)),
            "Kafka starts as usual".to_owned(),
        ),
        RemedyAction::Files { is_recognized, .. } => (
            format!("no record, only {}", files_text(remedy, now)),
            format!(
                "{}a backup moves it to the quarantine, and without one it is deleted",
                if *is_recognized { "" } else { "krescue does not know whether another program needs it; " }
            ),
        ),
        RemedyAction::Compact { partition, compaction, .. } => summary::compaction_details(partition, compaction),
        RemedyAction::Move { partition, to, .. } => (
            "nothing, because the copy is compared before the original is deleted".to_owned(),
            format!("Kafka serves {partition} from {}", to.display()),
        ),
        RemedyAction::Replica { partition, leader, refetch, .. } => (
            format!("this broker's copy of {partition}; its leader, broker {leader}, has every record"),
            format!("Kafka fetches it again, which takes back {} of the freed space", bytes(*refetch)),
        ),
        _ => return Vec::new(),
    };
    vec![("Loses", loses), ("After", after)]
}

/// Returns what a row does, as a command in lower case.
pub(crate) fn remedy_title(remedy: &Remedy) -> String {
    match &remedy.action {
        RemedyAction::Files { is_recognized: false, owner, .. } => {
            format!("delete {} ({}, owner {owner})", remedy_place(remedy), remedy_object(remedy))
        }
        RemedyAction::Delete(_)
        | RemedyAction::Files { .. }
        | RemedyAction::Backup { .. }
        | RemedyAction::Compact { .. }
        | RemedyAction::Replica { .. } => format!("delete {} ({})", remedy_place(remedy), remedy_object(remedy)),
        RemedyAction::Shorten { topic, limits } => {
            let ms = limits.retention_ms.unwrap_or_default().unsigned_abs();
            format!("shorten the retention of {topic} to {}", duration(ms / 1000))
        }
        RemedyAction::Balance(moves) => {
            format!("move {} to other log dirs", plural(moves.len() as u64, "partition", "partitions"))
        }
        RemedyAction::Move { partition, to, .. } => format!("move {partition} to {}", to.display()),
        RemedyAction::LocalRetention { topic, bytes } => {
            format!("limit {topic} to {} on disk per partition", text::bytes(*bytes))
        }
        RemedyAction::CompactionLag { topic, lag_ms, delay } => {
            let also = if *delay == DeleteDelay::Zero { ", file.delete.delay.ms=0" } else { "" };
            format!("make the log cleaner compact {topic} (max.compaction.lag.ms={lag_ms}{also})")
        }
        RemedyAction::KeepCompacted { topic, change } => {
            format!("keep {topic} compacted ({})", change.assignments().join(", "))
        }
        RemedyAction::Roll { topic, segment_bytes, .. } => {
            let size = segment_bytes.map_or_default(|size| format!(", and lower segment.bytes to {}", bytes(size)));
            format!("roll the active segments of {topic}{size}")
        }
        RemedyAction::Fit(fit) => fit_text(fit),
        RemedyAction::Retention(SizeLimit { topic, bytes, kept_s, .. }) => {
            let kept = kept_s.map_or_default(|seconds| format!(" ({} of records)", rough_duration(seconds)));
            format!("limit {topic} to {} per partition{kept}", text::bytes(*bytes))
        }
        RemedyAction::DeleteRecords(cuts) => {
            if let [(partition, before)] = cuts.as_slice() {
                return format!("delete {partition} before offset {}", text::offset(*before));
            }
            let topics: BTreeSet<&str> = cuts.iter().map(|(partition, _)| partition.topic.as_str()).collect();
            format!("delete the oldest records of {}", short_list(topics, MAX_NAMES))
        }
    }
}

/// Describes a `Fit`: shorter retention times that make the data fit the volume, or the need to choose more topics.
fn fit_text(fit: &TimeLimitFit) -> String {
    let Some((topic, seconds)) = fit.shortened().next() else {
        return "make the volume fit, which needs more of these topics".to_owned();
    };
    let others = match fit.shortened().skip(1).count() as u64 {
        0 => String::new(),
        count => format!(", and shorten {} by the same percentage", plural(count, "more topic", "more topics")),
    };
    let segments = fit.segment_bytes.map_or_default(|size| format!(", in segments of {}", bytes(size)));
    format!("keep {} of {} instead of {}{others}{segments}", kept_time(seconds), topic.name, old_kept_time(topic))
}

fn kept_time(seconds: u64) -> String {
    const HOUR: u64 = 3_600;
    const DAY: u64 = 24 * HOUR;
    if seconds.is_multiple_of(DAY) {
        return plural(seconds / DAY, "day", "days");
    }
    if seconds.is_multiple_of(HOUR) && seconds < 2 * DAY { format!("{} h", seconds / HOUR) } else { duration(seconds) }
}

fn old_kept_time(topic: &FitTopic) -> String {
    if topic.protection == Some(ProtectionReason::KeptForEver) {
        "everything".to_owned()
    } else {
        kept_time(topic.current_s)
    }
}

/// Returns what a topic keeps before and after the volume is made to fit.
pub(crate) fn fit_topic_text(topic: &FitTopic) -> String {
    match (topic.new_limit_s, topic.protection) {
        (Some(seconds), _) => format!("keeps {} instead of {}", kept_time(seconds), old_kept_time(topic)),
        _ if topic.is_chosen => format!("keeps {}", old_kept_time(topic)),
        (None, None) => "left out".to_owned(),
        (None, Some(ProtectionReason::Internal)) => "left out (internal)".to_owned(),
        (None, Some(ProtectionReason::Compacted)) => "left out (compacted)".to_owned(),
        (None, Some(ProtectionReason::KeptForEver)) => "left out (no time limit)".to_owned(),
    }
}

/// Returns the alternative to shorter limits, as a sentence.
pub(crate) fn needed_size_text(fit: &TimeLimitFit) -> String {
    format!("A volume of {} would need no change.", bytes(fit.needed_size))
}

/// Says why no setting makes the log cleaner shrink a topic, and what helps instead.
pub(crate) fn cleaner_obstacle_text(obstacle: &CleanerObstacle) -> String {
    match obstacle {
        CleanerObstacle::NewKeys { topic, deletes, is_confirmed } => {
            let keys = if *is_confirmed {
                "a sample shows that their keys are new"
            } else {
                "it is unknown whether newer records overwrite them"
            };
            let cause = format!(
                "Compaction is unlikely to shrink topic {topic}: the log cleaner has kept most of its records, and \
                 {keys}. To be sure, count the keys with segments --keys (K), which also names the setting \
                 that removes overwritten records."
            );
            if is_internal(topic) {
                return format!("{cause} New keys need a larger volume, or clients that reuse their ids.");
            }
            let deletion = if *deletes { "a lower retention" } else { "cleanup.policy=compact,delete" };
            format!(
                "{cause} New keys need a larger volume, or {deletion}. With that setting, retention deletes the oldest \
                 keys with their only values."
            )
        }
        CleanerObstacle::NoRoom { topic, missing, delay } => format!(
            "To compact topic {topic}, the log cleaner may need {} more free space for its copy, in the worst case. \
             Free that much first, or enlarge the volume.{}",
            bytes(*missing),
            match delay {
                DeleteDelay::AsSet => " With file.delete.delay.ms=0, it needs room for at most two segments.",
                DeleteDelay::Zero => "",
            }
        ),
        CleanerObstacle::MinLag { topic } => format!(
            "Most records of topic {topic} are too new to be compacted. If no consumer needs every value for so long, \
             lower its min.compaction.lag.ms."
        ),
        CleanerObstacle::NotRunning { topic } => {
            format!("No setting of topic {topic} frees space, because the log cleaner is disabled or has failed on it.")
        }
    }
}

/// Returns what follows "frees": an amount, or just "space" for cleaner settings that free nothing at once.
pub(crate) fn remedy_freed_text(remedy: &Remedy) -> String {
    match remedy.action {
        RemedyAction::KeepCompacted { .. } if remedy.freed == 0 => "space".to_owned(),
        RemedyAction::CompactionLag { .. } | RemedyAction::KeepCompacted { .. } => {
            format!("about {}", bytes(remedy.freed))
        }
        RemedyAction::Roll { .. } => format!("up to {}", bytes(remedy.freed)),
        _ => bytes(remedy.freed),
    }
}

pub(crate) fn remedy_when(remedy: &Remedy) -> String {
    match (&remedy.action, remedy.within_ms) {
        (RemedyAction::Move { .. } | RemedyAction::Balance(_), _) => "after the copy".to_owned(),
        (_, None) => "after new writes".to_owned(),
        (_, Some(0)) => "now".to_owned(),
        (_, Some(ms)) => format!("within {}", duration(ms.div_ceil(1000))),
    }
}

pub(crate) fn remedy_brokers(remedy: &Remedy) -> String {
    match remedy.brokers.as_slice() {
        [] if remedy.topic().is_some() || remedy.fit().is_some() => "all replicas".to_owned(),
        [] => "this broker".to_owned(),
        [id] => format!("broker {id}"),
        ids if ids.len() > MAX_NAMES => format!("{} brokers", ids.len()),
        ids => format!("brokers {}", ids.iter().map(ToString::to_string).collect::<Vec<_>>().join(",")),
    }
}

/// Returns a row as the action of a next step.
pub(crate) fn remedy_action(remedy: &Remedy) -> String {
    if let Some(fit) = remedy.fit() {
        return format!("{} (a volume of {} would avoid that)", fit_text(fit), bytes(fit.needed_size));
    }
    // This remedy changes how its topic grows, so the bytes that it frees now say little about its effect.
    if remedy.bounds_growth() {
        return format!("{}. The log cleaner then runs in time, and has room for its copy", remedy_title(remedy));
    }
    // A lasting limit is meant to stay in effect, and this one deletes nothing yet.
    if remedy.is_lasting() && remedy.freed == 0 {
        return format!("{}, beyond which Kafka deletes its oldest records", remedy_title(remedy));
    }
    let title_omits_loss = remedy.loses_records() && !matches!(remedy.action, RemedyAction::DeleteRecords(_));
    let loss = if title_omits_loss { "deletes its oldest records and " } else { "" };
    format!("{}, which {loss}frees {} {}", remedy_title(remedy), remedy_freed_text(remedy), remedy_when(remedy))
}
