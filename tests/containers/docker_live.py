"""krescue reaches running brokers from the Docker host, through the containers' networks and names."""

import re

from compose import SMALL_SEGMENTS, Broker, krescue, up
from kit import APACHE, BITNAMI, Terminal, run, wait_for

FAST_RETENTION = {"log.retention.check.interval.ms": 1000, "log.initial.task.delay.ms": 0, "log.segment.delete.delay.ms": 0}


def retention(layout, settings):
    broker = Broker(layout, settings=FAST_RETENTION | settings).start_with_orders(6000)
    oracle = broker.oracle
    run("getent", "hosts", "kafka", codes=(2,))
    assert "HEALTHY" in krescue("status").text
    assert "orders-0" in krescue("replicas", "--all").text
    with Terminal("krescue") as terminal:
        terminal.expect("HEALTHY")
        terminal.press("5")
        terminal.expect("(?i)in sync")

    krescue("retention", "orders", "--set", "retention.bytes=2MiB", "--apply", "--yes-to-all")
    # Exit code 3 says that the old value is not restored yet.
    krescue("retention", "orders", "--wait-freed", "2m", codes=(3,))
    assert oracle.config("orders")["retention.bytes"] == "2097152"
    deleted = len(oracle.missing("orders"))
    # Kafka keeps the limit, and less than one more segment.
    assert 2000 < 6000 - deleted < 3150, f"Kafka deleted {deleted} of 6000 records"
    krescue("retention", "orders", "--restore", "--apply", "--yes-to-all")
    assert oracle.config("orders")["retention.bytes"] == "-1"

    broker.kill()
    run("docker", "start", broker.container)
    krescue("watch", "--until-in-sync")
    assert "Kafka Server started" in broker.log(), "watch ended before the broker was up"
    broker.check_serves(lost=range(deleted))


def drill_retention_apache():
    retention(APACHE, {})


def drill_retention_bitnami():
    """A second listener advertises localhost, where the host has no such port."""
    listeners = {
        "listeners": "HOST://:9092,INTERNAL://kafka:29092,CONTROLLER://:9093",
        "advertised.listeners": "HOST://localhost:9092,INTERNAL://kafka:29092",
        "listener.security.protocol.map": "HOST:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT",
    }
    retention(BITNAMI, listeners)


def drill_three_brokers():
    ids = [1, 2, 3]
    voters = {"controller.quorum.voters": ",".join(f"{id}@kafka-{id}:9093" for id in ids)}
    brokers = [Broker(APACHE, f"broker{id}", voters | {"node.id": id}, container_name=f"kafka-{id}") for id in ids]
    oracle, stopped = brokers[0].oracle, brokers[2]

    def wait_for_isr(expected):
        wait_for(f"the ISR {expected}", lambda: oracle.cluster()["partitions"]["orders-0"]["isr"] == expected)

    up(*brokers)
    oracle.wait_until_up(3)
    oracle.create("orders", replicas=3, config=SMALL_SEGMENTS)
    oracle.produce("orders", 2000)
    stopped.kill()
    wait_for_isr([1, 2])
    oracle.produce("orders", 500)

    # With several brokers on the host, krescue lists the option that selects each.
    choices = krescue("status", codes=(2,)).text
    first, _, third = (re.search(rf"(?=.*kafka-{id})(--\S+) (\S+)", choices).groups() for id in ids)
    assert third == ("--node", stopped.container), choices
    # A command for their common cluster needs no choice, and a node id chooses too.
    for choice in ((), ("--node", "2"), first, third):
        assert "orders-0" in krescue(*choice, "replicas", "--all", codes=(3,)).text
    krescue(*third, "retention", "orders", "--set", "retention.ms=30d", "--apply", "--yes-to-all")
    assert oracle.config("orders")["retention.ms"] == str(30 * 86400000)
    krescue(*third, "recover", "--hand-over", "clean", "--apply", "--yes-to-all")
    assert (stopped.log_dir / ".kafka_cleanshutdown").exists()

    run("docker", "start", stopped.container)
    krescue(*third, "replicas", "--wait-in-sync", "4m")
    wait_for_isr(ids)
    oracle.check("orders")
    copies = {b"".join(it.read_bytes() for it in sorted(broker.log_dir.glob("orders-0/*.log"))) for broker in brokers}
    assert len(copies) == 1, "the replicas differ"
