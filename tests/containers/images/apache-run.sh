#!/bin/bash
# Like the vendor's script, this one takes a while and does not end on SIGTERM. Kafka would inherit an empty trap.
trap : TERM
sleep 10
# Kafka's own wrapper turns the KAFKA_* variables into server.properties, and formats the log dirs.
export CLUSTER_ID=${CLUSTER_ID:-MkU3OEVBNTcwNTJENDM2Qg}
if ! output=$(/opt/kafka/bin/kafka-run-class.sh kafka.docker.KafkaDockerWrapper setup --default-configs-dir /etc/kafka/docker \
  --mounted-configs-dir /mnt/shared/config --final-configs-dir /opt/kafka/config 2>&1) && [[ $output != *"already formatted"* ]]; then
  echo "$output"
  exit 1
fi
exec /opt/kafka/bin/kafka-server-start.sh /opt/kafka/config/server.properties
