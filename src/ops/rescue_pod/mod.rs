//! Makes a pod that mounts a broker's volumes, and the `kubectl` commands that hold the broker down, start that pod and
//! bring the broker back.
//!
//! The only input is the broker's pod as `kubectl get pod -o json` prints it. No cluster is contacted.
//!
//! The rescue pod gets none of the broker's labels, because a Service would send it traffic and Strimzi would delete
//! it. It gets none of the broker's variables or secrets either.
//!
//! A Kubernetes controller recreates a deleted pod at once, and scaling down stops other brokers too and may delete
//! their claims. So the controller's object is deleted with `--cascade=orphan`, which leaves all its pods running.

pub(crate) mod plugin;
mod storage;

use std::io::Read;
use std::path::{Path, PathBuf};

use serde::Serialize;
use serde_json::{Map, Value, json};

use self::storage::{RescueStorage, Vendor};
use crate::client::linking::is_static;
use crate::context::dir_list;
use crate::host::pod::spec::{self, BrokerPod, OperatorPause, text_at};
use crate::ops::{Exit, OpError};
use crate::terms::{CommandLine, KafkaVersion, shell};

/// The folder of the rescue pod that has the copied binary, and the state dir if no volume can have it.
const SCRATCH: &str = "/krescue";

/// The image for brokers whose own image has no glibc.
const PLAIN_IMAGE: &str = "docker.io/library/debian:13-slim";
const SCRATCH_VOLUME: &str = "krescue-scratch";
/// The fields that let the rescue pod run wherever the broker may run, with the same rights.
const INHERITED_FIELDS: [&str; 8] = [
    "hostUsers",
    "imagePullSecrets",
    "nodeSelector",
    "priorityClassName",
    "runtimeClassName",
    "securityContext",
    "serviceAccountName",
    "tolerations",
];

/// Succeeds if no process has Kafka's main class or the lock of a log dir. An error of `grep` proves nothing.
const HAS_NO_KAFKA: &str =
    r#"grep -qs "kafka[.]Kafka" /proc/[0-9]*/cmdline; [ $? = 1 ] && ! ls -l /proc/[0-9]*/fd | grep -q "/[.]lock$""#;

/// A numeric user, and optionally a group.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct RunAs {
    pub(crate) user: u64,
    pub(crate) group: Option<u64>,
}

/// The operator's choices. Each replaces what krescue takes from the pod.
#[derive(Debug, Default)]
pub(crate) struct RescueRequest {
    /// An image that has krescue.
    pub(crate) image: Option<String>,
    pub(crate) container: Option<String>,
    pub(crate) run_as: Option<RunAs>,
    pub(crate) log_dirs: Option<Vec<PathBuf>>,
    pub(crate) kafka_version: Option<KafkaVersion>,
}

/// A rescue pod and how to use it.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct RescuePod {
    /// The name of the broker's pod.
    pub(crate) pod: String,
    pub(crate) vendor: Option<Vendor>,
    /// The log dirs inside the rescue pod, if they are known.
    pub(crate) log_dirs: Option<Vec<PathBuf>>,
    pub(crate) kafka_version: Option<String>,
    pub(crate) warnings: Vec<String>,
    pub(crate) steps: Vec<RescueStep>,
    /// The manifest of the rescue pod.
    pub(crate) manifest: Value,
    /// Whether the operator has nothing to fill in.
    #[serde(skip)]
    is_complete: bool,
}

impl RescuePod {
    /// Reads the broker's pod from `input`, which errors call `source`.
    /// It refuses if deleting the pod would delete a log dir.
    pub(crate) fn make(input: &mut dyn Read, source: &str, request: &RescueRequest) -> Result<Self, OpError> {
        let json = spec::read_pod_json(input, source)?;
        // `kubectl krescue --hold` replaces the pod's image to keep the broker down. `without_hold` puts the original
        // back.
        let pod = BrokerPod::from_json(&json, request.container.as_deref())?.without_hold();
        let vendor = Vendor::of(&pod);
        let storage = RescueStorage::of(&pod, vendor, request.log_dirs.as_deref())?;
        let version = request.kafka_version.or_else(|| vendor?.kafka_version(&pod));
        let manifest = manifest(&pod, vendor, &storage, version, request)?;
        let hold = hold_down(&pod, vendor);

        let mut warnings = storage.warnings();
        if version.is_none() {
            let text = "The Kafka version is unknown. Pass --kafka-version, here or in the rescue pod.";
            warnings.push(text.to_owned());
        }
        if vendor.is_some_and(|vendor| vendor == Vendor::Strimzi && vendor.config(&pod).is_none()) {
            let text = "The pod mounts no config map with server.config. A repair of the metadata log needs that file with --config.";
            warnings.push(text.to_owned());
        }
        warnings.extend(hold.warning.clone());
        Ok(Self {
            pod: pod.name.to_owned(),
            vendor,
            kafka_version: version.map(|version| version.to_string()),
            warnings,
            is_complete: storage.log_dirs.is_some()
                && storage.log_dirs_caveat.is_none()
                && version.is_some()
                && hold.knows_owner,
            steps: steps(&pod, hold, request.image.is_none()),
            log_dirs: storage.log_dirs,
            manifest,
        })
    }

    pub(crate) fn exit(&self) -> Exit {
        if self.is_complete { Exit::Ok } else { Exit::Findings }
    }
}

/// One step of the rescue.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct RescueStep {
    /// `hold_down` (keep the broker stopped), `start` (the rescue pod), `repair` or `bring_back` (the broker).
    pub(crate) phase: &'static str,
    pub(crate) text: String,
    pub(crate) commands: Vec<String>,
}

/// Returns the rescue pod: one idle container with the broker's volumes, user and scheduling rules.
fn manifest(
    pod: &BrokerPod<'_>,
    vendor: Option<Vendor>,
    storage: &RescueStorage,
    version: Option<KafkaVersion>,
    request: &RescueRequest,
) -> Result<Value, OpError> {
    // The broker's image is already on the node. Apache's is based on Alpine, where only the static binary starts.
    let default_image = if vendor == Some(Vendor::Apache) && !is_static() { PLAIN_IMAGE } else { pod.image };
    let image = request.image.as_deref().unwrap_or(default_image);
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
    for key in INHERITED_FIELDS {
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
        && let Some(node) = text_at(pod.json, "/spec/nodeName")
    {
        set("nodeName", node.into());
    }
    let mut metadata = Map::from_iter([("name".to_owned(), pod.rescue_pod_name().into())]);
    metadata.extend(pod.namespace.map(|name| ("namespace".to_owned(), name.into())));
    metadata.insert("labels".to_owned(), json!({ "app.kubernetes.io/name": "krescue" }));
    Ok(json!({ "apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec }))
}

/// Returns the user that the broker runs as: from the container, the pod, the pod's status, or the vendor's image.
fn broker_user(pod: &BrokerPod<'_>, vendor: Option<Vendor>) -> Option<RunAs> {
    let status = pod.container_status();
    let read_id = |setting: &str, reported: &str| {
        let of_container = pod.container.pointer(&format!("/securityContext/{setting}"));
        let of_pod = || pod.json.pointer(&format!("/spec/securityContext/{setting}"));
        let of_status = || status?.pointer(&format!("/user/linux/{reported}"));
        of_container.or_else(of_pod).or_else(of_status)?.as_u64()
    };
    let of_image = vendor.map(Vendor::image_user);
    let user = read_id("runAsUser", "uid").or(of_image.map(|image_user| image_user.user))?;
    // A user that the image does not know gets group 0, in the rescue pod too.
    let image_group = of_image.filter(|image_user| image_user.user == user).and_then(|image_user| image_user.group);
    Some(RunAs { user, group: read_id("runAsGroup", "gid").or(image_group) })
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

fn environment(storage: &RescueStorage, version: Option<KafkaVersion>, config: Option<&Path>) -> Vec<Value> {
    let path = format!("{SCRATCH}:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin");
    let variables = [
        ("KRESCUE_CONFIG", config.map(|path| path.display().to_string())),
        ("KRESCUE_LOG_DIRS", storage.log_dirs.as_deref().map(dir_list)),
        ("KRESCUE_KAFKA_VERSION", version.map(|version| version.to_string())),
        ("KRESCUE_STATE_DIR", Some(storage.state_dir().display().to_string())),
        ("PATH", Some(path)),
    ];
    // Kubernetes replaces `$(NAME)` in a value, and reads `$$` as `$`.
    let variable =
        |(name, value): (&str, Option<String>)| Some(json!({ "name": name, "value": value?.replace('$', "$$") }));
    variables.into_iter().filter_map(variable).collect()
}

/// The commands that delete the broker's pod and keep it from being recreated, and those that undo this.
#[derive(Debug, Default)]
struct HoldDown {
    stop: Vec<String>,
    restore: Vec<String>,
    knows_owner: bool,
    warning: Option<String>,
}

impl HoldDown {
    /// Saves an object to a file, deletes it without its dependents, and creates it again afterwards.
    fn save_and_delete(&mut self, pod: &BrokerPod<'_>, kind: &str, name: &str) {
        let file = format!("{kind}-{name}.yaml");
        let get = kubectl(pod, &["get", kind, name, "-o", "yaml"]);
        let delete_flag = if kind == "pod" { "--wait=false" } else { "--cascade=orphan" };
        let delete = kubectl(pod, &["delete", kind, name, delete_flag]);
        // If this line is pasted twice, the first command fails and the saved file is not overwritten.
        let exists = kubectl(pod, &["get", kind, name]);
        self.stop.push(format!("{exists} && {get} > {} && {delete}", shell::quote(&file)));
        self.restore.push(kubectl(pod, &["create", "-f", &file]));
    }
}

fn kubectl(pod: &BrokerPod<'_>, words: &[&str]) -> String {
    let namespace = pod.namespace.into_iter().flat_map(|name| ["-n", name]);
    shell::join(["kubectl"].into_iter().chain(namespace).chain(words.iter().copied()))
}

/// Returns the commands that delete the broker's pod and keep its owner from recreating it, and those that undo this. A
/// Kubernetes operator such as Strimzi is paused first and resumed last, because it would restore the owner.
fn hold_down(pod: &BrokerPod<'_>, vendor: Option<Vendor>) -> HoldDown {
    let run = |words: &[&str]| kubectl(pod, words);
    let mut hold = HoldDown { knows_owner: true, ..HoldDown::default() };
    let pause = pod.operator_pause();
    // These commands run a second time, once the Kubernetes operator has confirmed its pause.
    let mut after_pause = Vec::new();
    let deployment = |replica_set: &str| {
        let hash = pod.label("pod-template-hash")?;
        Some(replica_set.strip_suffix(hash)?.strip_suffix('-')?.to_owned())
    };
    match pod.owner() {
        // The pause does not stop the controller of a StrimziPodSet. The operator recreates the set when it resumes.
        Some((kind, name)) if vendor == Some(Vendor::Strimzi) && pause.is_some() => {
            let kind = kind.to_ascii_lowercase();
            hold.stop = vec![run(&["delete", &kind, name, "--cascade=orphan"])];
            after_pause.push(run(&["delete", &kind, name, "--cascade=orphan", "--ignore-not-found"]));
        }
        Some(("StatefulSet", name)) => hold.save_and_delete(pod, "statefulset", name),
        Some(("ReplicaSet", name)) => {
            let deployment = deployment(name);
            let (kind, name) = deployment.as_deref().map_or(("replicaset", name), |name| ("deployment", name));
            hold.stop = vec![run(&["scale", kind, name, "--replicas=0"])];
            hold.restore = vec![run(&["scale", kind, name, "--replicas=1"])];
        }
        Some((kind, name)) => {
            hold.knows_owner = false;
            hold.warning = Some(format!(
                "krescue does not know how to pause the {kind} {name}, which recreates the pod. Stop \
                 its controller before step 1, and start it again after step 4."
            ));
        }
        None => hold.save_and_delete(pod, "pod", pod.name),
    }
    hold.stop.extend(delete_pod(pod));
    if let Some(OperatorPause { resource, name, annotation, condition }) = pause {
        hold.stop.insert(0, run(&["annotate", &resource, name, &format!("{annotation}=true"), "--overwrite"]));
        // The operator first finishes its reconciliation. That takes minutes in a crash loop, and may recreate the pod.
        if let Some(condition) = condition {
            hold.stop.push(run(&["wait", &resource, name, &format!("--for=condition={condition}"), "--timeout=10m"]));
            hold.stop.extend(after_pause);
            hold.stop.extend(delete_pod(pod));
        }
        hold.restore.push(run(&["annotate", &resource, name, &format!("{annotation}-")]));
    }
    hold
}

/// Returns the commands that delete the broker's pod.
///
/// An entry script ignores SIGTERM, so in a crash loop Kafka would start once more within the grace period. That period
/// is skipped only if the container, at that moment, shows that Kafka is not running in it.
fn delete_pod(pod: &BrokerPod<'_>) -> Vec<String> {
    let delete = kubectl(pod, &["delete", "pod", pod.name, "--ignore-not-found"]);
    if !is_restarting(pod) {
        return vec![delete];
    }
    let container = text_at(pod.container, "/name").unwrap_or_default();
    let has_no_kafka = kubectl(pod, &["exec", pod.name, "-c", container, "--", "sh", "-c", HAS_NO_KAFKA]);
    let kill = kubectl(pod, &["delete", "pod", pod.name, "--grace-period=1"]);
    vec![format!("if {has_no_kafka} 2>/dev/null; then {kill}; fi"), delete]
}

/// Checks whether the broker's container has ended before, and has not become ready since.
fn is_restarting(pod: &BrokerPod<'_>) -> bool {
    let Some(status) = pod.container_status() else {
        return false;
    };
    let has_ended = status.pointer("/lastState/terminated").or(status.pointer("/state/terminated")).is_some();
    has_ended && status.get("ready") != Some(&Value::Bool(true))
}

/// Returns the four steps of the rescue. `copies_binary` is set if the image has no krescue.
fn steps(pod: &BrokerPod<'_>, hold: HoldDown, copies_binary: bool) -> Vec<RescueStep> {
    let name = pod.rescue_pod_name();
    let mut start = vec![
        kubectl(pod, &["create", "-f", "rescue-pod.yaml"]),
        kubectl(pod, &["wait", "pod", &name, "--for=condition=Ready", "--timeout=10m"]),
    ];
    if copies_binary {
        // `kubectl cp` would need tar in the image.
        let script = format!("cat > {SCRATCH}/krescue && chmod +x {SCRATCH}/krescue");
        let copy = kubectl(pod, &["exec", "-i", &name, "--", "sh", "-c", &script]);
        start.push(format!("{copy} < \"$(command -v krescue)\""));
    }
    let step = |phase, text: &str, commands| RescueStep { phase, text: text.to_owned(), commands };
    vec![
        step(
            "hold_down",
            "Hold the broker down. The other brokers keep running. First suspend any GitOps tool that would undo this.",
            hold.stop,
        ),
        step("start", "Start the rescue pod from this manifest, saved as rescue-pod.yaml.", start),
        step(
            "repair",
            &format!("Open a shell in it, and start with: {}", CommandLine::preflight()),
            vec![kubectl(pod, &["exec", "-it", &name, "--", "sh"])],
        ),
        step(
            "bring_back",
            "Bring the broker back.",
            [vec![kubectl(pod, &["delete", "pod", &name])], hold.restore].concat(),
        ),
    ]
}
