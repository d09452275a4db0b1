//! Shows the planner what krescue would read on one broker of the model: files, settings and the cluster's answers.
//!
//! It reads no rate, and nothing else that a real host does not show.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use super::cluster::{Broker, Cluster, FileKind, OtherFile, RETENTION_DELAY, Replica, ReplicaId};
use super::host::{CHECK_SECONDS, Keys};
use super::log::{KIB, Limits, Log};
use super::observer::sampled_share;
use crate::format::other_file::OtherFileKind;
use crate::log::UsageKind;
use crate::plan::budget::VolumeBudget;
use crate::plan::cleanup::{
    FileInUse, FreeableLog, FreeableSegment, MoveDestination, Remedy, RemedyAction, RemedyList, StaleFiles, StaleProof,
    VolumeRemedies,
};
use crate::plan::volumes::{
    CleanerProgress, CleanerSettings, FolderSample, Pressure, Quota, RecordTimes, ReplicaLoad, ReplicationState,
    SegmentTimes, SizeLimits, SpaceFacts, Trace, UsageCause, VolumeLoad, VolumeSamples,
};
use crate::terms::{Offset, Timestamp, TopicPartition};

pub(super) fn time(seconds: f64) -> Timestamp {
    Timestamp((seconds * 1000.0) as i64)
}

pub(super) fn dir(volume: usize) -> PathBuf {
    format!("/volume{volume}").into()
}

pub(super) fn volume_of(dir: &Path) -> usize {
    dir.to_str().unwrap().strip_prefix("/volume").unwrap().parse().unwrap()
}

pub(super) fn topic_name(topic: usize) -> String {
    format!("t{topic}")
}

pub(super) fn topic_of(name: &str) -> usize {
    name[1..].parse().unwrap()
}

pub(super) fn replica_of(partition: &TopicPartition) -> ReplicaId {
    ReplicaId { topic: topic_of(&partition.topic), partition: partition.partition as usize }
}

pub(super) fn partition(id: ReplicaId) -> TopicPartition {
    TopicPartition::new(topic_name(id.topic), i32::try_from(id.partition).unwrap())
}

pub(super) fn size_limits(limits: Limits) -> SizeLimits {
    SizeLimits {
        ms: limits.seconds.map(|seconds| (seconds * 1000.0) as u64),
        bytes: limits.bytes.map(|bytes| bytes as u64),
        deletes: limits.keys.is_none(),
        is_compacted: limits.keys.is_some(),
        segment_bytes: limits.segment_bytes as u64,
        delay_ms: ((CHECK_SECONDS + limits.delete_delay) * 1000.0) as u64,
        cleaner: CleanerSettings { delete_delay_ms: (limits.delete_delay * 1000.0) as u64, ..CleanerSettings::DEFAULT },
        ..SizeLimits::NONE
    }
}

/// What one host knows beside its files.
#[derive(Debug, Default)]
pub(super) struct Memory {
    /// The settings in the host's metadata log, which a stopped broker does not update.
    pub(super) limits: Vec<Limits>,
    /// The quota that was set from this host.
    pub(super) quota: Option<Quota>,
    /// The topics that the audit log shows to have lost records.
    pub(super) cleaned_up: BTreeSet<String>,
    /// The topics that have got a retention from this host.
    pub(super) limited: BTreeMap<String, BTreeSet<Timestamp>>,
}

/// One broker at one moment.
#[derive(Clone, Copy)]
pub(super) struct View<'a> {
    pub(super) cluster: &'a Cluster,
    pub(super) broker: &'a Broker,
    pub(super) memory: &'a Memory,
}

impl View<'_> {
    pub(super) fn answers(&self) -> bool {
        self.cluster.brokers.iter().any(Broker::is_running)
    }

    pub(super) fn replicas(&self, volume: usize) -> impl Iterator<Item = &Replica> {
        self.broker.replicas.iter().filter(move |replica| replica.volume == volume)
    }

    pub(super) fn is_catching_up(&self, replica: &Replica) -> bool {
        !self.cluster.is_caught_up(replica) && self.cluster.leader_log(replica).is_some()
    }

    /// Adds a sample of a served volume, and returns its load.
    pub(super) fn sample(&self, volume: usize, samples: &mut VolumeSamples) -> VolumeLoad {
        let mut load = self.load(volume);
        let written = self.broker.volumes[volume].files.iter().filter(|file| file.modified > self.cluster.now - 60.0);
        let folder = |file: &OtherFile| FolderSample {
            dir: dir(volume).join("other"),
            bytes: file.bytes as u64,
            file: path_of(volume, file),
            file_bytes: file.bytes as u64,
            created: Some(time(file.created)),
        };
        samples.record(&mut load, &written.map(folder).collect::<Vec<_>>());
        load
    }

    pub(super) fn load(&self, volume: usize) -> VolumeLoad {
        let mut replicas: Vec<_> = self.replicas(volume).map(|replica| self.replica_load(replica)).collect();
        for replica in &self.broker.replicas {
            if let Some(future) = replica.future.filter(|future| future.volume == volume) {
                let path = dir(volume).join(format!("{}.{}-future", partition(replica.id), "0".repeat(32)));
                replicas.push(ReplicaLoad {
                    bytes: future.bytes as u64,
                    incoming: (replica.log.bytes - future.bytes).max(1.0) as u64,
                    ..ReplicaLoad::new(path, UsageCause::Move)
                });
            }
        }
        let renamed = self.renamed_bytes(volume);
        replicas.push(ReplicaLoad {
            stale_bytes: renamed,
            self_freeing: renamed,
            ..ReplicaLoad::new(dir(volume).join("renamed"), UsageCause::StaleFiles)
        });
        let total = self.broker.volumes[volume].capacity as u64;
        let free = self.broker.free(volume) as u64;
        let space = SpaceFacts { total, free, free_root: free, inodes: None, free_inodes: None };
        VolumeLoad {
            replicas: Some(replicas),
            is_served: self.broker.serves(volume),
            broker_started: self.broker.serves(volume).then(|| time(self.broker.since)),
            quota: self.memory.quota.filter(|_| self.broker.is_running()),
            retention_changes: self.memory.limited.clone(),
            cleaned_up: self.memory.cleaned_up.clone(),
            ..VolumeLoad::new(vec![dir(volume)], space, time(self.cluster.now))
        }
    }

    /// Dates the copied segments by their time indexes, and projects the volume.
    pub(super) fn pressure(&self, mut load: VolumeLoad) -> Pressure {
        let volume = volume_of(&load.dirs[0]);
        let logs: BTreeMap<_, _> =
            self.replicas(volume).map(|replica| (replica_path(replica), replica.log.segments())).collect();
        load.date_by_records(|replica, base_offset| {
            let segments = logs.get(&replica.path)?;
            let at = segments.binary_search_by_key(&base_offset, |segment| segment.base_offset).ok()?;
            let newest = (at + 1 < segments.len()).then(|| time(segments[at].last_record));
            Some(RecordTimes { oldest: time(segments[at].first_record), newest })
        });
        for (replica, model) in load.replicas_mut().zip(self.replicas(volume)) {
            add_earlier_samples(replica, &model.log);
        }
        Pressure::assess(&load)
    }

    fn replica_load(&self, replica: &Replica) -> ReplicaLoad {
        let segments = replica.log.segments();
        let times = segments.iter().map(|segment| SegmentTimes {
            base_offset: segment.base_offset,
            bytes: segment.bytes as u64,
            written_at: time(segment.modified),
        });
        let mut load = ReplicaLoad {
            bytes: replica.log.bytes as u64,
            segments: times.collect(),
            begun_at: Some(time(segments[0].first_record)),
            limits: (!self.broker.has_lost_settings).then(|| size_limits(self.memory.limits[replica.id.topic])),
            ..ReplicaLoad::new(replica_path(replica), UsageCause::Topic(topic_name(replica.id.topic)))
        };
        if let Some((keys, end)) = self.memory.limits[replica.id.topic].keys.zip(replica.log.cleaned_until) {
            let written = end - replica.log.start();
            let kept = sampled_share(Keys::fixed(keys), written, written);
            load.cleaner_progress = Some(CleanerProgress { first_dirty: Offset((end / KIB).round() as i64), kept });
        }
        let leader = self.cluster.leader_log(replica);
        if !self.broker.serves(replica.volume) {
            let stop = segments[segments.len() - 1].last_record;
            let has_grown = |log: &&Log| log.bytes_since(stop.max(self.cluster.now - 3_600.0)) > 0.0;
            load.leader_trace =
                leader.filter(has_grown).map(|log| self.growth(log, &[3_600.0, 300.0, 60.0, 15.0, 0.0]));
            load.new_limits = self.answers().then(|| size_limits(self.cluster.topics[replica.id.topic].limits));
        } else if self.is_catching_up(replica) {
            load.replication = ReplicationState::CatchingUp;
            load.incoming = self.cluster.backlog(replica) as u64;
            load.leader_trace = leader.map(|log| self.growth(log, &[120.0, 60.0, 15.0, 0.0]));
        } else {
            load.replication = ReplicationState::InSync;
        }
        load
    }

    /// Returns what a leader says about the size of its log at these `ages`.
    fn growth(&self, log: &Log, ages: &[f64]) -> Trace {
        let size = |age: &f64| {
            let at = self.cluster.now - age;
            (time(at), (log.bytes - log.bytes_since(at)).round() as u64)
        };
        let mut sizes: Vec<_> = ages.iter().map(size).collect();
        let before_start = sizes.iter().take_while(|(_, bytes)| *bytes == 0).count();
        sizes.drain(..before_start.min(sizes.len() - 2));
        Trace::from_sizes(&sizes)
    }

    /// Returns the most bytes a second that a broker gets for other topics than `flood`.
    pub(super) fn other_writes(&self, flood: usize) -> u64 {
        let written = |broker: &Broker| {
            let others = broker.replicas.iter().filter(|replica| replica.id.topic != flood);
            others.map(|replica| replica.log.bytes_since(self.cluster.now - 2.0) as u64).sum::<u64>() / 2
        };
        self.cluster.brokers.iter().map(written).max().unwrap()
    }

    fn renamed_bytes(&self, volume: usize) -> u64 {
        self.broker.volumes[volume].deleted.iter().map(|deleted| deleted.bytes as u64).sum()
    }

    /// Returns the log that is left of a replica after the next retention check.
    fn retained(&self, replica: &Replica) -> Log {
        let mut log = replica.log.clone();
        let limits = Limits { keys: None, ..self.cluster.topics[replica.id.topic].limits };
        log.clean(&limits, self.cluster.leader_start(replica), self.cluster.now);
        log
    }

    fn file_remedies(&self, volume: usize) -> Vec<Remedy> {
        let files = self.broker.volumes[volume].files.iter().filter(|file| file.kind != FileKind::Log);
        let remedy = |file: &OtherFile| {
            let is_recognized = file.kind == FileKind::HeapDump;
            let action = RemedyAction::Files {
                dir: dir(volume),
                names: vec![format!("{:?}", file.kind)],
                kind: if is_recognized { OtherFileKind::HeapDump } else { OtherFileKind::Unknown },
                modified: time(file.modified),
                owner: String::new(),
                is_recognized,
            };
            Remedy::new(action, file.bytes as u64)
        };
        files.map(remedy).collect()
    }

    fn file_in_use(&self, volume: usize) -> Option<FileInUse> {
        let file = self.broker.volumes[volume].files.iter().find(|file| file.kind == FileKind::Log)?;
        Some(FileInUse { path: path_of(volume, file), bytes: file.bytes as u64 })
    }

    /// Returns the list of a served volume.
    pub(super) fn remedy_list(&self, pressure: &Pressure) -> RemedyList {
        let volume = volume_of(&pressure.dirs[0]);
        let (leaving, staying): (Vec<_>, Vec<_>) = self.replicas(volume).partition(|replica| replica.future.is_some());
        let moved: f64 = leaving.iter().map(|replica| replica.log.bytes).sum();
        let expired: f64 = staying.iter().map(|replica| replica.log.bytes - self.retained(replica).bytes).sum();
        let served = (0..self.broker.volumes.len()).filter(|other| self.broker.serves(*other));
        let mut deletable = self.freeable_logs(volume);
        for log in &mut deletable {
            // The active segment stays.
            log.segments.pop();
        }
        let mut list = RemedyList {
            deletable,
            remedies: self.file_remedies(volume),
            file_in_use: self.file_in_use(volume),
            pending_ms: (RETENTION_DELAY * 1000.0) as u64,
            is_moving_away: !leaving.is_empty(),
            movable: staying.iter().map(|replica| (partition(replica.id), replica.log.bytes as u64)).collect(),
            open_dirs: served.map(dir).collect(),
            broker: Some(0),
            ..RemedyList::new(dir(volume), pressure.clone())
        };
        list.set_target_and_pending(self.renamed_bytes(volume) + (moved + expired) as u64, None);
        list
    }

    pub(super) fn stale_files(&self, volume: usize) -> Option<StaleFiles> {
        let bytes = self.renamed_bytes(volume);
        (bytes > 0).then(|| StaleFiles {
            log_dir: dir(volume),
            dir_name: "renamed".to_owned(),
            files: Vec::new(),
            kind: UsageKind::DeletedFiles,
            removes_dir: false,
            allocated: bytes,
            log_bytes: bytes,
            proof: StaleProof::Proved,
        })
    }

    /// Returns the segments of a volume that a cleanup may delete.
    pub(super) fn freeable_logs(&self, volume: usize) -> Vec<FreeableLog> {
        let deletable =
            self.replicas(volume).filter(|replica| self.cluster.topics[replica.id.topic].limits.keys.is_none());
        let log = |replica: &Replica| {
            let kept_from = (self.retained(replica).start() / 1_024.0).round() as i64;
            let segments = replica.log.segments().into_iter().filter(|segment| segment.bytes > 0.0);
            let segments = segments.map(|segment| FreeableSegment {
                base_offset: Offset(segment.base_offset),
                next_offset: Offset(segment.base_offset + (segment.bytes / 1_024.0).ceil() as i64 + 1),
                bytes: segment.bytes as u64,
                freed: segment.bytes as u64,
                largest_timestamp: time(segment.last_record),
                past_retention: segment.base_offset < kept_from,
            });
            FreeableLog {
                log_dir: dir(volume),
                dir_name: partition(replica.id).to_string(),
                topic_partition: partition(replica.id),
                log_start_offset: Offset(0),
                log_end_offset: None,
                segments: segments.collect(),
                mirrors: Vec::new(),
                unknown_mirrors: Vec::new(),
                presumed_past: 0,
            }
        };
        deletable.map(log).filter(|log| !log.segments.is_empty()).collect()
    }

    /// Returns the other remedies of a volume that is not served. Its moves go to the `rooms`.
    pub(super) fn volume_remedies(&self, budget: &VolumeBudget, rooms: &[MoveDestination]) -> VolumeRemedies {
        let volume = volume_of(&budget.dirs[0]);
        let ordinary_growth = budget.pressure.as_ref().and_then(Pressure::ordinary_growth);
        let mut remedies = VolumeRemedies {
            remedies: self.file_remedies(volume),
            file_in_use: self.file_in_use(volume),
            destinations: rooms.to_vec(),
            budget: VolumeBudget { ordinary_growth, ..budget.clone() },
            ..VolumeRemedies::default()
        };
        for replica in self.replicas(volume) {
            let name = partition(replica.id);
            if self.cluster.leader_log(replica).is_none() {
                remedies.sole_copies.insert(name.clone());
            }
            let active = replica.log.segments().pop().unwrap();
            remedies.active_bases.insert(name.clone(), Offset(active.base_offset));
            if let Some(room) = rooms.iter().max_by_key(|room| room.bytes) {
                let catch_up = self.cluster.backlog(replica) as u64;
                let action = RemedyAction::Move { partition: name, from: dir(volume), to: room.dir.clone(), catch_up };
                let remedy = Remedy::new(action, replica.log.bytes as u64);
                if (1..=room.bytes).contains(&remedy.gain()) {
                    remedies.remedies.push(remedy);
                }
            }
        }
        remedies
    }
}

/// Adds the sizes of the active segment that its time index shows.
fn add_earlier_samples(replica: &mut ReplicaLoad, log: &Log) {
    if replica.replication == ReplicationState::CatchingUp {
        return;
    }
    let earlier = replica.earlier_samples(|segment| {
        let from_here = replica.segments.iter().filter(|other| other.base_offset >= segment.base_offset);
        let start = log.end() - from_here.map(|later| later.bytes as f64).sum::<f64>();
        let within = log.index.iter().rev().filter(|(_, end)| *end > start && *end <= start + segment.bytes as f64);
        within.map(|(at, end)| (time(*at), (end - start) as u64)).collect()
    });
    replica.samples.splice(..0, earlier);
}

fn replica_path(replica: &Replica) -> PathBuf {
    dir(replica.volume).join(partition(replica.id).to_string())
}

fn path_of(volume: usize, file: &OtherFile) -> PathBuf {
    dir(volume).join(format!("other/{:?}", file.kind))
}
