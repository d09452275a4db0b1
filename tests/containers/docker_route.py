"""A flood fills the volume of a running broker, and the operator confirms the route on the Docker host."""

import re
import shutil
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from compose import SMALL_SEGMENTS, Broker
from docker_recovery import READY
from kit import APACHE, Oracle, Terminal, wait_for

RETENTION = {"log.retention.check.interval.ms": 60000, "log.initial.task.delay.ms": 0, "log.segment.delete.delay.ms": 1000}
# The flood writes more than the whole volume in this many seconds.
LOAD_SECONDS = 180


class Application:
    """Producers that write in the background. `acknowledged` has the time of each offset, once they are stopped."""

    def __init__(self, oracle: Oracle, topic: str, clients: int, records_per_s: int) -> None:
        self.flag = Path(f"/run/{topic}.writes")
        self.write = lambda: oracle.write_steadily(topic, clients, records_per_s, self.flag)
        self.acknowledged: dict[int, float] = {}
        self.errors: list[str] = []
        self.start()

    def start(self) -> None:
        if not self.flag.exists():
            self.flag.touch()
            self.result = ThreadPoolExecutor().submit(self.write)

    def stop(self) -> None:
        if self.flag.exists():
            self.flag.unlink()
            acknowledged, errors = self.result.result()
            self.acknowledged |= acknowledged
            self.errors += errors


def confirm_route(terminal: Terminal) -> int:
    """Confirms the steps on the screen, and returns the number of records in the typed phrase."""
    terminal.press("w")
    phrase = terminal.expect(READY + r"(?:y/N|To confirm, type: +(.*?) *│)")[1]
    terminal.type(phrase or "y")
    if phrase:
        terminal.press("Enter")
    terminal.expect(r"(?s)\A(?!.*(To confirm|y/N))")
    records = re.search(r"(\d+) records?$", phrase or "")
    return int(records[1]) if records else 0


def run_route(flood: Application) -> tuple[int, float]:
    """Does what the run asks for until it has finished. Returns the confirmed records, and the time of the first confirmation."""
    with Terminal("krescue") as terminal:
        terminal.expect("DISK FILLING")
        terminal.press("R")
        terminal.expect("w Run all")
        confirmed = confirm_route(terminal)
        confirmed_at = time.time()
        while True:
            stop_request = r"|waits.*[Ss]top the producers" if flood.flag.exists() else ""
            event = terminal.expect(r"The run has finished|w Continue" + stop_request, timeout=400)[0]
            if event == "The run has finished":
                return confirmed, confirmed_at
            if event == "w Continue":
                confirmed += confirm_route(terminal)
            else:
                flood.stop()


def drill_flood() -> None:
    """Kafka applies a quota to each of the eight client ids."""
    broker = Broker(APACHE, settings=RETENTION, mib=128, restart="always").start_with_orders()
    oracle = broker.oracle
    oracle.create("clicks", config=SMALL_SEGMENTS)
    oracle.create("metrics", config=SMALL_SEGMENTS | {"retention.ms": 10000})
    witness, flood = Application(oracle, "metrics", 1, 1), Application(oracle, "clicks", 8, 10)
    try:
        # The volume would then be full before the next retention check, so a limit alone is not enough.
        wait_for("a volume that is 60% full", lambda: (usage := shutil.disk_usage(broker.volume)).used > 1.5 * usage.free)
        confirmed, confirmed_at = run_route(flood)
        flood.start()
        end = time.monotonic() + LOAD_SECONDS
        while time.monotonic() < end:
            assert shutil.disk_usage(broker.volume).free > 0, "the volume is full again"
            time.sleep(0.5)
    finally:
        flood.stop()
        witness.stop()

    assert broker.inspect()["RestartCount"] == 0
    assert len(witness.acknowledged) > LOAD_SECONDS and not witness.errors, witness.errors
    lost = len(flood.acknowledged.keys() - oracle.consume("clicks").keys())
    written_since = sum(at > confirmed_at for at in flood.acknowledged.values())
    print(f"{lost} records are lost, {confirmed} were confirmed, and {written_since} were written since")
    assert 0 < lost <= confirmed + written_since
    broker.check_serves()
