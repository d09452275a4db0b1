//! Finds out whether a stopped broker would become the leader of partitions in which another replica is better.
//!
//! The controller elects without comparing logs, and the other replicas then truncate to the leader. So the check
//! before a start calls `Leadership::assess`. ELR stands for Kafka's eligible leader replicas.
//!
//! The start is forbidden if this broker would lead although a running replica is better, or would lead a partition
//! that it lacks while another replica is down. It gets a warning if it would lead after a crash while another replica
//! is down, unless the crash was its own exit on a full volume. With `unclean.leader.election.enable`, a replica
//! outside the ISR can lead too, and gets the same warning as a crashed one. krescue misses that setting if it is only
//! in the file of a separate controller.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use super::logs::{Replicas, removed_replicas, replica_logs};
use crate::check::facts::LastStop;
use crate::client::{ClusterMetadata, topic_names};
use crate::disk::Storage;
use crate::engine::{ReplicaOnDisk, read_follower_logs};
use crate::format::argument::parse_partition;
use crate::format::file_name::{CLEAN_SHUTDOWN_MARKER, META_PROPERTIES};
use crate::host::Host;
use crate::host::cluster::ClusterEvidence;
use crate::log::{FindingCode, Severity};
use crate::metadata::MetadataImage;
use crate::ops::Context;
use crate::ops::admin::cluster_admin::ClusterAdmin;
use crate::ops::cluster::missing::replicas::missing_replicas;
use crate::ops::cluster::truncations::is_stray;
use crate::ops::metadata::committed_image;
use crate::ops::offline::repeated_options;
use crate::plan::follower::rank;
use crate::plan::loss::{LossAccount, LossCause, LossEntry, OtherCopies, RecordState};
use crate::plan::preflight::{DirListing, Problem, ProblemKind, StartupEffect, StartupFacts};
use crate::plan::{AdminRequest, FollowerLog, PartitionPlan, RecoveryPlan, Verdict};
use crate::present::leaders;
use crate::route::next_step::NextStep;
use crate::terms::{Offset, TopicPartition};

/// The replicas on a stopped broker's disk.
pub(super) struct StoppedReplicas<'a> {
    pub(super) broker: i32,
    log_dirs: &'a [PathBuf],
    logs: BTreeMap<TopicPartition, ReplicaOnDisk>,
}

impl<'a> StoppedReplicas<'a> {
    pub(super) fn read(disk: &dyn Storage, broker: i32, log_dirs: &'a [PathBuf]) -> Self {
        let logs = read_follower_logs(disk, log_dirs);
        Self { broker, log_dirs, logs }
    }

    /// Returns the log with which the broker would start, or `None` if its files do not show that.
    pub(super) fn log_of(&self, metadata: &ClusterMetadata, partition: &TopicPartition) -> Option<FollowerLog> {
        let lacks = |dir: &PathBuf| {
            let own = dir.join(partition.to_string()).try_exists();
            dir.join(META_PROPERTIES).is_file() && matches!(own, Ok(false))
        };
        let empty = FollowerLog::between(Offset::ZERO, Offset::ZERO);
        match self.logs.get(partition) {
            Some(replica) if is_stray(metadata, self.broker, partition, replica) => Some(empty),
            Some(replica) => Some(replica.log.clone()),
            None => self.log_dirs.iter().all(lacks).then_some(empty),
        }
    }
}

/// A partition that has other replicas, but no leader that is known to be running.
struct Leaderless {
    partition: TopicPartition,
    others: Vec<i32>,
    role: Role,
}

/// What becomes of this broker's replica when it starts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Role {
    Follower,
    Leader,
    /// It is not in sync, but the topic lets Kafka elect such a replica.
    UncleanLeader,
    /// It depends on which member of the ISR the controller fences last, or the metadata is out of date.
    Unknown,
}

/// What the start of a stopped broker means for the other replicas.
#[derive(Debug, Default)]
pub(crate) struct Leadership {
    pub(crate) problems: Vec<Problem>,
    /// What the other replicas would truncate.
    pub(crate) losses: Vec<LossEntry>,
    /// The partitions that this broker cannot lead, and that have no leader to compare them with.
    pub(crate) followed: BTreeSet<String>,
}

/// A stopped broker.
struct Broker<'a> {
    id: i32,
    context: &'a Context,
    host: &'a Host,
    facts: &'a StartupFacts,
    /// Whether the log dir of each partition was shut down cleanly.
    on_disk: BTreeMap<&'a str, bool>,
}

impl Leadership {
    /// Finds the partitions that this broker may lead, compares each with its running replicas, and reports those that
    /// cannot be compared. `plan` predicts the log ends after the broker's startup.
    pub(crate) fn assess(
        context: &Context,
        (host, facts): (&Host, &StartupFacts),
        plan: Option<&RecoveryPlan>,
        last_stop: Option<&LastStop>,
    ) -> Self {
        let mut this = Self::default();
        let Some(id) = host.node_id() else {
            return this;
        };
        let logs = facts.logs().map(|(dir, log)| (log.dir_name.as_str(), dir.was_closed_by_kafka(facts.version)));
        let broker = Broker { id, context, host, facts, on_disk: logs.collect() };
        let (leaderless, answers) = match host.cluster() {
            Some(cluster) => broker.ask_brokers(cluster),
            None => (broker.without_brokers(), BTreeMap::new()),
        };
        let (followed, mut open): (Vec<_>, Vec<_>) =
            (leaderless.into_iter()).partition(|leaderless| leaderless.role == Role::Follower);
        this.followed = followed.iter().map(|leaderless| leaderless.partition.to_string()).collect();
        this.followed.extend(host.cluster().into_iter().flat_map(|cluster| incomparable_followers(cluster, id)));
        if !answers.is_empty()
            && let Some(cluster) = host.cluster()
        {
            let stopped = StoppedReplicas::read(host.disk(), id, &host.candidate.broker.log_dirs.value);
            let ends = recovered_ends(plan);
            open.retain_mut(|leaderless| {
                let local = stopped.log_of(&cluster.metadata, &leaderless.partition);
                let Some((mut local, live)) = local.zip(answers.get(&leaderless.partition)) else {
                    return true;
                };
                if let Some(end) = ends.get(leaderless.partition.to_string().as_str()) {
                    local.log_end = *end;
                    local.epochs.truncate_from_end(*end);
                }
                (leaderless.others).retain(|id| live.logs.iter().all(|(of, _)| of != id));
                !this.compare(&leaderless.partition, &(id, local), live) && !leaderless.others.is_empty()
            });
        }
        this.problems.extend(gaps_at_end(host, plan));
        if last_stop.is_some_and(|stop| stop.series.follows_full_volume) {
            // The last leader has lost no write. If it waited for the others, each full broker would wait for the next.
            open.retain(|leaderless| {
                leaderless.role != Role::Leader || broker.state_of(&leaderless.partition).is_none()
            });
        }
        broker.report_uncompared(&open, &mut this);
        this
    }

    /// Reports a running replica that is better than the `local` one. Returns whether there is one.
    fn compare(&mut self, partition: &TopicPartition, local: &(i32, FollowerLog), live: &Replicas) -> bool {
        let ranking = rank(&[std::slice::from_ref(local), &live.logs].concat());
        let best = ranking.first().filter(|best| best.broker != local.0);
        let Some(best) = best.and_then(|best| live.logs.iter().find(|(id, _)| *id == best.broker)) else {
            return false;
        };
        let name = partition.to_string();
        let first = best.1.truncation_under(&local.1);
        if first.is_some() {
            let range = (first, Some(best.1.log_end));
            let entry = LossEntry::new(&name, range, LossCause::StartupTruncation, RecordState::Valid);
            self.losses.push(LossEntry { other_copies: OtherCopies::None, ..entry });
        }
        let texts = leaders::outranked(partition, local.1.log_end, best.0, best.1.log_end);
        self.problems.push(problem(ProblemKind::Outranked, Severity::Loss, texts).partition(&name));
        true
    }
}

/// Returns the partitions that another broker leads without broker `id`, but whose files allow no proof of a copy. A power
/// cut can empty the file with the leader epochs.
fn incomparable_followers(cluster: &ClusterEvidence, id: i32) -> Vec<String> {
    let mut names = Vec::new();
    for (partition, known) in &cluster.metadata.partitions {
        let has_leader = known.leader.is_some_and(|leader| cluster.has_answered(partition, leader));
        if has_leader && !known.isr.contains(&id) && cluster.proof(partition).is_none() {
            names.push(partition.to_string());
        }
    }
    names
}

/// Reports each truncation to the leader in `loss` that goes below the high watermark, as after an unclean election.
pub(crate) fn last_copies(context: &Context, plan: Option<&RecoveryPlan>, loss: &LossAccount) -> Vec<Problem> {
    let cuts = loss.of_cause(LossCause::StartupTruncation);
    // Records of Kafka's own topics cannot be produced again.
    let cuts = cuts.filter(|entry| {
        (entry.state, entry.other_copies) == (RecordState::Valid, OtherCopies::None)
            && !entry.partition.starts_with("__")
    });
    let cuts: BTreeMap<&str, Offset> =
        cuts.filter_map(|entry| Some((entry.partition.as_str(), entry.first_offset?))).collect();
    let partitions = plan.into_iter().flat_map(RecoveryPlan::partitions);
    let problems = partitions.filter_map(|log| {
        let first = *cuts.get(log.dir_name.as_str())?;
        (Some(first) < log.high_watermark).then(|| {
            let texts = leaders::last_copy(&repeated_options(context), &log.dir_name, first);
            problem(ProblemKind::LastCopy, Severity::Warning, texts).partition(&log.dir_name)
        })
    });
    problems.collect()
}

/// Reports the replicas that lost their last records but kept the name of the next segment, as a power cut during a roll
/// can leave them. Such a log looks complete by its offsets and epochs, so it is elected and never refilled.
fn gaps_at_end(host: &Host, plan: Option<&RecoveryPlan>) -> Vec<Problem> {
    let holders = host.holders();
    let gap_of = |log: &PartitionPlan| {
        let filled = log.segments.iter().rfind(|segment| segment.bytes > 0);
        let gaps = (log.findings.iter()).filter(|finding| finding.code == FindingCode::SegmentMissing);
        let firsts = gaps.filter_map(|gap| gap.offset);
        let first = firsts.filter(|offset| Some(*offset) > filled.map(|segment| segment.base_offset)).min()?;
        let partition = parse_partition(&log.dir_name).ok()?;
        holders(&partition).others?.first()?;
        (log.log_start_offset? <= first && first < log.log_end_offset?).then_some(first)
    };
    let logs = plan.into_iter().flat_map(RecoveryPlan::partitions);
    let problems = logs.filter(|log| log.verdict.reaches_end()).filter_map(|log| {
        let first = gap_of(log)?;
        let text = format!(
            "The records from offset {first} are missing, but an empty segment follows them. Kafka would not fetch \
             them, and consumers would skip them whenever this broker leads."
        );
        let mut found = problem(ProblemKind::GapAtEnd, Severity::Loss, (text, String::new()));
        found.finding.offset = Some(first);
        Some(found.partition(&log.dir_name))
    });
    problems.collect()
}

/// Returns the end of each log after recovery. A log with an open decision may still keep all of its records.
fn recovered_ends(plan: Option<&RecoveryPlan>) -> BTreeMap<&str, Offset> {
    let logs = plan.into_iter().flat_map(RecoveryPlan::partitions);
    logs.filter(|log| !matches!(log.verdict, Verdict::Ask(_)))
        .filter_map(|log| Some((log.dir_name.as_str(), log.log_end_offset?)))
        .collect()
}

fn problem(kind: ProblemKind, severity: Severity, (text, next): (String, String)) -> Problem {
    let code = match kind {
        ProblemKind::LeaderUnknown => FindingCode::NotLookedAt,
        ProblemKind::GapAtEnd => FindingCode::SegmentMissing,
        ProblemKind::LastCopy => FindingCode::LastInSyncCopy,
        _ => FindingCode::OtherReplicas,
    };
    Problem::new(code, StartupEffect::Nothing, text).kind(kind).severity(severity).next(next)
}

impl Broker<'_> {
    /// Checks whether the controller will take the last shutdown for a clean one. An empty marker has no epoch.
    fn has_broker_epoch(&self) -> bool {
        let mut dirs = (self.facts.dirs.iter()).filter(|dir| dir.logs().next().is_some());
        dirs.all(|dir| dir.entry(CLEAN_SHUTDOWN_MARKER).is_some_and(|marker| marker.len > 0))
    }

    fn leaderless(&self, partition: TopicPartition, replicas: &[i32], role: Role) -> Leaderless {
        let mut others = replicas.to_vec();
        others.retain(|id| *id != self.id);
        let role = match role {
            Role::Follower if self.allows_unclean_election(&partition) => Role::UncleanLeader,
            role => role,
        };
        Leaderless { partition, others, role }
    }

    /// The controller's own configuration is out of reach, so this broker's stands in for it.
    fn allows_unclean_election(&self, partition: &TopicPartition) -> bool {
        const KEY: &str = "unclean.leader.election.enable";
        let dynamic = self.facts.image.as_ref().and_then(|image| {
            let of_topic = image.topic_config(&partition.topic, KEY);
            of_topic.or(image.broker_config(None, KEY))
        });
        let own = self.host.candidate.broker.properties.get(KEY);
        let value = dynamic.or(own.map(String::as_str));
        value.is_some_and(|value| value.trim().eq_ignore_ascii_case("true"))
    }

    /// Checks whether this broker can lead without records that were acknowledged.
    fn may_lack_records(&self, leaderless: &Leaderless) -> bool {
        self.state_of(&leaderless.partition) != Some(true)
            || leaderless.role != Role::Leader && self.allows_unclean_election(&leaderless.partition)
    }

    fn is_shared(&self, replicas: &[i32]) -> bool {
        replicas.len() > 1 && replicas.contains(&self.id)
    }

    /// Predicts whether this broker leads a partition with this ISR and ELR. After an unclean shutdown, the controller
    /// drops a broker from the ELR, but still waits for the last leader.
    fn role(&self, isr: &[i32], elr: &[i32], last_known: &[i32]) -> Role {
        let is_eligible = elr.contains(&self.id) && self.has_broker_epoch();
        match isr {
            [] if is_eligible || last_known.contains(&self.id) => Role::Leader,
            [only] if *only == self.id => Role::Leader,
            _ if isr.contains(&self.id) => Role::Unknown,
            _ => Role::Follower,
        }
    }

    /// Returns the partitions without a running member of the ISR, and the running replicas of those it may lead.
    fn ask_brokers(&self, cluster: &ClusterEvidence) -> (Vec<Leaderless>, BTreeMap<TopicPartition, Replicas>) {
        let metadata = &cluster.metadata;
        let mut partitions: Vec<_> = metadata.partitions.iter().collect();
        partitions.retain(|(partition, known)| {
            self.is_shared(&known.replicas) && !known.isr.iter().any(|id| cluster.has_answered(partition, *id))
        });
        if partitions.is_empty() {
            return Default::default();
        }
        let topics = topic_names(partitions.iter().map(|(partition, _)| *partition));
        let lists = cluster.ask_again(|client| async move { client.elr_lists(Some(&topics)).await });
        let lists = lists.and_then(Result::ok).unwrap_or_default();
        let found = partitions.into_iter().map(|(partition, known)| {
            let role = match lists.get(partition) {
                Some((elr, last_known)) => self.role(&known.isr, elr, last_known),
                None if known.isr.is_empty() => Role::Unknown,
                None => self.role(&known.isr, &[], &[]),
            };
            self.leaderless(partition.clone(), &known.replicas, role)
        });
        let mut found: Vec<_> = found.collect();
        let led = found.iter().filter(|leaderless| leaderless.role != Role::Follower);
        let led: Vec<_> = led.map(|leaderless| leaderless.partition.clone()).collect();
        let answers = cluster.ask_again(|client| async move {
            let logs = replica_logs(&client, metadata, &led).await;
            (removed_replicas(&client, metadata, &led).await, logs)
        });
        let (removed, answers) = answers.unwrap_or_default();
        found.retain_mut(|leaderless| {
            (leaderless.others).retain(|id| !removed.contains(&(leaderless.partition.clone(), *id)));
            !leaderless.others.is_empty()
        });
        (found, answers)
    }

    /// Asks the controllers. Without them, this host's metadata shows only which partitions have other replicas.
    fn without_brokers(&self) -> Vec<Leaderless> {
        let shared = |image: &MetadataImage, is_current: bool| {
            let mut found = Vec::new();
            for (topic, number, state) in image.partitions().filter(|(_, _, state)| self.is_shared(&state.replicas)) {
                let role = match self.role(&state.isr, &state.elr, &state.last_known_elr) {
                    _ if !is_current => Role::Unknown,
                    Role::Follower if state.leader.is_some() => continue,
                    role => role,
                };
                found.push(self.leaderless(TopicPartition::new(topic, number), &state.replicas, role));
            }
            found
        };
        let stored = self.facts.image.as_ref().map(|image| shared(image, false));
        let is_at_risk = stored
            .as_ref()
            .map_or(self.on_disk.is_empty(), |all| all.iter().any(|leaderless| self.may_lack_records(leaderless)));
        let mut controllers = self.facts.config.controllers.iter();
        let can_ask = is_at_risk && controllers.any(|controller| !controller.is_self && controller.refused.is_none());
        let current = can_ask.then(|| committed_image(self.context, self.host));
        let current = current.flatten().map(|image| shared(&image, true));
        current.or(stored).unwrap_or_default()
    }

    /// Returns whether a partition was shut down cleanly, or `None` if it is not on disk.
    fn state_of(&self, partition: &TopicPartition) -> Option<bool> {
        self.on_disk.get(partition.to_string().as_str()).copied()
    }

    /// Reports the partitions that this broker may lead, and that may lack records, while other replicas are down.
    fn report_uncompared(&self, open: &[Leaderless], found: &mut Leadership) {
        let is_listed = self.facts.dirs.iter().all(|dir| dir.state == DirListing::Listed);
        // The loss of these partitions has a finding of its own, which an operator can accept.
        let missing = missing_replicas(self.host, self.facts);
        let proved = missing.iter().filter(|replica| replica.is_proved() && replica.is_accountable(self.host));
        let reported: BTreeSet<_> = proved.map(|replica| &replica.partition).collect();
        let mut empty = Vec::new();
        let mut first = Vec::new();
        let mut unknown = Vec::new();
        for leaderless in open.iter().filter(|leaderless| !reported.contains(&leaderless.partition)) {
            match (self.state_of(&leaderless.partition), leaderless.role) {
                _ if !self.may_lack_records(leaderless) => {}
                (None, Role::Leader | Role::UncleanLeader) if is_listed => empty.push(leaderless),
                (_, Role::Leader | Role::UncleanLeader) => first.push(leaderless),
                _ => unknown.push(leaderless),
            }
        }
        let report = |all: &[&Leaderless], kind, severity, texts: fn(&str, &str) -> (String, String)| {
            let names: Vec<_> = all.iter().map(|leaderless| leaderless.partition.to_string()).collect();
            let others = all.iter().flat_map(|leaderless| leaderless.others.iter().copied());
            let others = leaders::brokers(others.collect::<BTreeSet<_>>());
            (!all.is_empty()).then(|| problem(kind, severity, texts(&leaders::names(&names), &others)))
        };
        let problems = [
            report(&empty, ProblemKind::FirstLeader, Severity::Loss, leaders::empty_leader),
            report(&first, ProblemKind::FirstLeader, Severity::Warning, leaders::first_leader),
            report(&unknown, ProblemKind::LeaderUnknown, Severity::Routine, leaders::unknown_leader),
        ];
        found.problems.extend(problems.into_iter().flatten());
        for leaderless in empty {
            let whole_log = (Some(Offset::ZERO), None);
            let name = leaderless.partition.to_string();
            found.losses.push(LossEntry::new(&name, whole_log, LossCause::AlreadyLost, RecordState::Missing));
        }
    }
}

/// Returns the election for the partitions in which a running replica is better than this broker's, if there are any.
pub(crate) fn election_for(problems: &[Problem]) -> Option<AdminRequest> {
    let outranked = problems.iter().filter(|problem| problem.kind == ProblemKind::Outranked);
    let partitions = outranked.filter_map(|problem| parse_partition(problem.partition.as_ref()?).ok());
    let partitions: Vec<_> = partitions.collect();
    (!partitions.is_empty()).then_some(AdminRequest::Elect(partitions))
}

/// Returns the step of that election, if it passes the gate.
pub(crate) fn propose_election(
    context: &Context,
    host: &Host,
    (problems, code): (&[Problem], &str),
) -> Option<NextStep> {
    let request = election_for(problems)?;
    host.cluster()?
        .ask_again(|client| async move { ClusterAdmin::new(context, &client).propose(&request, code).await })?
}
