//! The list of everything that frees space on a volume, least loss first, as both front ends show it.
//!
//! It includes the ways to free a volume while its broker runs.

use std::collections::{BTreeSet, HashMap};

use super::offer::FreeLine;
use super::{contents, groups, loses, short_dir, startup_effect, summary};
use crate::format::file_name::DirName;
use crate::format::other_file::OtherFileKind;
use crate::format::quantity::short_list;
use crate::plan::Class;
use crate::plan::cleanup::{
    Candidates, CleanerObstacle, DeleteDelay, DeletionCost, RecordRisk, Remedy, RemedyAction, RowName,
};
use crate::plan::retention::is_internal;
use crate::plan::volumes::{Fit, FitTopic, ProtectionReason, SizeLimit};
use crate::present::command_line::short_hash;
use crate::present::text::{self, age, bytes, duration, plural};
use crate::present::volumes::rough_duration;
use crate::terms::{Order, Timestamp, shell};

/// Up to this many brokers are named.
const MAX_BROKERS: usize = 3;

const MAX_TOPICS: usize = 3;

/// A row, with its index among the lines or the ways.
#[derive(Debug, Clone, Copy)]
pub(crate) enum CleanupRow<'a> {
    Line(usize, &'a FreeLine),
    Way(usize, &'a Remedy),
}

impl CleanupRow<'_> {
    /// Returns its group, from 1 for the least loss to 6 for valid records.
    pub(crate) fn order(self) -> u8 {
        match self {
            Self::Line(_, line) => match line.cost {
                DeletionCost::Leftover(_) => 1,
                DeletionCost::Uploaded | DeletionCost::PastRetention => 3,
                DeletionCost::Stray | DeletionCost::Records => 6,
            },
            Self::Way(_, way) => match way.action {
                RemedyAction::Backup { .. } => 1,
                RemedyAction::Files { .. } => 2,
                RemedyAction::Compact { .. } => 3,
                RemedyAction::Move { .. } => 4,
                RemedyAction::Replica { .. } => 5,
                _ => 6,
            },
        }
    }

    /// Returns its group in a list for people, where the compactions follow the expired segments.
    pub(crate) fn group(self) -> (u8, bool) {
        (self.order(), matches!(self, Self::Way(_, way) if way.is_compaction()))
    }

    pub(crate) fn is_marked(self) -> bool {
        match self {
            Self::Line(_, line) => line.marked > 0,
            Self::Way(_, way) => way.is_marked,
        }
    }

    /// Returns the bytes that its marked part frees, or all of it if it is not marked.
    pub(crate) fn freed(self) -> u64 {
        match self {
            Self::Line(_, line) if line.marked > 0 => line.freed(),
            Self::Line(_, line) => line.whole(),
            Self::Way(_, way) => way.freed,
        }
    }

    /// Returns what it costs in few enough words for a column, and how serious that is.
    pub(crate) fn risk(self) -> (&'static str, Class) {
        const LOSSLESS: (&str, Class) = ("no data loss", Class::A);
        match self {
            Self::Line(_, line) => match line.cost.class() {
                Class::A => LOSSLESS,
                Class::B => ("same as Kafka", Class::B),
                Class::C => ("DATA LOSS", Class::C),
            },
            Self::Way(_, way) => match way.action {
                RemedyAction::Backup { .. } => ("ends an undo", Class::B),
                RemedyAction::Files { is_recognized: false, .. } => ("MAY BE NEEDED", Class::C),
                RemedyAction::Files { .. } => ("not Kafka's", Class::B),
                RemedyAction::Compact { .. } => ("same as Kafka", Class::B),
                RemedyAction::Move { .. } => LOSSLESS,
                RemedyAction::Replica { .. } => ("fetched again", Class::B),
                _ => remedy_risk(way),
            },
        }
    }

    /// Returns what it deletes or moves.
    pub(crate) fn what(self) -> String {
        let way = match self {
            Self::Line(_, line) => return contents(line),
            Self::Way(_, way) => way,
        };
        match &way.action {
            RemedyAction::Backup { .. } => "krescue's backup".to_owned(),
            RemedyAction::Files { kind, names, .. } => kind_text(*kind, names.len()),
            RemedyAction::Compact { .. } => "overwritten records".to_owned(),
            RemedyAction::Move { .. } => "move the partition".to_owned(),
            RemedyAction::Replica { .. } => "follower replica".to_owned(),
            _ => remedy_title(way),
        }
    }

    /// Returns the partition, the file or the plan that it is about.
    pub(crate) fn place(self) -> String {
        let way = match self {
            Self::Line(_, line) => return short_dir(&line.dir_name),
            Self::Way(_, way) => way,
        };
        match &way.action {
            RemedyAction::Backup { plan, .. } => format!("plan {}", short_hash(plan)),
            RemedyAction::Files { dir, names, kind, .. } => match names.first() {
                Some(name) if *kind != OtherFileKind::OldLogs => name.clone(),
                _ => dir.display().to_string(),
            },
            RemedyAction::Compact { partition, .. }
            | RemedyAction::Move { partition, .. }
            | RemedyAction::Replica { partition, .. } => partition.to_string(),
            _ => way.topic().unwrap_or_default().to_owned(),
        }
    }
}

/// The rows of a volume, and the facts that describe them.
#[derive(Debug, Clone, Copy)]
pub(crate) struct CleanupList<'a> {
    pub(crate) lines: &'a [FreeLine],
    pub(crate) ways: &'a [Remedy],
    pub(crate) candidates: Option<Candidates<'a>>,
    pub(crate) now: Timestamp,
}

impl<'a> CleanupList<'a> {
    /// Returns the rows, least loss first.
    pub(crate) fn rows(&self) -> Vec<CleanupRow<'a>> {
        let lines = self.lines.iter().enumerate().map(|(at, line)| CleanupRow::Line(at, line));
        let ways = self.ways.iter().enumerate().map(|(at, way)| CleanupRow::Way(at, way));
        let mut rows: Vec<CleanupRow<'a>> = lines.chain(ways).collect();
        rows.order_by_key(|row| row.group());
        rows
    }

    /// Returns the lookup of the name that selects the marked part of a row, or all of it if it is not marked.
    pub(crate) fn names(&self) -> impl Fn(CleanupRow<'_>) -> String + 'a {
        let mut by_name: HashMap<&str, Vec<&FreeLine>> = HashMap::new();
        for line in self.lines.iter().filter(|line| line.log_start.is_some()) {
            by_name.entry(&line.dir_name).or_default().push(line);
        }
        move |row| match row {
            CleanupRow::Way(_, way) => way.name().map_or_default(|name| name.to_string()),
            CleanupRow::Line(_, line) if line.log_start.is_none() => RowName::Stale(line.dir_name.clone()).to_string(),
            CleanupRow::Line(_, line) => {
                let named = by_name.get(line.dir_name.as_str()).into_iter().flatten();
                let before = named.filter(|other| other.cost < line.cost && other.is_same_partition(line));
                let own = if line.marked > 0 { line.marked } else { line.pieces.len() };
                RowName::Segments(line.dir_name.clone(), before.map(|other| other.pieces.len()).sum::<usize>() + own)
                    .to_string()
            }
        }
    }

    /// Returns the one fact about a row that matters most beside its name, in two or three words.
    pub(crate) fn remark(&self, row: CleanupRow<'_>) -> Option<String> {
        let way = match row {
            CleanupRow::Line(_, line) if line.cost == DeletionCost::Records && self.ends_with_active_segment(line) => {
                return Some(
                    self.line_remark(line)
                        .map_or_else(|| "all records".to_owned(), |remark| format!("all records, {remark}")),
                );
            }
            CleanupRow::Line(_, line) => return self.line_remark(line).map(str::to_owned),
            CleanupRow::Way(_, way) => way,
        };
        Some(match &way.action {
            RemedyAction::Files { is_recognized: false, owner, .. } => format!("owner {owner}"),
            RemedyAction::Backup { at, .. } | RemedyAction::Files { modified: at, .. } => age(*at, self.now),
            RemedyAction::Move { to, .. } => {
                let from = way.partition().and_then(|(from, _)| from.file_name());
                let name = to.file_name().filter(|name| Some(*name) != from);
                format!("to {}", name.unwrap_or(to.as_os_str()).display())
            }
            RemedyAction::Compact { lacks: lacks @ 1.., .. } => format!("needs {} first", bytes(*lacks)),
            RemedyAction::Compact { compaction, .. } if compaction.is_partial => "partly read".to_owned(),
            RemedyAction::Replica { leader, .. } => format!("broker {leader} has it"),
            _ => return None,
        })
    }

    fn line_remark(&self, line: &FreeLine) -> Option<&'static str> {
        match (line.cost, record_risk(&self.candidates?, line)) {
            (DeletionCost::PastRetention, _) if self.is_deleted_by_leader(line) => Some("gone on the leader"),
            (_, Some(RecordRisk::Read)) => Some("read"),
            (_, Some(RecordRisk::SoleCopyRead)) => Some("only known copy, read"),
            (_, Some(RecordRisk::SoleCopyUnread)) => Some("only known copy"),
            _ => None,
        }
    }

    /// Checks whether the marked part of a line, or all of it if it is not marked, leaves its partition empty.
    fn ends_with_active_segment(&self, line: &FreeLine) -> bool {
        let name = DirName::parse(&line.dir_name);
        let active =
            self.candidates.zip(name.partition()).and_then(|(all, partition)| all.others.active.get(partition));
        let end = line.next_start().or_else(|| line.pieces.last()?.next_offset);
        active.is_some_and(|base_offset| end > Some(*base_offset))
    }

    fn is_deleted_by_leader(&self, line: &FreeLine) -> bool {
        let name = DirName::parse(&line.dir_name);
        let known = self.candidates.zip(name.partition());
        known.is_some_and(|(all, partition)| all.others.deleted_by_leader.contains(partition))
    }

    /// Returns what a row costs and what follows from it, as labelled phrases. The first one is the cost.
    pub(crate) fn details(&self, row: CleanupRow<'_>) -> Vec<(&'static str, String)> {
        let line = match row {
            CleanupRow::Way(_, way) => return way_details(way, self.now),
            CleanupRow::Line(_, line) if line.marked == 0 => &line.whole_line(),
            CleanupRow::Line(_, line) => line,
        };
        let loss = match line.cost {
            DeletionCost::PastRetention if self.is_deleted_by_leader(line) => {
                "only records that the leader has already deleted".to_owned()
            }
            _ => loses(line),
        };
        let mut facts = vec![("Loses", format!("{}: {loss}", short_dir(&line.dir_name)))];
        if let Some(groups) = groups(line) {
            let replicas = line.elsewhere.as_deref();
            let replicas = replicas.unwrap_or("unknown, because this host has no metadata");
            facts.extend([("Replicas", replicas.to_owned()), ("Consumers", groups)]);
        }
        facts.push(("After", startup_effect(line)));
        facts
    }
}

/// Chooses `count` of `rows` for a short list, and returns their indexes. Every group has a row before any has two.
///
/// If not all rows fit, a group has only one, apart from the selected rows that lose records.
pub(crate) fn digest(rows: &[CleanupRow<'_>], count: usize) -> Vec<usize> {
    let indexed: Vec<(usize, CleanupRow<'_>)> = rows.iter().copied().enumerate().collect();
    let mut ranked = Vec::new();
    for group in indexed.chunk_by(|a, b| a.1.group() == b.1.group()) {
        let (marked, others): (Vec<_>, Vec<_>) = group.iter().copied().partition(|row| row.1.is_marked());
        let places = marked.into_iter().chain(others).enumerate();
        let places = places.filter(|(place, (_, row))| {
            *place == 0 || rows.len() <= count || row.is_marked() && row.risk().1 == Class::C
        });
        ranked.extend(places.map(|(place, row)| (place > 0, !row.1.is_marked(), place, row.0)));
    }
    ranked.sort_unstable();
    let mut chosen: Vec<usize> = ranked.iter().take(count).map(|rank| rank.3).collect();
    chosen.sort_unstable();
    chosen
}

/// Counts rows by their group: `2 moves, 5 with data loss`.
pub(crate) fn counts_text(rows: &[CleanupRow<'_>]) -> String {
    let groups = rows.chunk_by(|a, b| a.group() == b.group());
    let counts = groups.map(|group| {
        let (one, several) = match group.first().map(|row| row.group()) {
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

/// Ranks the marked segments of a line of valid records, or its first segment if none is marked.
pub(super) fn record_risk(candidates: &Candidates<'_>, line: &FreeLine) -> Option<RecordRisk> {
    if line.cost != DeletionCost::Records {
        return None;
    }
    let end = line.next_start().or_else(|| line.pieces.first()?.next_offset)?;
    let name = DirName::parse(&line.dir_name);
    let partition = name.partition()?;
    Some(candidates.risk(partition, end))
}

fn kind_text(kind: OtherFileKind, count: usize) -> String {
    match kind {
        OtherFileKind::HeapDump => "heap dump".to_owned(),
        OtherFileKind::CoreDump => "crash dump".to_owned(),
        OtherFileKind::OldLogs => plural(count as u64, "old log", "old logs"),
        OtherFileKind::Unknown => "unknown file".to_owned(),
    }
}

/// Names files that are not Kafka's, with their kind, size and age.
pub(crate) fn files_text(way: &Remedy, now: Timestamp) -> String {
    let RemedyAction::Files { dir, names, kind, modified, owner, is_recognized } = &way.action else {
        return remedy_title(way);
    };
    let path = match names.first() {
        Some(name) if *kind != OtherFileKind::OldLogs => dir.join(name),
        _ => dir.clone(),
    };
    let owner = if *is_recognized { String::new() } else { format!(", owner {owner}") };
    format!(
        "{} ({}, {}{owner}, written {})",
        shell::quote(path),
        kind_text(*kind, names.len()),
        bytes(way.freed),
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

fn way_details(way: &Remedy, now: Timestamp) -> Vec<(&'static str, String)> {
    let (loses, after) = match &way.action {
        RemedyAction::Backup { plan, .. } => (
            format!("the undo of plan {}, and the bytes that it removed", short_hash(plan)),
            "Kafka starts as usual".to_owned(),
        ),
        RemedyAction::Files { is_recognized, .. } => (
            format!("no record, only {}", files_text(way, now)),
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
pub(crate) fn remedy_title(way: &Remedy) -> String {
    let row = CleanupRow::Way(0, way);
    match &way.action {
        RemedyAction::Files { is_recognized: false, owner, .. } => {
            format!("delete {} ({}, owner {owner})", row.place(), row.what())
        }
        RemedyAction::Files { .. }
        | RemedyAction::Backup { .. }
        | RemedyAction::Compact { .. }
        | RemedyAction::Replica { .. } => {
            format!("delete {} ({})", row.place(), row.what())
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
            let size = segment_bytes.map(|size| format!(", and lower segment.bytes to {}", bytes(size)));
            format!("roll the active segments of {topic}{}", size.unwrap_or_default())
        }
        RemedyAction::Fit(fit) => fit_text(fit),
        RemedyAction::Retention(SizeLimit { topic, bytes, kept_s, .. }) => {
            format!("limit {topic} to {} per partition{}", text::bytes(*bytes), kept_remark(*kept_s))
        }
        RemedyAction::DeleteRecords(cuts) => {
            if let [(partition, before)] = cuts.as_slice() {
                return format!("delete {partition} before offset {}", text::offset(*before));
            }
            let topics: BTreeSet<&str> = cuts.iter().map(|(partition, _)| partition.topic.as_str()).collect();
            format!("delete the oldest records of {}", short_list(topics, MAX_TOPICS))
        }
    }
}

fn fit_text(fit: &Fit) -> String {
    let Some((topic, seconds)) = fit.shortened().next() else {
        return "make the volume fit, which needs more of these topics".to_owned();
    };
    let others = match fit.shortened().skip(1).count() as u64 {
        0 => String::new(),
        count => format!(", and shorten {} by the same percentage", plural(count, "more topic", "more topics")),
    };
    let segments = fit.segment_bytes.map_or_default(|size| format!(", in segments of {}", bytes(size)));
    format!("keep {} of {} instead of {}{others}{segments}", kept(seconds), topic.name, kept_before(topic))
}

/// Returns the action of the next step that makes a volume fit.
fn fit_action(fit: &Fit) -> String {
    format!("{} (a volume of {} would avoid that)", fit_text(fit), bytes(fit.needed_size))
}

/// Returns how much time a size limit keeps, in brackets after a space.
fn kept_remark(seconds: Option<u64>) -> String {
    seconds.map_or_default(|seconds| format!(" ({} of records)", rough_duration(seconds)))
}

fn kept(seconds: u64) -> String {
    match (seconds % 86_400, seconds % 3_600) {
        (0, _) => plural(seconds / 86_400, "day", "days"),
        (_, 0) if seconds < 2 * 86_400 => format!("{} h", seconds / 3_600),
        _ => duration(seconds),
    }
}

fn kept_before(topic: &FitTopic) -> String {
    if topic.protection == Some(ProtectionReason::KeptForEver) { "everything".to_owned() } else { kept(topic.before) }
}

/// Returns what a topic keeps before and after the volume is made to fit.
pub(crate) fn fit_topic_text(topic: &FitTopic) -> String {
    match (topic.after, topic.protection) {
        (Some(seconds), _) => format!("keeps {} instead of {}", kept(seconds), kept_before(topic)),
        _ if topic.is_chosen => format!("keeps {}", kept_before(topic)),
        (None, None) => "left out".to_owned(),
        (None, Some(ProtectionReason::Internal)) => "left out (internal)".to_owned(),
        (None, Some(ProtectionReason::Compacted)) => "left out (compacted)".to_owned(),
        (None, Some(ProtectionReason::KeptForEver)) => "left out (no time limit)".to_owned(),
    }
}

/// Returns the alternative to shorter limits, as a sentence.
pub(crate) fn needed_size_text(fit: &Fit) -> String {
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

/// Returns the space that a row frees on this volume.
pub(crate) fn remedy_frees(way: &Remedy) -> String {
    match way.action {
        RemedyAction::KeepCompacted { .. } if way.freed == 0 => "space".to_owned(),
        RemedyAction::CompactionLag { .. } | RemedyAction::KeepCompacted { .. } => {
            format!("about {}", bytes(way.freed))
        }
        RemedyAction::Roll { .. } => format!("up to {}", bytes(way.freed)),
        _ => bytes(way.freed),
    }
}

/// Returns when the space is free.
pub(crate) fn remedy_when(way: &Remedy) -> String {
    match (&way.action, way.within_ms) {
        (RemedyAction::Move { .. } | RemedyAction::Balance(_), _) => "after the copy".to_owned(),
        (_, None) => "after new writes".to_owned(),
        (_, Some(0)) => "now".to_owned(),
        (_, Some(ms)) => format!("within {}", duration(ms.div_ceil(1000))),
    }
}

/// Returns the brokers that gain space.
pub(crate) fn remedy_brokers(way: &Remedy) -> String {
    match way.brokers.as_slice() {
        [] if way.topic().is_some() || way.fit().is_some() => "all replicas".to_owned(),
        [] => "this broker".to_owned(),
        [id] => format!("broker {id}"),
        ids if ids.len() > MAX_BROKERS => format!("{} brokers", ids.len()),
        ids => {
            let ids: Vec<String> = ids.iter().map(ToString::to_string).collect();
            format!("brokers {}", ids.join(","))
        }
    }
}

/// Returns what a row costs in few enough words for a column, and how serious that is.
pub(crate) fn remedy_risk(way: &Remedy) -> (&'static str, Class) {
    match &way.action {
        RemedyAction::Files { .. } | RemedyAction::Backup { .. } => CleanupRow::Way(0, way).risk(),
        _ if way.hastens_kafka() => ("same as Kafka", Class::B),
        _ if way.deletes_only_later() => ("LOSS LATER", Class::C),
        _ if way.loses_records() => ("DATA LOSS", Class::C),
        _ => ("no data loss", Class::A),
    }
}

/// Returns a row as the action of a next step.
pub(crate) fn remedy_action(way: &Remedy) -> String {
    if let Some(fit) = way.fit() {
        return fit_action(fit);
    }
    if way.bounds_growth() {
        return format!("{}. The log cleaner then runs in time, and has room for its copy", remedy_title(way));
    }
    if way.is_lasting() && way.freed == 0 {
        return format!("{}, beyond which Kafka deletes its oldest records", remedy_title(way));
    }
    let hides_loss = way.loses_records() && !matches!(way.action, RemedyAction::DeleteRecords(_));
    let loss = if hides_loss { "deletes its oldest records and " } else { "" };
    format!("{}, which {loss}frees {} {}", remedy_title(way), remedy_frees(way), remedy_when(way))
}
