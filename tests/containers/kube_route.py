"""Drills of the route in a pod: one confirmation, and the release that it asks for."""

import re

from kit import APACHE, BITNAMI, Layout, Terminal, wait_for
from kube_kit import Broker
from kube_plugin import fill_claim

# Kafka acts on a new limit within seconds.
QUICK_RETENTION = {"log.retention.check.interval.ms": 5000, "log.segment.delete.delay.ms": 1000, "log.initial.task.delay.ms": 1000}


def drill_flood_apache() -> None:
    """The dashboard stays open during the release, and its run sets the limit."""
    broker = flooded(APACHE)
    with Terminal(*broker.command("--hold")) as terminal:
        confirmed = confirm_route(terminal)
        before = live_containers(broker)
        broker.release()
        assert terminal.expect(r"The run has (\w+)|unfinished", timeout=600)[1] == "finished"
        check_outcome(broker, confirmed)
        assert live_containers(broker) == before, "the plugin has replaced the dashboard"
        terminal.expect("The run has finished")


def drill_flood_bitnami_with_one_terminal() -> None:
    """The operator quits for the release. The next dashboard, in another container, has the limit that is left."""
    broker = flooded(BITNAMI)
    with Terminal(*broker.command("--hold")) as terminal:
        confirmed = confirm_route(terminal)
    broker.release()
    broker.wait_until_up()
    with Terminal(*broker.command()) as terminal:
        terminal.expect(r"(?s)Limit clicks.*left this run unfinished.*w Continue")
        confirmed += confirm(terminal)
        assert terminal.expect(r"The run has (\w+)", timeout=600)[1] == "finished"
    check_outcome(broker, confirmed)


def flooded(layout: Layout) -> Broker:
    broker = Broker(layout, settings=QUICK_RETENTION).start().seed()
    fill_claim(broker)
    return broker


def live_containers(broker: Broker) -> list[str]:
    return [it["name"] for it in broker.json()["spec"]["ephemeralContainers"] if "-live-" in it["name"]]


def confirm_route(terminal: Terminal) -> int:
    """Confirms the route, and follows it until it asks for the release. Returns the number of confirmed records."""
    terminal.expect("Next: press R to free")
    terminal.press("R")
    terminal.expect(r"(?s)Start the broker.*Limit clicks.*w Run all")
    confirmed = confirm(terminal)
    terminal.expect(r"(?s)The run waits for you.*--release")
    return confirmed


def confirm(terminal: Terminal) -> int:
    terminal.press("w")
    phrase = terminal.expect(r"(?s)\A(?!.*\(wait\)).*To confirm, type: +(.*?) *│")[1]
    terminal.type(phrase)
    terminal.press("Enter")
    records = re.fullmatch(r"clicks (\d+) records?", phrase)
    assert records or phrase == "limit clicks", phrase
    return int(records[1]) if records else 0


def check_outcome(broker: Broker, confirmed: int) -> None:
    broker.wait_until_up()
    limit = int(broker.oracle.config("clicks")["retention.bytes"])
    assert limit > 0, "the limit was not set"

    def has_limit_acted() -> bool:
        sizes = [path.stat().st_size for path in sorted(broker.log_dir.glob("clicks-0/*.log"))]
        return sum(sizes[1:]) < limit

    wait_for("Kafka to delete what exceeds the limit", has_limit_acted)
    lost = broker.oracle.missing("clicks")
    print(f"{len(lost)} records are lost, and {confirmed} were confirmed.")
    assert len(lost) <= confirmed
    broker.oracle.produce("orders", 100)
    broker.oracle.check("orders")
