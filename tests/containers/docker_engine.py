"""What only Docker knows about a broker's container, with Docker's defaults and without them."""

import os
import signal
import subprocess
from pathlib import Path

import scenarios
from compose import Broker, compose, krescue, up
from docker_recovery import NO_CHECKPOINT, RECOVER
from kit import APACHE, BITNAMI, Terminal, run, volume, wait_for


def dockerd() -> int:
    return int(Path("/run/docker.pid").read_text())


def move_data_root(path: str) -> None:
    """Starts dockerd again with --data-root, as Ubuntu's snap does. No file names that directory."""
    command = Path(f"/proc/{dockerd()}/cmdline").read_text().split("\0")[:-1]
    os.kill(dockerd(), signal.SIGTERM)
    wait_for("the end of dockerd", lambda: not Path("/run/docker.pid").exists())
    wait_for("the move", lambda: run("mount", "--mkdir", "--move", "/var/lib/docker", path))
    with open("/var/log/dockerd.log", "a") as log:
        subprocess.Popen([*command, "--data-root", path], stdout=log, stderr=log, start_new_session=True)
    wait_for("dockerd", lambda: run("docker", "version"))


def drill_data_root() -> None:
    move_data_root("/srv/engine")
    broker = Broker(APACHE, settings=NO_CHECKPOINT, restart="always")
    broker.log_dir = Path("/srv/engine/volumes/shop_kafka/_data")
    scenarios.crash_loop(broker)

    # A daemon that hangs can go on at any moment, and its files show that the container has not been stopped.
    broker.service["environment"]["KAFKA_OPTS"] = scenarios.BAD_OPTION
    broker.up()
    broker.wait_for_entry_script()
    os.kill(dockerd(), signal.SIGSTOP)
    scenarios.printed_stop(krescue(*RECOVER, codes=(4,), timeout=60).text)
    os.kill(dockerd(), signal.SIGCONT)


def drill_local_log_driver() -> None:
    scenarios.crash_loop(Broker(BITNAMI, settings=NO_CHECKPOINT, restart="unless-stopped", logging={"driver": "local"}))


def drill_kafka_fails_with_the_local_log_driver() -> None:
    """Kafka itself fails here, so the loop must show in every phase of a turn."""
    broker = Broker(APACHE, restart="always", logging={"driver": "local"}).start_with_orders()
    broker.service["environment"]["KAFKA_LISTENERS"] = "INTERNAL://:29092,CONTROLLER://192.0.2.1:9093"
    broker.up()
    broker.wait_for_crash_loop(restarts=2)
    reports = []
    while broker.inspect()["RestartCount"] < 4:
        reports.append(krescue("status", codes=(3,)).text)
    assert any("Cannot assign requested address" in " ".join(it.split()) for it in reports)


def drill_bind_volume() -> None:
    broker = Broker(APACHE, settings=NO_CHECKPOINT)
    broker.log_dir = volume("events", layout=APACHE)
    broker.volume_options = {"driver_opts": {"type": "none", "o": "bind", "device": str(broker.log_dir)}}
    scenarios.bind_volume(broker)


def drill_volume_on_a_disk() -> None:
    """Only Docker mounts this disk, so the printed command must make its files visible."""
    disk = volume("events", layout=APACHE)
    device = run("losetup", "--find", "--show", "/var/lib/events.ext4").stdout.strip()
    try:
        run("umount", disk)
        broker = Broker(APACHE, settings=NO_CHECKPOINT)
        broker.volume_options = {"driver_opts": {"type": "ext4", "device": device}}
        broker.start_with_orders().kill()
        wait_for("the unmount", lambda: not any(broker.volume.iterdir()))
        report = krescue("preflight", codes=(3,)).text
        assert "kafka-storage" not in report and "only while a container uses it" in " ".join(report.split())
        run("sh", "-c", report.split("`")[1], show=True)
        krescue(*RECOVER)
        run("docker", "start", broker.container)
        broker.check_serves()
    finally:
        # The kernel detaches the device when its last mount has ended.
        run("losetup", "--detach", device)


def drill_stop_by_key() -> None:
    scenarios.stop_by_key(Broker(APACHE, restart="always"))


def drill_out_of_memory() -> None:
    """The limit is below what the JVM needs, so each startup is killed."""
    broker = Broker(APACHE).start_with_orders()
    broker.service["mem_limit"] = broker.service["memswap_limit"] = "48m"
    broker.up()
    wait_for("the kill", lambda: broker.status() == "exited")
    assert broker.inspect()["State"]["OOMKilled"]
    for command in ("status", "preflight"):
        report = " ".join(krescue(command, codes=(3,)).text.split())
        assert "OOMKilled" in report and "48.0 MiB" in report and "docker update --memory" in report
    del broker.service["mem_limit"], broker.service["memswap_limit"]
    broker.up()
    broker.check_serves()
    assert "OOMKilled" not in krescue("status").text


def drill_out_of_memory_while_serving() -> None:
    """The broker is up again at once, and only Docker knows why it was down."""
    broker = Broker(APACHE, restart="always", mem_limit="1g", memswap_limit="1g").start_with_orders()
    Path(f"/proc/{broker.inspect()['State']['Pid']}/oom_score_adj").write_text("1000")
    run("docker", "exec", broker.container, "bash", "-c", "x=a; while :; do x=$x$x; done", codes=None)
    broker.wait_for_crash_loop(restarts=1)
    broker.check_serves()
    wait_for("the verdict", lambda: "DEGRADED" in krescue("status", codes=None).text)
    assert "OOMKilled" in krescue("status", codes=(3,)).text


def drill_recreated() -> None:
    scenarios.recreated(Broker(APACHE), lambda: compose("down"))


def drill_recreated_in_a_cluster() -> None:
    """Broker 2 has the image's anonymous volume, and the controller outlives its container."""
    voters = {"controller.quorum.voters": "1@kafka-1:9093"}
    only_broker = {"process.roles": "broker", "listeners": "INTERNAL://:29092", "advertised.listeners": "INTERNAL://kafka-2:29092"}
    first = Broker(APACHE, "broker1", voters | {"node.id": 1}, container_name="kafka-1")
    second = Broker(APACHE, "broker2", voters | only_broker | {"node.id": 2}, container_name="kafka-2")
    second.service["volumes"] = []
    oracle = first.oracle

    def status() -> str:
        return " ".join(krescue("--node", "kafka-2", "status", codes=None).text.split())

    def recreate() -> str:
        """Returns the volume that the container has left."""
        volume = next(it["Name"] for it in second.inspect()["Mounts"] if it["Destination"] == "/var/lib/kafka/data")
        run("docker", "stop", "-t", "120", second.container)
        run("docker", "rm", second.container)
        up(first, second)
        return str(volume)

    up(first, second)
    # An empty volume is no fault while the entry script of a first start runs.
    starting = status()
    assert "entry script" in starting and "DO NOT START" not in starting and "docker stop" not in starting, starting
    oracle.wait_until_up(2)
    oracle.create("replicated", replicas=2)
    oracle.produce("replicated", 500)
    oracle.create("orders", partitions=2)
    alone = next(number for number in (0, 1) if oracle.cluster()["partitions"][f"orders-{number}"]["leader"] == 2)
    oracle.produce("orders", 500, partition=alone)

    with Terminal("krescue", "--node", "kafka-2") as terminal:
        terminal.expect("HEALTHY")
        old = recreate()
        oracle.wait_until_up(2)
        assert len(oracle.missing("orders", alone)) == 500
        wait_for("the verdict", lambda: "recreated" in status())
        terminal.press("r")
        terminal.expect("(?s)DEGRADED.*recreated.*Replicas ─+ live")
    mount = f"{old}:/var/lib/kafka/data"
    # The other broker has the replicated topic.
    assert f"-v {mount}" in status() and "in 1 partition:" in status()

    second.service["volumes"] = [mount]
    recreate()
    oracle.wait_until_up(2)
    wait_for("the verdict", lambda: "HEALTHY" in status())
    oracle.check("orders", alone)
    oracle.check("replicated")
