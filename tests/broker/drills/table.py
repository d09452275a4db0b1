#!/usr/bin/env python3
"""Sums up the results of the drills as a Markdown table.

    table.py target/kafka/drills/results
"""

import json
import sys
from collections import defaultdict
from pathlib import Path
from typing import Any

Result = dict[str, Any]


def outcome(results: list[Result]) -> str:
    """Returns the lost records, and those that exist but that no consumer can get to."""
    if not results:
        return "not run"
    lost, unreachable = (sum(result[field] for result in results) for field in ("lost", "unreachable"))
    return f"{lost:,}" + (f" (and {unreachable:,} unreachable)" if unreachable else "")


def print_moments(results: list[Result]) -> None:
    """Prints the wrong moments of the runs with a late operator."""
    print("\n| Drill | Run | Wrong banners | Wrong answers of status and preflight | Of these, a false DISK FILLING |")
    print("|---|---|---|---|---|")
    for result in results:
        counts = [result["moments"][source] for source in ("banners", "commands")]
        wrong = " | ".join(f"{count['wrong']} of {count['all']}" for count in counts)
        print(f"| {result['drill']} | {result['run']} | {wrong} | {sum(count['forecasts'] for count in counts)} |")


def main(folder: str) -> None:
    drills: dict[str, list[Result]] = defaultdict(list)
    for path in sorted(Path(folder).iterdir()):
        result = json.loads(path.read_text())
        if result["drill"] == "no_fault":
            print(f"Without a fault, {result['run']} raised false alarms at {result['false_alarms']} of {result['moments']} moments.\n")
        elif not result["drill"].startswith("judging"):
            drills[result["drill"]].append(result)
    print("| Drill | Runs | Seeded faults | Lost on 4.4.0, Kafka started | Lost on 4.4.0, krescue followed | Failed checks |")
    print("|---|---|---|---|---|---|")
    total = 0
    for drill, results in drills.items():
        followed = [result for result in results if not result["run"].startswith(("kafka", "unclean"))]
        # The other operators meet the same faults again. An incident has only the late one.
        operator = "commands" if any(result["run"].startswith("commands") for result in results) else "late"
        faults = sum(result["faults"] for result in followed if result["run"].startswith(operator))
        total += faults
        # Only a seed that both operators ran can be compared.
        started = [result for result in results if result["run"] == "kafka_4_4_0"]
        seeds = {result["seed"] for result in started or results}
        advised = [result for result in followed if result["run"] == f"{operator}_4_4_0" and result["seed"] in seeds]
        failed = ", ".join(sorted({check for result in followed for check in result["failed"]}))
        print(f"| {drill} | {len(results)} | {faults} | {outcome(started)} | {outcome(advised)} | {failed} |")
    print(f"\n{total} seeded faults were met by following krescue.")
    if observed := [result for results in drills.values() for result in results if result.get("moments")]:
        print_moments(observed)


if __name__ == "__main__":
    main(*sys.argv[1:])
