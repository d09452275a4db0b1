"""Drills that follow printed instructions word for word: those of `rescue-pod`, and the manual's YAML."""

import json
import os
import re
import signal
import tempfile
import textwrap
from pathlib import Path

from kit import APACHE, REPOSITORY, Terminal, krescue_image, run, tear_tail, wait_for
from kube_kit import NAMESPACE, Broker, get, kubectl


def drill_rescue_pod():
    broker = Broker(APACHE, settings={"replica.high.watermark.checkpoint.interval.ms": 3_600_000})
    # rescue-pod contacts no cluster, so it cannot read a ConfigMap.
    broker.container["env"].append({"name": "KAFKA_LOG_DIRS", "value": APACHE.log_dir})
    del broker.container["command"]
    broker.settings["KAFKA_NODE_ID"] = "0"
    broker.start().seed()
    broker.crash_loop({"num.io.threads": "many"})
    first_lost = tear_tail(broker.log_dir / "orders-0")
    torn = broker.segments()

    os.chdir(tempfile.mkdtemp())
    run("sh", "-c", f"kubectl get pod {broker.pod} -n {NAMESPACE} -o json | krescue rescue-pod > rescue-pod.yaml", show=True)
    manifest = Path("rescue-pod.yaml").read_text()
    print(manifest)
    for command in re.findall(r"^#\s+(kubectl .*)", manifest, re.M):
        if " -it " not in command:
            run("sh", "-c", command, show=True)
            continue
        assert [it["spec"]["containers"][0]["image"] for it in get("pods")["items"]] == [APACHE.image]
        with Terminal("sh", "-c", command) as terminal:
            terminal.expect(r"\$$")
            terminal.type("krescue preflight; krescue recover --apply --yes-to-all; exit\n")
            assert terminal.exit_code() == 0
        assert broker.segments() != torn
        broker.configure({})
    broker.wait_until_up()
    broker.oracle.check("orders", lost=range(first_lost, 500))


def containers_of_the_manual():
    """Returns the manual's part of a pod's spec, as the API server reads it."""
    manual = (REPOSITORY / "docs/runbooks/unattended-recovery.md").read_text()
    (block,) = re.findall(r"```yaml\n(.*?)```", manual.split("\n## Kubernetes\n")[1], re.S)
    spec = block.replace("REGISTRY/krescue", krescue_image()) + "volumes: [{name: data}]\n"
    pod = "apiVersion: v1\nkind: Pod\nmetadata: {name: manual}\nspec:\n" + textwrap.indent(spec, "  ")
    return json.loads(run("kubectl", "apply", "--dry-run=server", "-o", "json", "-f", "-", input=pod).stdout)["spec"]


def drill_unattended_recovery():
    settings = {"log.dirs": f"{APACHE.mount}/logs", "replica.high.watermark.checkpoint.interval.ms": 3_600_000}
    broker, manual = Broker(APACHE, settings=settings, mib=512), containers_of_the_manual()
    broker.spec["initContainers"] = manual["initContainers"]
    broker.spec["containers"] += manual["containers"]
    broker.start().seed()

    def produce_and_wait_for_scan():
        broker.oracle.produce("orders", 400, size=10_000)
        wait_for("a scan of the records", lambda: re.search(r"Scanned [\d.]+ MiB .* Unscanned: 0 B", broker.log("krescue-prescan")))

    produce_and_wait_for_scan()
    broker.oracle.produce("orders", 100)
    # A frozen broker cannot shut down, so the deletion of its pod kills it.
    broker.signal(signal.SIGSTOP)
    first_lost = tear_tail(broker.log_dir / "orders-0")
    kubectl("delete", "pod", broker.pod, "--grace-period=1")
    broker.wait_until_up()

    assert (broker.log_dir / "meta.properties").stat().st_mode & 0o020, "the kubelet did not apply fsGroup"
    recovery = broker.log("krescue-recover")
    print(recovery)
    assert "Recovered orders-0." in recovery
    assert re.search(r"Skipped [\d.]+ MiB", recovery), "the saved scan was not used"
    assert not re.search("orders-0.*Recovering unflushed segment", broker.log())
    broker.oracle.check("orders", lost=range(first_lost, 1000))
    produce_and_wait_for_scan()
    print(broker.log("krescue-prescan"))
    assert broker.status("krescue-prescan")["restartCount"] == 0
    kubectl("delete", "pod", broker.pod, "--timeout=90s")
