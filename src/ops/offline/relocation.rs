//! Plans to move partitions between the log dirs of a stopped broker: one partition, or enough to even out the dirs.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};

use super::spec::check_not_refused;
use crate::disk::not_a_log_dir_text;
use crate::engine::{DraftPlan, HeldSpace, RelocationSpec, make_relocation, plan_relocations};
use crate::format::file_name::DirName;
use crate::host::Host;
use crate::ops::volumes::usage::{UsageWalk, inspect_volumes_and_log};
use crate::ops::{Context, ErrorCode, OpError};
use crate::plan::Verdict;
use crate::plan::balance::{Balance, DirLoad, is_partition_data};
use crate::plan::volumes::{LogDirState, VolumeReport};
use crate::present::balance::BalanceReport;
use crate::present::text::{plural, sentence};
use crate::terms::{CommandLine, TopicPartition};

/// The number of partitions that are named one by one if they cannot be moved.
const MAX_NAMED: usize = 8;

/// Returns the log dir that `named` refers to, spelled as in the broker's configuration.
pub(crate) fn resolve_destination(host: &Host, named: &str) -> Result<PathBuf, OpError> {
    let real = |path: &Path| path.canonicalize().unwrap_or_else(|_| path.to_owned());
    let resolved = real(Path::new(named));
    if let Some(dir) = host.log_dirs.iter().find(|dir| real(dir) == resolved) {
        return Ok(dir.clone());
    }
    let dirs: Vec<String> = host.log_dirs.iter().map(|dir| dir.display().to_string()).collect();
    Err(OpError::usage(format!("{named} is not a log dir of this broker"))
        .code(ErrorCode::LogDirInvalid)
        .hint(format!("Give --to one of these: {}", dirs.join(", "))))
}

pub(crate) fn plan_move(
    context: &Context,
    host: &Host,
    partition: &TopicPartition,
    to: PathBuf,
) -> Result<DraftPlan, OpError> {
    let name = partition.to_string();
    host.check_log_dir(&to)?;
    host.check_selected_exist(std::slice::from_ref(partition), |_| {
        host.log_dirs.iter().any(|dir| dir.join(&name).is_dir())
    })?;
    let spec = relocation_spec(context, host, partition, to);
    let mut draft = make_relocation(host.disk(), &spec)?;
    check_not_refused(&draft.plan, "move", partition)?;
    // A move frees less if a link, a snapshot or a process keeps some of its files in use.
    HeldSpace::find_for_moves(host.disk(), &draft.plan).discount_moves(&mut draft.plan);
    Ok(draft)
}

pub(crate) fn relocation_spec(
    context: &Context,
    host: &Host,
    partition: &TopicPartition,
    to: PathBuf,
) -> RelocationSpec {
    let base = host.plan_spec(context);
    RelocationSpec {
        log_dirs: host.log_dirs.clone(),
        partition: partition.clone(),
        to,
        kafka_version: base.kafka_version,
        version_source: base.version_source,
        is_version_guessed: base.is_version_guessed,
        now: base.now,
        replicas: base.replicas,
    }
}

/// Returns the moves that even out the log dirs, and their plan if there are any. A partition whose move the engine
/// refuses is left out, and the moves are chosen again.
pub(crate) fn plan_balance(
    context: &Context,
    host: &Host,
    tolerance: u8,
) -> Result<(BalanceReport, Option<DraftPlan>), OpError> {
    let (facts, _) = inspect_volumes_and_log(host, None);
    let mut walk = UsageWalk::new(context, facts);
    walk.run(host.disk(), |_| ControlFlow::Continue(()));
    let full_at_percent = 100;
    let volumes = walk.report(full_at_percent);
    let (mut loads, mut left_out) = dir_loads(host, &volumes);
    let mut rows = volumes.rows.iter();
    let lacks_dir =
        rows.any(|row| row.has_unreadable_parts() || !matches!(row.state, LogDirState::Online | LogDirState::Cordoned));
    let mut refused: BTreeMap<String, String> = BTreeMap::new();
    let mut template: Option<RelocationSpec> = None;
    // Each round but the last removes a partition from `movable`, so the loop ends.
    let (balance, plan) = loop {
        let balance = Balance::plan(&loads, tolerance);
        let mut specs = Vec::new();
        for planned in &balance.moves {
            let to = || planned.to.clone();
            let template = template.get_or_insert_with(|| relocation_spec(context, host, &planned.partition, to()));
            specs.push(RelocationSpec { partition: planned.partition.clone(), to: to(), ..template.clone() });
        }
        let Some((first, others)) = specs.split_first() else {
            break (balance, None);
        };
        let mut draft = plan_relocations(host.disk(), first, others)?;
        let refused_before = refused.len();
        refused.extend(draft.plan.partitions().filter_map(|log| match &log.verdict {
            Verdict::Refused { cause } => Some((log.dir_name.clone(), cause.clone())),
            _ => None,
        }));
        if refused.len() == refused_before {
            HeldSpace::find_for_moves(host.disk(), &draft.plan).discount_moves(&mut draft.plan);
            break (balance, Some(draft));
        }
        for load in &mut loads {
            load.movable.retain(|(partition, _)| !refused.contains_key(&partition.to_string()));
        }
    };
    let named = refused.iter().take(MAX_NAMED);
    left_out.extend(named.map(|(name, cause)| format!("{name} stays. {}", sentence(cause))));
    if refused.len() > MAX_NAMED {
        let more = plural((refused.len() - MAX_NAMED) as u64, "more partition", "more partitions");
        left_out.push(format!("{more} cannot be moved."));
    }
    Ok((BalanceReport { balance, left_out, lacks_dir }, plan))
}

/// Returns the usable log dirs with their movable partitions, and a sentence on each part that is left out.
fn dir_loads(host: &Host, report: &VolumeReport) -> (Vec<DirLoad>, Vec<String>) {
    let mut copies: BTreeMap<&str, u32> = BTreeMap::new();
    for log in report.rows.iter().flat_map(|row| &row.facts.usage.logs) {
        *copies.entry(&log.name).or_default() += 1;
    }
    let replicas = host.replica_lookup();
    let mut loads = Vec::new();
    let mut left_out = Vec::new();
    let mut without_isr = 0;
    let mut duplicated = 0;
    for row in &report.rows {
        if host.lacks_kafka_files(&row.facts.dir) && DirLoad::of_online_dir(row).is_some() {
            left_out.push(format!("{}.", not_a_log_dir_text(&row.facts.dir)));
            continue;
        }
        let load = if row.has_unreadable_parts() { None } else { DirLoad::of_online_dir(row) };
        let Some(mut load) = load else {
            let state = if row.has_unreadable_parts() { "not fully readable" } else { row.state.label() };
            left_out.push(format!("{} is left out: it is {state}.", row.facts.dir.display()));
            continue;
        };
        for log in row.facts.usage.logs.iter().filter(|log| is_partition_data(log.kind) && !log.elsewhere) {
            let DirName::Normal(partition) = DirName::parse(&log.name) else {
                continue;
            };
            if copies.get(log.name.as_str()) != Some(&1) {
                duplicated += 1;
            } else if replicas(&partition).is_none() {
                without_isr += 1;
            } else {
                load.movable.push((partition, log.usage.sum(is_partition_data).allocated));
            }
        }
        loads.push(load);
    }
    if duplicated > 0 {
        let preflight = CommandLine::preflight();
        left_out.push(format!("Partitions that are in two log dirs stay. Run {preflight} to compare them."));
    }
    if without_isr > 0 {
        let stay = plural(without_isr, "partition stays", "partitions stay");
        left_out.push(format!("{stay} because the ISR is unknown. Ask the cluster with --bootstrap HOST:PORT."));
    }
    (loads, left_out)
}
