//! Translates what the screen asks for into the requests of the offline route.

use crate::dashboard::query::{Rescue, RescueSubject};
use crate::dashboard::state::logs::partition_dir::PartitionDir;
use crate::dashboard::state::plan_request::{PlanRequest, Scope};
use crate::format::file_name::DirName;
use crate::host::Host;
use crate::host::chosen_node;
use crate::ops::cleanup::{dirs_of_volume, spares_broker};
use crate::ops::metadata::recommended_request;
use crate::ops::offline::evacuation::EvacuationRequest;
use crate::ops::offline::gate::check_dirs_offline;
use crate::ops::offline::request::{Recovery, Request};
use crate::ops::{Context, OpError};
use crate::plan::OnLoss;
use crate::plan::balance::DEFAULT_TOLERANCE;
use crate::plan::cleanup::{Choices, RowName};
use crate::present::cleanup::request::CleanupRequest;
use crate::settings::{Source, Sourced};
use crate::terms::TopicPartition;

pub(super) fn request_of(context: &Context, host: &Host, wanted: &PlanRequest) -> Result<Request, OpError> {
    if let Some(hash) = &wanted.undoes {
        return Ok(Request::Undo(hash.clone()));
    }
    let partitions = match &wanted.scope {
        Scope::Mends => return Ok(Request::Fix),
        Scope::Balance => {
            return Ok(Request::Balance { tolerance: DEFAULT_TOLERANCE });
        }
        Scope::Metadata => return recommended_request(context, host),
        Scope::Cleanup(request) => {
            return Ok(cleanup_request(host, request, &[]));
        }
        Scope::All => Vec::new(),
        Scope::Skipped => return Err(OpError::usage("skipped batches can only be verified")),
        Scope::Logs(logs) => {
            let names = logs.iter().map(|(_, name)| DirName::parse(name));
            let names = names.filter(|name| logs.len() == 1 || !name.is_cluster_metadata());
            let mut partitions: Vec<_> = names.filter_map(|name| name.partition().cloned()).collect();
            partitions.sort();
            partitions.dedup();
            if partitions.is_empty() {
                return Err(OpError::usage("no selected directory is a partition"));
            }
            partitions
        }
    };
    if let (Some(target), [partition]) = (wanted.truncation, partitions.as_slice()) {
        return Ok(Request::Truncate { partition: partition.clone(), target, hand_over: Some(wanted.hand_over) });
    }
    let decided = if wanted.on_loss == OnLoss::Ask { &[] } else { partitions.as_slice() };
    Ok(Request::Recover(
        Recovery {
            decisions: decided.iter().map(|partition| (partition.clone(), wanted.on_loss)).collect(),
            partitions,
            ..Recovery::default()
        }
        .preferring(wanted.hand_over),
    ))
}

pub(super) fn rescue_request(rescue: &Rescue) -> Result<Request, OpError> {
    let choices = rescue.choices.clone();
    Ok(match &rescue.subject {
        RescueSubject::Partition(dir) => {
            let partition = partition_of(dir).ok_or_else(|| OpError::usage("this directory is not a partition"))?;
            Request::Salvage(partition, choices)
        }
        RescueSubject::Move(partition, to) => Request::Move { partition: partition.clone(), to: to.clone() },
        RescueSubject::LogDir(dir, targets) => Request::Evacuate(EvacuationRequest {
            from: choices.from,
            no_other_copy: choices.no_other_copy,
            ..EvacuationRequest::new(dir.clone(), targets.clone())
        }),
    })
}

/// Returns the request for a cleanup with the `rows` that were selected in the form. A move needs a stopped broker.
pub(super) fn cleanup_request(host: &Host, request: &CleanupRequest, rows: &[RowName]) -> Request {
    let has_move = rows.iter().any(|row| matches!(row, RowName::Move(_)));
    Request::Cleanup {
        beside_broker: spares_broker(host, request, rows) || !has_move && is_beside_broker(host, request),
        request: request.clone(),
        choices: Choices { rows: rows.to_vec(), ..Choices::default() },
    }
}

/// Checks whether a running broker has taken offline all the log dirs that a cleanup changes.
pub(super) fn is_beside_broker(host: &Host, request: &CleanupRequest) -> bool {
    host.presence.is_running()
        && dirs_of_volume(host, request.on.as_deref()).is_ok_and(|dirs| check_dirs_offline(host, &dirs).is_ok())
}

pub(crate) fn partition_of(dir: &PartitionDir) -> Option<TopicPartition> {
    DirName::parse(&dir.name).partition().cloned()
}

/// Returns the arguments of the command that makes the plan of `request`. They select the open broker, even on a host with several.
pub(super) fn arguments(context: &Context, host: &Host, request: &Request) -> Vec<String> {
    request.arguments(&naming_the_broker(context, host))
}

/// Returns the options of a command that selects the open broker.
pub(crate) fn naming_the_broker(context: &Context, host: &Host) -> Context {
    let mut context = context.clone();
    if chosen_node().is_none()
        && let Some(path) = host.candidate.broker.path.clone()
    {
        context.settings.config = Some(Sourced::new(path, Source::Flag { name: "--config" }));
    }
    context
}
