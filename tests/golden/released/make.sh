#!/usr/bin/env bash
# Writes format-1.tar.zst with a build of commit bc17f7b. See README.md.
# Usage, as root: make.sh KRESCUE REPOSITORY KAFKA_CLASS_PATH
set -euo pipefail
if [ -z "${IN_NAMESPACE:-}" ]; then
  IN_NAMESPACE=1 exec unshare --mount --net --uts "$0" "$@"
fi
krescue=$1 demo_data=$2/demo-data class_path=$3
archive=$(cd "$(dirname "$0")" && pwd)/format-1.tar.zst
scratch=$(mktemp -d)
ip link set lo up
hostname kafka-01
echo "127.0.0.1 localhost kafka-01" >"$scratch/hosts"
mount --bind "$scratch/hosts" /etc/hosts
mount -t tmpfs tmpfs /srv
cd /srv
mkdir expected

# Runs krescue on the host in the current folder. Exit code 3 means findings or a plan.
on_host() {
  "${under[@]}" "$krescue" --log-dirs "$PWD/data" --state-dir "$PWD/state" --kafka-version 4.4.0 --now 1796041076517 \
    --threads 1 "$@" || [ $? = 3 ]
}
under=()
checksums() { (cd data && find . -type f ! -name .lock -print0 | LC_ALL=C sort -z | xargs -0 sha256sum); }

tar --zstd -xSf "$demo_data/crashed.tar.zst" -C "$scratch"
for host in planned finished killed; do
  mkdir -p $host/data
  (cd "$scratch/data1" && cp -a --sparse=always meta.properties ./*-checkpoint __cluster_metadata-0 notifications-0 payments-1 /srv/$host/data)
  (cd $host && checksums >../expected/$host-before.sha256 && on_host recover --like-kafka --json >../expected/$host-plan.jsonl)
done
plan() { tail -n 1 "/srv/expected/$(basename "$PWD")-plan.jsonl" | jq -r .plan; }
apply() { on_host recover --like-kafka --apply --yes "$(plan)" --json >/dev/null; }

cd /srv/finished
apply
on_host jobs --json >../expected/finished-jobs.jsonl
on_host quarantine ls --json >../expected/finished-quarantine.jsonl
on_host audit --json >../expected/finished-audit.jsonl

# The job dies between the two segments that it deletes from payments-1.
cd /srv/killed
under=(strace -f -o /dev/null -P "$PWD/data/payments-1/00000000000000000405.log" -e inject=unlink,unlinkat,rename,renameat,renameat2:signal=KILL)
if apply; then echo "the job was not killed" >&2 && exit 1; fi
under=()
on_host jobs --json >../expected/killed-jobs.jsonl

cd /srv/planned
on_host status --json >../status.json
cd /srv
"$krescue" status --merge status.json --json >expected/status-merge.jsonl || [ $? = 3 ]

tar --zstd -xSf "$demo_data/mirror.tar.zst" -C "$scratch"
for cluster in primary secondary; do
  (cd "$scratch" && "$krescue" --now 1796079275020 mirror facts --cluster $cluster=$cluster/data1,$cluster/data2) >$cluster.json
done
"$krescue" --now 1796079275020 mirror translate --all --facts primary.json secondary.json --json >expected/translate.jsonl || [ $? = 3 ]

# A real broker: its startup is recorded, and the retention of a topic is shortened.
mkdir live
cat >live/server.properties <<PROPERTIES
process.roles=broker,controller
node.id=1
controller.quorum.voters=1@127.0.0.1:9093
listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093
controller.listener.names=CONTROLLER
log.dirs=/srv/live/data
PROPERTIES
kafka() { java -Xmx512m -XX:TieredStopAtLevel=1 -cp "$class_path" "$@"; }
live() { "$krescue" --config /srv/live/server.properties --state-dir /srv/live/state "$@" || [ $? = 3 ]; }
kafka kafka.tools.StorageTool format -t MkU3OEVBNTcwNTJENDM2Qg -c live/server.properties
printf '%s\n' rootLogger.level=INFO rootLogger.appenderRef.out.ref=Out appender.out.type=Console appender.out.name=Out \
  appender.out.layout.type=PatternLayout 'appender.out.layout.pattern=[%d] %p %m (%c)%n' >"$scratch/log4j2.properties"
live --record startup.jsonl watch &
watch=$!
java -Xmx512m -XX:TieredStopAtLevel=1 -Dlog4j2.configurationFile="$scratch/log4j2.properties" -cp "$class_path" \
  kafka.Kafka /srv/live/server.properties >"$scratch/server.log" 2>&1 &
broker=$!
wait $watch
kafka org.apache.kafka.tools.TopicCommand --bootstrap-server 127.0.0.1:9092 --create --topic t --config retention.ms=86400000
live retention t --set retention.ms=1h --apply --yes-to-all
live quota --client-id loud --producer-rate 1MiB/s --json >expected/live-plan.jsonl
live audit --json >expected/live-audit.jsonl
kill -KILL $broker
wait $broker || true
zstd -dc "$demo_data/cluster.jsonl.zst" >cluster.jsonl

find . -mindepth 1 -printf '%i %T@ %P\n' | sort -n >"$scratch/stamps.txt"
tar -cSf "$scratch/all.tar" --format=gnu --hard-dereference --sort=name --exclude=expected -C "$scratch" stamps.txt -C /srv -- *
# What the released program makes of its own stored files.
cd /srv/planned && apply && checksums >../expected/planned-applied.sha256
cd /srv/killed && apply && checksums >../expected/killed-resumed.sha256
cd /srv/finished && on_host undo "$(plan)" --apply --yes-to-all --json >/dev/null && checksums >../expected/finished-undone.sha256
tar -rf "$scratch/all.tar" -C /srv expected
zstd -q -19 --long -f "$scratch/all.tar" -o "$archive"
rm -r "$scratch"
