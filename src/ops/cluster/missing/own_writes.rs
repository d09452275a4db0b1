//! Finds the log dirs that lack records which the broker itself wrote as leader, and which its followers have.
//!
//! A killed process loses no write. So the host lost power, or the dir is from a snapshot taken during the last run.

use std::collections::{BTreeMap, HashMap};

use tokio::time::{Instant, timeout_at};

use super::{Replica, TIMEOUT};
use crate::client::EpochRequest;
use crate::client::OffsetSpec;
use crate::format::file_name::DirName;
use crate::log::{Finding, FindingCode, Severity};
use crate::ops::cluster::missing::Holder;
use crate::plan::RecoveryPlan;
use crate::plan::preflight::{LogDirFacts, Problem, ProblemKind, StartupEffect};
use crate::present::leaders::names;
use crate::terms::CommandLine;

/// How long after its last metadata record a broker may have written, in ms. A later change is a repair.
const LAST_WRITE_MS: i64 = 2_000;

/// Returns a warning if `dir` also has partitions that no leader refills.
pub(super) fn problem(
    broker: &Holder<'_>,
    dir: &LogDirFacts,
    replicas: &[Replica<'_>],
    plan: &RecoveryPlan,
) -> Option<Problem> {
    let cluster = broker.host.cluster()?;
    let image = broker.facts.image.as_ref()?;
    let exposed = dir.logs().filter(|log| {
        !log.parsed.is_cluster_metadata()
            && matches!(&log.parsed, DirName::Normal(partition) if !cluster.leaders.contains_key(partition))
    });
    let exposed: Vec<_> = exposed.map(|log| log.dir_name.clone()).collect();
    exposed.first()?;
    let whole = plan.partitions().filter(|log| log.verdict.reaches_end() && !log.findings.iter().any(Finding::is_cut));
    let ends: HashMap<_, _> =
        whole.filter_map(|log| Some((log.topic_partition.as_ref()?, log.log_end_offset?))).collect();
    let led = replicas
        .iter()
        .filter(|replica| replica.dir.path == dir.path && ends.contains_key(replica.partition))
        .filter_map(|replica| {
            let stored = image.partition(replica.partition).filter(|state| state.leader == Some(broker.id))?;
            let written = replica.log.segments().last()?.mtime_ns / 1_000_000;
            let request = EpochRequest { partition: replica.partition.clone(), epoch: stored.leader_epoch };
            let leader = cluster.leaders.get(replica.partition)?.leader;
            (written <= image.timestamp.0.saturating_add(LAST_WRITE_MS)).then_some((leader, request))
        });
    let mut requests: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for (leader, request) in led {
        requests.entry(leader).or_default().push(request);
    }
    requests.first_key_value()?;
    let (partition, ours, theirs) = cluster.ask_again(|client| async move {
        let deadline = Instant::now() + TIMEOUT;
        for (leader, asked) in requests {
            let answers = timeout_at(deadline, client.epoch_ends(leader, &asked)).await.ok()?.unwrap_or_default();
            // A leader that has deleted all records of an epoch answers with its log start offset. That only grows, so
            // it is asked second.
            let partitions: Vec<_> = answers.keys().cloned().collect();
            let starts = client.offsets(leader, OffsetSpec::LogStart, &partitions);
            let starts = timeout_at(deadline, starts).await.ok()?.unwrap_or_default();
            let short = asked.iter().find_map(|request| {
                let start = (*starts.get(&request.partition)?.as_ref().ok()?)?;
                let answer = answers.get(&request.partition)?.as_ref().ok()?;
                let ours = *ends.get(&request.partition)?;
                let theirs = answer.end?;
                (answer.epoch == Some(request.epoch) && ours.max(start) < theirs)
                    .then(|| (request.partition.clone(), ours, theirs))
            });
            if short.is_some() {
                return short;
            }
        }
        None
    })??;
    let text = format!(
        "This log dir lacks the broker's last writes, as after a power cut or a restore from a snapshot. As leader it \
         wrote {partition} up to offset {theirs}, but the log ends at {ours}. The newest records of {} can be lost too, \
         and no leader has them.",
        names(&exposed)
    );
    let mut problem = Problem::new(FindingCode::HostAdvice, StartupEffect::Nothing, text);
    problem.kind = ProblemKind::Other("own_writes");
    let next =
        format!("Restore a newer copy if there is one. Otherwise run {} after the start.", CommandLine::groups());
    Some(problem.severity(Severity::Warning).dir(&dir.path).next(next))
}
