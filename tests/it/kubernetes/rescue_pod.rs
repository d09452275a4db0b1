//! `rescue-pod` on pods with the fields that Strimzi, Bitnami's chart and other deployments give them.

use std::fs;
use std::process::Command;

use serde_json::{Value, json};
use test_support::program::{RunOutput, run, run_output};
use test_support::schema::assert_described;
use yaml_rust2::{Yaml, YamlLoader};

fn claim(name: &str, pod: &str) -> Value {
    json!({ "name": name, "persistentVolumeClaim": { "claimName": format!("{name}-{pod}") } })
}

fn mount(name: &str, path: &str) -> Value {
    json!({ "name": name, "mountPath": path })
}

/// Returns the second pod of a `StatefulSet`, with one claim at `path`.
fn stateful(image: &str, path: &str) -> Value {
    json!({
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {
            "name": "kafka-1",
            "namespace": "kafka",
            "ownerReferences": [{ "kind": "StatefulSet", "name": "kafka", "controller": true }],
        },
        "spec": {
            "nodeName": "node-3",
            "containers": [{ "name": "broker", "image": image, "volumeMounts": [mount("data", path)] }],
            "volumes": [claim("data", "kafka-1")],
        },
    })
}

/// Returns a Strimzi broker with two data volumes.
pub(crate) fn strimzi() -> Value {
    let name = "my-cluster-brokers-2";
    json!({
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {
            "name": name,
            "namespace": "kafka",
            "labels": { "strimzi.io/cluster": "my-cluster", "strimzi.io/kind": "Kafka" },
            "annotations": { "strimzi.io/kafka-version": "4.1.1" },
            "ownerReferences": [{ "kind": "StrimziPodSet", "name": "my-cluster-brokers", "controller": true }],
        },
        "spec": {
            "securityContext": { "fsGroup": 0 },
            "tolerations": [{ "key": "dedicated", "value": "true", "effect": "NoSchedule" }],
            "containers": [{
                "name": "kafka",
                "image": "quay.io/strimzi/kafka@sha256:0123",
                "env": [{ "name": "STRIMZI_JMX_PASSWORD", "value": "hunter2" }],
                "volumeMounts": [
                    mount("data-0", "/var/lib/kafka/data-0"),
                    mount("data-1", "/var/lib/kafka/data-1"),
                    mount("strimzi-tmp", "/tmp"),
                ],
            }],
            "volumes": [claim("data-0", name), claim("data-1", name), { "name": "strimzi-tmp", "emptyDir": {} }],
        },
    })
}

fn rescue(pod: &Value, options: &[&str]) -> RunOutput {
    let home = tempfile::tempdir().unwrap();
    fs::write(home.path().join("pod.json"), pod.to_string()).unwrap();
    run(home.path(), &[&["rescue-pod", "pod.json"], options].concat())
}

#[track_caller]
fn answer(pod: &Value, options: &[&str], exit: i32) -> Value {
    rescue(pod, &[options, &["--json"]].concat()).exits(exit).kind("rescue_pod").remove(0)
}

fn container(answer: &Value) -> &Value {
    &answer["manifest"]["spec"]["containers"][0]
}

fn user(answer: &Value) -> (Option<u64>, Option<u64>) {
    let context = &container(answer)["securityContext"];
    (context["runAsUser"].as_u64(), context["runAsGroup"].as_u64())
}

fn state_dir(answer: &Value) -> &str {
    let mut variables = container(answer)["env"].as_array().unwrap().iter();
    variables.find(|variable| variable["name"] == "KRESCUE_STATE_DIR").unwrap()["value"].as_str().unwrap()
}

/// Runs the commands of a step in a shell, and returns the calls to `kubectl` without their namespace.
fn calls(answer: &Value, phase: &str) -> Vec<String> {
    let mut steps = answer["steps"].as_array().unwrap().iter();
    let commands = steps.find(|step| step["phase"] == phase).unwrap()["commands"].as_array().unwrap();
    let commands: Vec<&str> = commands.iter().map(|command| command.as_str().unwrap()).collect();
    let stub = r#"kubectl() { [ "$1 $2" = "-n kafka" ] && shift 2 && echo "$*" >&2; }"#;
    let home = tempfile::tempdir().unwrap();
    let mut shell = Command::new("sh");
    shell.arg("-ec").arg(format!("{stub}\n{}", commands.join("\n"))).current_dir(home.path());
    let ran = run_output(shell.output().unwrap()).exits(0);
    ran.err.lines().map(str::to_owned).collect()
}

fn to_json(yaml: &Yaml) -> Value {
    match yaml {
        Yaml::Hash(fields) => fields.iter().map(|(key, value)| (key.as_str().unwrap(), to_json(value))).collect(),
        Yaml::Array(items) => items.iter().map(to_json).collect(),
        Yaml::String(text) => json!(text),
        Yaml::Integer(number) => json!(number),
        Yaml::Boolean(value) => json!(value),
        other => panic!("unexpected {other:?}"),
    }
}

/// The configuration has the keys and the placeholders that Strimzi's operator generates.
#[test]
fn the_rescue_pod_of_strimzi_has_the_configuration_for_a_metadata_repair() {
    let node = crate::metadata::node::Node::new();
    let root = node.root().to_str().unwrap();
    let mut pod = strimzi();
    assert!(answer(&pod, &[], 0)["warnings"][0].as_str().unwrap().contains("server.config"));
    let volume = json!({ "name": "kafka-metrics-and-logging", "configMap": { "name": "my-cluster-brokers-2" } });
    let config_mount = mount("kafka-metrics-and-logging", &format!("{root}/custom-config/"));
    pod["spec"]["volumes"].as_array_mut().unwrap().push(volume.clone());
    pod["spec"]["containers"][0]["volumeMounts"].as_array_mut().unwrap().push(config_mount);
    let answer = answer(&pod, &[], 0);
    assert_eq!(answer["warnings"], json!([]));
    assert_eq!(answer["manifest"]["spec"]["volumes"][3], volume);
    assert_eq!(container(&answer)["volumeMounts"][3]["readOnly"], true);
    let variable = &container(&answer)["env"][0];
    assert_eq!(variable["name"], "KRESCUE_CONFIG");

    let config = format!(
        "node.id=1\nprocess.roles=broker,controller\ncontroller.listener.names=CONTROLPLANE-9090\n\
         controller.quorum.voters=1@127.0.0.1:0\nlog.dirs={root}/data1,{root}/data2\nmetadata.log.dir={root}/data1\n\
         listeners=CONTROLPLANE-9090://127.0.0.1:0,REPLICATION-9091://127.0.0.1:0\ninter.broker.listener.name=REPLICATION-9091\n\
         listener.security.protocol.map=CONTROLPLANE-9090:SSL,REPLICATION-9091:SSL\nbroker.rack=${{strimzidir:{root}/init:rack.id}}\n\
         listener.name.controlplane-9090.ssl.keystore.key=${{strimzisecrets:kafka/pod:pod.key}}\n\
         config.providers=strimzisecrets,strimzidir\n\
         config.providers.strimzisecrets.class=io.strimzi.kafka.KubernetesSecretConfigProvider\n\
         config.providers.strimzidir.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider\n\
         offsets.topic.num.partitions=4\noffsets.topic.replication.factor=1\ntransaction.state.log.num.partitions=4\n"
    );
    let path = variable["value"].as_str().unwrap();
    fs::create_dir(node.path("custom-config")).unwrap();
    fs::write(path, config).unwrap();
    fs::remove_dir_all(node.path("data1/__cluster_metadata-0")).unwrap();
    let log_dirs = format!("{root}/data1,{root}/data2");
    let target = ["--config", path, "--log-dirs", &log_dirs, "--kafka-version", "4.4.0", "--state-dir", "state"];
    run(node.root(), &[&target[..], &["metadata", "rebuild", "--apply", "--yes-to-all"]].concat()).exits(0);
    assert!(node.path("data1/__cluster_metadata-0").is_dir());
}

#[test]
fn a_strimzi_broker_is_held_down_by_orphaning_its_pod_set() {
    let answer = answer(&strimzi(), &[], 0);
    assert_eq!(answer["log_dirs"], json!(["/var/lib/kafka/data-0/kafka-log2", "/var/lib/kafka/data-1/kafka-log2"]));
    assert_eq!(answer["kafka_version"], "4.1.1");
    assert_eq!(user(&answer), (Some(1001), Some(0)));
    assert_eq!(state_dir(&answer), "/var/lib/kafka/data-0/krescue");
    let spec = &answer["manifest"]["spec"];
    assert_eq!(spec["volumes"][1], claim("data-1", "my-cluster-brokers-2"));
    assert_eq!(spec["securityContext"]["fsGroup"], 0);
    assert_eq!(spec["tolerations"], strimzi()["spec"]["tolerations"]);

    let hold_down = calls(&answer, "hold_down");
    assert_eq!(hold_down[1], "delete strimzipodset my-cluster-brokers --cascade=orphan");
    let page = include_str!("../../../docs/runbooks/containers.md");
    let documented = page.lines().filter_map(|line| line.strip_prefix("kubectl -n kafka "));
    assert_eq!(hold_down, documented.collect::<Vec<_>>());
    assert_eq!(
        calls(&answer, "bring_back"),
        [
            "delete pod krescue-my-cluster-brokers-2",
            "annotate kafkas.kafka.strimzi.io my-cluster strimzi.io/pause-reconciliation-"
        ]
    );
    assert_described([&answer]);
}

#[test]
fn only_a_pod_in_a_crash_loop_can_lose_its_grace_period() {
    let ended = json!({ "terminated": { "exitCode": 1 } });
    for (is_ready, last_state, may_skip) in [(false, &ended, true), (true, &ended, false), (false, &json!({}), false)] {
        let mut pod = stateful("bitnami/kafka:3.9.0", "/bitnami/kafka");
        pod["status"] =
            json!({ "containerStatuses": [{ "name": "broker", "ready": is_ready, "lastState": last_state }] });
        let hold_down = calls(&answer(&pod, &[], 0), "hold_down");
        assert_eq!(hold_down.contains(&"delete pod kafka-1 --grace-period=1".to_owned()), may_skip, "{hold_down:?}");
        assert_eq!(hold_down.last().unwrap(), "delete pod kafka-1 --ignore-not-found");
    }
}

#[test]
fn the_rescue_pod_of_a_held_pod_has_the_brokers_image() {
    let mut pod = stateful("HELD-BY-KRESCUE", "/bitnami/kafka");
    pod["metadata"]["annotations"] = json!({ "krescue/image": "bitnami/kafka:3.9.0" });
    assert_eq!(container(&answer(&pod, &[], 0))["image"], "bitnami/kafka:3.9.0");
}

#[test]
fn the_yaml_is_the_manifest_and_has_no_label_or_secret_of_the_broker() {
    let ran = rescue(&strimzi(), &[]).exits(0);
    let documents = YamlLoader::load_from_str(&ran.out).unwrap();
    assert_eq!(documents.len(), 1);
    let manifest = to_json(&documents[0]);
    assert_eq!(manifest, answer(&strimzi(), &[], 0)["manifest"]);
    assert!(!manifest["metadata"].to_string().contains("strimzi"));
    assert!(!ran.out.contains("hunter2"));
    assert!(ran.out.contains("--cascade=orphan") && ran.err.contains("--cascade=orphan"));
}

#[test]
fn a_bitnami_broker_gets_its_stateful_set_back() {
    let mut pod = stateful("docker.io/bitnami/kafka:3.9.0-debian-12-r1", "/bitnami/kafka");
    let exporter = json!({ "name": "jmx-exporter", "image": "docker.io/bitnami/jmx-exporter:1.0.1" });
    pod["spec"]["containers"].as_array_mut().unwrap().insert(0, exporter);
    let context =
        json!({ "runAsUser": 1001, "runAsGroup": 1001, "runAsNonRoot": true, "capabilities": { "drop": ["ALL"] } });
    pod["spec"]["containers"][1]["securityContext"] = context.clone();
    let own = answer(&pod, &[], 0);
    assert_eq!(own["log_dirs"], json!(["/bitnami/kafka/data"]));
    assert_eq!(own["kafka_version"], "3.9.0");
    assert_eq!(container(&own)["securityContext"], context);
    assert_eq!(
        calls(&own, "hold_down")[1..],
        [
            "get statefulset kafka -o yaml",
            "delete statefulset kafka --cascade=orphan",
            "delete pod kafka-1 --ignore-not-found"
        ]
    );
    assert_eq!(calls(&own, "bring_back")[1], "create -f statefulset-kafka.yaml");

    let root = answer(&pod, &["--user", "0:0", "--image", "krescue"], 0);
    assert_eq!(container(&root)["securityContext"], json!({ "runAsUser": 0, "runAsGroup": 0, "runAsNonRoot": false }));
    assert_eq!(calls(&root, "start").len(), 2, "nothing is copied");
}

#[test]
fn the_state_dir_is_never_in_a_log_dir_that_is_the_root_of_its_claim() {
    let answer = answer(&stateful("confluentinc/cp-kafka:7.9.1", "/var/lib/kafka/data"), &[], 0);
    assert_eq!(answer["log_dirs"], json!(["/var/lib/kafka/data"]));
    assert_eq!(answer["kafka_version"], "3.9.1");
    assert_eq!(user(&answer), (Some(1000), Some(1000)));
    assert_eq!(state_dir(&answer), "/krescue/state");
    assert_eq!(answer["warnings"].as_array().unwrap().len(), 1);
}

#[test]
fn confluents_operator_is_blocked_first_and_released_last() {
    let mut pod = stateful("confluentinc/cp-server:8.0.0.arm64", "/mnt/data/data0");
    pod["metadata"]["labels"] = json!({ "platform.confluent.io/type": "kafka" });
    pod["spec"]["securityContext"] = json!({ "runAsUser": 1001, "fsGroup": 1001 });
    let answer = answer(&pod, &[], 0);
    assert_eq!(answer["log_dirs"], json!(["/mnt/data/data0/logs"]));
    assert_eq!(user(&answer), (Some(1001), None));
    assert!(calls(&answer, "hold_down")[0].contains("block-reconcile=true"));
    assert!(calls(&answer, "bring_back")[2].ends_with("block-reconcile-"));
}

#[test]
fn references_to_the_pods_name_keep_the_brokers_name() {
    let mut pod = stateful("apache/kafka:4.0.0", "/var/lib/kafka/data");
    let broker = &mut pod["spec"]["containers"][0];
    broker["env"] = json!([
        { "name": "POD", "valueFrom": { "fieldRef": { "fieldPath": "metadata.name" } } },
        { "name": "KAFKA_LOG_DIRS", "value": "/var/lib/kafka/data/$(POD)" },
    ]);
    broker["volumeMounts"][0]["subPathExpr"] = json!("brokers/$(POD)");
    let answer = answer(&pod, &[], 0);
    assert_eq!(answer["log_dirs"], json!(["/var/lib/kafka/data/kafka-1"]));
    assert_eq!(container(&answer)["volumeMounts"][0]["subPath"], "brokers/kafka-1");
    assert!(container(&answer)["image"].as_str().unwrap().contains("debian"));
    assert_eq!(user(&answer), (Some(1000), Some(1000)));
}

#[test]
fn a_pod_whose_deletion_would_delete_data_is_refused() {
    let mut ephemeral = strimzi();
    ephemeral["spec"]["volumes"][1] = json!({ "name": "data-1", "emptyDir": {} });
    let mut in_tmp = stateful("apache/kafka:4.0.0", "/var/lib/kafka/data");
    in_tmp["spec"]["containers"][0]["args"] = json!(["--override", "log.dirs=/tmp/kraft-combined-logs"]);
    let mut no_claim = stateful("example/broker", "/data");
    no_claim["spec"]["volumes"] = json!([{ "name": "data", "emptyDir": {} }]);
    for pod in [ephemeral, in_tmp, no_claim] {
        assert_eq!(rescue(&pod, &[]).exits(4).out, "");
    }
}

#[test]
fn what_the_pod_does_not_show_is_asked_for_and_not_guessed() {
    let mut pod = stateful("example/broker:1.2.3", "/data");
    let unknown = answer(&pod, &[], 3);
    assert!(unknown["log_dirs"].is_null() && unknown["kafka_version"].is_null());
    assert_eq!(state_dir(&unknown), "/krescue/state");
    assert_eq!(user(&unknown), (None, None));
    assert!(rescue(&pod, &["--image", "krescue"]).exits(2).err.contains("--user"));

    let given = ["--log-dirs", "/data/logs", "--kafka-version", "3.9.1"];
    pod["spec"]["volumes"] = json!([{ "name": "data", "hostPath": { "path": "/srv/kafka" } }]);
    pod["status"] = json!({ "containerStatuses": [{ "name": "broker", "user": { "linux": { "uid": 7, "gid": 8 } } }] });
    let known = answer(&pod, &given, 0);
    assert_eq!(known["manifest"]["spec"]["nodeName"], "node-3");
    assert_eq!(user(&known), (Some(7), Some(8)));

    pod["metadata"]["labels"] = json!({ "pod-template-hash": "5d8f" });
    pod["metadata"]["ownerReferences"] = json!([{ "kind": "ReplicaSet", "name": "kafka-5d8f" }]);
    assert_eq!(calls(&answer(&pod, &given, 0), "hold_down")[0], "scale deployment kafka --replicas=0");
    pod["metadata"]["ownerReferences"] = json!([{ "kind": "KafkaCluster", "name": "kafka" }]);
    assert!(answer(&pod, &given, 3)["warnings"].to_string().contains("KafkaCluster"));
    pod["metadata"]["ownerReferences"] = json!([]);
    assert_eq!(calls(&answer(&pod, &given, 0), "bring_back")[1], "create -f pod-kafka-1.yaml");
}

#[test]
fn input_that_is_not_one_pod_is_a_usage_error() {
    let mut forged = strimzi();
    forged["metadata"]["ownerReferences"][0]["kind"] = json!("X\nkind: Secret");
    for input in [
        json!({ "kind": "List", "items": [strimzi(), strimzi()] }),
        json!({ "kind": "StatefulSet" }),
        json!({ "kind": "Pod", "metadata": { "name": "a" } }),
        json!([1]),
        forged,
    ] {
        let ran = rescue(&input, &[]).exits(2);
        assert!(ran.out.is_empty() && ran.err.contains("-o json"), "{ran:?}");
    }
    answer(&json!({ "kind": "List", "items": [strimzi()] }), &[], 0);
    let home = tempfile::tempdir().unwrap();
    let empty = run(home.path(), &["rescue-pod"]).exits(2);
    assert!(empty.err.contains("standard input is not JSON"), "{empty:?}");
}

#[test]
fn a_claim_above_the_images_own_volume_is_refused() {
    let pod = stateful("confluentinc/cp-kafka:7.9.1", "/var/lib/kafka");
    let ran = rescue(&pod, &[]).exits(4);
    assert!(ran.err.contains("df /var/lib/kafka/data"), "{}", ran.err);
    answer(&pod, &["--log-dirs", "/var/lib/kafka/data"], 0);
}

#[test]
fn the_default_log_dir_is_not_trusted_if_a_hidden_value_can_replace_it() {
    let mut pod = stateful("confluentinc/cp-kafka:7.9.1", "/var/lib/kafka/data");
    pod["spec"]["containers"][0]["envFrom"] = json!([{ "configMapRef": { "name": "kafka" } }]);
    assert!(answer(&pod, &[], 3)["warnings"].to_string().contains("envFrom"));
    pod["spec"]["containers"][0]["env"] =
        json!([{ "name": "KAFKA_LOG_DIRS", "valueFrom": { "configMapKeyRef": { "name": "kafka", "key": "dirs" } } }]);
    assert!(answer(&pod, &[], 3)["log_dirs"].is_null());
}

#[test]
fn the_default_log_dir_is_not_trusted_beside_a_mounted_configuration() {
    for path in ["/etc/kafka", "/any/server.properties"] {
        let mut pod = stateful("confluentinc/cp-kafka:7.9.1", "/var/lib/kafka/data");
        pod["spec"]["containers"][0]["volumeMounts"] =
            json!([mount("data", "/var/lib/kafka/data"), mount("config", path)]);
        pod["spec"]["volumes"] = json!([claim("data", "kafka-1"), { "name": "config", "configMap": { "name": "k" } }]);
        let warnings = answer(&pod, &[], 3)["warnings"].to_string();
        assert!(warnings.contains("mounted configuration"), "{warnings}");
    }
    let script = "export BASH_ENV=/cfg/e; /etc/confluent/docker/run";
    assert!(answer(&confluent(&["sh", "-c", script]), &[], 3)["log_dirs"].is_null());
}

#[test]
fn the_metadata_log_dir_must_outlive_the_pod_and_is_mounted() {
    let mut pod = stateful("confluentinc/cp-kafka:7.9.1", "/var/lib/kafka/data");
    pod["spec"]["containers"][0]["env"] = json!([{ "name": "KAFKA_METADATA_LOG_DIR", "value": "/meta/log" }]);
    rescue(&pod, &[]).exits(4);
    pod["spec"]["containers"][0]["volumeMounts"] =
        json!([mount("data", "/var/lib/kafka/data"), mount("meta", "/meta")]);
    pod["spec"]["volumes"] = json!([claim("data", "kafka-1"), { "name": "meta", "hostPath": { "path": "/srv/meta" } }]);
    let answer = answer(&pod, &[], 0);
    let mounts = container(&answer)["volumeMounts"].as_array().unwrap();
    assert!(mounts.contains(&mount("meta", "/meta")));
}

#[test]
fn a_warning_of_kubectl_before_the_pod_is_skipped() {
    let home = tempfile::tempdir().unwrap();
    let text = format!("Warning: the token expires soon\n{:#}\n", strimzi());
    fs::write(home.path().join("pod.json"), text).unwrap();
    let ran = run(home.path(), &["rescue-pod", "pod.json"]).exits(0);
    assert_eq!(ran.out, rescue(&strimzi(), &[]).out);
}

fn confluent(command: &[&str]) -> Value {
    let mut pod = stateful("confluentinc/cp-kafka:7.9.1", "/var/lib/kafka/data");
    pod["spec"]["containers"][0]["command"] = json!(command);
    pod
}

#[test]
fn a_command_that_moves_the_log_dirs_off_the_claim_is_refused() {
    for command in [
        &["kafka-server-start", "/c", "--override=log.dirs=/scratch"][..],
        &["kafka-server-start", "/c", "--override", "metadata.log.dir=/scratch"],
        &["sh", "-c", "export KAFKA_LOG_DIRS=/scratch && exec /etc/confluent/docker/run"],
        &["env", "KAFKA_LOG_DIRS=/scratch", "/etc/confluent/docker/run"],
        &["sh", "-c", "# don't ask\necho 'log.dirs=/scratch' >> /c; kafka-server-start /c"],
    ] {
        assert_eq!(rescue(&confluent(command), &[]).exits(4).out, "");
    }
}

#[test]
fn the_default_log_dir_is_not_assumed_under_a_command_that_may_change_it() {
    for command in [
        &["kafka-server-start", "/config/server.properties"][..],
        &["/scripts/start.sh"],
        &["sh", "-c", ". /config/env; exec /etc/confluent/docker/run"],
        &["sh", "-c", "KAFKA_LOG_DIRS=/d/$(hostname) /etc/confluent/docker/run"],
        &["sh", "-c", "kafka-server-start /c --override log.dirs=$DIR"],
    ] {
        let answer = answer(&confluent(command), &[], 3);
        assert_eq!(answer["log_dirs"], Value::Null, "{command:?}");
    }
    // A file of the pod's own does not read the image's variable.
    let mut pod = confluent(&["kafka-server-start", "/config/server.properties"]);
    pod["spec"]["containers"][0]["env"] = json!([{ "name": "KAFKA_LOG_DIRS", "value": "/var/lib/kafka/data" }]);
    assert!(answer(&pod, &[], 3)["warnings"].to_string().contains("command"));
    answer(&pod, &["--log-dirs", "/var/lib/kafka/data"], 0);
}

#[test]
fn a_command_that_only_sets_variables_is_understood() {
    let script = "export KAFKA_BROKER_ID=${HOSTNAME##*-} && \\\nexport A=$(hostname -f | cut -d. -f1) && exec /etc/confluent/docker/run";
    let moved = format!("export KAFKA_LOG_DIRS=\"/var/lib/kafka/data/my logs\"; {script}");
    for (script, dir) in [(script, "/var/lib/kafka/data"), (&moved, "/var/lib/kafka/data/my logs")] {
        let answer = answer(&confluent(&["/bin/sh", "-exc", script]), &[], 0);
        assert_eq!(answer["log_dirs"], json!([dir]));
    }
}

#[test]
fn text_in_the_manifest_stays_text() {
    let texts = ["1_000", "0b11", "0o17", "2026-01-02", "+.inf", "nO", "1e3", "a: b", "<<", ""];
    let mut pod = confluent(&[]);
    pod["spec"]["nodeSelector"] = texts.iter().map(|text| (*text, *text)).collect();
    let options = ["--log-dirs", "/var/lib/kafka/data/$(PATH)"];
    let yaml = rescue(&pod, &options).exits(0).out;
    for text in texts {
        assert!(yaml.contains(&format!("\n    \"{text}\": \"{text}\"\n")), "{yaml}");
    }
    let manifest = to_json(&YamlLoader::load_from_str(&yaml).unwrap()[0]);
    assert_eq!(manifest["spec"]["nodeSelector"], pod["spec"]["nodeSelector"]);
    let variable = &manifest["spec"]["containers"][0]["env"][0];
    assert_eq!(variable["value"], "/var/lib/kafka/data/$$(PATH)");
}
