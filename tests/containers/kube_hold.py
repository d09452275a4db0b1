"""Drills of a hold that meets an entry script, a starting Kafka, or an operator that replaces the pod."""

import json
import re
import tempfile
import time
from pathlib import Path

from kit import APACHE, BITNAMI, Terminal, grant, run, wait_for
from kube_kit import NAMESPACE, RIGHTS, Broker, apply, assert_says, get, kubectl, processes, wait_until_nothing_is_left

LIMITED = ("--context", "limited")
KAFKAS, PAUSE = "kafkas.kafka.strimzi.io", "strimzi.io/pause-reconciliation"
# Kafka logs this before it opens a log dir. The tools of an entry script do not.
KAFKA_BEGINS = "Registered signal handlers"


def drill_entry_script_apache():
    check_entry_script(Broker(APACHE).start().seed())


def drill_entry_script_bitnami():
    check_entry_script(Broker(BITNAMI).start().seed())


def drill_starting_kafka():
    """A Kafka that waits for its quorum is not serving. It is stopped without a question, and by its own shutdown."""
    broker = Broker(APACHE, settings={"controller.quorum.voters": "0@localhost:9093,1@localhost:9094"}).start()
    wait_for("Kafka", lambda: KAFKA_BEGINS in broker.log())
    assert "[y/N]" not in broker.plugin("--hold", "--", "--version").text
    broker.assert_held()
    assert "Terminating process due to signal SIGTERM" in broker.log()


def drill_rescue_pod_in_a_crash_loop():
    broker = Broker(BITNAMI).start().seed()
    stray = crash_in_kafka(broker)
    answer = run("krescue", "rescue-pod", "--json", "--log-dirs", BITNAMI.log_dir, input=json.dumps(broker.json()), codes=(0, 3))
    commands = json.loads(answer.stdout)["steps"][0]["commands"]
    (guard,) = [it for it in commands if "--grace-period" in it]

    # The pod's JSON is older than the broker that serves now.
    stray.rmdir()
    broker.wait_until_up()
    run("sh", "-c", guard, show=True)
    assert "deletionTimestamp" not in broker.json()["metadata"]

    crash_in_kafka(broker)
    output = wait_for_entry_script(broker).open()
    with tempfile.TemporaryDirectory() as folder:
        run("sh", "-ec", "\n".join(commands), show=True, cwd=folder, timeout=60)
    assert not get("pods")["items"]
    assert KAFKA_BEGINS not in output.read()


def drill_operator():
    names = {"plural": "kafkas", "kind": "Kafka"}
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    versions = [{"name": "v1beta2", "served": True, "storage": True, "schema": schema}]
    spec = {"group": "kafka.strimzi.io", "scope": "Namespaced", "names": names, "versions": versions}
    apply("CustomResourceDefinition", KAFKAS, "apiextensions.k8s.io/v1", spec=spec)
    first, second = (Broker(APACHE, name, labels={"strimzi.io/cluster": "events"}).start() for name in ("first", "second"))
    first.seed()
    second.wait_until_up()
    apply("Kafka", "events", "kafka.strimzi.io/v1beta2")
    plan = first.plugin("--", "retention", "orders", "--set", "retention.ms=6h", codes=(3,))
    assert_says(plan, "Topic Operator", "KafkaTopic")
    assert re.search(r"kubectl .*kafkatopic.*orders.*21600000", plan.text), plan.text
    check_operator_pause(first, second)
    check_replaced_pod(second)
    check_refused_hold(first)


def crash_in_kafka(broker):
    """Starts a crash loop in which the entry script succeeds and Kafka fails. Returns the folder that is its cause."""
    stray = broker.log_dir / "stray"
    stray.mkdir()
    broker.crash_loop({})
    assert KAFKA_BEGINS in broker.log()
    return stray


def wait_for_entry_script(broker):
    """Waits until the next container has just begun its entry script. Returns the file with that container's output."""
    before = set(processes("sleep\x0010\x00"))
    wait_for("the entry script", lambda: set(processes("sleep\x0010\x00")) - before)
    status = wait_for("the kubelet's report", lambda: "running" in (it := broker.status())["state"] and it)
    (output,) = Path("/var/log/pods").glob(f"*_{broker.pod}_*/kafka/{status['restartCount']}.log")
    return output


def check_entry_script(broker):
    stray = crash_in_kafka(broker)
    output = wait_for_entry_script(broker).open()
    restarts, begin = broker.status()["restartCount"], time.monotonic()
    verdict = broker.plugin("--hold", "--", "preflight", codes=(3,))
    assert "no server log" not in verdict.text, "the log of the last crash is lost"
    assert time.monotonic() - begin < broker.spec["terminationGracePeriodSeconds"] / 2
    broker.assert_held()
    assert KAFKA_BEGINS not in output.read(), "Kafka has started once more"
    assert broker.status()["restartCount"] == restarts

    broker.release()
    broker.wait_for_back_off()
    restarts = broker.status()["restartCount"]
    broker.plugin("--hold", "--", "--version")
    broker.assert_held()
    assert broker.status()["restartCount"] == restarts

    stray.rmdir()
    broker.release()
    broker.wait_until_up()
    broker.oracle.check("orders")


def pause():
    return get(KAFKAS, "events")["metadata"].get("annotations", {}).get(PAUSE)


def confirm_pause(status):
    kubectl("patch", KAFKAS, "events", "--type=merge", "-p", json.dumps({"status": {"conditions": [{"type": "ReconciliationPaused", "status": status}]}}))


def hold(broker, *arguments, **options):
    return broker.plugin(*arguments, "--hold", "--", "--version", input="y\n", **options)


def check_operator_pause(first, second):
    rights = RIGHTS | {"pods": "get list patch", "kafkas": "get patch"}
    grant(rights | {"kafkas": "get"}, NAMESPACE)
    assert_says(hold(first, *LIMITED, codes=(1,)), f"the right to patch {KAFKAS}", "rescue-pod")
    first.assert_not_held()

    grant(rights, NAMESPACE)
    assert_says(hold(first, *LIMITED), "still held", "has not confirmed its pause")
    assert pause() == "true"
    first.assert_held()
    confirm_pause("True")
    again = hold(first, *LIMITED)
    assert "still held" in again.text and "not confirmed" not in again.text

    hold(second)
    first.release(*LIMITED)
    assert pause() == "true", "another pod is still held"
    second.release(*LIMITED)
    assert pause() is None

    for before in "true", "false":
        kubectl("annotate", KAFKAS, "events", "--overwrite", f"{PAUSE}={before}")
        hold(second)
        assert pause() == "true"
        second.release()
        assert pause() == before


def check_replaced_pod(broker):
    """The drill deletes the pod, as a reconciliation does that began before the pause."""
    confirm_pause("False")
    hold(broker)
    with Terminal(*broker.command("--hold")) as terminal:
        terminal.expect("STOPPED")
        old = broker.json()["metadata"]["uid"]
        kubectl("delete", "pod", broker.pod, "--wait=false")
        wait_for("the hold of the new pod", lambda: broker.json()["metadata"]["uid"] != old and broker.assert_held() is None)
        terminal.expect("STOPPED")
        assert KAFKA_BEGINS not in broker.log()
        terminal.press("q")
        assert terminal.exit_code() == 0
        terminal.expect("(?s)being replaced.*still held")
    wait_until_nothing_is_left()

    # Without --hold, the plugin leaves the new pod alone, and says so.
    with Terminal(*broker.command()) as terminal:
        terminal.expect("STOPPED")
        kubectl("delete", "pod", broker.pod, "--wait=false")
        assert terminal.exit_code() != 0
        assert "still held" not in terminal.expect("no longer held").string
    wait_for("the new pod", lambda: broker.assert_not_held() is None)
    assert pause() == "true"
    assert_says(broker.plugin("--release"), "is not held", "Resumed the operator")
    assert pause() == "false"


def check_refused_hold(broker):
    api = "admissionregistration.k8s.io/v1"
    rule = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["UPDATE"], "resources": ["pods"]}
    check = {"expression": "object.spec.containers.all(it, it.image.contains('/'))", "message": "unknown image"}
    apply("ValidatingAdmissionPolicy", "images", api, spec={"matchConstraints": {"resourceRules": [rule]}, "validations": [check]})
    apply("ValidatingAdmissionPolicyBinding", "images", api, spec={"policyName": "images", "validationActions": ["Deny"]})
    wait_for("the policy", lambda: kubectl("set", "image", f"pod/{broker.pod}", "kafka=other", "--dry-run=server", codes=(1,)))
    broker.wait_until_up()
    assert_says(hold(broker, codes=(1,)), "unknown image", "Resumed the operator", "rescue-pod")
    assert pause() == "false"
    broker.assert_not_held()
    broker.oracle.check("orders")
