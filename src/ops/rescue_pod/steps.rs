//! The `kubectl` commands that hold a broker down, start the rescue pod and bring the broker back.
//!
//! A controller recreates a deleted pod at once, and scaling down stops other brokers too and may delete their claims.
//! So the controller's object is deleted with `--cascade=orphan`, which leaves all its pods running.

use serde::Serialize;
use serde_json::Value;

use super::SCRATCH;
use super::vendor::Vendor;
use crate::host::pod::spec::{BrokerPod, OperatorPause, text};
use crate::terms::{CommandLine, shell};

/// Succeeds if no process has Kafka's main class or the lock of a log dir. An error of `grep` proves nothing.
const HAS_NO_KAFKA: &str =
    r#"grep -qs "kafka[.]Kafka" /proc/[0-9]*/cmdline; [ $? = 1 ] && ! ls -l /proc/[0-9]*/fd | grep -q "/[.]lock$""#;

/// One step of the rescue.
#[derive(Debug, Serialize)]
pub(crate) struct Step {
    /// `hold_down`, `start`, `repair` or `bring_back`.
    pub(crate) phase: &'static str,
    pub(crate) text: String,
    pub(crate) commands: Vec<String>,
}

/// How to keep a pod from being recreated, and how to undo that.
#[derive(Debug, Default)]
pub(super) struct HoldDown {
    before: Vec<String>,
    after: Vec<String>,
    /// Whether krescue knows the pod's controller.
    pub(super) is_known: bool,
    pub(super) warning: Option<String>,
}

/// Returns a command in the pod's namespace.
fn kubectl(pod: &BrokerPod<'_>, words: &[&str]) -> String {
    let namespace = pod.namespace.into_iter().flat_map(|name| ["-n", name]);
    shell::join(["kubectl"].into_iter().chain(namespace).chain(words.iter().copied()))
}

pub(super) fn hold_down(pod: &BrokerPod<'_>, vendor: Option<Vendor>) -> HoldDown {
    let run = |words: &[&str]| kubectl(pod, words);
    let mut hold = HoldDown { is_known: true, ..HoldDown::default() };
    let pause = pod.operator_pause();
    let mut repeated = Vec::new();
    let deployment = |replica_set: &str| {
        let hash = pod.label("pod-template-hash")?;
        Some(replica_set.strip_suffix(hash)?.strip_suffix('-')?.to_owned())
    };
    match pod.owner() {
        // The pause does not stop the controller of a StrimziPodSet. The operator recreates the set when it resumes.
        Some((kind, name)) if vendor == Some(Vendor::Strimzi) && pause.is_some() => {
            let kind = kind.to_ascii_lowercase();
            hold.before = vec![run(&["delete", &kind, name, "--cascade=orphan"])];
            repeated.push(run(&["delete", &kind, name, "--cascade=orphan", "--ignore-not-found"]));
        }
        Some(("StatefulSet", name)) => hold.remove(pod, "statefulset", name),
        Some(("ReplicaSet", name)) => {
            let deployment = deployment(name);
            let (kind, name) = deployment.as_deref().map_or(("replicaset", name), |name| ("deployment", name));
            hold.before = vec![run(&["scale", kind, name, "--replicas=0"])];
            hold.after = vec![run(&["scale", kind, name, "--replicas=1"])];
        }
        Some((kind, name)) => {
            hold.is_known = false;
            hold.warning = Some(format!(
                "krescue does not know how to pause the {kind} {name}, which recreates the pod. Stop \
                 its controller before step 1, and start it again after step 4."
            ));
        }
        None => hold.remove(pod, "pod", pod.name),
    }
    hold.before.extend(delete_pod(pod));
    if let Some(OperatorPause { resource, name, annotation, condition }) = pause {
        hold.before.insert(0, run(&["annotate", &resource, name, &format!("{annotation}=true"), "--overwrite"]));
        // The operator first finishes its reconciliation. That takes minutes in a crash loop, and may recreate the pod.
        if let Some(condition) = condition {
            hold.before.push(run(&["wait", &resource, name, &format!("--for=condition={condition}"), "--timeout=10m"]));
            hold.before.extend(repeated);
            hold.before.extend(delete_pod(pod));
        }
        hold.after.push(run(&["annotate", &resource, name, &format!("{annotation}-")]));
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
    let container = text(pod.container, "/name").unwrap_or_default();
    let has_no_kafka = kubectl(pod, &["exec", pod.name, "-c", container, "--", "sh", "-c", HAS_NO_KAFKA]);
    let kill = kubectl(pod, &["delete", "pod", pod.name, "--grace-period=1"]);
    vec![format!("if {has_no_kafka} 2>/dev/null; then {kill}; fi"), delete]
}

/// Checks whether the broker's container has ended before, and has not become ready since.
fn is_restarting(pod: &BrokerPod<'_>) -> bool {
    let Some(status) = pod.status() else {
        return false;
    };
    let has_ended = status.pointer("/lastState/terminated").or(status.pointer("/state/terminated")).is_some();
    has_ended && status.get("ready") != Some(&Value::Bool(true))
}

impl HoldDown {
    /// Saves an object to a file, deletes it without its dependents, and creates it again afterwards.
    fn remove(&mut self, pod: &BrokerPod<'_>, kind: &str, name: &str) {
        let file = format!("{kind}-{name}.yaml");
        let get = kubectl(pod, &["get", kind, name, "-o", "yaml"]);
        let manner = if kind == "pod" { "--wait=false" } else { "--cascade=orphan" };
        let delete = kubectl(pod, &["delete", kind, name, manner]);
        // If this line is pasted twice, the first command fails and the saved file is not overwritten.
        let exists = kubectl(pod, &["get", kind, name]);
        self.before.push(format!("{exists} && {get} > {} && {delete}", shell::quote(&file)));
        self.after.push(kubectl(pod, &["create", "-f", &file]));
    }
}

/// Returns all steps. `copies_binary` is set if the image has no krescue.
pub(super) fn steps(pod: &BrokerPod<'_>, hold: HoldDown, copies_binary: bool) -> Vec<Step> {
    let name = pod.rescue_name();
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
    let step = |phase, text: &str, commands| Step { phase, text: text.to_owned(), commands };
    vec![
        step(
            "hold_down",
            "Hold the broker down. The other brokers keep running. First suspend any GitOps tool that would undo this.",
            hold.before,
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
            [vec![kubectl(pod, &["delete", "pod", &name])], hold.after].concat(),
        ),
    ]
}
