//! Plans changes to a broker's `cordoned.log.dirs`. A cordoned dir gets no new replicas (KIP-1066, Kafka 4.3 and
//! newer).

use super::make::lossless_plan;
use super::moves::known_dir;
use crate::client::{Client, ClientError, ConfigResource, KafkaError, Recipient};
use crate::ops::{ErrorCode, OpError};
use crate::plan::{CORDONED_LOG_DIRS, LiveAction, LivePlan};
use crate::terms::{CommandLine, Placeholder};

/// Plans to cordon a log dir, or to uncordon it if `on` is false.
pub(super) async fn plan(client: &Client, broker: i32, dir: &str, on: bool) -> Result<LivePlan, OpError> {
    let metadata = client.metadata(Some(&[])).await?;
    let dirs = client.log_dirs(broker).await?;
    known_dir(&dirs, broker, dir)?;
    let before = cordoned(client, broker).await?;
    let list: Vec<&str> =
        before.as_deref().unwrap_or_default().split(',').map(str::trim).filter(|dir| !dir.is_empty()).collect();
    let is_on = list.iter().any(|listed| *listed == dir || *listed == "*");
    if is_on == on {
        let state = if on { "already cordoned" } else { "not cordoned" };
        return Err(OpError::refused(format!("nothing to change: {dir} on broker {broker} is {state}")));
    }
    if !on && list.contains(&"*") {
        return Err(OpError::refused("all log dirs are cordoned with *, so a single one cannot be uncordoned").hint(
            "To uncordon all of them, run kafka-configs.sh --alter --entity-type brokers \
             --delete-config cordoned.log.dirs.",
        ));
    }
    let mut wanted: Vec<&str> = list.into_iter().filter(|listed| *listed != dir).collect();
    if on {
        wanted.push(dir);
    }
    let act = LiveAction::Cordon {
        broker,
        dir: dir.to_owned(),
        on,
        value: (!wanted.is_empty()).then(|| wanted.join(",")),
        before,
    };
    Ok(lossless_plan(metadata.cluster_id, act, None))
}

/// Returns the broker's own `cordoned.log.dirs`; `None` if none is set.
pub(crate) async fn cordoned(client: &Client, broker: i32) -> Result<Option<String>, OpError> {
    let resource = ConfigResource::Broker(broker);
    let mut found =
        client.configs(Recipient::Broker(broker), std::slice::from_ref(&resource), &[CORDONED_LOG_DIRS]).await?;
    let refused = |code: KafkaError| ClientError::Refused {
        what: format!("the settings of broker {broker}"),
        code,
        message: None,
    };
    let entries = found.remove(&resource).unwrap_or(Err(KafkaError::UNKNOWN_TOPIC_OR_PARTITION)).map_err(refused)?;
    let entry = entries.get(CORDONED_LOG_DIRS).ok_or_else(|| {
        OpError::refused(format!(
            "broker {broker} does not support {CORDONED_LOG_DIRS}: cordoning needs Kafka 4.3 or \
             newer"
        ))
        .code(ErrorCode::VersionUnsupported)
        .hint(format!(
            "Move replicas off the dir instead: {}",
            CommandLine::move_replica().partition(Placeholder::Partition).to(Placeholder::Dir)
        ))
    })?;
    Ok(entry.value.clone().filter(|value| !value.is_empty()))
}
