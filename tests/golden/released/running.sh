#!/usr/bin/env bash
# Writes running.tar.zst with a build of the released COMMIT and a new Kafka 4.4.0 node. See README.md.
# Usage, as root: running.sh KRESCUE COMMIT KAFKA_CLASS_PATH
. "$(dirname "$0")/kafka.sh"

begin
mkdir broker && cd broker
configure controller.quorum.voters=1@127.0.0.1:9093 listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093 \
  log.segment.delete.delay.ms=3600000 "${settings[@]}"
"${java[@]}" kafka.tools.StorageTool format -t MkU3OEVBNTcwNTJENDM2Qg -c server.properties >/dev/null
start
fill() { seq -f "$1-%g" 5 | tool ConsoleProducer --topic "$1" --sync &>/dev/null; }

# Only the dashboard makes a lasting change. A change from the command line is temporary.
fill lasting
shows() { eventually grep -qa "$1" "$scratch/screen"; }
{
  eventually grep -q '"listed"' ../retention.jsonl
  printf 5 && shows 'live,'
  printf W && shows limit
  printf '3650d\r' && shows 'Lasting\.'
  printf w && shows 'type:'
  # The confirmation ignores keys at first.
  sleep 3 && printf 'lasting\r' && eventually grep -rq '"lasting":true' state/live/in-force
  sleep 3 && printf '\e' && sleep 1 && printf ':quit\r'
} | record retention.jsonl
fill removed
on_host retention removed --set retention.ms=3650d --apply --yes-to-all --json >../expected/temporary.jsonl

# The saves: a deleted topic, and a segment that only the broker's open file still has. One save of that is killed.
fill deleted
tool TopicCommand --delete --topic deleted
eventually compgen -G 'data?/deleted-0.*-delete'
on_host quarantine save deleted --json >../expected/save-deleted.jsonl
eventually grep -q 'removed 0 5' data?/replication-offset-checkpoint
rm data?/removed-0/*.log
under=(strace -f -o /dev/null -e inject=utimensat:signal=KILL)
if on_host quarantine save removed &>/dev/null; then echo "the save was not killed" >&2 && exit 1; fi
under=()
grep -q '"is_complete":false' state/saves/*
on_host quarantine save removed --json >../expected/save-removed.jsonl
on_host status --json >../status.json
crash "$pid"

# The host keeps no address that a test could reach.
rm -r server.log data?/deleted-0.*-delete
configure
list_history broker
freeze
krescue status --merge status.json --json >expected/status-merge.jsonl || [ $? = 3 ]
cd broker
on_host status --json >../expected/status.jsonl
on_host preflight --json >../expected/preflight.jsonl
for topic in deleted removed; do
  on_host export --from "state/quarantine/saved-$(plan_of save-$topic)" $topic >../expected/export-$topic.jsonl
done
finish running
