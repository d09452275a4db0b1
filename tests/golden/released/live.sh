#!/usr/bin/env bash
# Writes live.tar.zst with a build of the released COMMIT and real Kafka 4.4.0 nodes. See README.md.
# Usage, as root: live.sh KRESCUE COMMIT KAFKA_CLASS_PATH
. "$(dirname "$0")/kafka.sh"

# An apply deletes its admin plan, so a state dir of their own keeps the plans.
keep_plan() { cp -a --parents state/live/*/"$(plan_of "$1").json" /srv/planned; }

# Stores the admin plan $1 and applies it.
admin() {
  echo "$1"
  on_host "${@:2}" --json >"/srv/expected/$1.jsonl"
  keep_plan "$1"
  on_host "${@:2}" --apply --yes "$(plan_of "$1")" --json >/dev/null
}

begin
mkdir planned
# The crashed demo broker has open transactions. They hang once their coordinator has lost its state.
unpack demo-data/crashed.tar.zst leader && cd leader
rm data?/__transaction_state-?/0*
configure controller.quorum.voters=1@127.0.0.1:9093 listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093 \
  authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer allow.everyone.if.no.acl.found=true \
  "${settings[@]}"
on_host --record ../startup.jsonl watch >/dev/null &
watch=$!
start && leader=$pid
wait $watch

hanging() { on_host transactions --json | jq -ser 'map(select(.state == "hanging"))[0] // empty | "\(.topic)-\(.partition) \(.start_offset)"'; }
eventually hanging
read -r partition offset <"$scratch/last"
admin abort-transaction transactions --abort "$partition" --start-offset "$offset"
admin topic-configs retention payments --set retention.ms=3650d
admin delete-records delete-records invoices-0 --to-offset 100
admin producer-quota quota --client-id loud --producer-rate 1MiB/s
admin move-replica move invoices-0 --to /srv/leader/data1
# The record of the throttle is kept from being deleted, as after a reboot during the balance.
throttle=state/live/throttles/$(sed -n s/^cluster.id=//p data1/meta.properties | tr -d '\n' | sha256sum | cut -c -16)-1.json
under=(strace -f -o /dev/null -P "${throttle##*/}" -e "inject=unlink,unlinkat:retval=0")
admin balance balance --tolerance 1 --throttle 50MiB/s
under=()
test -s "$throttle"
admin cordon cordon /srv/leader/data2
admin quota-restore quota --client-id loud --restore
admin default-quota quota --producer-rate 100MiB/s

# A second broker: its corrupt replica is moved to the quarantine, and its metadata log is fetched again.
mkdir /srv/follower && cd /srv/follower
follower=(node.id=2 process.roles=broker)
configure "${follower[@]}" controller.quorum.voters=1@127.0.0.1:9093 listeners=PLAINTEXT://127.0.0.1:9094 "${settings[@]}"
"${java[@]}" kafka.tools.StorageTool format -t "$(sed -n s/^cluster.id=//p ../leader/data1/meta.properties)" -c server.properties \
  >/dev/null
start
tool TopicCommand --create --topic copied --replica-assignment 1:2
seq 20 | tool ConsoleProducer --topic copied --sync --request-required-acks all
# The leader's dashboard records a hidden topic that has no replica on its own broker.
tool TopicCommand --create --topic elsewhere --replica-assignment 2
tool AclCommand --add --deny-principal User:ANONYMOUS --operation All --topic elsewhere >/dev/null
{
  eventually grep -q '"listed"' ../elsewhere.jsonl
  printf 4v && eventually grep -q '"is_elsewhere"' ../elsewhere.jsonl
  printf q
} | (cd ../leader && record elsewhere.jsonl)
crash $pid
is_out_of_sync() { (cd ../leader && on_host replicas --json) | jq -se 'any(.topic == "copied" and .broker == 2 and .in_sync == false)'; }
eventually is_out_of_sync
printf 'sixteen bad bytes' | dd of="$(echo data?/copied-0/*.log)" bs=1 seek=100 conv=notrunc status=none
on_host metadata repair --refetch --apply --yes-to-all --json >../expected/refetch.jsonl
on_host --bootstrap 127.0.0.1:9092 recover --decide copied-0=set-aside --apply --yes-to-all --json >../expected/set-aside.jsonl

# The dashboard records a cluster in which an ACL hides a topic.
cd /srv/leader
tool AclCommand --add --deny-principal User:ANONYMOUS --operation All --topic audit >/dev/null
{
  eventually grep -q '"listed"' ../dashboard.jsonl
  printf 4 && eventually grep -q '"volumes"' ../dashboard.jsonl
  printf 5 && eventually grep -q '"hidden_topics"' ../dashboard.jsonl
  printf q
} | record dashboard.jsonl
crash $leader

# The target of the mirror demo gets the offsets of the source's groups.
unpack demo-data/mirror.tar.zst /srv/mirror
mv /srv/mirror/secondary /srv/target && cd /srv/target
configure controller.quorum.voters=1@127.0.0.1:9095 listeners=PLAINTEXT://127.0.0.1:9094,CONTROLLER://127.0.0.1:9095 \
  offsets.topic.num.partitions=4 "${settings[@]}"
start
failover=(mirror failover 'primary->secondary' --mm2 /srv/mirror/mm2.properties
  --cluster "primary=/srv/mirror/primary/data1,/srv/mirror/primary/data2" --cluster secondary=127.0.0.1:9094)
on_host "${failover[@]}" --set --json >../expected/group-positions.jsonl
keep_plan group-positions
on_host "${failover[@]}" --apply --yes "$(plan_of group-positions)" --json >/dev/null
crash $pid

# Only the follower keeps its partitions. No host keeps an address that a test could reach.
rm -r /srv/mirror /srv/*/server.log /srv/{leader,target}/data?/*-[0-9]*
for host in leader target; do
  cd /srv/$host && configure
  on_host audit --json >../expected/$host-audit.jsonl
done
cd /srv/follower && configure "${follower[@]}" listeners=PLAINTEXT://127.0.0.1:0
list_history follower
freeze
cd /srv/follower
on_host undo "$(plan_of set-aside)" --apply --yes-to-all --json >/dev/null
on_host undo "$(plan_of refetch)" --apply --yes-to-all --json >/dev/null
checksums >../expected/follower-undone.sha256
finish live
