#!/usr/bin/env bash
# Writes login.tar.zst with a build of the released COMMIT and a new Kafka 4.4.0 node that requires SASL. See README.md.
# Usage, as root: login.sh KRESCUE COMMIT KAFKA_CLASS_PATH
. "$(dirname "$0")/kafka.sh"

begin
mkdir broker && cd broker
module=org.apache.kafka.common.security.plain.PlainLoginModule
configure controller.quorum.voters=1@127.0.0.1:9093 inter.broker.listener.name=INTERNAL \
  listeners=INTERNAL://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093 \
  listener.security.protocol.map=CONTROLLER:PLAINTEXT,INTERNAL:SASL_PLAINTEXT \
  sasl.enabled.mechanisms=PLAIN sasl.mechanism.inter.broker.protocol=PLAIN \
  "listener.name.internal.plain.sasl.jaas.config=$module required username=\"broker\" password=\"test\" user_broker=\"test\";" \
  "${settings[@]}"
"${java[@]}" kafka.tools.StorageTool format -t MkU3OEVBNTcwNTJENDM2Qg -c server.properties >/dev/null
start
on_host --broker-login quota --client-id loud --producer-rate 1MiB/s --apply --yes-to-all >/dev/null
crash "$pid"

rm -r server.log server.properties data1 data2
krescue --state-dir state audit --json >../expected/audit.jsonl
freeze
finish login
