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

use super::logs::{ReplicaLogs, removed_replicas, replica_logs};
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
use crate::plan::follower::rank_replicas;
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
    /// The brokers of the other replicas. One is removed once its log has been compared.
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
    /// The partitions that this broker cannot lead, and whose logs cannot be compared with a leader's.
    pub(crate) cannot_lead: BTreeSet<String>,
}

struct StoppedBroker<'a> {
    id: i32,
    context: &'a Context,
    host: &'a Host,
    facts: &'a StartupFacts,
    /// Whether the log dir of each partition on disk was shut down cleanly.
    was_clean: BTreeMap<&'a str, bool>,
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
        let mut leadership = Self::default();
        let Some(id) = host.node_id() else {
            return leadership;
        };
        let logs = facts.logs().map(|(dir, log)| (log.dir_name.as_str(), dir.was_closed_by_kafka(facts.version)));
        let broker = StoppedBroker { id, context, host, facts, was_clean: logs.collect() };
        let (leaderless, answers) = match host.cluster() {
            Some(cluster) => broker.ask_brokers(cluster),
            None => (broker.leaderless_from_metadata(), BTreeMap::new()),
        };
        let (followed, mut uncompared): (Vec<_>, Vec<_>) =
            (leaderless.into_iter()).partition(|leaderless| leaderless.role == Role::Follower);
        leadership.cannot_lead = followed.iter().map(|leaderless| leaderless.partition.to_string()).collect();
        leadership
            .cannot_lead
            .extend(host.cluster().into_iter().flat_map(|cluster| incomparable_followers(cluster, id)));
        if !answers.is_empty()
            && let Some(cluster) = host.cluster()
        {
            let stopped = StoppedReplicas::read(host.disk(), id, &host.candidate.broker.log_dirs.value);
            let ends = recovered_ends(plan);
            uncompared.retain_mut(|leaderless| {
                let local = stopped.log_of(&cluster.metadata, &leaderless.partition);
                let Some((mut local, running)) = local.zip(answers.get(&leaderless.partition)) else {
                    return true;
                };
                if let Some(end) = ends.get(leaderless.partition.to_string().as_str()) {
                    local.log_end = *end;
                    local.epochs.truncate_from_end(*end);
                }
                (leaderless.others).retain(|id| running.logs.iter().all(|(of, _)| of != id));
                let is_outranked = leadership.report_better(&leaderless.partition, &(id, local), running);
                !is_outranked && !leaderless.others.is_empty()
            });
        }
        leadership.problems.extend(gaps_at_end(host, plan));
        if last_stop.is_some_and(|stop| stop.series.follows_full_volume) {
            // An exit on a full volume loses no write, so the last leader may lead its partitions on disk again.
            // Otherwise brokers that have all filled up would each be told to wait for the others.
            uncompared.retain(|leaderless| {
                leaderless.role != Role::Leader || broker.was_shut_down_cleanly(&leaderless.partition).is_none()
            });
        }
        broker.report_uncompared(&uncompared, &mut leadership);
        leadership
    }

    /// Reports a running replica that is better than the `local` one. Returns whether there is one.
    fn report_better(&mut self, partition: &TopicPartition, local: &(i32, FollowerLog), peers: &ReplicaLogs) -> bool {
        let ranking = rank_replicas(&[std::slice::from_ref(local), &peers.logs].concat());
        let best = ranking.first().filter(|best| best.broker != local.0);
        let Some((best_id, best_log)) = best.and_then(|best| peers.logs.iter().find(|(id, _)| *id == best.broker))
        else {
            return false;
        };
        let name = partition.to_string();
        let first = best_log.truncation_under(&local.1);
        if first.is_some() {
            let range = (first, Some(best_log.log_end));
            let entry = LossEntry::new(&name, range, LossCause::StartupTruncation, RecordState::Valid);
            self.losses.push(LossEntry { other_copies: OtherCopies::None, ..entry });
        }
        let texts = leaders::outranked_finding(partition, local.1.log_end, *best_id, best_log.log_end);
        self.problems.push(problem(ProblemKind::Outranked, Severity::Loss, texts).partition(&name));
        true
    }
}

/// Returns the partitions that another broker leads while broker `id` is outside the ISR, if the leader epochs do not
/// show which of its records the leader has too. A power cut can empty the file with those epochs.
fn incomparable_followers(cluster: &ClusterEvidence, id: i32) -> Vec<String> {
    let mut names = Vec::new();
    for (partition, state) in &cluster.metadata.partitions {
        let has_leader = state.leader.is_some_and(|leader| cluster.has_reported_log_end(partition, leader));
        if has_leader && !state.isr.contains(&id) && cluster.copy_proof(partition).is_none() {
            names.push(partition.to_string());
        }
    }
    names
}

/// Reports each truncation to the leader in `loss` that goes below the high watermark, as after an unclean election.
pub(crate) fn last_copy_problems(context: &Context, plan: Option<&RecoveryPlan>, loss: &LossAccount) -> Vec<Problem> {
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
            let texts = leaders::last_copy_finding(&repeated_options(context), &log.dir_name, first);
            problem(ProblemKind::LastCopy, Severity::Warning, texts).partition(&log.dir_name)
        })
    });
    problems.collect()
}

/// Reports the replicas that lost their last records but kept the name of the next segment, as a power cut during a roll
/// can leave them. Such a log looks complete by its offsets and epochs, so it is elected and never refilled.
fn gaps_at_end(host: &Host, plan: Option<&RecoveryPlan>) -> Vec<Problem> {
    let holders = host.holders_lookup();
    let first_missing = |log: &PartitionPlan| {
        let last_filled = log.segments.iter().rfind(|segment| segment.bytes > 0);
        let gaps = (log.findings.iter()).filter(|finding| finding.code == FindingCode::SegmentMissing);
        let firsts = gaps.filter_map(|gap| gap.offset);
        let first = firsts.filter(|offset| Some(*offset) > last_filled.map(|segment| segment.base_offset)).min()?;
        let partition = parse_partition(&log.dir_name).ok()?;
        let has_other_replicas = !holders(&partition).others?.is_empty();
        (has_other_replicas && log.log_start_offset? <= first && first < log.log_end_offset?).then_some(first)
    };
    let logs = plan.into_iter().flat_map(RecoveryPlan::partitions);
    let problems = logs.filter(|log| log.verdict.reaches_end()).filter_map(|log| {
        let first = first_missing(log)?;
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

/// Returns the end of each log after recovery. One that awaits the operator's repair (`Ask`) may keep all its records.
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

impl StoppedBroker<'_> {
    /// Checks whether the controller will take the last shutdown for a clean one. An empty marker has no epoch.
    fn has_broker_epoch(&self) -> bool {
        let mut dirs = (self.facts.dirs.iter()).filter(|dir| dir.logs().next().is_some());
        dirs.all(|dir| dir.entry(CLEAN_SHUTDOWN_MARKER).is_some_and(|marker| marker.len > 0))
    }

    fn new_leaderless(&self, partition: TopicPartition, replicas: &[i32], role: Role) -> Leaderless {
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
        self.was_shut_down_cleanly(&leaderless.partition) != Some(true)
            || leaderless.role != Role::Leader && self.allows_unclean_election(&leaderless.partition)
    }

    /// Checks whether these `replicas` include this broker and at least one other.
    fn is_shared(&self, replicas: &[i32]) -> bool {
        replicas.len() > 1 && replicas.contains(&self.id)
    }

    /// Predicts whether this broker leads a partition with this ISR and ELR. After an unclean shutdown, the controller
    /// drops a broker from the ELR, but still waits for the last leader, which is in `last_known` (the last known ELR).
    fn role(&self, isr: &[i32], elr: &[i32], last_known: &[i32]) -> Role {
        let is_eligible = elr.contains(&self.id) && self.has_broker_epoch();
        match isr {
            [] if is_eligible || last_known.contains(&self.id) => Role::Leader,
            [only] if *only == self.id => Role::Leader,
            _ if isr.contains(&self.id) => Role::Unknown,
            _ => Role::Follower,
        }
    }

    /// Returns the partitions without a running member of the ISR. For those that this broker may lead, it also returns
    /// the logs of the running replicas. Replicas that a reassignment has just removed do not count.
    fn ask_brokers(&self, cluster: &ClusterEvidence) -> (Vec<Leaderless>, BTreeMap<TopicPartition, ReplicaLogs>) {
        let metadata = &cluster.metadata;
        let mut partitions: Vec<_> = metadata.partitions.iter().collect();
        partitions.retain(|(partition, state)| {
            self.is_shared(&state.replicas) && !state.isr.iter().any(|id| cluster.has_reported_log_end(partition, *id))
        });
        if partitions.is_empty() {
            return Default::default();
        }
        let topics = topic_names(partitions.iter().map(|(partition, _)| *partition));
        let lists = cluster.query_again(|client| async move { client.elr_lists(Some(&topics)).await });
        let lists = lists.and_then(Result::ok).unwrap_or_default();
        let found = partitions.into_iter().map(|(partition, state)| {
            let role = match lists.get(partition) {
                Some((elr, last_known)) => self.role(&state.isr, elr, last_known),
                None if state.isr.is_empty() => Role::Unknown,
                None => self.role(&state.isr, &[], &[]),
            };
            self.new_leaderless(partition.clone(), &state.replicas, role)
        });
        let mut found: Vec<_> = found.collect();
        let led = found.iter().filter(|leaderless| leaderless.role != Role::Follower);
        let led: Vec<_> = led.map(|leaderless| leaderless.partition.clone()).collect();
        let answers = cluster.query_again(|client| async move {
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

    /// Finds the partitions without a leader if no broker answers. This host's metadata may be out of date, so it shows
    /// only which partitions have other replicas. The controllers are asked if one of those may lack records.
    fn leaderless_from_metadata(&self) -> Vec<Leaderless> {
        let leaderless_in = |image: &MetadataImage, is_current: bool| {
            let mut found = Vec::new();
            for (topic, number, state) in image.partitions().filter(|(_, _, state)| self.is_shared(&state.replicas)) {
                let role = match self.role(&state.isr, &state.elr, &state.last_known_elr) {
                    _ if !is_current => Role::Unknown,
                    Role::Follower if state.leader.is_some() => continue,
                    role => role,
                };
                found.push(self.new_leaderless(TopicPartition::new(topic, number), &state.replicas, role));
            }
            found
        };
        let stored = self.facts.image.as_ref().map(|image| leaderless_in(image, false));
        let is_at_risk = stored
            .as_ref()
            .map_or(self.was_clean.is_empty(), |all| all.iter().any(|leaderless| self.may_lack_records(leaderless)));
        let mut controllers = self.facts.config.controllers.iter();
        let can_ask =
            is_at_risk && controllers.any(|controller| !controller.is_self && controller.connect_error.is_none());
        let current = can_ask.then(|| committed_image(self.context, self.host));
        let current = current.flatten().map(|image| leaderless_in(&image, true));
        current.or(stored).unwrap_or_default()
    }

    /// Returns whether a partition was shut down cleanly, or `None` if it is not on disk.
    fn was_shut_down_cleanly(&self, partition: &TopicPartition) -> Option<bool> {
        self.was_clean.get(partition.to_string().as_str()).copied()
    }

    /// Reports the partitions that this broker may lead, and that may lack records, while other replicas are down.
    fn report_uncompared(&self, uncompared: &[Leaderless], found: &mut Leadership) {
        let is_listed = self.facts.dirs.iter().all(|dir| dir.listing == DirListing::Listed);
        // A missing dir that is proved to have existed has a finding of its own, whose loss an operator can accept.
        let missing = missing_replicas(self.host, self.facts);
        let proved = missing.iter().filter(|replica| replica.is_proved() && replica.counts_as_loss(self.host));
        let reported: BTreeSet<_> = proved.map(|replica| &replica.partition).collect();
        let mut leads_empty = Vec::new();
        let mut leads_unclean = Vec::new();
        let mut unknown = Vec::new();
        let unreported = uncompared.iter().filter(|leaderless| !reported.contains(&leaderless.partition));
        for leaderless in unreported.filter(|leaderless| self.may_lack_records(leaderless)) {
            match (self.was_shut_down_cleanly(&leaderless.partition), leaderless.role) {
                (None, Role::Leader | Role::UncleanLeader) if is_listed => leads_empty.push(leaderless),
                (_, Role::Leader | Role::UncleanLeader) => leads_unclean.push(leaderless),
                _ => unknown.push(leaderless),
            }
        }
        let report = |all: &[&Leaderless], kind, severity, texts: fn(&str, &str) -> (String, String)| {
            let names: Vec<_> = all.iter().map(|leaderless| leaderless.partition.to_string()).collect();
            let others = all.iter().flat_map(|leaderless| leaderless.others.iter().copied());
            let others = leaders::brokers_text(others.collect::<BTreeSet<_>>());
            (!all.is_empty()).then(|| problem(kind, severity, texts(&leaders::name_list(&names), &others)))
        };
        let problems = [
            report(&leads_empty, ProblemKind::FirstLeader, Severity::Loss, leaders::empty_leader_finding),
            report(&leads_unclean, ProblemKind::FirstLeader, Severity::Warning, leaders::first_leader_finding),
            report(&unknown, ProblemKind::LeaderUnknown, Severity::Routine, leaders::unknown_leader_finding),
        ];
        found.problems.extend(problems.into_iter().flatten());
        for leaderless in leads_empty {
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

/// Returns the step of the election from [`election_for`], if the cluster would accept its plan. `code` names the
/// step's problem in the JSON output.
pub(crate) fn propose_election(
    context: &Context,
    host: &Host,
    (problems, code): (&[Problem], &str),
) -> Option<NextStep> {
    let request = election_for(problems)?;
    host.cluster()?
        .query_again(|client| async move { ClusterAdmin::new(context, &client).propose(&request, code).await })?
}
