"""Finds the first inputs of each fuzz target in the files that real brokers wrote."""

import io
import struct
import subprocess
import tarfile
from collections.abc import Iterator
from fnmatch import fnmatch
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
MAX_LEN = 16 << 10
MAX_SEEDS = 60

SEGMENTS = ["*/0*.log"]
METADATA = ["*__cluster_metadata-0/*.log", "*.checkpoint"]
SERVER_LOGS = ["*server-logs/*.log"]

# The paths whose contents a target starts with.
FILES = {
    "batch_framing": SEGMENTS,
    "batch_search": SEGMENTS,
    "broker_config": ["*/server.properties"],
    "checkpoints": ["*-checkpoint"],
    "indexes": ["*index"],
    "key_store": ["*/tls/*.jks", "*/tls/*.p12", "*/tls/*.pem"],
    "log_layouts": SERVER_LOGS,
    "metadata_backup": ["*.backup"],
    "metadata_image": METADATA,
    "metrics": ["*/metrics/*.txt", "*/metrics/*.json"],
    "producer_snapshot": ["*.snapshot"],
    "properties": ["*.properties"],
    "record_batch": SEGMENTS,
    "segment_scan": SEGMENTS,
    "server_log": SERVER_LOGS,
    "small_files": ["*/quorum-state", "*/partition.metadata", "*/.kafka_cleanshutdown"],
    "stored_texts": ["demo-data/*.jsonl"],
    "topic_config": ["*topic-config*.txt"],
}

# The segments whose records a target starts with.
RECORDS = {
    "internal_topics": ["*/__consumer_offsets-*.log", "*/__transaction_state-*.log", "*/__remote_log_metadata-*.log"],
    "metadata_record": METADATA,
    "mirror_records": ["*.internal-*.log", "*heartbeats-0/*.log"],
}


def real_files() -> Iterator[tuple[str, bytes]]:
    """Yields the path and the first bytes of each golden or demo file. An archive counts as a folder."""
    for path in sorted([*ROOT.glob("tests/golden/*/*.*"), *ROOT.glob("demo-data/*.zst")]):
        name = str(path.relative_to(ROOT)).removesuffix(".zst")
        data = subprocess.check_output(["zstd", "-dc", path]) if path.suffix == ".zst" else path.read_bytes()
        if not name.endswith(".tar"):
            yield name, data[:MAX_LEN]
            continue
        with tarfile.open(fileobj=io.BytesIO(data)) as archive:
            for member in archive:
                if member.isfile() and (file := archive.extractfile(member)):
                    yield f"{name}/{member.name}", file.read(MAX_LEN)


def varint(stream: io.BytesIO) -> int:
    value = shift = 0
    while byte := stream.read(1):
        value |= (byte[0] & 0x7F) << shift
        shift += 7
        if byte[0] < 0x80:
            break
    return (value >> 1) ^ -(value & 1)


def records(log: bytes) -> Iterator[tuple[bytes, bytes]]:
    """Yields the key and the value of each record in the uncompressed batches of a segment."""
    while len(log) >= 61 and 61 <= (size := struct.unpack_from(">I", log, 8)[0] + 12) <= len(log):
        stream = io.BytesIO(log[61:size])
        while log[22] & 7 == 0 and (length := varint(stream)) > 0:
            record = io.BytesIO(stream.read(length)[1:])
            _timestamp, _offset = varint(record), varint(record)
            key = record.read(max(varint(record), 0))
            yield key, record.read(max(varint(record), 0))
        log = log[size:]


def seeds() -> dict[str, list[bytes]]:
    """Returns inputs of all sizes for each target that has any."""
    found: dict[str, set[bytes]] = {target: set() for target in FILES | RECORDS}
    for path, data in real_files():
        for target, patterns in (FILES | RECORDS).items():
            if not any(fnmatch(path, pattern) for pattern in patterns):
                continue
            if target in FILES:
                found[target].add(data)
            elif target == "metadata_record":
                found[target].update(value for _, value in records(data))
            else:
                found[target].update(bytes([len(key)]) + key + value for key, value in records(data) if len(key) < 256)
    return {
        target: sorted(inputs, key=lambda data: (len(data), data))[:: len(inputs) // MAX_SEEDS + 1]
        for target, inputs in found.items()
    }
