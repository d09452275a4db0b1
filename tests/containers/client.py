"""A Kafka client on librdkafka. `kit.Oracle` runs it in a broker's network, with one JSON request on standard input."""

import json
import os
import sys
import time

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, ConfigResource, NewTopic


def create(settings, topic, partitions, replicas, config):
    admin = AdminClient(settings)
    admin.create_topics([NewTopic(topic, partitions, replicas, config=config)], operation_timeout=60)[topic].result()


def topic_config(settings, topic):
    admin, resource = AdminClient(settings), ConfigResource("topic", topic)
    return {key: entry.value for key, entry in admin.describe_configs([resource])[resource].result().items()}


def cluster(settings):
    answer = AdminClient(settings).list_topics(timeout=5)
    partitions = {
        f"{name}-{it.id}": {"leader": it.leader, "isr": sorted(it.isrs)}
        for name, topic in answer.topics.items()
        for it in topic.partitions.values()
    }
    return {"brokers": sorted(answer.brokers), "partitions": partitions}


def produce(settings, topic, partition, values, timeout):
    acknowledged = []

    def delivered(error, message):
        if not error:
            acknowledged.append((message.offset(), message.value().decode()))

    producer = Producer({**settings, "enable.idempotence": True, "batch.num.messages": 10})
    for value in values:
        producer.produce(topic, value, partition=partition, on_delivery=delivered)
    producer.flush(timeout)
    return acknowledged


def write_steadily(settings, topic, clients, records_per_s, flag):
    """Each client id writes records of 10,000 bytes to partition 0, for as long as the file `flag` exists."""
    acknowledged, failed = [], []

    def delivered(error, message):
        if error:
            failed.append(error.str())
        else:
            acknowledged.append((message.offset(), time.time()))

    producers = [Producer({**settings, "client.id": f"{topic}{it}", "message.timeout.ms": 30000, "batch.size": 65536}) for it in range(clients)]
    begin, rounds = time.monotonic(), 0
    while os.path.exists(flag):
        for producer in producers:
            producer.produce(topic, "x" * 10000, partition=0, on_delivery=delivered)
            producer.poll(0)
        rounds += 1
        time.sleep(max(0, begin + rounds / records_per_s - time.monotonic()))
    for producer in producers:
        producer.poll(0)
    return acknowledged, failed


def consume(settings, topic, partition):
    consumer = Consumer({**settings, "group.id": "oracle", "enable.auto.commit": False, "enable.partition.eof": True, "check.crcs": True})
    consumer.assign([TopicPartition(topic, partition, OFFSET_BEGINNING)])
    records = []
    while (message := consumer.poll(90)) is not None:
        if not message.error():
            records.append((message.offset(), message.value().decode()))
        elif message.error().code() == KafkaError._PARTITION_EOF:
            return records
        else:
            raise KafkaException(message.error())
    raise TimeoutError(f"the end of {topic}-{partition} was not reached")


if __name__ == "__main__":
    bootstrap, function, *arguments = json.load(sys.stdin)
    print(json.dumps(globals()[function]({"bootstrap.servers": bootstrap, "broker.address.family": "v4"}, *arguments)))
