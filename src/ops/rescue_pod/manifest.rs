//! Builds the manifest of the rescue pod.
//!
//! The pod gets none of the broker's labels, because a Service would send it traffic and Strimzi would delete it. It
//! gets none of the broker's variables or secrets either.

use std::path::Path;

use serde_json::{Map, Value, json};

use super::storage::Storage;
use super::vendor::Vendor;
use super::{RescueRequest, RunAs, SCRATCH};
use crate::client::linking::is_static;
use crate::host::pod::spec::{BrokerPod, text};
use crate::ops::OpError;
use crate::terms::KafkaVersion;

/// The image for brokers whose own image has no glibc.
const PLAIN_IMAGE: &str = "docker.io/library/debian:13-slim";
const SCRATCH_VOLUME: &str = "krescue-scratch";
/// The fields that let the rescue pod run wherever the broker may run, with the same rights.
const INHERITED: [&str; 8] = [
    "hostUsers",
    "imagePullSecrets",
    "nodeSelector",
    "priorityClassName",
    "runtimeClassName",
    "securityContext",
    "serviceAccountName",
    "tolerations",
];

pub(super) fn manifest(
    pod: &BrokerPod<'_>,
    vendor: Option<Vendor>,
    storage: &Storage,
    version: Option<KafkaVersion>,
    request: &RescueRequest,
) -> Result<Value, OpError> {
    // The broker's image is already on the node. Apache's is based on Alpine, where only the static binary starts.
    let own_image = if vendor == Some(Vendor::Apache) && !is_static() { PLAIN_IMAGE } else { pod.image };
    let image = request.image.as_deref().unwrap_or(own_image);
    let run_as = request.run_as.or_else(|| broker_user(pod, vendor));
    if run_as.is_none() && image != pod.image {
        return Err(OpError::usage(format!("the user of the image {} is unknown", pod.image))
            .hint("Pass --user UID:GID, or leave out --image to use the broker's image with its user."));
    }

    let scratch_mount = json!({ "name": SCRATCH_VOLUME, "mountPath": SCRATCH });
    let scratch_volume = json!({ "name": SCRATCH_VOLUME, "emptyDir": {} });
    let mut mounts = [storage.mounts.as_slice(), &[scratch_mount]].concat();
    let mut volumes = [storage.volumes.as_slice(), &[scratch_volume]].concat();
    let config = vendor.and_then(|vendor| vendor.config(pod)).map(|config| {
        mounts.push(config.mount);
        volumes.push(config.volume);
        config.file
    });
    let container = json!({
        "name": "krescue",
        "image": image,
        "imagePullPolicy": "IfNotPresent",
        "command": ["sleep", "infinity"],
        "env": environment(storage, version, config.as_deref()),
        // A resource quota that admitted the broker admits this pod in its place.
        "resources": pod.container.get("resources").cloned().unwrap_or_else(|| json!({})),
        "securityContext": security_context(pod, run_as),
        "volumeMounts": mounts,
    });
    let mut spec = Map::new();
    for key in INHERITED {
        let value = pod.json.pointer(&format!("/spec/{key}"));
        spec.extend(value.map(|value| (key.to_owned(), value.clone())));
    }
    let mut set = |key: &str, value: Value| spec.insert(key.to_owned(), value);
    set("containers", json!([container]));
    set("volumes", volumes.into());
    set("restartPolicy", "Never".into());
    set("automountServiceAccountToken", false.into());
    // A Service named krescue would otherwise set variables that look like krescue's settings.
    set("enableServiceLinks", false.into());
    // Jobs outlive the shell that starts them. This gives the pod an init process that reaps them.
    set("shareProcessNamespace", true.into());
    if let Some(affinity) = pod.json.pointer("/spec/affinity/nodeAffinity") {
        set("affinity", json!({ "nodeAffinity": affinity }));
    }
    if storage.is_on_node()
        && let Some(node) = text(pod.json, "/spec/nodeName")
    {
        set("nodeName", node.into());
    }
    let mut metadata = Map::new();
    metadata.insert("name".to_owned(), pod.rescue_name().into());
    metadata.extend(pod.namespace.map(|name| ("namespace".to_owned(), name.into())));
    metadata.insert("labels".to_owned(), json!({ "app.kubernetes.io/name": "krescue" }));
    Ok(json!({ "apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec }))
}

/// Returns the user that the broker runs as: from the container, the pod, the pod's status, or the vendor's image.
fn broker_user(pod: &BrokerPod<'_>, vendor: Option<Vendor>) -> Option<RunAs> {
    let status = pod.status();
    let id = |setting: &str, reported: &str| {
        let of_container = pod.container.pointer(&format!("/securityContext/{setting}"));
        let of_pod = || pod.json.pointer(&format!("/spec/securityContext/{setting}"));
        let of_status = || status?.pointer(&format!("/user/linux/{reported}"));
        of_container.or_else(of_pod).or_else(of_status)?.as_u64()
    };
    let of_image = vendor.map(Vendor::image_user);
    let user = id("runAsUser", "uid").or(of_image.map(|image_user| image_user.user))?;
    // A user that the image does not know gets group 0, in the rescue pod too.
    let image_group = of_image.filter(|image_user| image_user.user == user).and_then(|image_user| image_user.group);
    Some(RunAs { user, group: id("runAsGroup", "gid").or(image_group) })
}

fn security_context(pod: &BrokerPod<'_>, run_as: Option<RunAs>) -> Map<String, Value> {
    let own = pod.container.get("securityContext").and_then(Value::as_object);
    let mut context = own.cloned().unwrap_or_default();
    if let Some(RunAs { user, group }) = run_as {
        context.insert("runAsUser".to_owned(), user.into());
        context.extend(group.map(|group| ("runAsGroup".to_owned(), group.into())));
        if user == 0 {
            // Root needs its capabilities to change the files of other users.
            context.remove("capabilities");
            context.insert("runAsNonRoot".to_owned(), false.into());
        }
    }
    context
}

fn environment(storage: &Storage, version: Option<KafkaVersion>, config: Option<&Path>) -> Vec<Value> {
    let log_dirs = storage.log_dirs.as_ref().map(|dirs| {
        let dirs: Vec<String> = dirs.iter().map(|dir| dir.display().to_string()).collect();
        dirs.join(",")
    });
    let path = format!("{SCRATCH}:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin");
    let variables = [
        ("KRESCUE_CONFIG", config.map(|path| path.display().to_string())),
        ("KRESCUE_LOG_DIRS", log_dirs),
        ("KRESCUE_KAFKA_VERSION", version.map(|version| version.to_string())),
        ("KRESCUE_STATE_DIR", Some(storage.state_dir().display().to_string())),
        ("PATH", Some(path)),
    ];
    // Kubernetes replaces `$(NAME)` in a value, and reads `$$` as `$`.
    let variable =
        |(name, value): (&str, Option<String>)| Some(json!({ "name": name, "value": value?.replace('$', "$$") }));
    variables.into_iter().filter_map(variable).collect()
}
