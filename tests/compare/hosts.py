"""Unpacks the demos and the fixtures as broker hosts, some of them with a fault."""

import os
import re
import shutil
import subprocess
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
BROKER_USER = 4711

# The time at which the demo broker was killed. A fixture can name another in a file `now`.
DEMO_NOW = "1796041076517"


@dataclass(frozen=True)
class Host:
    name: str
    folder: Path
    log_dirs: list[Path]
    options: list[str]
    is_running: bool = False

    def partition(self) -> str:
        """Returns a partition of a user's topic, for the commands that need one."""
        names = sorted(path.name for folder in self.log_dirs for path in folder.glob("[a-z]*-[0-9]*"))
        return "payments-1" if "payments-1" in names else next(iter(names), "none-0")


def unpack(archive: str, folder: Path) -> Path:
    folder.mkdir(parents=True)
    subprocess.run(["tar", "--zstd", "--no-same-owner", "-C", folder, "-xf", ROOT / archive], check=True)
    return folder


def rewrite(path: Path, text: str) -> None:
    """Replaces a file's text and keeps its times, which a plan's hash covers."""
    before = path.stat()
    path.write_text(text)
    os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns))


def host(name: str, folder: Path, is_running: bool = False) -> Host:
    log_dirs = sorted(path.parent for path in folder.rglob("meta.properties")) or [folder]
    version = re.search(r"\d\.\d\.\d", name)
    now = folder.parent / "now"
    options = ["--kafka-version", version.group() if version else "4.4.0", "--state-dir", f"{folder}.state"]
    options += ["--now", now.read_text().strip() if now.exists() else DEMO_NOW]
    if config := next(folder.rglob("server.properties"), None):
        rewrite(config, re.sub(r"\bNODE(?=/)|/var/lib/kafka", str(folder), config.read_text()))
        options += ["--config", str(config)]
    else:
        options += ["--log-dirs", ",".join(map(str, log_dirs))]
    return Host(name, folder, log_dirs, options, is_running)


def remove(folder: Path, pattern: str) -> None:
    for path in folder.glob(pattern):
        path.unlink()


def root_owns(pattern: str, mode: int) -> Callable[[Path], None]:
    def change(folder: Path) -> None:
        subprocess.run(["chown", "-R", f"{BROKER_USER}:{BROKER_USER}", folder], check=True)
        for path in folder.glob(pattern):
            os.chown(path, 0, 0)
            path.chmod(mode)

    return change


def fill(folder: Path) -> None:
    """Moves the first log dir to a volume of its own, and fills that."""
    log_dir, kept = folder / "data1", folder / "kept"
    log_dir.rename(kept)
    log_dir.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=8m", "none", log_dir], check=True)
    subprocess.run(["cp", "-a", f"{kept}/.", log_dir], check=True)
    shutil.rmtree(kept)
    (log_dir / "heap.hprof").write_bytes(bytes(shutil.disk_usage(log_dir).free))


FAULTS: dict[str, Callable[[Path], object]] = {
    "no-fault": lambda folder: None,
    "no-index": lambda folder: remove(folder, "data1/clicks-1/*1089.index"),
    "no-first-segment": lambda folder: remove(folder, "data1/clicks-1/00000000000000000000.*"),
    "no-middle-segment": lambda folder: remove(folder, "data1/clicks-1/*2172.*"),
    "no-last-segment": lambda folder: remove(folder, "data1/clicks-1/*10918.*"),
    "no-partition": lambda folder: shutil.rmtree(folder / "data1/clicks-1"),
    "duplicate": lambda folder: shutil.copytree(folder / "data1/orders-1", folder / "data2/orders-1"),
    "bad-epochs": lambda folder: rewrite(folder / "data1/orders-1/leader-epoch-checkpoint", "x"),
    "bad-checkpoint": lambda folder: rewrite(folder / "data1/replication-offset-checkpoint", "x"),
    "root-epochs": root_owns("data1/orders-1/leader-epoch-checkpoint", 0o644),
    "root-private-epochs": root_owns("data1/orders-1/leader-epoch-checkpoint", 0o600),
    "root-segment": root_owns("data1/clicks-1/*1089.log", 0o644),
    "root-partition": root_owns("data1/orders-1", 0o755),
    "full": fill,
}


def hosts(work: Path) -> Iterator[Host]:
    for name, fault in FAULTS.items():
        folder = unpack("demo-data/broker.tar.zst", work / name)
        fault(folder)
        yield host(name, folder)
    for name in ["crashed", "dying-disk", "metadata", "no-leader"]:
        yield host(name, unpack(f"demo-data/{name}.tar.zst", work / name))
    for name in ["no-fault", "no-middle-segment", "full"]:
        folder = unpack("demo-data/broker.tar.zst", work / f"running-{name}")
        FAULTS[name](folder)
        yield host(f"running-{name}", folder, is_running=True)
    for name in ["crashed/3.9.1", "damaged-metadata/broker-3.9.1", "damaged-metadata/combined-4.4.0", "tiered/3.9.1"]:
        yield host(name, unpack(f"tests/golden/{name}.tar.zst", work / name))
    for node in sorted(unpack("tests/golden/no-fault/4.4.0.tar.zst", work / "healthy").glob("*/node*")):
        yield host(f"healthy/{node.parent.name}", node)


def damaged_partitions(work: Path) -> Iterator[Host]:
    """Returns log dirs with one damaged partition each, and no metadata."""
    for log_dir in sorted(unpack("tests/golden/recovery/cases.tar.zst", work / "cases").glob("*/before")):
        yield host(f"cases/{log_dir.parent.name}", log_dir)
