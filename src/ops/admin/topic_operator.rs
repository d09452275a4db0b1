//! Keeps Strimzi's Topic Operator from reverting a change of a topic's settings.

use serde_json::{Map, json};

use crate::host::pod::Pod;
use crate::host::pod::spec::STRIMZI_CLUSTER;
use crate::ops::cluster::HostBroker;
use crate::plan::{AdminPlan, LiveAction};
use crate::terms::shell;

/// Returns the commands that make the changes of `plan` in the `KafkaTopic` resources too, if Strimzi runs the broker.
pub(super) fn commands(host: Option<&HostBroker>, plan: &AdminPlan) -> Vec<String> {
    let pod = Pod::of_session();
    let has_label = pod.and_then(|pod| pod.read(|spec| spec.label(STRIMZI_CLUSTER).map(drop))).is_some();
    if !has_label && !host.is_some_and(has_strimzi_log_dirs) {
        return Vec::new();
    }
    let options = pod.map_or_default(Pod::kubectl_options);
    let patch = |action: &LiveAction| {
        let LiveAction::TopicConfigs { topic, changes } = action else {
            return None;
        };
        let config: Map<_, _> =
            changes.iter().map(|change| (change.key.clone(), change.value.clone().into())).collect();
        let resource = format!("kafkatopic/{topic}");
        let patch = json!({ "spec": { "config": config } }).to_string();
        let words = ["kubectl"].into_iter().chain(options.iter().map(String::as_str));
        Some(shell::join(words.chain(["patch", &resource, "--type=merge", "-p", &patch])))
    };
    plan.parts().iter().filter_map(|part| patch(&part.act)).collect()
}

/// Strimzi's log dirs cannot be configured, so they also show it after a plain `kubectl exec`.
fn has_strimzi_log_dirs(host: &HostBroker) -> bool {
    let name = format!("kafka-log{}", host.node_id);
    host.log_dirs.iter().any(|dir| dir.to_string_lossy().starts_with("/var/lib/kafka/data") && dir.ends_with(&name))
}
