#!/usr/bin/env python3
"""Writes startup.tar.zst and startup.crc: what real Kafka does when the recovered broker of the demo is started.

Usage, as root: demo-data/startup.py target/release/krescue target/kafka/4.4.0
The tests against real Kafka fill that folder. Needs Java, libfaketime, GNU tar and zstd. README.md describes the result.
"""

import base64
import json
import os
import pty
import re
import shutil
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

sys.dont_write_bytecode = True
from only_copy import HERE, METADATA_LOG, crc32c

# The recorded answers of broker.tar.zst begin at this second, and follow this many rounds of writes.
DEMO_START, ROUNDS = 1798279389, 88
VOLUMES = {"data1": "12m", "data2": "16m"}
DAY_MS = 86_400_000
SETTINGS = "log.cleaner.threads=1\nauto.leader.rebalance.enable=false\nbroker.session.timeout.ms=18000\n"
LEADER = "log.initial.task.delay.ms=3600000\n"
# Small fetches stretch the catch-up over some seconds, and the first retention check falls into it.
FOLLOWER = """replica.fetch.max.bytes=2048
replica.fetch.min.bytes=1000000
replica.fetch.wait.max.ms=1000
log.initial.task.delay.ms=8000
log.segment.delete.delay.ms=1000
log.flush.start.offset.checkpoint.interval.ms=1000
replica.high.watermark.checkpoint.interval.ms=1000
"""
# A RegisterBrokerRecord: the broker's id, its epoch, and the ids of its two log dirs.
REGISTRATION = rb"\x01\x00\x04\0\0\0%c\0.{16}(.{8}).*?\x00\x21\x03(.{16})(.{16})"


def run(*words: str | Path) -> None:
    subprocess.run(words, check=True, stdout=subprocess.DEVNULL)


def wait_until(holds: Callable[[], object]) -> None:
    deadline = time.monotonic() + 300
    while not holds():
        assert time.monotonic() < deadline, "timed out"
        time.sleep(0.5)


def append(path: Path, text: str) -> None:
    path.write_text(path.read_text() + text)


class Cluster:
    """The three brokers. Their clock is set back to the time of the demo."""

    def __init__(self, program: Path, kafka: Path, work: Path) -> None:
        self.program, self.kafka, self.work, self.node = program, kafka, work, work / "node3"
        self.seconds_back = 0

    def krescue(self, node: Path) -> list[str | Path]:
        return [self.program, "--config", node / "server.properties", "--state-dir", f"{node}-state", "--kafka-version", "4.4.0"]

    def recover(self) -> None:
        for name, size in VOLUMES.items():
            run("mount", "--mkdir", "-t", "tmpfs", "-o", f"size={size}", "tmpfs", self.node / name)
        for archive in ["broker", "only-copy"]:
            run("tar", "-xf", HERE / f"{archive}.tar.zst", "-C", self.node)
        config = self.node / "server.properties"
        config.write_text(config.read_text().replace("/var/lib/kafka", str(self.node)) + SETTINGS)
        (self.node / ".krescue-demo").write_text(f"clock.start.ms={DEMO_START}000\n")
        run(*self.krescue(self.node), *"recover --decide payments-1=salvage --hand-over clean --apply --yes-to-all".split())

    def clone(self, broker: int) -> None:
        """Makes broker 1 or 2 from a copy of broker 3, without the records that only broker 3 has."""
        node = self.work / f"node{broker}"
        run("cp", "-a", self.node, node)
        config = node / "server.properties"
        config.write_text(config.read_text().replace("node3", node.name) + LEADER)
        run(*self.krescue(node), *"truncate telemetry-0 --to-offset 1894 --apply --yes-to-all".split())
        shutil.rmtree(node / "data1/payments-1")
        text = config.read_text().replace("node.id=3", f"node.id={broker}")
        config.write_text(re.sub(r"(//127.0.0.1:)(\d+)", lambda it: f"{it[1]}{int(it[2]) - 6 + 2 * broker}", text))
        registered = re.search(REGISTRATION % broker, (node / METADATA_LOG).read_bytes(), re.DOTALL)
        assert registered, f"broker {broker} is not registered"
        for name, uuid in zip(VOLUMES, registered.groups()[1:]):
            text = base64.urlsafe_b64encode(uuid).decode()[:22]
            append(node / name / "meta.properties", f"node.id={broker}\ndirectory.id={text}\n")
            clean = {"version": 0, "brokerEpoch": int.from_bytes(registered[1], "big")}
            (node / name / ".kafka_cleanshutdown").write_text(json.dumps(clean))

    def java(self, *words: str | Path, **pipes: Any) -> subprocess.Popen[str]:
        clock = {
            "LD_PRELOAD": "/usr/$LIB/faketime/libfaketime.so.1",
            "FAKETIME": f"-{self.seconds_back}",
            "FAKETIME_DONT_FAKE_MONOTONIC": "1",
            "FAKETIME_FORCE_MONOTONIC_FIX": "0",
            "NO_FAKE_STAT": "1",
        }
        # krescue runs on the wall clock. It takes whole quarters of an hour in a server log for the time zone.
        minutes = self.seconds_back % 900 // 60
        options = ["-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", f"-Duser.timezone=GMT+00:{minutes:02}"]
        options.append(f"-Dlog4j2.configurationFile={self.kafka}/log4j2.properties")
        class_path = f"{(self.kafka / 'class-path.txt').read_text().strip()}:{self.kafka}/classes.jar"
        return subprocess.Popen(["java", *options, "-cp", class_path, *words], env=os.environ | clock, text=True, **pipes)

    def launch(self, broker: int) -> Path:
        log = self.work / f"node{broker}/server.log"
        self.java("kafka.Kafka", log.with_name("server.properties"), stdout=log.open("w"))
        return log

    def start_leaders(self) -> None:
        """Starts brokers 1 and 2, and writes what broker 3 has missed."""
        self.seconds_back = (int(time.time()) - DEMO_START) // 60 * 60
        logs = [self.launch(1), self.launch(2)]
        wait_until(lambda: all("Kafka Server started" in it.read_text() for it in logs))
        traffic = self.java("DemoTraffic", "127.0.0.1:24002", stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        assert traffic.stdin and traffic.stdout
        for command in ["batches orders 1", *ROUNDS * ["write-async"], "batches orders 1"]:
            print(command, file=traffic.stdin, flush=True)
            next(it for it in traffic.stdout if it == "OK\n")
            time.sleep(0.2)
        traffic.kill()

    def open_dashboard(self, recording: Path) -> None:
        terminal, child = pty.openpty()
        words = [*self.krescue(self.node), "--record", recording]
        subprocess.Popen(words, stdin=child, stdout=child, env={"TERM": "xterm"}, start_new_session=True)
        threading.Thread(target=lambda: all(iter(lambda: os.read(terminal, 65536), b"")), daemon=True).start()


class Changes:
    """Copies each new version of a partition's files, of the checkpoints and of the shutdown markers."""

    def __init__(self, cluster: Cluster, out: Path) -> None:
        self.node, self.seconds_back, self.out = cluster.node, cluster.seconds_back, out
        self.known = self.snapshot()
        self.lines: list[str] = []

    def snapshot(self) -> dict[Path, tuple[bytes, int]]:
        """Returns the start and the length of each file. The rest of an index is a hole."""
        files = {}
        try:
            for path in [*self.node.glob("data?/*/*"), *self.node.glob("data?/*-checkpoint"), *self.node.glob("data?/.kafka_*")]:
                with path.open("rb") as file:
                    start = file.read(4096 if path.suffix.endswith("index") else -1)
                files[path] = (start, path.stat().st_size if len(start) == 4096 else len(start))
        except FileNotFoundError:
            return self.snapshot()
        return files

    def sample(self) -> None:
        files, now = self.snapshot(), time.time() - self.seconds_back
        for path in sorted(it for it in {*files, *self.known} if files.get(it) != self.known.get(it)):
            if path in files:
                copy = self.out / str(len(self.lines))
                copy.write_bytes(files[path][0])
                os.truncate(copy, files[path][1])
                os.utime(copy, (now, now))
            self.lines.append(f"{int(now * 1000)} {path.relative_to(self.node)}\n")
        self.known = files


def facts_of(recording: Path) -> list[dict[str, Any]]:
    return [json.loads(it) for it in recording.read_text().split("\n")[:-1]] if recording.exists() else []


def samples_in_sync(recording: Path) -> int:
    samples = [it["cluster"]["rows"] for it in facts_of(recording) if "cluster" in it]
    return sum(bool(rows) and all(len(it["isr"]) == len(it["replicas"]) for it in rows) for rows in samples)


def for_demo(facts: list[dict[str, Any]], cluster: Cluster) -> str:
    """Returns the facts on the demo's clock, without the start of the JVM."""
    first = [at for at, it in enumerate(facts) if it.get("boot", {}).get("phase") == "starting"][-2]
    broker = [it for it in facts[:first] if "broker" in it][-1] | {"at": facts[first]["at"]}
    # Until broker 3 is back, the demo shows the answers of broker.tar.zst.
    later = [it for it in facts[first + 1 :] if "boot" in it or len(it.get("cluster", {}).get("brokers", [])) == 3]
    # A sample is shown at the time that it describes, however long the recording host needed for it.
    later = [it | {"at": it.get("cluster", it)["at"]} for it in later]
    kept = [facts[first], broker, *sorted(later, key=lambda it: it["at"])]
    for fact in kept:
        # The first is about the recording host, and the second rests on its clock.
        fact.get("boot", {}).update(history=None, first_pass=None)
    began, back = kept[0]["at"], cluster.seconds_back * 1000
    text = "".join(json.dumps(it, separators=(",", ":")) + "\n" for it in [facts[0] | {"host": "kafka-03"}, *kept])
    text = re.sub(r"\b\d{13}\b", lambda it: str(int(it[0]) - back) if abs(int(it[0]) - began) < DAY_MS else it[0], text)
    return re.sub(f"{cluster.work}/node[12]", "/var/lib/kafka", text.replace(str(cluster.node), "$DEMO"))


def main(cluster: Cluster) -> None:
    node, recording, out = cluster.node, cluster.work / "recording", cluster.work / "startup"
    out.mkdir()
    cluster.recover()
    checksum = sum(crc32c(it.read_bytes()) for it in node.glob("data?/*/*.log"))
    for broker in [1, 2]:
        cluster.clone(broker)
    (node / ".krescue-demo").unlink()
    append(node / "server.properties", FOLLOWER)
    cluster.start_leaders()
    cluster.open_dashboard(recording)
    wait_until(lambda: any("cluster" in it for it in facts_of(recording)))
    changes = Changes(cluster, out)
    cluster.launch(3)

    def is_done() -> bool:
        time.sleep(1)
        changes.sample()
        return samples_in_sync(recording) >= 2

    wait_until(is_done)
    (out / "recording.jsonl").write_text(for_demo(facts_of(recording), cluster))
    (out / "files.txt").write_text("".join(changes.lines))
    run("tar", "--format=gnu", "--owner=0", "--group=0", "-SI", "zstd -19", "-cf", HERE / "startup.tar.zst", "-C", cluster.work, out.name)
    (HERE / "startup.crc").write_text(f"{checksum}\n")


if __name__ == "__main__":
    if os.getpid() == 1:
        run("ip", "link", "set", "lo", "up")
        main(Cluster(*(Path(it).resolve() for it in sys.argv[1:])))
    elif len(sys.argv) != 3:
        sys.exit(__doc__)
    else:
        # The brokers, their ports and the mounts end with these namespaces.
        with tempfile.TemporaryDirectory() as temporary:
            run("unshare", "-mnpf", "--kill-child", "--mount-proc", sys.executable, *sys.argv, temporary)
