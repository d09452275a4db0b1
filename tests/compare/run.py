#!/usr/bin/env python3
"""Records what a binary prints for the demos and the fixtures: JSON, text, exit codes and plan hashes.

Record before and after a change that must keep the behavior, and compare the two folders with `diff -ru`.
It needs root, because the hosts are in their own mount, network and PID namespaces.
"""

import argparse
import fcntl
import json
import os
import re
import subprocess
import sys
from pathlib import Path

from hosts import Host, damaged_partitions, hosts

# The paths in the output, and so the plan hashes, are the same in every run.
WORK = Path("/mnt")

# PARTITION, TOPIC and LOG_DIR stand for one of the host's. The second `status` finds the plans of the commands before it.
JSON_COMMANDS = [
    "status", "preflight", "preflight --structure", "preflight --stop", "preflight --fix", "scan", "scan --structure",
    "verify", "recover", "recover --like-kafka", "accept-loss", "salvage PARTITION", "truncate PARTITION --to-high-watermark",
    "evacuate LOG_DIR", "balance", "volumes", "segments TOPIC", "cleanup --free 1MiB --on LOG_DIR",
    "cleanup --stale-files", "metadata check", "metadata repair", "groups", "replicas", "status",
]  # fmt: skip
TEXT_COMMANDS = ["status", "preflight", "recover", "volumes"]
PARTITION_COMMANDS = ["preflight", "scan", "recover"]

# The fields and the words that follow the machine's clock, or the hosts that ran before.
CLOCK_FIELD = re.compile(r"at|seconds|free_inodes")
CLOCK_TEXT = re.compile(r"\b[\d.]+ (ms|s|min|h|d|days?)( \d+ (s|min|h))?\b|[\d.]+ \w*B/s|\d{4}-\d\d-\d\d[T ][\d:.]+|(?<=process )\d+")


def steady(value: object) -> object:
    if isinstance(value, dict):
        return {key: "CLOCK" if CLOCK_FIELD.fullmatch(key) else steady(it) for key, it in value.items()}
    return [steady(it) for it in value] if isinstance(value, list) else value


def run(binary: Path, host: Host, command: str) -> str:
    partition = host.partition()
    names = {"PARTITION": partition, "TOPIC": partition.rpartition("-")[0], "LOG_DIR": str(host.log_dirs[0])}
    arguments = [names.get(word, word) for word in command.split()]
    done = subprocess.run(
        ["krescue", *host.options, "--threads", "1", *arguments],
        executable=binary, stdin=subprocess.DEVNULL, capture_output=True, text=True, env={"TZ": "UTC"}, timeout=120,
    )  # fmt: skip
    lines = done.stdout.splitlines()
    if "--json" in arguments:
        lines = [json.dumps(steady(json.loads(line))) for line in lines if not line.startswith('{"type":"progress"')]
    text = CLOCK_TEXT.sub("CLOCK", "\n".join([*lines, done.stderr]))
    return f"$ {command}\nexit code {done.returncode}\n{text}\n"


def record(binary: Path, host: Host, commands: list[str], results: Path) -> None:
    locks = [open(folder / ".lock", "a") for folder in host.log_dirs if host.is_running]
    for lock in locks:
        fcntl.lockf(lock, fcntl.LOCK_EX)
    text = "".join(run(binary, host, command) for command in commands)
    (results / host.name.replace("/", "_")).write_text(text)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", type=Path)
    parser.add_argument("results", type=Path, help="the folder that gets one file for each host")
    parser.add_argument("names", nargs="?", default="", help="a pattern for the names of the hosts")
    args = parser.parse_args()
    if os.getpid() != 1:
        os.execvp("unshare", ["unshare", "-mnpf", "--kill-child", "--mount-proc", sys.executable, "-B", *sys.argv])
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=4g", "none", WORK], check=True)
    args.results.mkdir(parents=True, exist_ok=True)
    whole = [f"{it} --json" for it in JSON_COMMANDS] + TEXT_COMMANDS
    short = [f"{it} --json" for it in PARTITION_COMMANDS]
    work = [(it, whole) for it in hosts(WORK)] + [(it, short) for it in damaged_partitions(WORK)]
    for number, (host, commands) in enumerate(work):
        if re.search(args.names, host.name):
            # A state dir of its own keeps one host's plans from changing the free space of the next.
            state_dir = Path(f"{host.folder}.state")
            state_dir.mkdir()
            subprocess.run(["mount", "-t", "tmpfs", "-o", "size=1g,mode=700", f"state{number}", state_dir], check=True)
            record(args.binary.resolve(), host, commands, args.results)


if __name__ == "__main__":
    main()
