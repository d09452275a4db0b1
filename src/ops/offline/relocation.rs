//! Plans the move of a partition to another log dir of a stopped broker.

use std::path::{Path, PathBuf};

use super::spec::check_not_refused;
use crate::engine::HeldSpace;
use crate::engine::{DraftPlan, RelocationSpec, make_relocation};
use crate::format::file_name::DirName;
use crate::host::Host;
use crate::ops::{Context, ErrorCode, OpError};
use crate::terms::TopicPartition;

/// Refuses to move the KRaft metadata log.
pub(crate) fn check_movable(partition: &TopicPartition) -> Result<(), OpError> {
    if DirName::parse(&partition.to_string()).is_cluster_metadata() {
        return Err(OpError::refused("the metadata log cannot be moved")
            .hint("The broker setting metadata.log.dir decides its location."));
    }
    Ok(())
}

/// Returns the log dir that `named` refers to, spelled as in the broker's configuration.
pub(crate) fn destination(host: &Host, named: &str) -> Result<PathBuf, OpError> {
    let real = |path: &Path| path.canonicalize().unwrap_or_else(|_| path.to_owned());
    let wanted = real(Path::new(named));
    if let Some(dir) = host.log_dirs.iter().find(|dir| real(dir) == wanted) {
        return Ok(dir.clone());
    }
    let dirs: Vec<String> = host.log_dirs.iter().map(|dir| dir.display().to_string()).collect();
    Err(OpError::usage(format!("{named} is not a log dir of this broker"))
        .code(ErrorCode::LogDirInvalid)
        .hint(format!("Give --to one of these: {}", dirs.join(", "))))
}

/// Plans the move of `partition` to the log dir `to`.
pub(crate) fn plan_move(
    context: &Context,
    host: &Host,
    partition: &TopicPartition,
    to: PathBuf,
) -> Result<DraftPlan, OpError> {
    let name = partition.to_string();
    host.check_log_dir(&to)?;
    host.check_named(std::slice::from_ref(partition), |_| host.log_dirs.iter().any(|dir| dir.join(&name).is_dir()))?;
    let spec = relocation_spec(context, host, partition, to);
    let mut made = make_relocation(host.disk(), &spec)?;
    check_not_refused(&made.plan, "move", partition)?;
    HeldSpace::of_moves(host.disk(), &made.plan).discount_moves(&mut made.plan);
    Ok(made)
}

/// Describes the move of `partition` to the log dir `to` for the engine.
pub(crate) fn relocation_spec(
    context: &Context,
    host: &Host,
    partition: &TopicPartition,
    to: PathBuf,
) -> RelocationSpec {
    let known = host.spec(context);
    RelocationSpec {
        log_dirs: host.log_dirs.clone(),
        partition: partition.clone(),
        to,
        kafka_version: known.kafka_version,
        version_source: known.version_source,
        is_version_guessed: known.is_version_guessed,
        now: known.now,
        replicas: known.replicas,
    }
}
