"""The drills that Docker and Podman share. Each takes a broker that is not started yet."""

import json
import re
from collections.abc import Callable
from pathlib import Path

from compose import Broker, krescue
from docker_recovery import RECOVER, check_kafka_recovered_nothing, confirm
from kit import CLIENT, Terminal, run, tear_tail, wait_for

# A JVM with this option fails at once, so only the container's output shows the cause.
BAD_OPTION = "-XX:+NoSuchOption"


def status(codes: tuple[int, ...] = (0, 3)) -> dict:
    return json.loads(krescue("status", "--json", codes=codes).stdout)


def printed_stop(text: str) -> str:
    match = re.search(rf"{CLIENT} top .* stop -t 600 [\w-]+", text)
    assert match, f"no stop command in: {text}"
    return match[0]


def check_killed_in_entry_script(broker: Broker, started_at: str) -> None:
    """Checks that the run which began at `started_at` was the last one, and did not get as far as Java."""
    state = broker.inspect()["State"]
    assert (state["Status"], state["ExitCode"], state["StartedAt"]) == ("exited", 137, started_at), state
    assert broker.log() == "", broker.log()


def crash_loop(broker: Broker) -> None:
    """The entry script fails before Kafka logs or locks anything, so only the engine knows of the loop."""
    broker.start_with_orders()
    assert "HEALTHY" in krescue("status").text
    broker.kill()
    torn = tear_tail(broker.log_dir / "orders-0")
    before = broker.files("orders-0/*")
    broker.service["environment"]["KAFKA_OPTS"] = BAD_OPTION
    broker.up()
    broker.wait_for_crash_loop(restarts=1)

    broker.wait_for_entry_script()
    state = status(codes=(3,))
    assert state["container_state"] == "entry_script" and "NoSuchOption" in json.dumps(state), state
    report = krescue("preflight", codes=(3,)).text
    assert "NoSuchOption" in report and "/proc/self" not in report
    stop = printed_stop(report)
    assert printed_stop(krescue(*RECOVER, codes=(4,)).text) == stop
    assert broker.files("orders-0/*") == before

    broker.wait_for_entry_script()
    started_at = broker.inspect()["State"]["StartedAt"]
    run("sh", "-c", stop, show=True)
    check_killed_in_entry_script(broker, started_at)
    assert "NoSuchOption" in krescue("preflight", codes=(3,)).text, "the stop has hidden the cause"

    krescue(*RECOVER)
    del broker.service["environment"]["KAFKA_OPTS"]
    broker.up()
    krescue("watch")
    assert "Kafka Server started" in broker.log(), "watch ended before the broker was up"
    broker.check_serves(lost=range(torn, 3000))
    check_kafka_recovered_nothing(broker)
    # The operator may paste the same command when Kafka runs again.
    run("sh", "-c", stop, show=True)
    assert (broker.log_dir / ".kafka_cleanshutdown").exists()
    assert "SAFE TO START" in krescue("preflight").text


def stop_by_key(broker: Broker) -> None:
    """H kills the entry script, and shuts Kafka down."""
    # The script waits for as long as the drill needs.
    hold = Path("/srv/hold")
    broker.service["volumes"].append(f"{hold}:/hold")
    broker.service["command"] = ["bash", "-c", "while [ -s /hold ]; do sleep 1; done; exec /etc/kafka/docker/run"]
    hold.write_text("")
    broker.start_with_orders()

    def press_stop(terminal: Terminal) -> None:
        terminal.press("H")
        terminal.expect(f"{CLIENT} stop -t 600 {broker.container}")
        confirm(terminal)

    with Terminal("krescue", columns=80, rows=24) as terminal:
        terminal.expect("HEALTHY")
        hold.write_text("wait")
        run(CLIENT, "restart", "-t", "120", broker.container)
        terminal.expect(r"(?s)STARTING \(entry script\).*Next: wait, or")
        state = status()
        assert state["container_state"] == "entry_script" and "entry script" in state["situation"], state
        assert f"{CLIENT} start" not in krescue("preflight", codes=(0, 3)).text
        started_at = broker.inspect()["State"]["StartedAt"]
        press_stop(terminal)
        terminal.expect(r"STOPPED \(clean\)")
        check_killed_in_entry_script(broker, started_at)

    hold.write_text("")
    run(CLIENT, "start", broker.container)
    broker.check_serves()
    with Terminal("krescue") as terminal:
        terminal.expect("HEALTHY")
        terminal.press("H")
        terminal.expect("w Enable changes")
        terminal.press("w")
        phrase = terminal.expect(r"(?s)\A(?!.*\(wait\)).*(?:y/N|To confirm, type: +(.*?) *│)")[1]
        terminal.type(phrase or "y")
        terminal.press("Enter")
        terminal.expect(r"STOPPED \(clean\)")
    wait_for("the exit", lambda: broker.status() == "exited")
    assert broker.inspect()["State"]["ExitCode"] != 137


def bind_volume(broker: Broker) -> None:
    """The engine mounts the device at the volume's own directory only while the container runs."""
    broker.start_with_orders()
    assert status()["log_dirs"] == [str(broker.log_dir)]
    broker.kill()
    wait_for("the unmount", lambda: not any(broker.volume.iterdir()))
    # krescue must not depend on having seen the broker run.
    run("rm", "-r", "/var/lib/krescue")
    torn = tear_tail(broker.log_dir / "orders-0")
    report = krescue("preflight", codes=(0, 3)).text
    assert "orders-0" in report and "format" not in report
    krescue(*RECOVER)
    run(CLIENT, "start", broker.container)
    broker.check_serves(lost=range(torn, 3000))
    check_kafka_recovered_nothing(broker)


def recreated(broker: Broker, remove: Callable[[], object]) -> None:
    """The log dir is in the image's anonymous volume. `remove` removes the container and leaves that volume."""
    broker.service["volumes"] = []
    broker.start_with_orders()
    old = next(it["Name"] for it in broker.inspect()["Mounts"] if it["Destination"] == "/var/lib/kafka/data")
    environment = broker.service["environment"]

    def start_again(**changes: str) -> None:
        remove()
        broker.service["environment"] = environment | changes
        broker.up()
        broker.oracle.wait_until_up()

    # Another broker of the same image has the same cluster id and node id.
    start_again(KAFKA_ADVERTISED_LISTENERS="INTERNAL://localhost:29092")
    wait_for("the verdict", lambda: "HEALTHY" in krescue("status", codes=None).text)
    krescue("status")

    start_again()
    wait_for("the verdict", lambda: "DEGRADED" in krescue("status", codes=None).text)
    mount = f"{old}:/var/lib/kafka/data"
    assert f"-v {mount}" in " ".join(krescue("status", codes=(3,)).text.split())
    with Terminal("krescue", columns=80, rows=24) as terminal:
        terminal.expect("(?s)DEGRADED.*recreated")

    # A second recreation leaves a newer volume with fewer records.
    broker.oracle.create("later")
    broker.oracle.produce("later", 5)
    newer = next(it["Name"] for it in broker.inspect()["Mounts"] if it["Destination"] == "/var/lib/kafka/data")
    start_again()
    wait_for("the verdict", lambda: "DEGRADED" in krescue("status", codes=None).text)
    running = krescue("status", codes=(3,)).text
    run(CLIENT, "stop", "-t", "120", broker.container)
    for text in running, krescue("status", codes=None).text, krescue("preflight", codes=None).text:
        assert f"-v {mount}" in " ".join(text.split()) and newer in text, text

    remove()
    broker.service["volumes"] = [mount]
    broker.up()
    broker.check_serves()
    assert "HEALTHY" in krescue("status").text
