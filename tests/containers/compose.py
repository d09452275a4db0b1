"""Brokers under Docker Compose, for the Docker drills. No port is published, and the host cannot resolve their names."""

import hashlib
import json
from pathlib import Path

from kit import CLIENT, MIB, Oracle, run, volume, wait_for

FILE = Path("/srv/shop/compose.yaml")
SMALL_SEGMENTS = {"segment.bytes": MIB}


def krescue(*arguments, **options):
    return run("krescue", *arguments, show=True, **options)


def compose(*arguments):
    return run("docker", "compose", "--file", FILE, *arguments)


def up(*brokers):
    """Starts the brokers, and replaces the container of each whose `service` has changed."""
    FILE.parent.mkdir(exist_ok=True)
    # Any other volume that a service names exists already.
    sources = (mount.split(":")[0] for it in brokers for mount in it.service["volumes"])
    volumes = {name: {"external": True} for name in sources if "/" not in name} | {it.name: it.volume_options for it in brokers}
    FILE.write_text(json.dumps({"services": {it.name: it.service for it in brokers}, "volumes": volumes}))
    compose("up", "--detach", "--pull", "never")


class Broker:
    """A service with a named volume. With `mib`, that volume is a file system of this size."""

    def __init__(self, layout, name="kafka", settings=None, mib=None, **service):
        self.name = name
        self.container = service.get("container_name", f"shop-{name}-1")
        self.volume = Path(f"/var/lib/docker/volumes/shop_{name}/_data")
        self.log_dir = layout.log_dir_in(self.volume)
        host = service.get("container_name", name)
        self.oracle = Oracle(f"{host}:29092", self.container)
        self.service = {"image": layout.image, "environment": layout.environment(host, settings), "volumes": [f"{name}:{layout.mount}"], **service}
        self.volume_options = {}
        if mib:
            run("docker", "volume", "create", f"shop_{name}")
            run("mount", "--move", volume(name, mib, layout), self.volume)

    def up(self):
        up(self)

    def start_with_orders(self, count=3000):
        """Starts this broker alone, and writes records of 1,000 bytes to orders-0."""
        self.up()
        self.oracle.wait_until_up()
        self.oracle.create("orders", config=SMALL_SEGMENTS)
        self.oracle.produce("orders", count)
        return self

    def inspect(self):
        return json.loads(run(CLIENT, "inspect", self.container).stdout)[0]

    def status(self):
        return self.inspect()["State"]["Status"]

    def log(self):
        """Returns the output since the container's last start."""
        return run(CLIENT, "logs", "--since", self.inspect()["State"]["StartedAt"], self.container).text

    def kill(self):
        run(CLIENT, "kill", self.container)
        run(CLIENT, "wait", self.container)

    def wait_for_entry_script(self):
        """Waits until a new run of the container has begun. Its script then needs at least ten seconds."""
        before = self.inspect()["State"]["StartedAt"]
        wait_for("the next run", lambda: (state := self.inspect()["State"])["StartedAt"] != before and state["Status"] == "running", timeout=400)

    def wait_for_crash_loop(self, restarts=3):
        wait_for(f"{restarts} restarts", lambda: self.inspect()["RestartCount"] >= restarts, timeout=400)

    def files(self, pattern="**/*"):
        """Returns a checksum of each file in the log dir."""
        return {it: hashlib.sha256(it.read_bytes()).digest() for it in self.log_dir.glob(pattern) if it.is_file()}

    def check_serves(self, lost=()):
        """Checks that Kafka serves all of orders-0 except the offsets `lost`, and takes new records."""
        self.oracle.wait_until_up()
        self.oracle.check("orders", lost=lost)
        for offset in lost:
            del self.oracle.ledger["orders", 0][offset]
        self.oracle.produce("orders", 20)
        self.oracle.check("orders")
