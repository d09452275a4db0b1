"""A broker's container has crashed or cannot start. krescue runs on the Docker host, with no flags about the broker."""

import re
from pathlib import Path

from compose import Broker, compose, krescue, up
from kit import APACHE, BITNAMI, MIB, Terminal, fill, run, tear_tail, wait_for

RECOVER = ("recover", "--hand-over", "clean", "--apply", "--yes-to-all")
# Kafka then writes no high watermark that covers the torn batch, as when a power cut follows the write.
NO_CHECKPOINT = {"replica.high.watermark.checkpoint.interval.ms": 3600000}
# Starts the pattern of a prompt. A prompt ignores keys while the screen says "(wait)".
READY = r"(?s)\A(?!.*\(wait\)).*"


def check_kafka_recovered_nothing(broker):
    log = broker.log()
    assert "Skipping recovery" in log and not re.search(r"partition=orders-0.*Recovering unflushed", log), log


def first_offset_on_disk(broker):
    return int(min(broker.log_dir.glob("orders-0/*.log")).stem)


def torn_tail(layout):
    broker = Broker(layout, settings=NO_CHECKPOINT).start_with_orders()
    broker.kill()
    torn = tear_tail(broker.log_dir / "orders-0")
    assert layout.version in krescue("status", "--json", codes=(0, 3)).text
    assert "orders-0" in krescue("preflight", codes=(0, 3)).text
    krescue(*RECOVER)
    assert {it.stat().st_uid for it in broker.log_dir.rglob("*")} == {layout.uid}
    verdict = krescue("preflight").text
    assert "SAFE TO START" in verdict and f"docker start {broker.container}" in verdict
    run("docker", "start", broker.container)
    krescue("watch")
    assert "Kafka Server started" in broker.log(), "watch ended before the broker was up"
    broker.check_serves(lost=range(torn, 3000))
    check_kafka_recovered_nothing(broker)


def drill_torn_tail_apache():
    torn_tail(APACHE)


def drill_torn_tail_bitnami():
    torn_tail(BITNAMI)


def full_volume(layout, restart):
    broker = Broker(layout, settings={"metadata.log.max.snapshot.interval.ms": 3000}, mib=64, restart=restart).start_with_orders(50000)
    # A startup on a full volume can empty the metadata log. Like a broker that has run for an hour, this one also has a snapshot.
    wait_for("a snapshot", lambda: any(b"orders" in it.read_bytes() for it in broker.log_dir.glob("__cluster_metadata-0/*.checkpoint")))

    def is_in_crash_loop():
        if broker.inspect()["RestartCount"] >= 3:
            return True
        # A restart can free enough space for an idle broker to stay up.
        broker.oracle.produce("orders", 8000, may_fail=True, timeout=5)

    wait_for("the records to fill the volume", is_in_crash_loop, timeout=400)
    assert "No space left on device" in run("docker", "logs", broker.container).text

    with Terminal("krescue") as terminal:
        terminal.expect("DISK FULL|CRASH LOOP")
        terminal.expect(r"Next:.* H ")
        terminal.press("H")
        terminal.expect(f"docker stop .*{broker.container}")
        confirm(terminal)
        wait_for("the stop", lambda: broker.status() == "exited")
        topic_bytes = sum(it.stat().st_size for it in broker.log_dir.glob("orders-0/*.log"))
        terminal.expect("DO NOT START")
        terminal.expect(r"Next: press [FR]")
        terminal.press("F")
        amount = float(terminal.expect(r"(?s)Amount +([\d.]+) MiB.*Frees \d")[1])
        terminal.press("Enter")
        announced = int(terminal.expect(r"offsets 0 to ([\d,]+)")[1].replace(",", "")) + 1
        terminal.press("w")
        terminal.type(terminal.expect(READY + r"To confirm, type: +(.*?) *│")[1])
        terminal.press("Enter")
        terminal.expect(r"Freed \d")
        terminal.expect("^ +(START WITH CARE|SAFE TO START)")
        terminal.press("B")
        terminal.expect(rf"\$ docker start {broker.container}")
        confirm(terminal)
        terminal.expect("HEALTHY|DISK FILLING", timeout=240)
        terminal.press("q")
        assert terminal.exit_code() == 0
    assert announced * 1000 < (amount + 1) * MIB, f"{announced} records were deleted to free {amount} MiB"
    assert amount * MIB < topic_bytes * 3 / 4 + MIB, f"a flood must keep a quarter of its {topic_bytes} bytes, but lost {amount} MiB"
    broker.check_serves(lost=range(announced))
    assert broker.inspect()["RestartCount"] == 0
    assert broker.inspect()["HostConfig"]["RestartPolicy"]["Name"] == restart


def confirm(terminal):
    terminal.expect("w Enable changes")
    terminal.press("w")
    terminal.expect(READY + "y/N")
    terminal.press("y")


def drill_full_volume_apache():
    full_volume(APACHE, "always")


def drill_full_volume_bitnami():
    full_volume(BITNAMI, "unless-stopped")


def start_with_bad_setting(broker, layout):
    """Replaces the container with one whose entry script fails, and returns the variable at fault."""
    variable = layout.variable("log.retention.hours")
    broker.service["environment"][variable] = "7d"
    up(broker)
    broker.wait_for_crash_loop()
    return variable


def bad_setting(layout):
    broker = Broker(layout, restart="unless-stopped").start_with_orders()
    variable = start_with_bad_setting(broker, layout)

    def check(command):
        result = krescue(command, codes=(1, 3, 4))
        assert variable in result.text, f"{command} does not name {variable}"
        # The numbered way back ends with the start, after the cure.
        advice = re.sub(r"(?m)^  [2-9]  .*", "", result.text)
        assert not re.search(r"(?i)\bstart the broker|SAFE TO START|START WITH CARE", advice), f"{command} advises a start"

    for status in ("running", "restarting"):
        for command in ("preflight", "status"):
            wait_for(f"a container that is {status}", lambda: broker.status() == status)
            check(command)
    with Terminal("krescue") as terminal:
        terminal.expect("CRASH LOOP|DO NOT START")
        terminal.expect(variable)
    compose("stop", "--timeout", 0)
    check("preflight")

    broker.service["environment"][variable] = "168"
    up(broker)
    broker.check_serves()
    assert variable not in krescue("status").text


def drill_bad_setting_apache():
    bad_setting(APACHE)


def drill_bad_setting_bitnami():
    bad_setting(BITNAMI)


def drill_bad_setting_at_first_start() -> None:
    """The setting keeps the entry script from formatting the new volume, so the empty log dir is no second cause."""
    broker = Broker(APACHE, restart="always")
    variable = start_with_bad_setting(broker, APACHE)
    text = krescue("status", codes=(3,)).text
    assert variable in text and "do not format" not in " ".join(text.split()), text
    broker.service["environment"][variable] = "168"
    broker.start_with_orders().check_serves()


def drill_no_offline_plan_while_docker_restarts():
    broker = Broker(BITNAMI, settings=NO_CHECKPOINT, restart="always").start_with_orders()
    broker.kill()
    torn = tear_tail(broker.log_dir / "orders-0")
    # The entry script fails before Kafka locks the log dir, so only Docker knows that the broker can start.
    variable = start_with_bad_setting(broker, BITNAMI)
    before = broker.files("orders-0/*")
    for status in ("running", "restarting"):
        for plan in (RECOVER, ("cleanup", "--past-retention", "--what-if", "retention.bytes=1MiB", "--apply", "--yes-to-all")):
            wait_for(f"a container that is {status}", lambda: broker.status() == status)
            assert re.search(f"docker stop .*{broker.container}", krescue(*plan, codes=(4,)).text), "the refusal has no next step"
            assert broker.files("orders-0/*") == before
    compose("stop", "--timeout", 0)
    krescue(*RECOVER)
    del broker.service["environment"][variable]
    up(broker)
    broker.check_serves(lost=range(torn, 3000))
    check_kafka_recovered_nothing(broker)


def compose_down(layout):
    broker = Broker(layout, settings=NO_CHECKPOINT, mib=64).start_with_orders(40000)
    broker.kill()
    compose("down")
    torn = tear_tail(broker.log_dir / "orders-0")
    fill(broker.volume / "gc.out")
    assert not Path("/var/lib/krescue").exists()
    assert "DO NOT START" in krescue("preflight", codes=(3, 4)).text
    krescue("cleanup", "--free", "20MiB", "--on", broker.log_dir, "--quarantine", "none", "--apply", "--yes-to-all")
    krescue(*RECOVER)
    # Depending on how fast the records were written, krescue warns that the volume will fill again.
    verdict = krescue("preflight", codes=(0, 3)).text
    assert verdict.startswith("START WITH CARE") and f"Kafka {layout.version}" in verdict
    assert set(re.findall(r"\[(\w+)\]$", verdict, re.M)) <= {"space_still_missing", "host_advice", "not_looked_at"}
    first = first_offset_on_disk(broker)
    assert 18 * MIB < first * 1000 < 22 * MIB, f"{first} records were deleted to free 20 MiB"
    up(broker)
    broker.check_serves(lost=[*range(first), *range(torn, 40000)])
    check_kafka_recovered_nothing(broker)


def drill_compose_down_apache():
    compose_down(APACHE)


def drill_compose_down_bitnami():
    compose_down(BITNAMI)
