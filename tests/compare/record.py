"""Records what a binary prints: JSON, text, help, exit codes and plan hashes. run.py starts it in namespaces of its own."""

import fcntl
import json
import os
import re
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

from hosts import Host, damaged_partitions, hosts

# The paths in the output, and so the plan hashes, are the same in every run.
WORK = Path("/mnt")
BINARY = WORK / "krescue"

# PARTITION, TOPIC and LOG_DIR stand for one of the host's. The second `status` finds the plans of the commands before it.
JSON_COMMANDS = [
    "status", "preflight", "preflight --structure", "preflight --stop", "preflight --fix", "scan", "scan --structure",
    "verify", "recover", "recover --like-kafka", "accept-loss", "salvage PARTITION", "truncate PARTITION --to-high-watermark",
    "evacuate LOG_DIR", "balance", "volumes", "segments TOPIC", "cleanup --free 1MiB --on LOG_DIR",
    "cleanup --stale-files", "metadata check", "metadata repair", "groups", "replicas", "status",
]  # fmt: skip
TEXT_COMMANDS = ["status", "preflight", "recover", "volumes"]
PARTITION_COMMANDS = ["preflight", "scan", "recover"]

# Only these hosts run the commands below, to save time.
DETAILED_HOSTS = {"no-fault", "root-private-epochs", "full", "crashed", "dying-disk", "metadata", "running-no-middle-segment"}
DETAILED_COMMANDS = [
    "preflight --verbose", "scan", "verify", "salvage PARTITION", "truncate PARTITION --to-high-watermark", "segments TOPIC",
    "cleanup --free 1MiB --on LOG_DIR", "balance", "metadata check", "metadata show", "groups", "jobs", "quarantine ls", "audit",
]  # fmt: skip

# These commands need no host. The help of every command is added to them.
# `man` and `completions` are left out. They list the same options as the help, in an order that means nothing.
HELP_COMMANDS = ["--version", "help", "help options", "help json", "explain", "explain --json", "explain crc_mismatch"]
USAGE_ERRORS = [
    "recovr", "help nothing", "explain no_such_code", "completions", "metadata", "quarantine", "status --no-such-option",
    "--threads many status", "--now yesterday status", "truncate", "truncate orders-1", "truncate orders-1 --to-offset x",
    "truncate orders-1 --to-offset 1 --to-high-watermark", "recover --yes 0123abcd", "recover --decide orders-1=nothing",
    "recover --hand-over nothing", "cleanup --free much", "move orders-1", "salvage", "undo", "delete-records orders-1",
    "retention orders --set retention.ms=1d --restore", "quota --producer-rate fast", "preflight --stop --fix",
    "mirror translate --cluster primary", "demo nothing",
]  # fmt: skip

# The fields and the words that follow the machine's clock, or the hosts that ran before.
CLOCK_FIELD = re.compile(r"at|age_ms|seconds|free_inodes")
CLOCK_TEXT = re.compile(r"\b[\d.]+ (ms|s|min|h|d|days?)( \d+ (s|min|h))?\b|[\d.]+ \w*B/s|\d{4}-\d\d-\d\d[T ][\d:.]+|(?<=process )\d+")

# A command prints this line only if it takes long.
HEARTBEAT = re.compile(r"^Working for .*\n", re.MULTILINE)

# The version of krescue in JSON and in `--version`.
OWN_VERSION = re.compile(r'("krescue_version": ?"|\bkrescue )\d+\.\d+\.\d+')


def steady(value: object) -> object:
    if isinstance(value, dict):
        return {key: "CLOCK" if CLOCK_FIELD.fullmatch(key) else steady(it) for key, it in value.items()}
    return [steady(it) for it in value] if isinstance(value, list) else value


def krescue(arguments: list[str]) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        ["krescue", *arguments],
        executable=BINARY, cwd=WORK, stdin=subprocess.DEVNULL, capture_output=True, text=True, env={"TZ": "UTC"}, timeout=600,
        check=False,
    )  # fmt: skip


def entry(command: str, exit_code: int, text: str) -> str:
    return f"$ {command}\nexit code {exit_code}\n" + OWN_VERSION.sub(r"\1VERSION", text) + "\n"


def run_on_host(host: Host, command: str) -> str:
    partition = host.partition()
    names = {"PARTITION": partition, "TOPIC": partition.rpartition("-")[0], "LOG_DIR": str(host.log_dirs[0])}
    arguments = [names.get(word, word) for word in command.split()]
    done = krescue([*host.options, "--threads", "1", *arguments])
    lines = done.stdout.splitlines()
    if "--json" in arguments:
        lines = [json.dumps(steady(json.loads(line))) for line in lines if not line.startswith('{"type":"progress"')]
    return entry(command, done.returncode, CLOCK_TEXT.sub("CLOCK", "\n".join([*lines, HEARTBEAT.sub("", done.stderr)])))


def run_without_host(command: str) -> str:
    done = krescue(command.split())
    return entry(command, done.returncode, f"{done.stdout}\n{done.stderr}")


def help_pages(command: str = "") -> Iterator[str]:
    """Returns the help of a command, and of all commands that it lists."""
    yield run_without_host(f"{command} -h".strip())
    page = run_without_host(f"{command} --help".strip())
    yield page
    # The first page groups the commands under several headings. The others have one list.
    listed = page.partition("\nCommands:\n")[2].partition("\n\n")[0] if command else page.partition("\nOptions")[0]
    for name in re.findall(r"^  ([a-z][a-z-]*)  ", listed, re.MULTILINE):
        if name != "help":
            yield from help_pages(f"{command} {name}")


def record_host(host: Host, commands: list[str]) -> str:
    # A state dir of its own keeps one host's plans from changing the free space of the next.
    state_dir = Path(f"{host.folder}.state")
    state_dir.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=1g,mode=700", "state", state_dir], check=True)
    with ExitStack() as locks:
        for folder in host.log_dirs if host.is_running else []:
            fcntl.lockf(locks.enter_context((folder / ".lock").open("a")), fcntl.LOCK_EX)
        return "".join(run_on_host(host, command) for command in commands)


def recordings(names: str) -> Iterator[tuple[str, str]]:
    """Returns the name and the output of each host whose name matches. `help` and `usage` count as hosts."""
    whole = [f"{it} --json" for it in JSON_COMMANDS] + TEXT_COMMANDS
    short = [f"{it} --json" for it in PARTITION_COMMANDS]
    work = [(it, whole + DETAILED_COMMANDS if it.name in DETAILED_HOSTS else whole) for it in hosts(WORK)]
    work += [(it, short) for it in damaged_partitions(WORK)]
    for host, commands in work:
        if re.search(names, host.name):
            yield host.name, record_host(host, commands)
    if re.search(names, "help"):
        yield "help", "".join([*help_pages(), *map(run_without_host, HELP_COMMANDS)])
    if re.search(names, "usage"):
        yield "usage", "".join(map(run_without_host, USAGE_ERRORS))


def main(binary: str, results: str, names: str) -> None:
    if os.getpid() != 1:
        sys.exit("record.py needs namespaces of its own. Start it with run.py.")
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=4g", "none", WORK], check=True)
    # Both builds run under one path, and a build that replaces the file meanwhile changes nothing.
    BINARY.touch()
    subprocess.run(["mount", "--bind", binary, BINARY], check=True)
    for name, text in recordings(names):
        Path(results, name.replace("/", "_")).write_text(text)


if __name__ == "__main__":
    main(*sys.argv[1:])
