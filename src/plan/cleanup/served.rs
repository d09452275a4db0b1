//! Finds and sizes the ways to free a volume that a running broker serves.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use super::live::{LiveStep, LiveWay, LiveWays, ROLL_MS, freed_by_roll};
use super::{Choices, Inflow, Way, can_shorten, freeable};
use crate::plan::balance::{Balance, DEFAULT_TOLERANCE, DirLoad};
use crate::plan::retention::segment_size::oversized_segments;
use crate::plan::retention::{HostRetention, LogRole, RetainedLog, StaleSegmentKind, WhatIf, plan_retention};
use crate::plan::volumes::{GOAL_PERCENT, NEARLY_FULL, Pressure, SpaceFacts};
use crate::terms::{Order, Timestamp, TopicPartition};

/// Moves fill their destination up to this usage, in percent.
const DESTINATION_PERCENT: u64 = 85;
/// A row is worth a step if it frees one part in this many of the volume.
const STEP_DIVISOR: u64 = 100;
/// The proposed amount is at least one part in this many of the volume.
const TARGET_DIVISOR: u64 = 20;
/// A file that may be needed is worth a question if it frees enough, or one part in this many of the volume.
const QUESTION_DIVISOR: u64 = 5;
const MAX_MOVES: usize = 3;
const MAX_TOPICS: usize = 10;
/// Kafka has forgotten a renamed file that is still there this long after its delay.
const OVERDUE_MS: u64 = 600_000;
const HOUR_SECONDS: u64 = 3600;
const MIB: u64 = 1 << 20;

/// The facts about a volume and its broker.
pub(crate) struct ServedVolume<'a> {
    pub(crate) pressure: &'a Pressure,
    pub(crate) volumes: &'a [Pressure],
    /// The log dirs that accept replicas.
    pub(crate) open_dirs: Vec<PathBuf>,
    pub(crate) host: &'a HostRetention,
    pub(crate) broker: Option<i32>,
    /// Returns the brokers of one partition of a topic, or of all its partitions.
    pub(crate) holders: &'a dyn Fn(&str, Option<&TopicPartition>) -> Vec<i32>,
    /// Returns the bytes that links or snapshots keep in use of this many of a log's oldest segments.
    pub(crate) held: &'a dyn Fn(&RetainedLog, usize) -> u64,
    pub(crate) files: Vec<Way>,
    /// The size of each `-delete` dir, and when it was renamed.
    pub(crate) deleted_dirs: Vec<(u64, Timestamp)>,
}

struct TopicLogs<'a> {
    name: &'a str,
    logs: Vec<&'a RetainedLog>,
}

impl ServedVolume<'_> {
    /// Returns the rows for the `asked` bytes. Without an amount, it proposes one.
    pub(crate) fn ways(&self, dir: &Path, asked: Option<u64>, choices: &Choices) -> LiveWays {
        let (space, inflow) = (self.pressure.space, Inflow::of(self.pressure).among(self.volumes));
        let for_growth = if self.pressure.is_soon_full() { inflow.wanted() } else { 0 };
        let least = space.total / TARGET_DIVISOR;
        let target = asked.unwrap_or_else(|| above(space, GOAL_PERCENT).max(for_growth).max(least));
        let needed = asked.unwrap_or_else(|| above(space, NEARLY_FULL - 1).max(for_growth));
        let (leaving, staying) = self.replicas();
        let (pending, pending_ms) = self.pending(&leaving, &staying);
        let amount = if pending < target { target - pending } else { target };
        let source = choices.topic.as_deref().or(inflow.topic());
        let topics = by_topic(&staying, source);

        let file = |way: &Way| self.local(LiveStep::Files(way.clone()), way.freed, 0);
        let mut ways: Vec<LiveWay> = self.files.iter().map(file).collect();
        let lasting = self.moves(&topics, amount, HOUR_SECONDS);
        // A move whose destination fills within the hour is listed, but taken only for an amount that was asked for.
        let may_move = asked.is_some() || !lasting.is_empty();
        ways.extend(if lasting.is_empty() { self.moves(&topics, amount, 0) } else { lasting });
        let rows = |row: &dyn Fn(&TopicLogs<'_>) -> Option<LiveWay>| -> Vec<LiveWay> {
            topics.iter().filter_map(row).take(MAX_TOPICS).collect()
        };
        ways.extend(rows(&|it| self.local_retention(it, amount)));
        ways.extend(rows(&|it| self.roll(it, amount, inflow.topic() == Some(it.name))));
        let has_culprit = source.is_some_and(|it| !choices.spares(it));
        ways.extend((!has_culprit).then(|| self.fit(choices, asked)).flatten());
        ways.extend(rows(&|it| self.retention(it, amount, asked.is_none().then_some(&inflow))));
        ways.extend(rows(&|it| self.deleted_records(it, amount)));
        let is_spared = |it: &LiveWay| choices.is_lossless || it.topic().is_some_and(|topic| choices.spares(topic));
        ways.retain(|it| !(it.loses_records() && is_spared(it)));

        let missing = needed.saturating_sub(pending);
        let waits = pending >= least || (1..=pending).contains(&needed);
        let worth = (space.total / STEP_DIVISOR).min(missing);
        let find = |test: &dyn Fn(&LiveWay) -> bool| ways.iter().position(test);
        let is_move = |it: &LiveWay| matches!(it.action, LiveStep::Move { .. } | LiveStep::Balance { .. });
        // A deletion does not end the growth, so it is taken only for an amount that the operator has asked for.
        let is_allowed = |it: &LiveWay| it.loses_records() && source.is_some() && (asked.is_some() || it.is_limit());
        let is_roll = |it: &LiveWay| matches!(it.action, LiveStep::Roll { .. });
        let costly = || {
            find(&|it| it.may_be_needed() && it.freed >= missing.min(space.total / QUESTION_DIVISOR))
                .or_else(|| find(&|it| is_allowed(it) && it.topic() == source && it.freed >= worth))
                .or_else(|| find(&|it| is_roll(it) && it.topic() == inflow.topic()))
        };
        let best = find(&|it| it.is_harmless() && it.freed >= worth && (may_move || !is_move(it)))
            .or_else(|| costly().filter(|_| !waits));
        // The projection has counted what Kafka is already deleting, but not the moves. Topics do not pay for other growth.
        let is_ordinary = self.pressure.fastest().is_none_or(|it| it.cause.topic().is_some());
        let may_fit = self.pressure.is_tight() && is_ordinary && leaving.is_empty();
        let best = best
            .filter(|_| missing > 0)
            .or_else(|| find(&|it| may_fit && it.fit().is_some_and(|fit| fit.is_proportionate)));
        let rolling = topics.iter().find(|of| {
            let floods = inflow.topic() == Some(of.name);
            let logs =
                of.logs.iter().filter(|it| it.limits.segment_ms == ROLL_MS || floods && is_past_segment_size(it));
            logs.filter_map(|it| freed_by_roll(it, true)).sum::<u64>() >= worth.max(MIB)
        });
        LiveWays {
            rolling: rolling.map(|it| it.name.to_owned()),
            warnings: Vec::new(),
            dir: dir.to_owned(),
            target,
            best,
            pressure: self.pressure.clone(),
            ways,
            pending: if waits { pending } else { 0 },
            pending_ms,
        }
    }

    fn logs(&self, role: LogRole) -> impl Iterator<Item = &RetainedLog> {
        self.host.logs.iter().filter(move |it| it.facts.role == role)
    }

    /// Returns the replicas that Kafka is moving off the volume, and the others on it.
    fn replicas(&self) -> (Vec<&RetainedLog>, Vec<&RetainedLog>) {
        let is_here = |it: &&RetainedLog| self.pressure.holds(&it.facts.log_dir);
        let copies = self.logs(LogRole::Future).filter(|it| !is_here(it));
        let moving: BTreeSet<_> = copies.map(|it| &it.facts.topic_partition).collect();
        let here = self.logs(LogRole::Current).filter(is_here);
        here.partition(|it| moving.contains(&it.facts.topic_partition))
    }

    /// Returns the bytes that become free without any action, and their longest delay.
    fn pending(&self, leaving: &[&RetainedLog], staying: &[&RetainedLog]) -> (u64, u64) {
        let delay = self.host.logs.iter().map(delete_delay).max().unwrap_or(0);
        let since = (self.host.now.0).saturating_sub_unsigned(delay.saturating_add(OVERDUE_MS));
        let files = staying.iter().flat_map(|it| &it.facts.leftovers);
        let files = files.filter(|it| it.kind == StaleSegmentKind::Deleted);
        let renamed = files.map(|it| (it.allocated, it.changed_at)).chain(self.deleted_dirs.iter().copied());
        let renamed: u64 = renamed.filter(|(_, at)| at.0 >= since).map(|(bytes, _)| bytes).sum();
        let moved: u64 = leaving.iter().map(|it| it.facts.bytes()).sum();
        let expired = self.deleted_by(staying, None);
        let check = if expired > 0 { self.check_interval() } else { 0 };
        (renamed + moved + expired, delay.saturating_add(check))
    }

    fn unheld(&self, it: &RetainedLog) -> u64 {
        it.facts.bytes().saturating_sub((self.held)(it, usize::MAX))
    }

    fn check_interval(&self) -> u64 {
        u64::try_from(self.host.broker.check_interval_ms).unwrap_or(0)
    }

    /// Returns what the next retention check frees, with `limit` in place of the size limit.
    fn deleted_by(&self, logs: &[&RetainedLog], limit: Option<u64>) -> u64 {
        let limits = WhatIf { retention_ms: None, retention_bytes: limit.and_then(|it| i64::try_from(it).ok()) };
        let judged = logs.iter().map(|it| plan_retention(&it.facts, &it.limits.what_if(limits), self.host.now));
        judged.zip(logs).map(|(it, log)| it.totals.delete.bytes.saturating_sub((self.held)(log, it.deleted()))).sum()
    }

    /// Returns the highest size limit, in whole MiB, that frees `amount` more bytes, or else as many as any limit does.
    fn limit_for(&self, logs: &[&RetainedLog], amount: u64) -> u64 {
        let goal = self.deleted_by(logs, None).saturating_add(amount).min(self.deleted_by(logs, Some(MIB)));
        let largest = logs.iter().map(|it| it.facts.bytes()).max().unwrap_or(0);
        let (mut enough, mut too_high) = (1, largest / MIB + 1);
        while enough + 1 < too_high {
            let middle = u64::midpoint(enough, too_high);
            if self.deleted_by(logs, Some(middle * MIB)) >= goal {
                enough = middle;
            } else {
                too_high = middle;
            }
        }
        enough * MIB
    }

    fn local(&self, action: LiveStep, freed: u64, delay: u64) -> LiveWay {
        LiveWay { action, freed, within_ms: Some(delay), brokers: self.broker.into_iter().collect() }
    }

    /// Returns the row of a size limit, if that frees anything.
    fn limited(&self, topic: &TopicLogs<'_>, limit: u64, action: LiveStep) -> Option<LiveWay> {
        let freed = self.deleted_by(&topic.logs, Some(limit)).saturating_sub(self.deleted_by(&topic.logs, None));
        let delay = delete_delay(topic.logs.first()?).saturating_add(self.check_interval());
        (freed > 0).then(|| LiveWay {
            action,
            freed,
            within_ms: Some(delay),
            brokers: (self.holders)(topic.name, None),
        })
    }

    fn local_retention(&self, of: &TopicLogs<'_>, amount: u64) -> Option<LiveWay> {
        of.logs.first().filter(|it| it.limits.tiered)?;
        let (topic, bytes) = (of.name.to_owned(), self.limit_for(&of.logs, amount));
        self.limited(of, bytes, LiveStep::LocalRetention { topic, bytes })
    }

    /// Returns the row that makes the volume fit. It has no request while the chosen topics are not enough.
    fn fit(&self, choices: &Choices, asked: Option<u64>) -> Option<LiveWay> {
        let projection = &self.pressure.projection;
        let fit = projection.fit(&choices.topics, asked)?;
        let brokers: BTreeSet<i32> = fit.topics.iter().flat_map(|it| (self.holders)(&it.name, None)).collect();
        Some(LiveWay {
            freed: projection.deleted_by(&fit.change()),
            action: LiveStep::Fit(fit),
            within_ms: Some(projection.delay_s().saturating_mul(1000)),
            brokers: brokers.into_iter().collect(),
        })
    }

    /// With `inflow`, the topic that floods the volume gets the limit with which it fits for good.
    fn retention(&self, of: &TopicLogs<'_>, amount: u64, inflow: Option<&Inflow>) -> Option<LiveWay> {
        let log = of.logs.first().filter(|it| can_shorten(it, &self.pressure.dirs))?;
        let segment = u64::try_from(log.config.segment_bytes.value).unwrap_or(0);
        let lasting = inflow.filter(|it| it.topic() == Some(of.name)).and_then(|it| it.retention_bytes(segment));
        let bytes = lasting.unwrap_or_else(|| self.limit_for(&of.logs, amount));
        let (topic, kept_s) = (of.name.to_owned(), self.pressure.projection.seconds_in(of.name, bytes));
        self.limited(of, bytes, LiveStep::Retention { topic, bytes, kept_s })
    }

    /// Returns the deletion of the oldest whole segments of the topic's largest replica.
    fn deleted_records(&self, of: &TopicLogs<'_>, amount: u64) -> Option<LiveWay> {
        let logs = of.logs.iter().filter(|it| can_shorten(it, &self.pressure.dirs));
        let log = logs.max_by_key(|it| it.facts.bytes())?;
        let judged = plan_retention(&log.facts, &log.limits, self.host.now);
        let closed = freeable(&log.facts, &log.limits, &judged)?;
        let (mut freed, mut before) = (0, None);
        for segment in closed.segments.iter().filter(|it| !it.past_retention) {
            if freed >= amount {
                break;
            }
            freed += segment.freed;
            before = Some(segment.next_offset);
        }
        let partition = closed.topic_partition;
        Some(LiveWay {
            brokers: (self.holders)(of.name, Some(&partition)),
            action: LiveStep::DeleteRecords { partition, before: before.filter(|_| freed > 0)? },
            freed,
            within_ms: Some(delete_delay(log).saturating_add(self.check_interval())),
        })
    }

    /// Returns the roll of the active segments that hold most of their log, if Kafka can shrink them once closed.
    fn roll(&self, of: &TopicLogs<'_>, amount: u64, floods: bool) -> Option<LiveWay> {
        let logs = of.logs.iter().filter(|it| it.limits.segment_ms > ROLL_MS && !(floods && is_past_segment_size(it)));
        let oversized = oversized_segments(of.logs.iter().copied(), self.pressure.space.total);
        let segment_bytes = oversized.first().map(|it| it.segment_bytes);

        let freed: u64 = logs.filter_map(|it| freed_by_roll(it, floods)).sum();
        let least = (self.pressure.space.total / STEP_DIVISOR).min(amount);
        (freed >= least.max(MIB)).then(|| LiveWay {
            action: LiveStep::Roll { topic: of.name.to_owned(), segment_bytes },
            freed,
            within_ms: None,
            brokers: (self.holders)(of.name, None),
        })
    }

    /// Returns by how much one replica of a topic grows in `seconds`, up to an hour.
    fn growth(&self, topic: &TopicLogs<'_>, seconds: u64) -> u64 {
        let mut growing = self.pressure.shares.iter().take_while(|it| it.bytes_per_s > 0);
        let hour = growing.find(|it| it.cause.topic() == Some(topic.name)).map_or(0, |it| it.next_hour);
        hour / HOUR_SECONDS * seconds / topic.logs.len().max(1) as u64
    }

    /// Returns the smallest moves that free `amount`. If there is none, it returns a balance and the largest moves.
    /// Each destination keeps room for `seconds` of writes.
    fn moves(&self, topics: &[TopicLogs<'_>], amount: u64, seconds: u64) -> Vec<LiveWay> {
        let others = self.volumes.iter().filter(|it| it.dirs != self.pressure.dirs);
        let rooms =
            others.filter_map(|it| Some((room_on(it, seconds), self.open_dirs.iter().find(|dir| it.holds(dir))?)));
        let (Some((room, to)), Some(broker)) = (rooms.max(), self.broker) else {
            return Vec::new();
        };
        let growth: BTreeMap<&str, u64> = topics.iter().map(|it| (it.name, self.growth(it, seconds))).collect();
        let need =
            |of: &TopicPartition, bytes: u64| bytes.saturating_add(growth.get(of.topic.as_str()).copied().unwrap_or(0));
        let logs = topics.iter().flat_map(|it| &it.logs);
        let mut logs: Vec<_> = logs
            .map(|it| (self.unheld(it), *it))
            .filter(|(bytes, it)| *bytes > 0 && need(&it.facts.topic_partition, it.facts.bytes()) <= room)
            .collect();
        logs.order_by_key(|(bytes, _)| (*bytes < amount, bytes.abs_diff(amount)));
        let too_small = logs.first().filter(|(bytes, _)| *bytes < amount);
        let balance = too_small.and_then(|(largest, log)| {
            let (moves, freed) = self.balance(&need, seconds).filter(|(_, freed)| freed > largest)?;
            Some(self.local(LiveStep::Balance { broker, moves }, freed, delete_delay(log)))
        });
        let single = logs.iter().take(MAX_MOVES).map(|(bytes, log)| {
            let (partition, to) = (log.facts.topic_partition.clone(), to.clone());
            self.local(LiveStep::Move { partition, broker, to }, *bytes, delete_delay(log))
        });
        balance.into_iter().chain(single).collect()
    }

    /// Returns the number of moves of a balance and what they free here, if each destination has room for their `need`.
    fn balance(&self, need: &dyn Fn(&TopicPartition, u64) -> u64, seconds: u64) -> Option<(u64, u64)> {
        if self.logs(LogRole::Future).next().is_some() {
            return None;
        }
        let load = |dir: &PathBuf| {
            let (number, volume) = self.volumes.iter().enumerate().find(|(_, it)| it.holds(dir))?;
            let logs = self.logs(LogRole::Current).filter(|it| it.facts.log_dir == *dir);
            let mut movable: Vec<_> = logs.map(|it| (it.facts.topic_partition.clone(), it.facts.bytes())).collect();
            movable.sort();
            Some(DirLoad {
                dir: dir.clone(),
                volume: Some(number.to_string()),
                free: Some(volume.space.free),
                bytes: movable.iter().map(|(_, bytes)| bytes).sum(),
                movable,
            })
        };
        let loads: Vec<DirLoad> = self.open_dirs.iter().filter_map(load).collect();
        let moves = Balance::plan(&loads, DEFAULT_TOLERANCE).moves;
        let fits = self.volumes.iter().all(|volume| {
            let arriving = moves.iter().filter(|it| volume.holds(&it.to));
            arriving.map(|it| need(&it.partition, it.bytes)).sum::<u64>() <= room_on(volume, seconds)
        });
        let leaving = moves.iter().filter(|it| self.pressure.holds(&it.from) && !self.pressure.holds(&it.to));
        let leaving: BTreeSet<_> = leaving.map(|it| &it.partition).collect();
        let logs = self.logs(LogRole::Current);
        let logs = logs.filter(|it| leaving.contains(&it.facts.topic_partition));
        fits.then(|| (moves.len() as u64, logs.map(|it| self.unheld(it)).sum()))
    }
}

/// Returns the bytes that another volume can take, beside the copies that have begun and its next `seconds`.
fn room_on(volume: &Pressure, seconds: u64) -> u64 {
    volume
        .space
        .free_below(DESTINATION_PERCENT)
        .saturating_sub(volume.forecast.sustained.need(seconds).max(volume.incoming))
}

/// Returns the bytes by which a volume is fuller than `percent`.
fn above(space: SpaceFacts, percent: u64) -> u64 {
    let whole = space.used().saturating_add(space.free);
    space.used().saturating_sub(whole / 100 * percent)
}

/// Checks whether the next record rolls the active segment, as after the limit of a flood has lowered `segment.bytes`.
fn is_past_segment_size(log: &RetainedLog) -> bool {
    let size = u64::try_from(log.config.segment_bytes.value).ok();
    log.facts.segments.last().zip(size).is_some_and(|(active, size)| active.bytes > size)
}

fn delete_delay(log: &RetainedLog) -> u64 {
    u64::try_from(log.config.file_delete_delay_ms.value).unwrap_or(0)
}

/// Groups replicas by topic. The `flood` comes first, and the others follow by size.
fn by_topic<'a>(logs: &[&'a RetainedLog], flood: Option<&str>) -> Vec<TopicLogs<'a>> {
    let mut topics: BTreeMap<&str, (u64, Vec<&RetainedLog>)> = BTreeMap::new();
    for &log in logs {
        let (bytes, of_topic) = topics.entry(&log.facts.topic_partition.topic).or_default();
        *bytes += log.facts.bytes();
        of_topic.push(log);
    }
    let mut topics: Vec<_> = topics.into_iter().collect();
    topics.order_by_key(|(name, (bytes, _))| (Some(*name) != flood, Reverse(*bytes)));
    topics.into_iter().map(|(name, (_, logs))| TopicLogs { name, logs }).collect()
}
