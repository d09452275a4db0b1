//! The list of everything that frees space on a volume, least loss first, as both front ends show it.

use std::collections::HashMap;

use super::offer::FreeLine;
use super::{compaction, contents, groups, live, loses, short_dir, startup_effect};
use crate::format::file_name::DirName;
use crate::format::other_file::OtherFileKind;
use crate::plan::Class;
use crate::plan::cleanup::{Candidates, DeletionCost, RecordRisk, Remedy, RemedyAction, RowName};
use crate::present::command_line::short_hash;
use crate::present::text::{age, bytes, plural};
use crate::terms::{Order, Timestamp, shell};

/// A row, with its index among the lines or the ways.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Row<'a> {
    Line(usize, &'a FreeLine),
    Way(usize, &'a Remedy),
}

/// The rows of a volume, and the facts that describe them.
#[derive(Debug, Clone, Copy)]
pub(crate) struct List<'a> {
    pub(crate) lines: &'a [FreeLine],
    pub(crate) ways: &'a [Remedy],
    pub(crate) candidates: Option<Candidates<'a>>,
    pub(crate) now: Timestamp,
}

impl Row<'_> {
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
                _ => live::risk(way),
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
            _ => live::what(way),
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

/// Chooses `count` of `rows` for a short list, and returns their indexes. Every group has a row before any has two.
///
/// If not all rows fit, a group has only one, apart from the selected rows that lose records.
pub(crate) fn digest(rows: &[Row<'_>], count: usize) -> Vec<usize> {
    let indexed: Vec<(usize, Row<'_>)> = rows.iter().copied().enumerate().collect();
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
pub(crate) fn counts_text(rows: &[Row<'_>]) -> String {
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

impl<'a> List<'a> {
    /// Returns the rows, least loss first.
    pub(crate) fn rows(&self) -> Vec<Row<'a>> {
        let lines = self.lines.iter().enumerate().map(|(at, line)| Row::Line(at, line));
        let ways = self.ways.iter().enumerate().map(|(at, way)| Row::Way(at, way));
        let mut rows: Vec<Row<'a>> = lines.chain(ways).collect();
        rows.order_by_key(|row| row.group());
        rows
    }

    /// Returns the lookup of the name that selects the marked part of a row, or all of it if it is not marked.
    pub(crate) fn names(&self) -> impl Fn(Row<'_>) -> String + 'a {
        let mut by_name: HashMap<&str, Vec<&FreeLine>> = HashMap::new();
        for line in self.lines.iter().filter(|line| line.log_start.is_some()) {
            by_name.entry(&line.dir_name).or_default().push(line);
        }
        move |row| match row {
            Row::Way(_, way) => way.name().map_or_default(|name| name.to_string()),
            Row::Line(_, line) if line.log_start.is_none() => RowName::Stale(line.dir_name.clone()).to_string(),
            Row::Line(_, line) => {
                let named = by_name.get(line.dir_name.as_str()).into_iter().flatten();
                let before = named.filter(|other| other.cost < line.cost && other.is_same_partition(line));
                let own = if line.marked > 0 { line.marked } else { line.pieces.len() };
                RowName::Segments(line.dir_name.clone(), before.map(|other| other.pieces.len()).sum::<usize>() + own)
                    .to_string()
            }
        }
    }

    /// Returns the one fact about a row that matters most beside its name, in two or three words.
    pub(crate) fn remark(&self, row: Row<'_>) -> Option<String> {
        let way = match row {
            Row::Line(_, line) if line.cost == DeletionCost::Records && self.ends_with_active_segment(line) => {
                return Some(
                    self.line_remark(line)
                        .map_or_else(|| "all records".to_owned(), |remark| format!("all records, {remark}")),
                );
            }
            Row::Line(_, line) => return self.line_remark(line).map(str::to_owned),
            Row::Way(_, way) => way,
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
    pub(crate) fn details(&self, row: Row<'_>) -> Vec<(&'static str, String)> {
        let line = match row {
            Row::Way(_, way) => return way_details(way, self.now),
            Row::Line(_, line) if line.marked == 0 => &line.whole_line(),
            Row::Line(_, line) => line,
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
        return live::what(way);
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
        RemedyAction::Compact { partition, compaction, .. } => compaction::details(partition, compaction),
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
