#!/usr/bin/env python3
"""Compares what two builds of krescue print for the demos and the fixtures: JSON, text, help, exit codes and plan hashes.

  tests/compare/run.py                    today's build against the commit in tests/compare/base
  tests/compare/run.py 4f241081           today's build against that commit
  tests/compare/run.py ./old ./new        two binaries
  tests/compare/run.py --hosts 'help|^full'

It prints a unified diff, and exits with 0 if there is no difference, 1 if there is one, and 2 if it failed.
Times, rates and krescue's version are ignored. The recordings and the builds of commits stay in target/compare.
It needs root, because each build runs in its own mount, network and PID namespaces.
"""

import argparse
import os
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import NoReturn

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
TARGET = ROOT / os.environ.get("CARGO_TARGET_DIR", "target")
OUTPUT = TARGET / "compare"


def report(message: str) -> None:
    print(f"compare: {message}", file=sys.stderr, flush=True)


def fail(message: str) -> NoReturn:
    report(message)
    sys.exit(2)


def base_commit() -> str:
    return next(line for line in (HERE / "base").read_text().splitlines() if line and not line.startswith("#"))


def cargo_build(source: Path, target: Path) -> Path:
    subprocess.run(["cargo", "build", "--locked", "--bin", "krescue", "--target-dir", target], cwd=source, check=True)
    return target / "debug/krescue"


def copy_dependencies(target: Path) -> None:
    """Copies the built dependencies. In a shared target folder, cargo would take one build of krescue for the other."""
    for folder, pattern in [(".fingerprint", "*"), ("build", "*"), ("deps", "lib*"), ("deps", "*.d")]:
        paths = [path for path in (TARGET / "debug" / folder).glob(pattern) if "krescue" not in path.name]
        (target / "debug" / folder).mkdir(parents=True, exist_ok=True)
        if paths:
            subprocess.run(["cp", "-a", "--reflink=auto", *paths, target / "debug" / folder], check=True)


def build_commit(name: str) -> Path:
    lookup = ["git", "rev-parse", "--verify", "--quiet", f"{name}^{{commit}}"]
    commit = subprocess.run(lookup, cwd=ROOT, stdout=subprocess.PIPE, text=True, check=False).stdout.strip()
    if not commit:
        fail(f"{name} is neither a file nor a commit. In a shallow clone, run: git fetch --unshallow")
    binary = OUTPUT / f"krescue-{commit}"
    if not binary.exists():
        report(f"building {name}")
        # Inside the repository, cargo would add today's .cargo/config.toml to that of the commit.
        with tempfile.TemporaryDirectory() as source, tempfile.TemporaryDirectory(dir=OUTPUT) as target:
            archive = subprocess.run(["git", "archive", commit], cwd=ROOT, stdout=subprocess.PIPE, check=True).stdout
            subprocess.run(["tar", "-xC", source], input=archive, check=True)
            copy_dependencies(Path(target))
            cargo_build(Path(source), Path(target)).rename(binary)
    return binary


def binary_of(name: str | None) -> Path:
    if name is None:
        return cargo_build(ROOT, TARGET)
    return Path(name).resolve() if Path(name).is_file() else build_commit(name)


def start_recording(binary: Path, results: Path, hosts: str) -> subprocess.Popen[bytes]:
    shutil.rmtree(results, ignore_errors=True)
    results.mkdir()
    unshare = ["unshare", "--mount", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"]
    return subprocess.Popen([*unshare, sys.executable, "-B", HERE / "record.py", binary, results, hosts])


def compare(old: str, new: str | None, hosts: str) -> int:
    OUTPUT.mkdir(parents=True, exist_ok=True)
    # Today's build comes first, so that the build of a commit finds the dependencies.
    binaries = {"new": binary_of(new), "old": binary_of(old)}
    began = time.monotonic()
    recorders = [start_recording(binary, OUTPUT / side, hosts) for side, binary in binaries.items()]
    try:
        if any(recorder.wait() for recorder in recorders):
            fail("a recording failed")
    finally:
        for recorder in recorders:
            recorder.kill()
    recorded = list((OUTPUT / "new").iterdir())
    if not recorded:
        fail(f"no host has a name that matches '{hosts}'")
    # Each hunk is headed by its command.
    diff = ["diff", "--recursive", "--unified=1", "--new-file", r"--show-function-line=^\$ ", "old", "new"]
    status = subprocess.run(diff, cwd=OUTPUT, check=False).returncode
    commands = sum(path.read_text().count("\nexit code ") for path in recorded)
    result = "the output differs from" if status else "no difference from"
    report(f"{result} {old} ({commands} commands on {len(recorded)} hosts, {time.monotonic() - began:.0f} s)")
    return status


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("old", nargs="?", default=base_commit(), help="a commit or a binary (default: %(default)s)")
    parser.add_argument("new", nargs="?", help="a commit or a binary (default: a build of the working tree)")
    parser.add_argument("--hosts", default="", metavar="PATTERN", help="only the matching hosts of hosts.py, help and usage")
    args = parser.parse_args()
    if os.geteuid() != 0:
        fail("the namespaces need root. Run this script as root.")
    try:
        sys.exit(compare(args.old, args.new, args.hosts))
    except (subprocess.CalledProcessError, OSError) as error:
        fail(str(error))


if __name__ == "__main__":
    main()
