#!/usr/bin/env bash
# Writes VERSION.tar.zst: make.sh VERSION CLASSPATH TERM|KILL
set -euo pipefail
version=$1 jars=$2 signal=$3
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
work=$(mktemp -d)
java=(java -Xmx300m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -cp "$jars")
pids=()
trap 'kill -KILL "${pids[@]}" 2>/dev/null; rm -rf "$work"' EXIT
cd "$work"
for id in 1 2; do
  # Broker 2 is the controller too, so that broker 1 can stop first.
  roles=broker listeners=PLAINTEXT://127.0.0.1:2909$id
  [ $id = 1 ] || roles+=,controller listeners+=,CONTROLLER://127.0.0.1:29093
  cat >$id.properties <<END
process.roles=$roles
node.id=$id
listeners=$listeners
advertised.listeners=PLAINTEXT://127.0.0.1:2909$id
controller.quorum.voters=2@127.0.0.1:29093
controller.listener.names=CONTROLLER
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT
log.dirs=$work/$id
metadata.log.dir=$work/metadata$id
offsets.topic.num.partitions=2
offsets.topic.replication.factor=2
transaction.state.log.num.partitions=2
transaction.state.log.replication.factor=2
transaction.state.log.min.isr=1
auto.leader.rebalance.enable=false
broker.session.timeout.ms=60000
log.index.size.max.bytes=1024
log.cleaner.backoff.ms=500
log.cleaner.dedupe.buffer.size=4000000
log.cleaner.min.cleanable.ratio=0.01
log.cleaner.min.compaction.lag.ms=86400000
log.segment.delete.delay.ms=100
log.retention.check.interval.ms=1000
log.initial.task.delay.ms=1000
log.flush.offset.checkpoint.interval.ms=1000
log.flush.start.offset.checkpoint.interval.ms=1000
replica.high.watermark.checkpoint.interval.ms=1000
END
  "${java[@]}" kafka.tools.StorageTool format -t MkU3OEVBNTcwNTJENDM2Qg -c $id.properties >/dev/null 2>&1
  "${java[@]}" kafka.Kafka $id.properties >$id.out 2>&1 &
  pids+=($!)
done
key=segment.bytes
[[ $version == 3.* ]] || key=internal.segment.bytes
"${java[@]}" "$here/Traffic.java" 127.0.0.1:29092 $key
# The checkpoints are written each second.
sleep 10
kill "-$signal" "${pids[0]}"
wait "${pids[0]}" || true
kill -KILL "${pids[1]}"
tar --sort=name --owner=0 --group=0 --exclude=.lock -c 1 2 | zstd -19 -qfo "$here/$version.tar.zst"
