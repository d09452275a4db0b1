#!/usr/bin/env python3
"""Runs the checks of `tests/support/src/fuzz` under libFuzzer. Exits with 1 if one of them fails.

The corpus grows from run to run. An input that fails is saved in FOLDER/failures/TARGET. Fix its cause, and copy it to
`regressions/TARGET`, where `cargo test` runs it.
"""

import argparse
import os
import re
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from seeds import MAX_LEN, ROOT, seeds

HERE = Path(__file__).resolve().parent
TARGETS = sorted(path.name for path in (HERE / "regressions").iterdir())

# The stable compiler has this instrumentation. A sanitizer would need the nightly one.
COVERAGE = ["level=4", "inline-8bit-counters", "pc-table", "trace-compares"]
RUSTFLAGS = " ".join(["-Cpasses=sancov-module", *(f"-Cllvm-args=-sanitizer-coverage-{it}" for it in COVERAGE)])


def build(folder: Path) -> Path:
    # With --target, the build scripts are not instrumented. They could not be linked otherwise.
    host = subprocess.check_output(["rustc", "--print", "host-tuple"], text=True).strip()
    command = ["cargo", "build", "--target", host, "--target-dir", str(folder / "build")]
    subprocess.run(command, cwd=HERE, env=os.environ | {"RUSTFLAGS": RUSTFLAGS}, check=True)
    return folder / "build" / host / "debug/check"


def plant_seeds(folder: Path) -> None:
    for target, inputs in seeds().items():
        (folder / target).mkdir(parents=True, exist_ok=True)
        for number, data in enumerate(inputs):
            (folder / target / f"seed-{number}").write_bytes(data)


def fuzz(binary: Path, target: str, seconds: int, folder: Path) -> bool:
    """Fuzzes one target and prints a line about it. Returns whether every input passed."""
    corpus, failures, log = folder / "corpus" / target, folder / "failures" / target, folder / f"{target}.log"
    for path in (corpus, failures):
        path.mkdir(parents=True, exist_ok=True)
    options = [f"-max_total_time={seconds}", f"-max_len={MAX_LEN}", "-timeout=60", "-print_final_stats=1"]
    command = [str(binary), *options, f"-artifact_prefix={failures}/", str(corpus), str(HERE / "regressions" / target)]
    begin = time.monotonic()
    with log.open("w") as output:
        process = subprocess.Popen(command, env=os.environ | {"KRESCUE_FUZZ": target}, stderr=output)
        _, status, usage = os.wait4(process.pid, 0)
    counted = re.findall(r"number_of_executed_units: (\d+)", log.read_text(errors="replace"))
    print(
        f"{target}: {time.monotonic() - begin:.0f} s, {usage.ru_utime + usage.ru_stime:.1f} s of CPU,",
        f"{counted[-1] if counted else 'unknown'} executions,",
        "no failure" if status == 0 else f"FAILED, see {log}",
        flush=True,
    )
    return status == 0


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("targets", nargs="*", metavar="TARGET", help="default: all of " + ", ".join(TARGETS))
    parser.add_argument("--seconds", type=int, default=600, help="the time for each target (default: 600)")
    parser.add_argument("--jobs", type=int, default=os.cpu_count(), help="targets at once (default: one for each core)")
    parser.add_argument("--folder", type=Path, default=ROOT / os.environ.get("CARGO_TARGET_DIR", "target") / "fuzz")
    parser.add_argument("--binary", type=Path, help="use this build of the fuzzer")
    args = parser.parse_args()
    if unknown := set(args.targets) - set(TARGETS):
        parser.error(f"no target is named {', '.join(sorted(unknown))}")
    if min(args.seconds, args.jobs) < 1:
        parser.error("--seconds and --jobs must be at least 1")
    folder = args.folder.resolve()
    binary = args.binary or build(folder)
    if not (folder / "corpus").exists():
        plant_seeds(folder / "corpus")
    with ThreadPoolExecutor(args.jobs) as pool:
        passed = list(pool.map(lambda target: fuzz(binary, target, args.seconds, folder), args.targets or TARGETS))
    return 0 if all(passed) else 1


if __name__ == "__main__":
    sys.exit(main())
