"""A broker under Podman. krescue runs as root on its host, with no flags about the broker."""

import os
from pathlib import Path

import scenarios
from compose import Broker
from docker_recovery import NO_CHECKPOINT, confirm
from kit import APACHE, Layout, Terminal, run, volume, wait_for


class PodmanBroker(Broker):
    """Runs the service of a `Broker` with podman run."""

    def __init__(self, layout: Layout, **service: object) -> None:
        super().__init__(layout, container_name="kafka", **service)
        self.volume = Path("/var/lib/containers/storage/volumes/kafka/_data")
        self.log_dir = layout.log_dir_in(self.volume)

    def remove(self) -> None:
        run("podman", "stop", "--ignore", "--time", 120, self.container)
        run("podman", "rm", "--ignore", self.container)

    def up(self) -> None:
        self.remove()
        options = [f"--restart={self.service.get('restart', 'no')}"]
        options += [f"--env={name}={value}" for name, value in self.service["environment"].items()]
        options += [f"--volume={mount}" for mount in self.service["volumes"]]
        options += [f"--name={self.container}", f"--hostname={self.container}", f"--cgroup-parent={os.environ['CGROUP_PARENT']}"]
        run("podman", "run", "--detach", "--pull=never", *options, self.service["image"], *self.service.get("command", []))


def drill_crash_loop() -> None:
    scenarios.crash_loop(PodmanBroker(APACHE, settings=NO_CHECKPOINT, restart="always"))


def drill_stop_by_key() -> None:
    scenarios.stop_by_key(PodmanBroker(APACHE, restart="always"))


def drill_stop_between_two_runs() -> None:
    """This script fails at once, so the container spends half of its time where podman stop does not end the loop."""
    broker = PodmanBroker(APACHE, restart="always").start_with_orders()
    broker.service["command"] = ["bash", "-c", "echo 'Error: no license' && exit 1"]
    broker.up()
    broker.wait_for_crash_loop()
    with Terminal("krescue") as terminal:
        terminal.expect("RESTARTING")
        terminal.press("H")
        terminal.expect("podman stop -t 600 kafka")
        confirm(terminal)
        terminal.expect("Ran podman stop")
    wait_for("the exit", lambda: broker.status() == "exited", timeout=5)


def drill_bind_volume() -> None:
    broker = PodmanBroker(APACHE, settings=NO_CHECKPOINT)
    broker.log_dir = volume("events", layout=APACHE)
    run("podman", "volume", "create", "-o", "type=none", "-o", "o=bind", "-o", f"device={broker.log_dir}", "kafka")
    scenarios.bind_volume(broker)


def drill_recreated() -> None:
    broker = PodmanBroker(APACHE)
    scenarios.recreated(broker, broker.remove)
