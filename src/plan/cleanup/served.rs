//! Finds, sizes and lists the remedies that free a volume while a running broker keeps serving it.
//!
//! A *remedy* is one way to free space, such as a move or a lower retention, and is one *row* of the list. A topic
//! *floods* the volume if it alone fills it. The *route* is the list of steps that krescue suggests. A *roll* closes a
//! topic's active segments, so that Kafka can delete or compact them. `Pressure` is a volume's usage and forecast.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::mem::discriminant;
use std::path::{Path, PathBuf};

use super::cleaner::{
    CleanerRun, DeleteDelay, cleaner_wait_ms, has_new_keys, has_short_lag, is_cleaner_running, is_mostly_too_new,
    missing_for_copy, short_lag_ms,
};
use super::remedy::ROLL_MS;
use super::{
    Choices, CleanerObstacle, FileInUse, FreeableLog, Remedy, RemedyAction, RollEffect, Tombstones, can_shorten,
    freeable_closed_segments,
};
use crate::plan::balance::{Balance, DEFAULT_TOLERANCE, DirLoad, PlannedMove};
use crate::plan::budget::VolumeBudget;
use crate::plan::retention::host::oversized_segments;
use crate::plan::retention::{HostRetention, LogRole, RetainedLog, StaleSegmentKind, WhatIf, plan_retention};
use crate::plan::volumes::{CLEANER_BACKOFF_MS, GOAL_PERCENT, NEARLY_FULL, Pressure, SizeLimit};
use crate::terms::{Order, Timestamp, TopicPartition};

const MAX_MOVE_ROWS: usize = 3;
const MAX_ROWS_PER_KIND: usize = 10;
/// A deleted file that still exists this long after `file.delete.delay.ms` no longer counts as about to be freed.
const OVERDUE_MS: u64 = 600_000;
/// The list says why a compacted topic has no row if it fills the volume, or takes one part in this many of it.
const LARGE_DIVISOR: u64 = 10;
const MIB: u64 = 1 << 20;

/// The remedies for one served volume.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct RemedyList {
    pub(crate) dir: PathBuf,
    pub(crate) pressure: Pressure,
    /// The bytes that the rows are sized for.
    pub(crate) target: u64,
    /// The rows, least loss first.
    pub(crate) remedies: Vec<Remedy>,
    /// The row that the route takes now. There is none while waiting is enough, or if only the operator can choose.
    pub(crate) best: Option<usize>,
    /// The bytes that Kafka is already moving or deleting, if they are worth waiting for.
    pub(crate) pending: u64,
    /// The longest delay of those bytes by Kafka's timers.
    pub(crate) pending_ms: u64,
    /// Whether some of them are being moved.
    pub(crate) is_moving_away: bool,
    /// A topic whose large active segments are set to roll with their next records.
    pub(crate) rolling_topic: Option<String>,
    /// Why the cleaner cannot shrink the largest compacted topic that has no row.
    pub(crate) cleaner_obstacle: Option<CleanerObstacle>,
    /// Sentences about space that the rows leave out, such as that which a link or a snapshot keeps in use.
    pub(crate) warnings: Vec<String>,
    pub(crate) file_in_use: Option<FileInUse>,
    /// The replicas that can be moved, with the bytes that each frees. The rows have only the best few.
    pub(crate) movable: BTreeMap<TopicPartition, u64>,
    /// The closed segments whose records can be deleted.
    pub(crate) deletable: Vec<FreeableLog>,
    /// The log dirs of the broker that accept replicas.
    pub(crate) open_dirs: Vec<PathBuf>,
    pub(crate) broker: Option<i32>,
}

impl RemedyList {
    pub(crate) fn new(dir: PathBuf, pressure: Pressure) -> Self {
        Self {
            dir,
            pressure,
            target: 0,
            remedies: Vec::new(),
            best: None,
            pending: 0,
            pending_ms: 0,
            is_moving_away: false,
            rolling_topic: None,
            cleaner_obstacle: None,
            warnings: Vec::new(),
            file_in_use: None,
            movable: BTreeMap::new(),
            deletable: Vec::new(),
            open_dirs: Vec::new(),
            broker: None,
        }
    }

    /// Sets `target` to the `asked` bytes, or else to what brings the volume down to `GOAL_PERCENT`. It keeps the
    /// `pending` bytes that Kafka is already freeing only if they reach the headroom (a share of the volume for new
    /// records), or if they alone cover `asked` or end the *alarm* that the volume is nearly full or fills soon.
    pub(crate) fn set_target_and_pending(&mut self, pending: u64, asked: Option<u64>) {
        let headroom = VolumeBudget::of_pressure(&self.pressure).headroom();
        self.target = asked.unwrap_or_else(|| self.shortage(GOAL_PERCENT).max(headroom));
        let needed = asked.unwrap_or_else(|| self.bytes_to_end_alarm());
        let is_worth_waiting = pending >= headroom || (1..=pending).contains(&needed);
        self.pending = if is_worth_waiting { pending } else { 0 };
    }

    fn bytes_to_end_alarm(&self) -> u64 {
        self.shortage(NEARLY_FULL - 1)
    }

    /// Returns the bytes to free so that the volume is at most `percent` full, and lasts an hour.
    fn shortage(&self, percent: u64) -> u64 {
        let budget = VolumeBudget::of_pressure(&self.pressure);
        let for_growth = if self.pressure.is_soon_full() { budget.goal_bytes() } else { 0 };
        budget.used().saturating_sub(budget.total / 100 * percent).max(for_growth)
    }

    pub(crate) fn best_remedy(&self) -> Option<&Remedy> {
        self.remedies.get(self.best?)
    }

    /// Returns the row that a front end may recommend. An unrecognized file is only worth a question.
    pub(crate) fn recommended(&self) -> Option<usize> {
        if self.best_remedy()?.is_unrecognized() { None } else { self.best }
    }

    /// Makes `remedy` the best row. It takes the place of a row that makes the same change with other figures.
    pub(crate) fn set_best(&mut self, mut remedy: Remedy) {
        let is_same_change = |row: &Remedy| {
            let is_same_kind = discriminant(&row.action) == discriminant(&remedy.action);
            is_same_kind && row.topic() == remedy.topic() && row.row_name() == remedy.row_name()
        };
        if let Some(at) = self.remedies.iter().position(is_same_change) {
            remedy.brokers = self.remedies.remove(at).brokers;
        }
        self.remedies.insert(0, remedy.clone());
        self.remedies.order_by_key(Remedy::served_loss_rank);
        self.best = self.remedies.iter().position(|row| *row == remedy);
    }
}

/// The inputs for the list of the volume `pressure`. `volumes` are all volumes of the broker, this one too, and
/// `file_rows` are the ready-made rows that delete backups and files which are not Kafka's.
pub(crate) struct ServedVolume<'a> {
    pub(crate) pressure: &'a Pressure,
    pub(crate) volumes: &'a [Pressure],
    /// The log dirs that accept replicas.
    pub(crate) open_dirs: Vec<PathBuf>,
    pub(crate) host: &'a HostRetention,
    pub(crate) broker: Option<i32>,
    /// Returns the brokers of one partition of a topic, or of all its partitions.
    pub(crate) brokers_of: &'a dyn Fn(&str, Option<&TopicPartition>) -> Vec<i32>,
    /// Returns the bytes that links or snapshots keep in use of this many (`usize::MAX`: all) oldest segments of a log.
    pub(crate) pinned_bytes: &'a dyn Fn(&RetainedLog, usize) -> u64,
    pub(crate) file_rows: Vec<Remedy>,
    /// The size of each `-delete` dir, and when it was renamed.
    pub(crate) deleted_dirs: Vec<(u64, Timestamp)>,
    /// The tombstones of the large compacted partitions, by their dirs.
    pub(crate) tombstones: HashMap<PathBuf, Tombstones>,
}

/// The replicas of one topic that stay on the volume.
struct TopicLogs<'a> {
    name: &'a str,
    logs: Vec<&'a RetainedLog>,
}

impl TopicLogs<'_> {
    fn bytes(&self) -> u64 {
        self.logs.iter().map(|log| log.facts.bytes()).sum()
    }

    fn compacts(&self) -> bool {
        self.logs.iter().any(|log| log.limits.policy.compacts())
    }
}

impl ServedVolume<'_> {
    /// Returns the rows that free the `asked` bytes, or a proposed amount, beyond what Kafka is already freeing. They
    /// are in the order of loss: other files, moves, tiered storage, sooner rolls and compactions, lower retention, and
    /// deleted records. The caller chooses the best row.
    pub(crate) fn remedies(&self, dir: &Path, asked: Option<u64>, choices: &Choices) -> RemedyList {
        let budget = VolumeBudget::of_pressure(self.pressure);
        let (leaving, staying) = self.leaving_and_staying();
        let (pending, pending_ms) = self.pending(&leaving, &staying);
        let mut list = RemedyList::new(dir.to_owned(), self.pressure.clone());
        list.set_target_and_pending(pending, asked);
        // If Kafka is already freeing the whole target, the rows are sized for that target and not for 0 bytes.
        let amount = if pending < list.target { list.target - pending } else { list.target };
        let culprit = choices.topic.as_deref().or(budget.flood_topic());
        let topics = by_topic(&staying, culprit);
        let movable = staying.iter().map(|log| (log.facts.topic_partition.clone(), self.freed_by_removal(log)));

        let mut remedies: Vec<Remedy> =
            self.file_rows.iter().map(|files| self.broker_row(files.action.clone(), files.freed, 0)).collect();
        remedies.extend(self.move_rows(&staying, amount));
        remedies.extend(rows_for(&topics, |topic| self.local_retention_row(topic, amount)));
        let min_freed = budget.worthwhile_bytes().min(amount).max(MIB);
        let (with_room, without_room) = self.roll_and_compaction_rows(&topics, min_freed, budget.flood_topic());
        let cleaner_obstacle = topics
            .iter()
            .filter(|topic| with_room.iter().all(|row| row.topic() != Some(topic.name)))
            .find_map(|topic| self.cleaner_obstacle(topic, &without_room));
        remedies.extend(with_room);
        // The other topics keep their retention while the culprit may lose records. `spares` says that it may not.
        if culprit.is_none_or(|topic| choices.spares(topic)) {
            remedies.extend(self.fit_row(choices, asked));
        }
        remedies.extend(rows_for(&topics, |topic| self.retention_row(topic, amount)));
        remedies.extend(rows_for(&topics, |topic| self.delete_records_row(topic, amount)));
        let is_spared =
            |remedy: &Remedy| choices.is_lossless || remedy.topic().is_some_and(|topic| choices.spares(topic));
        remedies.retain(|remedy| !(remedy.loses_records() && is_spared(remedy)));

        let still_needed = asked.unwrap_or_else(|| list.bytes_to_end_alarm()).saturating_sub(pending);
        let worth_waiting = budget.worthwhile_bytes().min(still_needed).max(MIB);
        let rolling = topics.iter().find(|topic| {
            self.freed_by_next_write(topic, budget.flood_topic() == Some(topic.name)) >= worth_waiting
                && self.missing_for_copy(topic.name, DeleteDelay::AsSet) == 0
        });
        RemedyList {
            rolling_topic: rolling.map(|topic| topic.name.to_owned()),
            cleaner_obstacle,
            remedies,
            pending_ms,
            is_moving_away: !leaving.is_empty(),
            movable: movable.filter(|(_, freed)| *freed > 0).collect(),
            deletable: staying.iter().filter_map(|log| self.deletable(log)).collect(),
            open_dirs: self.open_dirs.clone(),
            broker: self.broker,
            ..list
        }
    }

    /// Returns the rows that make Kafka delete or compact sooner: those for which the cleaner has room, and the others.
    fn roll_and_compaction_rows(
        &self,
        topics: &[TopicLogs<'_>],
        min_freed: u64,
        flood: Option<&str>,
    ) -> (Vec<Remedy>, Vec<Remedy>) {
        let mut rows = rows_for(topics, |topic| self.keep_compacted_row(topic));
        rows.extend(rows_for(topics, |topic| self.roll_row(topic, min_freed, flood == Some(topic.name))));
        rows.extend(rows_for(topics, |topic| self.compaction_lag_row(topic, min_freed)));
        let (mut with_room, without_room): (Vec<_>, Vec<_>) = rows.into_iter().partition(|row| self.has_room_for(row));
        // If a topic's `KeepCompacted` row (`bounds_growth`) frees space now, it replaces the topic's other rows here.
        let lasting: Vec<_> = with_room.iter().filter(|row| row.bounds_growth() && row.freed > 0).cloned().collect();
        with_room.retain(|row| row.bounds_growth() || lasting.iter().all(|other| other.topic() != row.topic()));
        (with_room, without_room)
    }

    /// Returns what `topic` frees without a row, because its settings already make the next write roll its segments. A
    /// log counts with its whole active segment, or else with what the roll adds to the cleaner's next run.
    fn freed_by_next_write(&self, topic: &TopicLogs<'_>, floods: bool) -> u64 {
        let rolling =
            topic.logs.iter().filter(|log| log.limits.segment_ms == ROLL_MS || floods && is_past_segment_size(log));
        let freed = rolling.map(|log| {
            let run = if has_short_lag(log) { self.cleaner_run(log) } else { CleanerRun::default() };
            freed_by_roll(log, true).unwrap_or(run.freed_after_roll.saturating_sub(run.freed_now))
        });
        freed.sum()
    }

    fn logs(&self, role: LogRole) -> impl Iterator<Item = &RetainedLog> {
        self.host.logs.iter().filter(move |log| log.facts.role == role)
    }

    /// Returns the replicas that Kafka is moving off the volume, and the others on it.
    fn leaving_and_staying(&self) -> (Vec<&RetainedLog>, Vec<&RetainedLog>) {
        let is_here = |log: &&RetainedLog| self.pressure.has_dir(&log.facts.log_dir);
        let copies = self.logs(LogRole::Future).filter(|log| !is_here(log));
        let moving: BTreeSet<_> = copies.map(|log| &log.facts.topic_partition).collect();
        let here = self.logs(LogRole::Current).filter(is_here);
        here.partition(|log| moving.contains(&log.facts.topic_partition))
    }

    /// Returns the bytes that become free without any action, and their longest delay.
    fn pending(&self, leaving: &[&RetainedLog], staying: &[&RetainedLog]) -> (u64, u64) {
        let delay_ms = self.host.logs.iter().map(delete_delay_ms).max().unwrap_or(0);
        let overdue_before = (self.host.now.0).saturating_sub_unsigned(delay_ms.saturating_add(OVERDUE_MS));
        let files = staying.iter().flat_map(|log| &log.facts.leftovers);
        let files = files.filter(|file| file.kind == StaleSegmentKind::Deleted);
        let renamed = files.map(|file| (file.allocated, file.changed_at)).chain(self.deleted_dirs.iter().copied());
        let renamed: u64 = renamed.filter(|(_, at)| at.0 >= overdue_before).map(|(bytes, _)| bytes).sum();
        let moved: u64 = leaving.iter().map(|log| log.facts.bytes()).sum();
        let expired = self.freed_by_retention(staying, None);
        let check_ms = if expired > 0 { self.check_interval_ms() } else { 0 };
        let (compacted, cleaner_ms) = self.pending_compaction(staying);
        (renamed + moved + expired + compacted, delay_ms.saturating_add(check_ms.max(cleaner_ms)))
    }

    /// Returns the bytes that a short `max.compaction.lag.ms` is about to free, and how long the cleaner may wait.
    fn pending_compaction(&self, staying: &[&RetainedLog]) -> (u64, u64) {
        let mut bytes = 0;
        let mut wait_ms = 0;
        for topic in by_topic(staying, None) {
            let Some(log) = topic.logs.first().filter(|log| has_short_lag(log)) else { continue };
            let freed: u64 = topic.logs.iter().map(|log| self.cleaner_run(log).freed_now).sum();
            if freed > 0 && self.missing_for_copy(topic.name, DeleteDelay::AsSet) == 0 {
                bytes += freed;
                wait_ms = wait_ms.max(cleaner_wait_ms(short_lag_ms(log).unsigned_abs()));
            }
        }
        (bytes, wait_ms)
    }

    fn cleaner_run(&self, log: &RetainedLog) -> CleanerRun {
        if !log.limits.policy.compacts() {
            return CleanerRun::default();
        }
        let tombstones = self.tombstones.get(&log.facts.log_dir.join(&log.facts.dir_name));
        CleanerRun::estimate(log, tombstones.copied().unwrap_or_default(), self.host.now)
    }

    /// Returns the bytes that the cleaner lacks to compact `topic`. A setting applies to all volumes, so each counts.
    fn missing_for_copy(&self, topic: &str, delay: DeleteDelay) -> u64 {
        let logs: Vec<_> = self.logs(LogRole::Current).filter(|log| log.facts.topic_partition.topic == topic).collect();
        let missing = |volume: &Pressure| {
            let here: Vec<_> = logs.iter().copied().filter(|log| volume.has_dir(&log.facts.log_dir)).collect();
            missing_for_copy(&here, &|log| self.cleaner_run(log), delay, volume.space.free)
        };
        self.volumes.iter().map(missing).max().unwrap_or(0)
    }

    /// Checks whether the cleaner has room for the copies that the settings of `row` cause.
    fn has_room_for(&self, row: &Remedy) -> bool {
        row.topic().is_some_and(|topic| self.missing_for_copy(topic, delete_delay_after(row)) == 0)
    }

    /// Returns the row of permanent settings for a compacted topic that would fill the volume, or whose copy would.
    fn keep_compacted_row(&self, topic: &TopicLogs<'_>) -> Option<Remedy> {
        let change = self.pressure.cleaner_change(topic.name)?;
        let freed = |log: &&RetainedLog| {
            let run = self.cleaner_run(log);
            let active = log.facts.segments.last().map_or(0, |active| active.bytes);
            if change.segment_bytes.is_some_and(|size| active > size) {
                return run.freed_after_roll;
            }
            if run.is_due { run.freed_now } else { 0 }
        };
        let action = RemedyAction::KeepCompacted { topic: topic.name.to_owned(), change };
        let freed: u64 = topic.logs.iter().map(freed).sum();
        Some(self.topic_row(topic, action, freed, (freed > 0).then_some(CLEANER_BACKOFF_MS)))
    }

    /// Returns the row that shortens `max.compaction.lag.ms`, so that the cleaner compacts partitions that are not due.
    /// It leaves out the partitions that `roll_row` counts.
    fn compaction_lag_row(&self, topic: &TopicLogs<'_>, min_freed: u64) -> Option<Remedy> {
        let first = topic.logs.first().filter(|log| !has_short_lag(log))?;
        let logs =
            topic.logs.iter().filter(|log| log.limits.segment_ms <= ROLL_MS || freed_by_roll(log, false).is_none());
        let runs: Vec<_> = logs.map(|log| self.cleaner_run(log)).filter(|run| !run.is_due).collect();
        let without_write: u64 = runs.iter().map(|run| run.freed_now).sum();
        let after_roll: u64 = runs.iter().map(|run| run.freed_after_roll).sum();
        // The row counts on a roll if the closed segments free too little, or less than half of the whole.
        let needs_write = without_write < min_freed.max(after_roll / 2);
        let freed = if needs_write { after_roll } else { without_write };
        if freed < min_freed {
            return None;
        }
        let lag_ms = short_lag_ms(first);
        let wait = cleaner_wait_ms(lag_ms.unsigned_abs());
        let (delay, delay_ms) = match self.missing_for_copy(topic.name, DeleteDelay::AsSet) {
            0 => (DeleteDelay::AsSet, delete_delay_ms(first)),
            _ => (DeleteDelay::Zero, 0),
        };
        let action = RemedyAction::CompactionLag { topic: topic.name.to_owned(), lag_ms, delay };
        let within_ms = if needs_write { None } else { Some(wait.saturating_add(delay_ms)) };
        Some(self.topic_row(topic, action, freed, within_ms))
    }

    /// Returns why no row shrinks a large or growing compacted topic. `without_room` has the rows that were left out
    /// because the cleaner's copy would not fit.
    fn cleaner_obstacle(&self, topic: &TopicLogs<'_>, without_room: &[Remedy]) -> Option<CleanerObstacle> {
        let rows = without_room.iter().filter(|row| row.topic() == Some(topic.name));
        let row_delay = rows.map(delete_delay_after).min_by_key(|delay| self.missing_for_copy(topic.name, *delay));
        let has_row = row_delay.is_some();
        let is_large = topic.bytes() >= self.pressure.space.total / LARGE_DIVISOR;
        let fills_volume = self.pressure.fastest().is_some_and(|share| share.cause.topic() == Some(topic.name));
        if !topic.compacts() || !(has_row || is_large || fills_volume) {
            return None;
        }
        let name = topic.name.to_owned();
        let holds_for_most = |test: &dyn Fn(&RetainedLog) -> bool| {
            topic.logs.iter().filter(|log| test(log)).map(|log| log.facts.bytes()).sum::<u64>() > topic.bytes() / 2
        };
        let is_under_way = topic.logs.iter().any(|log| {
            let run = self.cleaner_run(log);
            (run.is_due || has_short_lag(log)) && run.freed_after_roll >= MIB
        });
        if has_row || is_under_way {
            let delay = row_delay.unwrap_or(DeleteDelay::AsSet);
            let missing = self.missing_for_copy(topic.name, delay);
            return (missing > 0).then_some(CleanerObstacle::NoRoom { topic: name, missing, delay });
        }
        if holds_for_most(&|log| !is_cleaner_running(log)) {
            return Some(CleanerObstacle::NotRunning { topic: name });
        }
        if holds_for_most(&|log| is_mostly_too_new(log, self.host.now)) {
            return Some(CleanerObstacle::MinLag { topic: name });
        }
        let deletes = topic.logs.iter().any(|log| log.limits.deletes());
        let is_confirmed = holds_for_most(&|log| log.limits.evidence.kept_share.is_some_and(|kept| kept.is_confirmed));
        holds_for_most(&has_new_keys).then_some(CleanerObstacle::NewKeys { topic: name, deletes, is_confirmed })
    }

    /// Returns the bytes that removing `log` frees: its size without what hard links or snapshots keep in use.
    fn freed_by_removal(&self, log: &RetainedLog) -> u64 {
        log.facts.bytes().saturating_sub((self.pinned_bytes)(log, usize::MAX))
    }

    fn check_interval_ms(&self) -> u64 {
        u64::try_from(self.host.broker.check_interval_ms).unwrap_or(0)
    }

    /// Returns what the next retention check frees, with `limit` in place of the size limit.
    fn freed_by_retention(&self, logs: &[&RetainedLog], limit: Option<u64>) -> u64 {
        let limits = WhatIf { retention_ms: None, retention_bytes: limit.and_then(|bytes| i64::try_from(bytes).ok()) };
        let freed = logs.iter().map(|log| {
            let retention = plan_retention(&log.facts, &log.limits.what_if(limits), self.host.now);
            retention.totals.delete.bytes.saturating_sub((self.pinned_bytes)(log, retention.deleted_count()))
        });
        freed.sum()
    }

    /// Searches for the highest size limit, in whole MiB, that frees `amount` more bytes, or else the most.
    fn size_limit_for(&self, logs: &[&RetainedLog], amount: u64) -> u64 {
        let goal =
            self.freed_by_retention(logs, None).saturating_add(amount).min(self.freed_by_retention(logs, Some(MIB)));
        let largest = logs.iter().map(|log| log.facts.bytes()).max().unwrap_or(0);
        let mut enough = 1;
        let mut too_high = largest / MIB + 1;
        while enough + 1 < too_high {
            let middle = u64::midpoint(enough, too_high);
            if self.freed_by_retention(logs, Some(middle * MIB)) >= goal {
                enough = middle;
            } else {
                too_high = middle;
            }
        }
        enough * MIB
    }

    /// Returns a row that affects only this broker, and frees its space within `delay` ms.
    fn broker_row(&self, action: RemedyAction, freed: u64, delay: u64) -> Remedy {
        Remedy { within_ms: Some(delay), brokers: self.broker.into_iter().collect(), ..Remedy::new(action, freed) }
    }

    /// Returns the row of a setting of `topic`, which affects all of its brokers.
    fn topic_row(&self, topic: &TopicLogs<'_>, action: RemedyAction, freed: u64, within_ms: Option<u64>) -> Remedy {
        Remedy { within_ms, brokers: (self.brokers_of)(topic.name, None), ..Remedy::new(action, freed) }
    }

    fn size_limit_row(&self, topic: &TopicLogs<'_>, limit: u64, action: RemedyAction) -> Option<Remedy> {
        let freed_anyway = self.freed_by_retention(&topic.logs, None);
        let freed = self.freed_by_retention(&topic.logs, Some(limit)).saturating_sub(freed_anyway);
        let delay = delete_delay_ms(topic.logs.first()?).saturating_add(self.check_interval_ms());
        (freed > 0).then(|| self.topic_row(topic, action, freed, Some(delay)))
    }

    fn local_retention_row(&self, topic: &TopicLogs<'_>, amount: u64) -> Option<Remedy> {
        topic.logs.first().filter(|log| log.limits.tiered)?;
        let bytes = self.size_limit_for(&topic.logs, amount);
        self.size_limit_row(topic, bytes, RemedyAction::LocalRetention { topic: topic.name.to_owned(), bytes })
    }

    /// Returns the row that shortens the retention of the large topics until the volume no longer fills.
    fn fit_row(&self, choices: &Choices, asked: Option<u64>) -> Option<Remedy> {
        let projection = &self.pressure.projection;
        let fit = projection.fit_time_limits(&choices.topics, asked)?;
        let brokers: BTreeSet<i32> = fit.topics.iter().flat_map(|topic| (self.brokers_of)(&topic.name, None)).collect();
        let freed = projection.deleted_by(&fit.change());
        Some(Remedy {
            within_ms: Some(projection.delay_s().saturating_mul(1000)),
            brokers: brokers.into_iter().collect(),
            ..Remedy::new(RemedyAction::Fit(fit), freed)
        })
    }

    /// Returns the row that lowers the topic's `retention.bytes` just enough to free `amount`.
    fn retention_row(&self, topic: &TopicLogs<'_>, amount: u64) -> Option<Remedy> {
        topic.logs.first().filter(|log| can_shorten(log, &self.pressure.dirs))?;
        let bytes = self.size_limit_for(&topic.logs, amount);
        let kept_s = self.pressure.projection.seconds_in(topic.name, bytes);
        let name = topic.name.to_owned();
        let limit =
            SizeLimit { topic: name, bytes, kept_s, segment_bytes: None, skips_delete_delay: false, is_lasting: false };
        self.size_limit_row(topic, bytes, RemedyAction::Retention(limit))
    }

    fn deletable(&self, log: &RetainedLog) -> Option<FreeableLog> {
        if !can_shorten(log, &self.pressure.dirs) {
            return None;
        }
        freeable_closed_segments(&log.facts, &log.limits, &plan_retention(&log.facts, &log.limits, self.host.now))
    }

    /// Returns the deletion of the oldest whole segments of the topic's largest replica.
    fn delete_records_row(&self, topic: &TopicLogs<'_>, amount: u64) -> Option<Remedy> {
        let logs = topic.logs.iter().filter(|log| can_shorten(log, &self.pressure.dirs));
        let log = logs.max_by_key(|log| log.facts.bytes())?;
        let closed = self.deletable(log)?;
        let mut freed = 0;
        let mut first_kept = None;
        for segment in closed.segments.iter().filter(|segment| !segment.past_retention) {
            if freed >= amount {
                break;
            }
            freed += segment.freed;
            first_kept = Some(segment.next_offset);
        }
        if freed == 0 {
            return None;
        }
        let partition = closed.topic_partition;
        Some(Remedy {
            brokers: (self.brokers_of)(topic.name, Some(&partition)),
            within_ms: Some(delete_delay_ms(log).saturating_add(self.check_interval_ms())),
            ..Remedy::new(RemedyAction::DeleteRecords(vec![(partition, first_kept?)]), freed)
        })
    }

    /// Returns the roll of the active segments that hold most of their log, if Kafka can shrink them once closed.
    fn roll_row(&self, topic: &TopicLogs<'_>, min_freed: u64, floods: bool) -> Option<Remedy> {
        let logs =
            topic.logs.iter().filter(|log| log.limits.segment_ms > ROLL_MS && !(floods && is_past_segment_size(log)));
        let oversized = oversized_segments(topic.logs.iter().copied(), self.pressure.space.total);
        let segment_bytes = oversized.first().map(|topic| topic.segment_bytes);

        let freed: u64 = logs.clone().filter_map(|log| freed_by_roll(log, floods)).sum();
        let rolled = logs.filter(|log| freed_by_roll(log, floods).is_some());
        let known_freed: u64 = rolled.map(|log| self.cleaner_run(log).freed_after_roll).sum();
        let effect = if !topic.compacts() {
            RollEffect::Deletes
        } else if known_freed > freed / 2 {
            RollEffect::Shrinks
        } else {
            RollEffect::MayShrink
        };
        let action = RemedyAction::Roll { topic: topic.name.to_owned(), segment_bytes, effect };
        (freed >= min_freed).then(|| self.topic_row(topic, action, freed, None))
    }

    /// Returns the smallest moves that free `amount`. If there is none, it returns a balance and the largest moves.
    fn move_rows(&self, staying: &[&RetainedLog], amount: u64) -> Vec<Remedy> {
        let others = self.volumes.iter().filter(|volume| volume.dirs != self.pressure.dirs);
        let rooms = others.filter_map(|volume| {
            let dir = self.open_dirs.iter().find(|dir| volume.has_dir(dir))?;
            Some((VolumeBudget::of_pressure(volume).move_room(), dir))
        });
        let (Some((room, to)), Some(_)) = (rooms.max(), self.broker) else { return Vec::new() };
        let fitting = staying.iter().filter(|log| log.facts.bytes() <= room);
        let mut logs: Vec<_> =
            fitting.map(|log| (self.freed_by_removal(log), *log)).filter(|(freed, _)| *freed > 0).collect();
        logs.order_by_key(|(freed, _)| (*freed < amount, freed.abs_diff(amount)));
        let mut rows = Vec::new();
        if let Some(&(most, log)) = logs.first()
            && most < amount
            && let Some((moves, freed)) = self.plan_balance()
            && freed > most
        {
            rows.push(self.broker_row(RemedyAction::Balance(moves), freed, delete_delay_ms(log)));
        }
        for (freed, log) in logs.into_iter().take(MAX_MOVE_ROWS) {
            let partition = log.facts.topic_partition.clone();
            let action = RemedyAction::Move { partition, from: log.facts.log_dir.clone(), to: to.clone(), catch_up: 0 };
            rows.push(self.broker_row(action, freed, delete_delay_ms(log)));
        }
        rows
    }

    /// Returns the moves of `krescue balance` and what they free here, if each destination has room for them.
    fn plan_balance(&self) -> Option<(Vec<PlannedMove>, u64)> {
        // A `-future` dir means that a move is already under way.
        if self.logs(LogRole::Future).next().is_some() {
            return None;
        }
        let load = |dir: &PathBuf| {
            let (number, volume) = self.volumes.iter().enumerate().find(|(_, volume)| volume.has_dir(dir))?;
            let logs = self.logs(LogRole::Current).filter(|log| log.facts.log_dir == *dir);
            let mut movable: Vec<_> = logs.map(|log| (log.facts.topic_partition.clone(), log.facts.bytes())).collect();
            movable.sort();
            Some(DirLoad {
                dir: dir.clone(),
                volume: Some(number.to_string()),
                free: Some(volume.space.free),
                room: Some(VolumeBudget::of_space(volume.space).move_room()),
                bytes: movable.iter().map(|(_, bytes)| bytes).sum(),
                movable,
            })
        };
        let loads: Vec<DirLoad> = self.open_dirs.iter().filter_map(load).collect();
        let moves = Balance::plan(&loads, DEFAULT_TOLERANCE).moves;
        // `krescue balance` ignores how the volumes grow, so check that each destination keeps room for that.
        for volume in self.volumes {
            let arriving: u64 =
                moves.iter().filter(|planned| volume.has_dir(&planned.to)).map(|planned| planned.bytes).sum();
            if arriving > VolumeBudget::of_pressure(volume).move_room() {
                return None;
            }
        }
        let leaving =
            moves.iter().filter(|planned| self.pressure.has_dir(&planned.from) && !self.pressure.has_dir(&planned.to));
        let leaving: BTreeSet<_> = leaving.map(|planned| &planned.partition).collect();
        let logs = self.logs(LogRole::Current).filter(|log| leaving.contains(&log.facts.topic_partition));
        let freed = logs.map(|log| self.freed_by_removal(log)).sum();
        Some((moves, freed))
    }
}

/// Returns the size of an active segment that holds most of its log, if Kafka can shrink it once it is closed.
/// A compacted log needs a running cleaner, and repeated keys or a policy that also deletes. Any other log must exceed
/// `retention.bytes` or have a `retention.ms` below `segment.ms`, unless it `floods` the volume and gets a limit later.
fn freed_by_roll(log: &RetainedLog, floods: bool) -> Option<u64> {
    let active = log.facts.segments.last()?;
    let limits = &log.limits;
    let shrinks = if limits.policy.compacts() {
        is_cleaner_running(log) && (limits.deletes() || !has_new_keys(log))
    } else {
        let is_over_size = u64::try_from(limits.retention_bytes).is_ok_and(|limit| limit < active.bytes);
        limits.deletes() && (floods || is_over_size || (0..limits.segment_ms).contains(&limits.retention_ms))
    };
    (shrinks && active.bytes > log.facts.bytes() / 2).then_some(active.allocated.min(active.freed))
}

/// Checks whether the next record rolls the active segment, as after krescue has lowered a topic's `segment.bytes`.
fn is_past_segment_size(log: &RetainedLog) -> bool {
    let size = u64::try_from(log.config.segment_bytes.value).ok();
    log.facts.segments.last().zip(size).is_some_and(|(active, size)| active.bytes > size)
}

fn delete_delay_after(row: &Remedy) -> DeleteDelay {
    match row.action {
        RemedyAction::CompactionLag { delay, .. } => delay,
        RemedyAction::KeepCompacted { .. } => DeleteDelay::Zero,
        _ => DeleteDelay::AsSet,
    }
}

fn delete_delay_ms(log: &RetainedLog) -> u64 {
    u64::try_from(log.config.file_delete_delay_ms.value).unwrap_or(0)
}

fn rows_for(topics: &[TopicLogs<'_>], row: impl Fn(&TopicLogs<'_>) -> Option<Remedy>) -> Vec<Remedy> {
    topics.iter().filter_map(row).take(MAX_ROWS_PER_KIND).collect()
}

/// Groups replicas by topic. The `flood` comes first, and the others follow by size.
fn by_topic<'a>(logs: &[&'a RetainedLog], flood: Option<&str>) -> Vec<TopicLogs<'a>> {
    let mut topics: BTreeMap<&str, Vec<&RetainedLog>> = BTreeMap::new();
    for &log in logs {
        topics.entry(&log.facts.topic_partition.topic).or_default().push(log);
    }
    let mut topics: Vec<_> = topics.into_iter().map(|(name, logs)| TopicLogs { name, logs }).collect();
    topics.order_by_cached_key(|topic| (Some(topic.name) != flood, Reverse(topic.bytes())));
    topics
}
