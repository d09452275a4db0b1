"""Reads what librdkafka gets from each group's commits, and prints it in the format of reading.rs.

The arguments are the bootstrap servers, and then one GROUP:PARTITION for each commit. Nothing is committed.
"""

import sys
import zlib
from collections import defaultdict

from confluent_kafka import Consumer, KafkaError, TopicPartition

STALL_SECONDS = 30


def read(consumer: Consumer, partition: str) -> None:
    topic, number = partition.rsplit("-", 1)
    consumer.assign([TopicPartition(topic, int(number))])
    position = 0
    while (message := consumer.poll(STALL_SECONDS)) is not None and message.error() is None:
        key, value = message.key() or b"", message.value() or b""
        record_id = int.from_bytes(value[:8], "big", signed=True) if len(value) >= 8 else -1
        checksum = zlib.crc32(message.timestamp()[1].to_bytes(8, "big", signed=True) + key + value)
        print("record", partition, message.offset(), record_id, checksum)
        position = message.offset() + 1
    if message is None or message.error().code() != KafkaError._PARTITION_EOF:
        print("stuck", partition, position, "no progress" if message is None else message.error().name())


def main() -> None:
    groups: dict[str, list[str]] = defaultdict(list)
    for commit in sys.argv[2:]:
        group, partition = commit.split(":")
        groups[group].append(partition)
    for group, partitions in groups.items():
        print(f"reader {group}/librdkafka")
        consumer = Consumer(
            {
                "bootstrap.servers": sys.argv[1],
                "group.id": group,
                "auto.offset.reset": "earliest",
                "enable.auto.commit": False,
                "enable.partition.eof": True,
                "fetch.wait.max.ms": 10,
                "isolation.level": "read_committed",
            }
        )
        for partition in partitions:
            read(consumer, partition)
        consumer.close()


main()
