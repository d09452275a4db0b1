#!/usr/bin/env python3
"""Derives only-copy.tar.zst from broker.tar.zst: the two files that differ if broker 3 alone has payments-1.

Needs GNU tar and zstd. README.md describes the result.
"""

import base64
import json
import os
import re
import struct
import subprocess
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
METADATA_LOG = "data1/__cluster_metadata-0/00000000000000000000.log"
TOPIC = b"\x09payments"
PARTITION = struct.pack(">i", 1)
# Compact arrays of broker ids.
NOBODY, BROKER_3 = b"\x01", b"\x02" + struct.pack(">i", 3)
LEADER_NOT_AVAILABLE, NOT_LEADER_OR_FOLLOWER = 5, 6
# The reassignment and the loss of the leader each start an epoch.
LEADER_EPOCH = 2


def uuid_in(path: Path, key: str) -> bytes:
    return base64.urlsafe_b64decode(path.read_text().split(key)[1][:22] + "==")


def crc32c(data: bytes) -> int:
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


def with_length(data: bytes) -> bytes:
    """Puts a zigzag varint of one or two bytes before `data`."""
    number = 2 * len(data)
    return bytes([number] if number < 128 else [number & 127 | 128, number >> 7]) + data


def reassign(log: bytes, topic_id: bytes, directory_id: bytes) -> bytes:
    """Replaces the NoOpRecord at the end of the metadata log with a PartitionChangeRecord."""
    kept, no_op = log[:-72], log[-72:]
    assert no_op.endswith(b"\x01\x14\x00\x00\x00"), "the last record is no NoOpRecord"
    isr, leader, replicas, directories = 0, 1, 2, 8
    tags = {isr: BROKER_3, leader: BROKER_3[1:], replicas: BROKER_3, directories: b"\x02" + directory_id}
    value = b"\x01\x05\x02" + PARTITION + topic_id + bytes([len(tags)])
    value += b"".join(bytes([tag, len(data)]) + data for tag, data in tags.items())
    checked = no_op[21:61] + with_length(b"\x00\x00\x00\x01" + with_length(value) + b"\x00")
    body = no_op[12:17] + struct.pack(">I", crc32c(checked)) + checked
    return kept + no_op[:8] + struct.pack(">i", len(body)) + body


def replace(frame: bytes, topic: bytes, entry: bytes, index_at: int, new: bytes) -> bytes:
    """Replaces or removes the partition in the array after `topic`. `entry` is the pattern of one element."""
    element = re.compile(entry, re.DOTALL)
    for found in reversed(list(re.finditer(re.escape(topic), frame))):
        start = found.end()
        end, entries = start + 1, []
        for _ in range(frame[start] - 1):
            old = element.match(frame, end)
            assert old, f"unexpected layout at byte {end}"
            end = old.end()
            entries.append(new if old[0].startswith(PARTITION, index_at) else old[0])
        entries = [it for it in entries if it]
        frame = frame[:start] + bytes([len(entries) + 1]) + b"".join(entries) + frame[end:]
    return frame


def without_leader(api: str, frame: bytes, topic_id: bytes) -> bytes:
    """Returns the answer of a broker that has no replica of the partition, while broker 3 is down."""
    described = TOPIC + topic_id + b"\x00"
    ids = rb"(?:[\x00\x01]|\x02.{4}|\x03.{8}|\x04.{12})"
    state = PARTITION + struct.pack(">ii", -1, LEADER_EPOCH) + BROKER_3 + NOBODY
    refused = struct.pack(">h", NOT_LEADER_OR_FOLLOWER)
    match api:
        case "Metadata":
            new = struct.pack(">h", LEADER_NOT_AVAILABLE) + state + BROKER_3 + b"\x00"
            return replace(frame, described, rb".{14}" + ids + rb"{3}\x00", 2, new)
        case "DescribeTopicPartitions":
            # Broker 3 is eligible, the last known leader, and offline.
            new = b"\x00\x00" + state + 3 * BROKER_3 + b"\x00"
            return replace(frame, described, rb".{14}" + ids + rb"{5}\x00", 2, new)
        case "DescribeLogDirs":
            return replace(frame, TOPIC, rb".{21}\x00", 0, b"")
        case "ListOffsets":
            return replace(frame, TOPIC, rb".{26}\x00", 0, PARTITION + refused + 20 * b"\xff" + b"\x00")
        case "OffsetForLeaderEpoch":
            return replace(frame, TOPIC, rb".{18}\x00", 2, refused + PARTITION + 12 * b"\xff" + b"\x00")
    return frame


def rewrite(path: Path, data: bytes) -> None:
    modified = path.stat().st_mtime
    path.write_bytes(data)
    os.utime(path, (modified, modified))


def main(folder: Path) -> None:
    subprocess.run(["tar", "-xf", HERE / "broker.tar.zst"], cwd=folder, check=True)
    topic_id = uuid_in(folder / "data1/payments-1/partition.metadata", "topic_id: ")
    directory_id = uuid_in(folder / "data1/meta.properties", "directory.id=")
    log, answers = folder / METADATA_LOG, folder / "answers.jsonl"
    rewrite(log, reassign(log.read_bytes(), topic_id, directory_id))
    lines = [json.loads(line) for line in answers.read_text().splitlines()]
    for line in lines[1:]:
        line["frame"] = without_leader(line["api"], bytes.fromhex(line["frame"]), topic_id).hex()
    rewrite(answers, "".join(json.dumps(it, separators=(",", ":")) + "\n" for it in lines).encode())
    pack = ["tar", "--format=gnu", "--owner=0", "--group=0", "-I", "zstd -19", "-cf"]
    subprocess.run([*pack, HERE / "only-copy.tar.zst", METADATA_LOG, answers.name], cwd=folder, check=True)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as temporary:
        main(Path(temporary))
