"""Drills of the plugin on brokers that need a login."""

import contextlib
import os
import re
import shutil
import signal
import subprocess
from pathlib import Path

from kit import REPOSITORY, Terminal, grant, run, wait_for
from kube_kit import NAMESPACE, RIGHTS, assert_says, kubectl, login_copies, processes, wait_until_nothing_is_left
from kube_secured import BitnamiChart, Strimzi

PASSWORD = "päss wörd"


def drill_strimzi():
    broker = Strimzi().start().seed()
    check_recipe(broker)
    check_local_files(broker)
    check_interruptions(broker)


def drill_bitnami_chart():
    broker = BitnamiChart().start().seed()
    with Terminal(*broker.command()) as terminal:
        assert "inter_broker_user" not in terminal.expect("Next: press L").string
        terminal.press("L")
        terminal.expect("as .*inter_broker_user")
        check_dashboard(broker, terminal)
    offer = re.search(r"kubectl krescue .*--broker-login.*", broker.plugin("--", "replicas", codes=(2,)).text)[0]
    replicas = run("sh", "-c", offer, show=True)
    assert_says(replicas, "in sync")
    # The configuration is on a volume, so a held pod has it too.
    held = broker.plugin("--broker-login", "--hold", "--", "preflight", input="y\n")
    assert_says(held, "SAFE TO START", "server.properties")
    assert not [it for it in broker.PASSWORDS.values() if it in replicas.text + held.text]


def check_dashboard(broker, terminal):
    """All four panes are live, and W changes the retention of orders."""
    terminal.expect("HEALTHY")
    for pane in "Kafka would recover", r"││ orders +\d+ KiB", r"│ orders-0 +\d+ KiB", r"5 Replicas ─+ live", "all in sync":
        terminal.expect(pane)
    terminal.press("W")
    terminal.expect("Scope +orders")
    terminal.type("6h")
    terminal.press("Enter")
    terminal.expect("w Enable changes")
    terminal.press("w")
    terminal.type(terminal.expect(r"To confirm, type: +(.*?) *│\n.*> ▏ +│")[1])
    terminal.press("Enter")
    terminal.expect("Applied")
    assert broker.retention() == "21600000"
    terminal.press("Escape")
    wait_for("the dialog to close", lambda: "Applied  ┐" not in terminal.screen())
    terminal.press("q")
    assert terminal.exit_code() == 0


def assert_removed(broker):
    assert not login_copies()
    places = "/tmp/krescue", "/dev/shm"
    assert ".login" not in kubectl("exec", broker.pod, "-c", "krescue-kafka-live-1", "--", "ls", "-a", *places).stdout


def check_recipe(broker):
    manual = (REPOSITORY / "docs/runbooks/containers.md").read_text()
    recipe = re.search(r"### A login on Strimzi\n.*?```text\n(.*?)```", manual, re.S)[1]
    assert_says(broker.plugin("--", "status", codes=None), "UNKNOWN")
    with Terminal("sh", "-ec", recipe) as terminal:
        terminal.expect("HEALTHY")
        key = (broker.keys / "broker.key").read_text().splitlines()[5]
        assert not processes(key) and key not in str(broker.json())
        assert not run("grep", "-rlsF", "--devices=skip", key, "/var/lib/kubernetes/containerd", *Path("/tmp").glob("krescue.*"), codes=None).stdout
        held = {(it.stat().st_uid, it.stat().st_mode & 0o777, it.stat().st_nlink) for it in login_copies() if it.exists()}
        assert held == {(broker.layout.uid, 0o600, 0)}
        check_dashboard(broker, terminal)
    assert_removed(broker)


def check_local_files(broker):
    """The names are odd and relative, a provider has the password, and the user has only an impersonated role."""
    os.mkdir("/opt/my home")
    os.chdir("/opt/my home")
    files = "-inkey", broker.keys / "broker.key", "-in", broker.keys / "broker.crt"
    run("openssl", "pkcs12", "-export", *files, "-passout", f"pass:{PASSWORD}", "-out", "it's $(mine) é.p12")
    shutil.copy(broker.keys / "ca.crt", "c a.pem")
    Path("secrets").write_text(f"store={PASSWORD}\n")
    Path("my login").write_text(
        "security.protocol: SSL\r\nssl.truststore.location c\\ a.pem\r\nssl.keystore.location = it's \\\n  $(mine) \\u00e9.p12\n"
        "ssl.keystore.password=${f:secrets:store}\n"
        "config.providers=f\nconfig.providers.f.class=org.apache.kafka.common.config.provider.FileConfigProvider\n"
    )
    shutil.copy(os.environ["KUBECONFIG"], "my cluster")
    options, no_default = ("--kubeconfig", "my cluster", "--as=limited"), os.environ | {"KUBECONFIG": "/dev/null"}
    grant(RIGHTS | {"pods/exec": "list"}, NAMESPACE)
    assert_says(broker.plugin(*options, "--", "status", codes=(1,), env=no_default), "the right to create pods/exec")
    grant(RIGHTS, NAMESPACE)
    change = "retention", "orders", "--set", "retention.ms=1d", "--apply", "--yes-to-all"
    result = broker.plugin(*options, "--", *change, "--command-config=my login", env=no_default)
    assert broker.retention() == "86400000"
    undo = re.search(r"kubectl krescue .*--kubeconfig 'my cluster' --as limited -- .*(undo|--restore).*", result.text)[0]
    assert "--command-config 'my login'" in undo
    run("sh", "-c", undo.replace(" --apply", "") + " --apply --yes-to-all", show=True, env=no_default)
    assert broker.retention() != "86400000"
    assert_removed(broker)

    # The pod has another file of this name.
    shutil.copy("my login", "/tmp/strimzi.properties")
    kubectl("exec", broker.pod, "-c", "krescue-kafka-live-1", "--", "touch", "/tmp/strimzi.properties")
    assert_says(broker.plugin("--command-config", "/tmp/strimzi.properties", "--", "status"), "HEALTHY")


def check_interruptions(broker):
    command = broker.command("--command-config", "my login")
    with Terminal(*command):
        wait_for("the dashboard", lambda: login_copies() and processes("/tmp/krescue/krescue\0"))
    wait_until_nothing_is_left()
    assert_removed(broker)

    # Ctrl-C, a connection that is closed, and one that only falls silent.
    for number in signal.SIGINT, signal.SIGKILL, signal.SIGSTOP:
        plugin = subprocess.Popen([*command, "--", "prescan"], stdin=subprocess.DEVNULL, start_new_session=True)
        wait_for("krescue", lambda: any(Path(f"/proc/{it}/comm").read_text() == "krescue\n" for it in processes("krescue\0prescan")))
        assert login_copies()
        os.killpg(plugin.pid, number)
        wait_for("the removal", lambda: assert_removed(broker) is None, timeout=120 if number == signal.SIGSTOP else 30)
        with contextlib.suppress(ProcessLookupError):
            os.killpg(plugin.pid, signal.SIGKILL)
        plugin.wait()
