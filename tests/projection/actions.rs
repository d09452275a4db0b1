//! The steps that an adviser can give an operator, and their effects on the model of a cluster.

use super::cluster::{Broker, Cluster, Damage, FileKind, FutureReplica, ReplicaId, State};

pub(super) trait Adviser {
    fn advise(&mut self, cluster: &Cluster, broker: usize) -> Action;

    /// Tells it that `action` is about to be applied.
    fn approve(&mut self, _: &Cluster, _broker: usize, _: &Action) {}

    /// Returns the bytes of `topic` whose loss its operator has confirmed.
    fn allowed_loss(&self, _: &Cluster, _topic: usize) -> f64 {
        0.0
    }

    /// Makes it answer with the capacity advice too, once the route has no step.
    fn turn_to_capacity(&mut self) {}
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct ReplicaMove {
    pub(super) replica: ReplicaId,
    pub(super) volume: usize,
}

/// The oldest segments of a replica. They may include the active one.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct OldestSegments {
    pub(super) replica: ReplicaId,
    pub(super) count: usize,
}

/// New settings of a topic. `None` leaves a value as it is.
#[derive(Debug, Clone, Copy, PartialEq, Default)]
pub(super) struct LimitChange {
    pub(super) topic: usize,
    pub(super) seconds: Option<f64>,
    pub(super) bytes: Option<f64>,
    pub(super) segment_bytes: Option<f64>,
    pub(super) skips_delete_delay: bool,
}

#[derive(Debug, Clone, PartialEq)]
pub(super) enum Action {
    Nothing,
    Wait,
    /// Waits for some seconds only.
    Glance,
    /// Ends a crash loop, or stops a running broker cleanly.
    Stop,
    Fix,
    Recover,
    Start,
    /// Deletes an entry of `Volume::other_files`. A file whose writer still runs grows again.
    DeleteFile {
        volume: usize,
        file: usize,
    },
    StopWriter {
        volume: usize,
    },
    /// Removes Kafka's renamed files, deletes segments and then moves replicas, on a broker that is down.
    ///
    /// On a running broker, it can only delete files in offline log dirs.
    Cleanup {
        moves: Vec<ReplicaMove>,
        segments: Vec<OldestSegments>,
    },
    /// Moves replicas on a running broker.
    Move(Vec<ReplicaMove>),
    SetLimits(Vec<LimitChange>),
    /// Deletes the records of each partition before a position, on all replicas.
    DeleteRecords(Vec<(ReplicaId, f64)>),
    /// Stops the producers at their source. They resume once no operator has a step left.
    PauseProducers,
    SetQuota(f64),
    LiftQuota,
    /// Says that the quota must stay. This is a final answer, like `Nothing`.
    KeepQuota,
    Enlarge {
        volume: usize,
        size: f64,
    },
}

/// One thing that an action has changed. An operator should cause each effect at most once.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Effect {
    Stopped,
    Fixed,
    Recovered,
    Started,
    DeletedFile {
        volume: usize,
        kind: FileKind,
    },
    StoppedWriter {
        volume: usize,
    },
    RemovedRenamedFiles {
        volume: usize,
    },
    DeletedRecords {
        volume: usize,
    },
    Moved(ReplicaId),
    /// An offline move has replaced one that the failure of a log dir had ended.
    RedidMove(ReplicaId),
    LoweredRetention {
        topic: usize,
    },
    SkippedDeleteDelay {
        topic: usize,
    },
    LoweredSegmentSize {
        topic: usize,
    },
    RaisedLimit {
        topic: usize,
    },
    PausedProducers,
    SetQuota(f64),
    MovedLogStart(ReplicaId),
    LiftedQuota,
    Enlarged {
        volume: usize,
    },
}

/// The effects of an action, or the reason why it is impossible.
type Applied = Result<Vec<Effect>, &'static str>;

fn require(condition: bool, reason: &'static str) -> Result<(), &'static str> {
    if condition { Ok(()) } else { Err(reason) }
}

fn effect_if(has_effect: bool, effect: Effect) -> Vec<Effect> {
    if has_effect { vec![effect] } else { Vec::new() }
}

impl Cluster {
    /// Applies the action of a broker's operator at once. An impossible cleanup or move may be applied in part.
    pub(super) fn apply(&mut self, broker: usize, action: &Action) -> Applied {
        let applied = match action {
            Action::SetLimits(_) | Action::DeleteRecords(_) | Action::SetQuota(_) | Action::LiftQuota
                if !self.brokers.iter().any(Broker::is_running) =>
            {
                Err("no broker is running")
            }
            Action::SetLimits(changes) => self.set_limits(changes),
            Action::DeleteRecords(cuts) => self.delete_records(cuts),
            Action::SetQuota(rate) => Ok(effect_if(self.quota.replace(*rate) != Some(*rate), Effect::SetQuota(*rate))),
            Action::PauseProducers => {
                Ok(effect_if(!std::mem::replace(&mut self.is_paused, true), Effect::PausedProducers))
            }
            Action::LiftQuota => Ok(effect_if(self.quota.take().is_some(), Effect::LiftedQuota)),
            _ => self.brokers[broker].apply(action, self.now),
        };
        self.elect();
        self.measure_loss();
        applied
    }

    fn delete_records(&mut self, cuts: &[(ReplicaId, f64)]) -> Applied {
        let mut effects = Vec::new();
        for &(id, position) in cuts {
            require(self.topics[id.topic].limits.keys.is_none(), "the topic is compacted")?;
            let partition = self
                .partitions
                .iter_mut()
                .find(|partition| partition.id == id)
                .ok_or("the partition does not exist")?;
            require(partition.leader.is_some(), "the partition has no leader")?;
            effects.extend(effect_if(position > partition.start, Effect::MovedLogStart(id)));
            partition.start = partition.start.max(position);
        }
        Ok(effects)
    }

    fn set_limits(&mut self, changes: &[LimitChange]) -> Applied {
        let mut effects = Vec::new();
        for &LimitChange { topic, seconds, bytes, segment_bytes, skips_delete_delay } in changes {
            let limits = &mut self.topics.get_mut(topic).ok_or("the topic does not exist")?.limits;
            require(limits.keys.is_none() || seconds.or(bytes).is_none(), "a compacted topic has no retention")?;
            require(segment_bytes.is_none_or(|bytes| bytes >= 1_048_576.0), "a segment has at least 1 MiB")?;
            let old = *limits;
            limits.seconds = seconds.or(old.seconds);
            limits.bytes = bytes.or(old.bytes);
            limits.segment_bytes = segment_bytes.unwrap_or(old.segment_bytes);
            if skips_delete_delay && std::mem::take(&mut limits.delete_delay) > 0.0 {
                effects.push(Effect::SkippedDeleteDelay { topic });
            }
            for (new, old, lowered) in [
                (seconds, old.seconds, Effect::LoweredRetention { topic }),
                (bytes, old.bytes, Effect::LoweredRetention { topic }),
                (segment_bytes, Some(old.segment_bytes), Effect::LoweredSegmentSize { topic }),
            ] {
                let Some(new) = new else { continue };
                // Kafka's settings are whole numbers, so a rounded value is the same value.
                let change = new - old.unwrap_or(f64::MAX);
                if change.abs() >= 1.0 {
                    effects.push(if change < 0.0 { lowered } else { Effect::RaisedLimit { topic } });
                }
            }
        }
        Ok(effects)
    }
}

impl Broker {
    fn is_down(&self) -> bool {
        matches!(self.state, State::Stopped | State::Crashed)
    }

    fn find(&self, id: ReplicaId) -> Result<usize, &'static str> {
        self.replicas.iter().position(|replica| replica.id == id).ok_or("the broker has no such replica")
    }

    fn repair(&mut self, damage: Damage) -> Result<bool, &'static str> {
        require(self.is_down(), "the broker is running or restarting")?;
        let was_damaged = self.damage.contains(&damage);
        self.damage.retain(|other| *other != damage);
        Ok(was_damaged)
    }

    fn apply(&mut self, action: &Action, now: f64) -> Applied {
        if let Action::DeleteFile { volume, .. } | Action::StopWriter { volume } | Action::Enlarge { volume, .. } =
            action
        {
            require(*volume < self.volumes.len(), "the volume does not exist")?;
        }
        Ok(match *action {
            Action::Stop => {
                let was_down = self.is_down();
                match self.state {
                    State::Running => (self.state, self.since) = (State::Stopped, now),
                    State::CrashLoop => self.state = State::Crashed,
                    State::Stopped | State::Crashed => {}
                }
                effect_if(!was_down, Effect::Stopped)
            }
            Action::Fix => effect_if(self.repair(Damage::BrokenCheckpoint)?, Effect::Fixed),
            Action::Recover => {
                self.repair(Damage::TornTail)?;
                effect_if(std::mem::replace(&mut self.state, State::Stopped) == State::Crashed, Effect::Recovered)
            }
            Action::Start => {
                require(!self.is_running(), "the broker is running")?;
                self.start(now)?;
                vec![Effect::Started]
            }
            Action::DeleteFile { volume, file } => {
                let files = &mut self.volumes[volume].files;
                let deleted = files.get_mut(file).ok_or("the file does not exist")?;
                let kind = deleted.kind;
                (deleted.bytes, deleted.created) = (0.0, now);
                if deleted.rate <= 0.0 {
                    files.remove(file);
                }
                vec![Effect::DeletedFile { volume, kind }]
            }
            Action::StopWriter { volume } => {
                let files = &mut self.volumes[volume].files;
                let was_growing = files.iter().any(|file| file.rate > 0.0);
                for file in files {
                    file.rate = 0.0;
                }
                effect_if(was_growing, Effect::StoppedWriter { volume })
            }
            Action::Cleanup { ref moves, ref segments } => {
                [self.delete(segments)?, self.move_offline(moves, now)?].concat()
            }
            Action::Move(ref moves) => self.move_live(moves)?,
            Action::Enlarge { volume, size } => {
                require(size > self.volumes[volume].capacity, "the volume is that large already")?;
                self.volumes[volume].capacity = size;
                vec![Effect::Enlarged { volume }]
            }
            _ => Vec::new(),
        })
    }

    fn delete(&mut self, segments: &[OldestSegments]) -> Applied {
        require(self.state != State::CrashLoop, "the broker is restarting")?;
        let mut effects = Vec::new();
        for volume in 0..self.volumes.len() {
            if !self.serves(volume) && !std::mem::take(&mut self.volumes[volume].deleted).is_empty() {
                effects.push(Effect::RemovedRenamedFiles { volume });
            }
        }
        for oldest in segments {
            let index = self.find(oldest.replica)?;
            let volume = self.replicas[index].volume;
            require(!self.serves(volume), "the log dir is in use")?;
            let log = &mut self.replicas[index].log;
            require(oldest.count <= log.segments().len(), "the replica has fewer segments")?;
            let before = log.bytes;
            log.delete(oldest.count);
            effects.extend(effect_if(log.bytes < before, Effect::DeletedRecords { volume }));
        }
        Ok(effects)
    }

    /// Returns the index of the replica to move.
    fn check_move(&self, planned: &ReplicaMove) -> Result<usize, &'static str> {
        let index = self.find(planned.replica)?;
        require(planned.volume < self.volumes.len(), "the volume does not exist")?;
        require(planned.volume != self.replicas[index].volume, "the replica is on that volume already")?;
        Ok(index)
    }

    fn move_offline(&mut self, moves: &[ReplicaMove], now: f64) -> Applied {
        let mut effects = Vec::new();
        for planned in moves {
            require(self.is_down(), "the broker is running")?;
            require(!self.damage.contains(&Damage::BrokenCheckpoint), "the checkpoint is broken")?;
            let index = self.check_move(planned)?;
            let was_begun = self.replicas[index].future.take().is_some();
            effects.push(if was_begun { Effect::RedidMove(planned.replica) } else { Effect::Moved(planned.replica) });
            require(self.replicas[index].log.bytes <= self.free(planned.volume), "the destination is too full")?;
            self.replicas[index].volume = planned.volume;
            self.replicas[index].log.mark_copied(now);
        }
        Ok(effects)
    }

    fn move_live(&mut self, moves: &[ReplicaMove]) -> Applied {
        for planned in moves {
            let index = self.check_move(planned)?;
            require(self.serves(self.replicas[index].volume) && self.serves(planned.volume), "a log dir is offline")?;
            self.replicas[index].future = Some(FutureReplica { volume: planned.volume, bytes: 0.0 });
        }
        Ok(moves.iter().map(|planned| Effect::Moved(planned.replica)).collect())
    }
}

mod tests {
    use super::super::cluster::COPY_RATE;
    use super::super::incidents::{Cause, Incident, Symptom};
    use super::{Action, Cluster, ReplicaMove, State};

    fn first(condition: impl Fn(&Incident) -> bool) -> Incident {
        (0..1_000).map(Incident::new).find(condition).unwrap()
    }

    #[test]
    fn a_live_move_frees_its_source_a_minute_after_the_copy() {
        let Incident { mut cluster, volume, .. } =
            first(|incident| incident.cause == Cause::Unbalanced && incident.symptom == Symptom::Tight);
        let destination = usize::from(volume == 0);
        cluster.apply(0, &Action::Enlarge { volume: destination, size: 1e15 }).unwrap();
        cluster.apply(0, &Action::SetQuota(0.0)).unwrap();
        let replica = cluster.brokers[0].replicas[0].id;
        cluster.apply(0, &Action::Move(vec![ReplicaMove { replica, volume: destination }])).unwrap();
        let bytes = |cluster: &Cluster| cluster.brokers[0].replicas[0].log.bytes;
        let begun = cluster.now;
        let free = cluster.brokers[0].free(volume);
        while cluster.brokers[0].replicas[0].volume == volume {
            cluster.run(10.0);
        }
        assert!((0.95..1.05).contains(&((cluster.now - begun) * COPY_RATE / bytes(&cluster))));
        assert!(cluster.brokers[0].free(volume) < free + 0.5 * bytes(&cluster));
        cluster.run(60.0);
        assert!(cluster.brokers[0].free(volume) > free + 0.99 * bytes(&cluster));
    }

    #[test]
    fn a_supervisor_starts_the_broker_once_there_is_space_and_its_replicas_catch_up() {
        let Incident { mut cluster, .. } = first(|incident| {
            let broker = &incident.cluster.brokers[0];
            let lags = incident.cluster.backlog(&broker.replicas[0]) > 0.0;
            broker.state == State::CrashLoop && broker.damage.is_empty() && lags
        });
        cluster.apply(0, &Action::Enlarge { volume: 0, size: 1e15 }).unwrap();
        cluster.run(60.0);
        let broker = &cluster.brokers[0];
        assert_eq!(broker.state, State::Running);
        cluster.run(1.0 + broker.replicas.iter().map(|replica| cluster.backlog(replica)).sum::<f64>() / COPY_RATE);
        assert!(cluster.brokers[0].replicas.iter().all(|replica| cluster.is_caught_up(replica)));
    }
}
