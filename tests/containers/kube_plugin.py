"""Drills of `kubectl krescue`. Real Kafka judges each repair."""

import json
import os
import re
import shutil
import signal
import subprocess
from pathlib import Path

from kit import APACHE, ARCH, BITNAMI, MIB, Terminal, grant, run, tear_tail, wait_for
from kube_kit import BAD_SETTING, NAMESPACE, RIGHTS, Broker, apply, assert_says, get, json_lines, kubectl, processes
from kube_kit import login_copies, stalled_job, wait_until_nothing_is_left

LIMITED = ("--context", "limited")
RECOVER = ("--", "recover", "--hand-over", "clean", "--apply", "--yes-to-all")


def drill_apache():
    broker = Broker(APACHE).start().seed()
    check_missing_rights(broker)
    check_two_users(broker)
    check_incidents(broker)


def drill_bitnami():
    broker = Broker(BITNAMI).start().seed()
    check_installation(broker)
    check_incidents(broker)


def drill_full_claim_apache():
    check_full_claim(Broker(APACHE).start().seed())


def drill_full_claim_bitnami():
    check_full_claim(Broker(BITNAMI).start().seed())


def drill_storage_limit():
    """A backup stays below the pod's limit. The kubelet shows what the refused one would have caused."""
    broker = Broker(APACHE)
    # The plugin's copy of the binary counts too, and krescue leaves a tenth of the limit free.
    binary_mib = os.path.getsize(shutil.which("krescue")) // MIB
    broker.container["resources"] = {"limits": {"ephemeral-storage": f"{(binary_mib + 16) * 10 // 9}Mi"}}
    ballast = broker.claim / "ballast"
    ballast.write_bytes(bytes(MIB // 2))
    fill_claim(broker.start().seed())
    uid = broker.json()["metadata"]["uid"]
    log_dir = broker.settings["KAFKA_LOG_DIRS"]

    def cleanup(size, **options):
        arguments = "cleanup", "--free", size, "--on", log_dir, "--from-topic", "clicks", "--apply", "--yes-to-all"
        return broker.plugin("--hold", "--", *arguments, input="y\n", **options)

    def clicks():
        return {path.name: path.read_bytes() for path in broker.log_dir.glob("clicks-0/*.log")}

    before = clicks()
    refused = cleanup("40MiB", codes=(4,))
    assert_says(refused, "ephemeral-storage", "--quarantine none")
    assert "can be undone" not in " ".join(refused.text.split()) and clicks() == before
    applied = cleanup("4MiB")
    assert_says(applied, "can be undone")
    assert clicks() != before

    # The kubelet has measured the broker's pod too by the time that it evicts a pod which started later.
    write = f"dd if=/dev/zero of=/tmp/file bs=1M count={binary_mib + 40}; sleep 1000"
    writer = {"name": "writer", "image": APACHE.image, "command": ["sh", "-c", write]}
    writer |= {key: broker.container[key] for key in ("resources", "securityContext")}
    control = {"containers": [writer], "securityContext": broker.spec["securityContext"], "terminationGracePeriodSeconds": 1}
    apply("Pod", "control", spec=control)
    wait_for("the eviction", lambda: get("pod", "control")["status"].get("reason") == "Evicted")
    assert broker.json()["metadata"]["uid"] == uid
    broker.assert_held()

    plan = re.search(r"undo ([0-9a-f]{8,})", applied.text)[1]
    # The undo needs a little more than the cleanup has freed.
    ballast.unlink()
    broker.plugin("--", "undo", plan, "--apply", "--yes-to-all")
    assert clicks() == before


def drill_data_outside_a_volume():
    broker = Broker(APACHE)
    # The image declares a volume of its own below this path, which hides the claim.
    broker.container["volumeMounts"][0]["mountPath"] = "/var/lib/kafka"
    broker.start().seed()
    assert_says(broker.plugin("--hold", "--", "status", input="y\n", codes=(4,)), APACHE.log_dir, "volume")
    broker.assert_not_held()
    assert broker.status()["restartCount"] == 0
    broker.oracle.check("orders")


def check_incidents(broker):
    identity = broker.identity()
    check_live_retention(broker)
    check_serving_broker_asks(broker)
    check_bad_setting(broker)
    check_torn_tail(broker)
    assert broker.identity() == identity
    # krescue's containers must not make a deletion wait for the grace period.
    kubectl("delete", "pod", broker.pod, "--timeout=90s")


def beside(broker, container, *command):
    return kubectl("exec", broker.pod, "-c", container, "--", *command).stdout


def watch_startup(broker):
    assert_says(broker.plugin("--", "watch"), "The broker is up.")
    assert "running" in broker.status()["state"], "watch reported an earlier startup"
    broker.wait_until_up()


def check_missing_rights(broker):
    for resource, verb in ("pods", "get"), ("pods/ephemeralcontainers", "patch"), ("pods/exec", "create"), ("pods", "patch"):
        grant(RIGHTS | {resource: RIGHTS[resource].replace(verb, "list")}, NAMESPACE)
        result = broker.plugin(*LIMITED, "--hold", "--", "status", input="y\n", codes=(1,))
        assert_says(result, f"the right to {verb} {resource}.", "| krescue rescue-pod")
        broker.assert_not_held()
    grant(RIGHTS | {"pods/log": "list"}, NAMESPACE)
    assert_says(broker.plugin(*LIMITED, "--", "--version"), "the right to get pods/log.")


def check_installation(broker):
    """The script works through a symbolic link, and copies the binary only if it differs."""
    for folder in "/opt/my tools", "/opt/bin":
        os.mkdir(folder)
    shutil.copy(shutil.which("kubectl-krescue"), "/opt/my tools")
    os.symlink("../my tools/kubectl-krescue", "/opt/bin/kubectl-krescue")
    command = ["/opt/bin/kubectl-krescue", f"--namespace={NAMESPACE}", "-ckafka", f"pod/{broker.pod}", "--", "krescue", "--version"]
    assert_says(run(*command, codes=(1,), show=True), f"my tools/krescue-static-{ARCH} is missing", "KRESCUE_BINARY")

    Path("/opt/stub").write_text('#!/bin/sh\nprintf "<%s>" "$@" "$NO_COLOR"; cat; exit 5\n')
    result = run("env", "KRESCUE_BINARY=/opt/stub", "NO_COLOR=1", *command, "a 'b' $(c) *", "", input="input", codes=(5,))
    assert result.stdout == "<--version><a 'b' $(c) *><><1>input", result.text

    shutil.copy(shutil.which("krescue"), f"/opt/my tools/krescue-static-{ARCH}")
    copies = set()
    for shell in ["dash"], ["bash", "--posix"]:
        assert run(*shell, *command).text == run("krescue", "--version").text
        copies.add(beside(broker, "krescue-kafka-live-1", "stat", "-c", "%i %y", "/tmp/krescue/krescue"))
    assert len(copies) == 1
    for arguments in ["-c", "other"], ["--hold", "--release"], ["preflight"], ["--context"], ["--release", "--", "status"]:
        assert_says(run(*broker.command(*arguments), codes=(2,)), "Usage:")
    assert_says(broker.plugin("--release"), "is not held")


def check_two_users(broker):
    def read(name):
        return beside(broker, "krescue-kafka-live-1", "cat", f"/tmp/krescue/{name}")

    def log():
        return kubectl("logs", broker.pod, "-c", "kafka", "--timestamps").stdout

    with Terminal(*broker.command()) as first, Terminal(*broker.command()) as second:
        for terminal in first, second:
            terminal.expect("HEALTHY")
        for name, terminal in ("first", first), ("second", second):
            broker.oracle.create(name)
            kubectl("label", "pod", broker.pod, f"{name}=yes")
            wait_for("the new label", lambda: name in json.loads(read("pod.json"))["metadata"]["labels"])
            wait_for("each log line once", lambda: sorted(read("server.log").splitlines()) == sorted(log().splitlines()))
            terminal.press("q")
            assert terminal.exit_code() == 0
    wait_until_nothing_is_left()


def check_live_retention(broker):
    grant(RIGHTS | {"pods": "get"}, NAMESPACE)
    assert_says(broker.plugin(*LIMITED, "--", "status"), "HEALTHY")
    assert json_lines(broker.plugin(*LIMITED, "--", "status", "--json"))
    broker.plugin(*LIMITED, "--", "retention", "orders", "--set", "retention.ms=6h", "--apply", "--yes-to-all")
    assert broker.oracle.config("orders")["retention.ms"] == "21600000"
    broker.plugin(*LIMITED, "--", "retention", "orders", "--restore", "--apply", "--yes-to-all")
    assert broker.oracle.config("orders")["retention.ms"] == "604800000"
    assert len(broker.json()["spec"]["ephemeralContainers"]) == 1
    assert broker.status()["restartCount"] == 0


def check_serving_broker_asks(broker):
    for answer in "", "n\n":
        result = broker.plugin("--hold", "--", "status", input=answer, codes=(4,))
        assert_says(result, "STOP", "[y/N]")
        assert not result.stdout
        broker.assert_not_held()
    assert broker.status()["restartCount"] == 0
    grant(RIGHTS, NAMESPACE)
    result = broker.plugin(*LIMITED, "--hold", "--", "preflight", input="y\n")
    assert_says(result, "SAFE TO START", "still held", " ".join(broker.command(*LIMITED, "--release")))
    broker.assert_held()
    assert (broker.log_dir / ".kafka_cleanshutdown").exists()

    # Both begin without the broker's process, and must move beside it.
    with Terminal(*broker.command()) as dashboard, Terminal(*broker.command("--", "watch"), rows=300) as watch:
        dashboard.expect("SAFE TO START")
        wait_for("watch", lambda: any(Path(f"/proc/{it}/comm").read_text() == "krescue\n" for it in processes("/krescue\0watch")))
        broker.release(*LIMITED)
        assert watch.exit_code() == 0
        watch.expect("(?s)Opening krescue beside it.*The broker is up")
        wait_for("the dashboard to move", lambda: "/tmp/krescue/krescue\n" in beside(broker, "krescue-kafka-live-2", "ps"))
        dashboard.expect("HEALTHY")
        dashboard.press("q")
        assert dashboard.exit_code() == 0
    broker.wait_until_up()
    broker.oracle.check("orders")


def check_bad_setting(broker):
    """Kills the broker under an open dashboard, and leaves it in a crash loop."""
    with Terminal(*broker.command()) as terminal:
        terminal.expect("HEALTHY")
        # As after a power cut, the last batch is newer than the checkpoint of the high watermark.
        checkpoint = broker.log_dir / "replication-offset-checkpoint"
        before = checkpoint.read_bytes()
        broker.oracle.produce("orders", 100)
        broker.crash_loop(BAD_SETTING)
        checkpoint.write_bytes(before)
        terminal.expect(r"(DO NOT START|CRASH LOOP)(.*\n){0,3}.*num\.io\.threads")
        terminal.press("q")
        assert terminal.exit_code() == 0
    broker.wait_for_back_off()
    assert_says(broker.plugin("--", "preflight", codes=(3,)), "DO NOT START", "num.io.threads")


def check_torn_tail(broker):
    first_lost = tear_tail(broker.log_dir / "orders-0")
    torn = broker.segments()
    broker.wait_for_back_off()
    assert_says(broker.plugin(*RECOVER, codes=(4,)), "--hold")
    # A release also forbids a plan that is waiting for its confirmation.
    with Terminal(*broker.command("--hold", "--", "recover", "--apply")) as terminal:
        phrase = terminal.expect('Type "(.*)" to apply')[1]
        broker.release()
        terminal.type(f"{phrase}\n")
        assert terminal.exit_code() == 4
        terminal.expect("refused.*can start the broker")
    assert broker.segments() == torn

    with Terminal(*broker.command("--hold")) as terminal:
        terminal.expect(f"broker 0 .* Kafka {broker.layout.version} +STOPPED")
    wait_until_nothing_is_left()
    broker.assert_held()
    restarts = broker.status()["restartCount"]
    broker.configure({})

    with stalled_job(max(torn)) as jobs:
        Path("/opt/client.properties").write_text("client.id=drill\n")
        command = broker.command("--command-config", "/opt/client.properties", *RECOVER)
        connection = subprocess.Popen(command, stdin=subprocess.DEVNULL, start_new_session=True)
        wait_for("the job", lambda: jobs or connection.poll() is not None)
        assert jobs, "the recovery started no job"
        os.killpg(connection.pid, signal.SIGKILL)
        connection.wait()
        assert_says(broker.plugin("--release", codes=(4,)), "job", "still held")
        broker.assert_held()
        assert login_copies(), "the job has lost its login"
    wait_for("the job to end and be reaped", lambda: not Path(f"/proc/{jobs[0]}").exists())
    wait_for("the removal of the login", lambda: not login_copies(), timeout=30)
    recovered = broker.segments()
    assert recovered != torn
    assert broker.status()["restartCount"] == restarts
    broker.release()
    watch_startup(broker)
    assert "Recovering unflushed segment" not in "".join(it for it in broker.log().splitlines() if "orders-0" in it)
    assert broker.segments() == recovered
    broker.oracle.check("orders", lost=range(first_lost, 600))


def fill_claim(broker):
    """Writes to the topic clicks until the broker is in a crash loop."""
    broker.oracle.create("clicks", config={"segment.bytes": MIB})

    def is_in_crash_loop():
        status = broker.status()
        # A restart can free a little space, and the broker then stays up until the next records.
        if status["ready"]:
            broker.oracle.produce("clicks", 400, size=20_000, may_fail=True, timeout=15)
        return status["restartCount"] > 2 and "running" not in status["state"]

    wait_for("the records to fill the claim", is_in_crash_loop, timeout=480)


def check_full_claim(broker):
    """A topic fills the claim. Two commands bring the broker back."""
    identity = broker.identity()
    fill_claim(broker)

    with Terminal(*broker.command("--hold")) as terminal:
        terminal.expect("DO NOT START|DISK FULL")
        proposed = float(terminal.expect(r"Next: press R to free ([\d.]+) MiB")[1])
        terminal.press("R")
        terminal.expect("R Next step only")
        terminal.press("R")
        announced = int(terminal.expect(r"clicks-0 \(offsets 0 to ([\d,]+)")[1].replace(",", "")) + 1
        terminal.press("w")
        terminal.type(terminal.expect(r"To confirm, type: +(.*?) *│\n.*> ▏ +│")[1])
        terminal.press("Enter")
        terminal.expect(r"Freed \d")
        # If the last write was torn, krescue offers its own recovery first. Kafka's is as good.
        verdict = terminal.expect(r"(?s)(SAFE TO START|START WITH CARE).*(--release|press R to recover the broker)")[0]
        terminal.press("q")
        assert terminal.exit_code() == 0
        terminal.expect("still held.*--release")
    broker.release()

    broker.wait_until_up()
    assert broker.identity() == identity
    broker.oracle.produce("orders", 100)
    broker.oracle.check("orders")
    broker.oracle.check("clicks", lost=range(announced))
    assert announced * 20_000 <= proposed * MIB, "more was deleted than the next step proposed"
    assert "Fix the cause" not in verdict and "Kafka failed" not in verdict, "the cause was the full claim, which has space again"
