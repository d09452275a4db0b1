#!/usr/bin/env bash
# Writes the archives that need no running broker, with a build of the released COMMIT. See README.md.
# Usage, as root: offline.sh KRESCUE COMMIT. The variable ONLY selects one archive.
. "$(dirname "$0")/common.sh"

unpack demo-data/crashed.tar.zst "$scratch/crashed"
unpack demo-data/broker.tar.zst "$scratch/replicated"
unpack tests/golden/damaged-metadata/combined-4.4.0.tar.zst "$scratch/voter"
metadata=data1/__cluster_metadata-0

# Copies the broker $1 with the partitions $2... into the current folder. Preallocated indexes keep their first 4,800
# bytes, which is a whole number of entries, so that the tests have little to unpack.
copy_broker() {
  local dir
  for dir in data1 data2; do
    mkdir $dir
    find "$scratch/$1/$dir" -maxdepth 1 -type f -exec cp -a -t $dir {} +
  done
  for dir in $metadata "${@:2}"; do cp -a --sparse=always "$scratch/$1/$dir" "$dir"; done
  find data1 data2 -name '*index' -size +1M -exec truncate -s 4800 {} +
  configure
}
copy_third_broker() { copy_broker replicated "$@" && configure node.id=3 controller.quorum.voters=3@127.0.0.1:0; }
overwrite() { printf '%b' "$3" | dd of="$1" bs=1 seek="$2" conv=notrunc status=none; }
xor() { overwrite "$1" "$2" "\\0$(printf %o $(($(od -An -tu1 -j "$2" -N1 "$1") ^ $3)))"; }

crashed() { copy_third_broker data1/notifications-0 data1/payments-1; }
with_stale_files() {
  copy_third_broker data1/users-0
  cp -a data1/users-0 data1/gone-0.0123456789abcdef0123456789abcdef-delete
}
with_old_segments() { copy_third_broker data1/notifications-0; }
undamaged() { copy_broker crashed data1/orders-1 data1/sessions-0; }
with_bad_checkpoint() { undamaged && echo garbage >data1/cleaner-offset-checkpoint; }
with_bad_index() {
  copy_third_broker data1/orders-1
  xor data1/orders-1/00000000000000000000.index 7 1
}
with_lost_bytes() { undamaged && overwrite data1/orders-1/00000000000000000000.log 9000 'sixteen bad bytes'; }
with_donor() { with_lost_bytes && mkdir donor && cp -a "$scratch/crashed/data1/orders-1" donor && find donor -name '*index' -delete; }
without_tail() { with_donor && cp -a donor/orders-1/*.log data1/orders-1 && truncate -s 0 "$(find data1/orders-1 -name '*.log' | sort | tail -n 1)"; }
with_link_and_hole() {
  local active=data1/orders-1/00000000000000000154
  undamaged && printf 'a torn batch' >>$active.log && truncate -s 256K $active.log
  printf 12345 >linked.timeindex && ln -sf "$PWD/linked.timeindex" $active.timeindex
}
of_another_user() { with_bad_checkpoint && chown -R 4242:4242 data1 data2; }
with_overwritten_records() { copy_third_broker data1/users-0 && rm data1/users-0/*.deleted; }
# The open transactions of orders-2 are unknown.
with_open_transaction() {
  copy_broker crashed data1/orders-1 data2/orders-2 && configure log.retention.ms=-1
  truncate -s 5 data2/orders-2/*.snapshot
}
with_second_dir() { copy_broker crashed data1/sessions-0 data2/invoices-0; }
with_heap_dump_and_backup() {
  undamaged && on_host truncate orders-1 --to-offset 100 --apply --yes-to-all >/dev/null
  head -c 1M /dev/zero >data1/java_pid1.hprof && touch -d @1796040000 data1/*.hprof
}

voter() {
  copy_broker voter data1/orders-0 data2/orders-1 data1/orders-2 data2/late-0 data1/late-1 data1/last-0
  # A partition that was written after the metadata log would make each copy of that log look old.
  find data1 data2 -type f -exec touch -d @1796040000 {} +
}
whole_voter() {
  local partitions
  mapfile -t partitions < <(cd "$scratch/voter" && printf '%s\n' data?/*-[0-9]* | grep -vx $metadata)
  copy_broker voter "${partitions[@]}"
  find data1 data2 -type f -exec touch -d @1796040000 {} +
}
# An earlier startup has emptied late-1 and lowered its checkpoints. The lines are worded as in tests/golden/server-logs.
with_logged_loss() {
  local loader="WARN [LogLoader partition=late-1, dir=$PWD/data1]"
  whole_voter && truncate -s 0 data1/late-1/0*.{log,index,timeindex} && rm -f data1/late-1/*.snapshot
  sed -i 's/^late 1 .*/late 1 0/' data1/*-offset-checkpoint
  find data1 data2 -type f -exec touch -d @1796040000 {} +
  mkdir logs && printf '[2026-11-30 11:00:00,000] %s (kafka.log.LogManager)\n' \
    'INFO Registered kafka:type=kafka.Log4jController MBean' \
    "$loader Found invalid offset during recovery. Deleting the corrupt segment and creating an empty one with starting offset 0" \
    "$loader Corruption found in segment 0, truncating to offset 0" \
    'INFO [KafkaRaftServer nodeId=1] Kafka Server started' >logs/server.log
}
second_broker() {
  mkdir other && (cd other && voter && sed -i s/node.id=1/node.id=2/ data?/meta.properties &&
    configure node.id=2 process.roles=broker listeners=PLAINTEXT://127.0.0.1:0)
}
newest() { find $metadata -name "*.$1" | sort | tail -n 1; }
with_bad_snapshot() { voter && truncate -s 2017 "$(newest checkpoint)"; }
creates_late() { grep -laP '\x01\x02\x00\x05late' $metadata/*.log; }
with_bad_batch() { voter && xor "$(creates_late)" 66 1; }
without_segment() { voter && rm "$(creates_late | sed s/log$//)"*; }
with_stray() { voter && mv data1/orders-0 data1/orders-0.0123456789abcdef0123456789abcdef-stray; }
without_log() { voter && rm -r $metadata; }
with_other_copy() { without_log && second_broker; }
with_other_facts() {
  with_other_copy && rm -r other/$metadata
  (cd other && on_host metadata export) >facts.json && rm -r other
}
with_backup() { voter && on_host metadata backup --to backups >/dev/null && mv backups/* metadata.backup && rm -r $metadata; }
without_majority() { voter && configure controller.quorum.voters=1@127.0.0.1:0,2@127.0.0.2:0,3@127.0.0.3:0; }

# Writes the archive $1 from two hosts that the function $2 sets up. $3 is the command that applies a stored plan, and
# the other arguments are added to it to make the plan, with the host's name for HOST. With `no_undo`, the plan has no
# undo. With `kill_at`, the job of a third host is killed before it renames or deletes that file.
scenario() {
  local name=$1 set_up=$2 options=("${@:4}") host command
  [ "${ONLY:-$name}" = "$name" ] || return 0
  echo "$name"
  read -ra command <<<"$3"
  begin
  echo "$3" >expected/command.txt
  for host in planned applied ${kill_at:+killed}; do
    mkdir /srv/$host && cd /srv/$host && "$set_up"
    on_host "${command[@]}" "${options[@]/HOST/$host}" --json >/srv/expected/$host-plan.jsonl
  done
  apply() { on_host "${command[@]}" --apply --yes "$(plan_of "$1-plan")" --json >"/srv/expected/$1-apply.jsonl"; }

  cd /srv/applied && apply applied
  [ -n "${no_undo:-}" ] || on_host undo "$(plan_of applied-plan)" --json >/srv/expected/undo-plan.jsonl
  list_history applied
  if [ -n "${kill_at:-}" ]; then
    cd /srv/killed
    # krescue names the file relative to its open folder.
    under=(strace -f -o /dev/null -P "${kill_at##*/}" -e "inject=unlink,unlinkat,rename,renameat,renameat2:signal=KILL")
    if apply killed 2>/dev/null; then echo "the job was not killed" >&2 && exit 1; fi
    under=()
    list_history killed
  fi
  freeze

  cd /srv/planned && apply planned
  checksums >/srv/expected/planned-applied.sha256
  [ "${command[0]}" != metadata ] || on_host metadata show --json >/srv/expected/planned-metadata.jsonl
  if [ -z "${no_undo:-}" ]; then
    cd /srv/applied && on_host undo "$(plan_of applied-plan)" --apply --yes "$(plan_of undo-plan)" --json >/dev/null
    checksums >/srv/expected/applied-undone.sha256
  fi
  if [ -n "${kill_at:-}" ]; then
    cd /srv/killed && apply killed
    checksums >/srv/expected/killed-resumed.sha256
  fi
  finish "$name"
}

scenario recover crashed recover --like-kafka --hand-over clean
scenario recover-undecided crashed recover
scenario recover-cut-here crashed recover --decide payments-1=cut-here
scenario recover-leave crashed recover --decide payments-1=leave
scenario recover-salvage crashed recover --decide payments-1=salvage
scenario recover-link-and-hole with_link_and_hole recover
scenario truncate undamaged "truncate orders-1 --to-offset 100"
scenario mend-checkpoint with_bad_checkpoint "preflight --fix"
scenario broker-user of_another_user "preflight --fix"
scenario mend-index with_bad_index "verify --fix"
no_undo=1 scenario move-replica undamaged "move orders-1 --to ./data2"
no_undo=1 scenario balance undamaged balance
scenario salvage-correct crashed "salvage payments-1"
scenario salvage-drop with_lost_bytes "salvage orders-1" --no-other-copy
scenario salvage-donor with_donor "salvage orders-1" --from donor/orders-1
scenario metadata-remove-files with_bad_snapshot "metadata repair"
scenario metadata-merge with_bad_batch "metadata repair"
scenario metadata-merge-with-loss without_segment "metadata repair"
scenario metadata-restore-strays with_stray "metadata repair"
scenario metadata-copy with_other_copy "metadata repair" --from other/data1
kill_at=$metadata/krescue-is-repairing.cleaned scenario metadata-rebuild with_other_facts "metadata rebuild" --facts facts.json
scenario metadata-single-voter without_majority "metadata quorum" --allow-missing
scenario metadata-backup with_backup "metadata rebuild" --backup metadata.backup
scenario accept-loss without_tail accept-loss
scenario accept-logged-loss with_logged_loss accept-loss
scenario salvage-refill without_tail "salvage orders-1" --from donor/orders-1
no_undo=1 scenario evacuate with_second_dir "evacuate ./data2 --to ./data1"

# Runs krescue while every read of the file $1 fails.
with_bad_sectors() {
  local under=(strace -f -o /dev/null -P "$PWD/$1" -e "inject=read,pread64,preadv2,copy_file_range,sendfile:error=EIO")
  on_host "${@:2}"
}

# What bad sectors leave in a log dir: the map of a copy's gaps, and an original that no backup could copy.
if [ "${ONLY:-bad-sectors}" = bad-sectors ]; then
  begin
  mkdir /srv/copied && cd /srv/copied && with_second_dir
  evacuate=(data2/invoices-0/00000000000000000000.log evacuate ./data2 --to ./data1 --json)
  with_bad_sectors "${evacuate[@]}" >../expected/evacuate.jsonl
  with_bad_sectors "${evacuate[@]}" --apply --yes "$(plan_of evacuate)" >/dev/null
  test -s data1/invoices-0/*.krescue-unread
  configure "log.dirs=$PWD/data1"
  on_host preflight --json >../expected/preflight.jsonl
  mkdir /srv/repaired && cd /srv/repaired && undamaged
  mkdir state && mount -t tmpfs tmpfs state
  with_bad_sectors data1/cleaner-offset-checkpoint preflight --fix --apply --yes-to-all --json >../expected/fix.jsonl
  cp -a state copy && umount state && mv -T copy state
  test -e data1/.krescue-original-*
  freeze
  cd /srv/repaired && on_host undo "$(plan_of fix)" --apply --yes-to-all --json >/dev/null
  checksums >../expected/repaired-undone.sha256
  finish bad-sectors
fi

# The files that are not plans: facts, known damage, the results of verify, and the audit of a purge and of a refusal.
if [ "${ONLY:-facts}" = facts ]; then
  begin
  mkdir host && cd host && crashed
  on_host status --json >../status.json
  { eventually grep -q '"found"' ../check.jsonl && printf q; } | record check.jsonl
  on_host recover --decide payments-1=leave --apply --yes-to-all --json >../expected/recover.jsonl
  on_host preflight --json >../expected/preflight.jsonl
  on_host quarantine purge --plan "$(plan_of recover)" --yes-to-all --json >/dev/null
  mkdir -p "$scratch/etc/krescue" && echo 'read_only = true' >"$scratch/etc/krescue/policy.toml"
  mount -t overlay -o "lowerdir=$scratch/etc:/etc" overlay /etc
  if on_host truncate payments-1 --to-offset 0 --apply --yes-to-all &>/dev/null; then exit 1; fi
  umount /etc
  on_host volumes --json >/dev/null
  on_host verify --json >../expected/verify.jsonl
  list_history host
  cd /srv
  krescue status --merge status.json --json >expected/status-merge.jsonl || [ $? = 3 ]
  unpack demo-data/mirror.tar.zst "$scratch/mirror"
  mirror=(krescue --state-dir "$scratch/state" --now 1796079275020 mirror)
  for cluster in primary secondary; do
    (cd "$scratch/mirror" && "${mirror[@]}" facts --cluster $cluster=$cluster/data1,$cluster/data2) >$cluster.json
  done
  "${mirror[@]}" translate --all --facts primary.json secondary.json --json >expected/translate.jsonl || [ $? = 3 ]
  freeze
  finish facts
fi

# What one command leaves for a later one: the reasons against a start, a list of partitions, and the place of a backup.
if [ "${ONLY:-remembered}" = remembered ]; then
  begin
  mkdir /srv/banned && cd /srv/banned && copy_third_broker data1/payments-1
  on_host preflight --json >../expected/preflight.jsonl
  test -s state/do-not-start-*.json
  stat -c '%i %s %.9Z' data1/payments-1/*.log data1/replication-offset-checkpoint >../expected/change-times.txt
  mkdir /srv/listed && cd /srv/listed && voter
  on_host recover --hand-over clean --apply --yes-to-all >/dev/null
  for dir in data?/{orders,late}-?; do printf '%034d' 0 >"$dir/00000000000000000000.txnindex"; done
  on_host verify --json >../expected/verify.jsonl
  test -s state/partitions-*.txt
  mkdir /srv/backed-up && cd /srv/backed-up && voter
  on_host metadata backup --to backups >/dev/null
  rm -r $metadata
  freeze
  cd /srv/listed
  grep -Eo '@[0-9a-f]{16}' ../expected/verify.jsonl | tail -n 1 >../expected/list.txt
  on_host verify "$(cat ../expected/list.txt)" --fix --apply --yes-to-all --json >/dev/null
  checksums >../expected/listed-applied.sha256
  cd /srv/backed-up && on_host metadata check --json >../expected/metadata-check.jsonl
  finish remembered
fi

# Retention limits that wait for the broker's start.
if [ "${ONLY:-saved-limits}" = saved-limits ]; then
  begin
  mkdir host && cd host && whole_voter
  on_host retention orders --set retention.ms=3d retention.bytes=1MiB --after-start >/dev/null
  on_host retention late --set retention.bytes=2MiB --after-start >/dev/null
  freeze
  cd host && on_host status --json >../expected/status.jsonl
  on_host retention late --restore --after-start >/dev/null
  on_host status --json >../expected/status-after-drop.jsonl
  finish saved-limits
fi

# Stores a plan, a status line and a recording of the host in the current folder, whose files fail under $under.
store_failures() {
  local host=${PWD##*/}
  on_host recover --json >"../expected/$host-plan.jsonl"
  on_host status --json >"../$host-status.json"
  open_dashboard --record "$PWD/state/check.jsonl"
  eventually grep -qs '"found".*os error' state/check.jsonl
  eventually lacks CHECKING && press q
  eventually is_closed
  mv state/check.jsonl "../$host-check.jsonl"
  under=()
}

# Findings and log dirs that report EIO and EACCES.
if [ "${ONLY:-failed-reads}" = failed-reads ]; then
  begin
  mkdir /srv/eio && cd /srv/eio && whole_voter
  under=(strace -f -o /dev/null -e "inject=read,pread64,preadv2,copy_file_range,sendfile:error=EIO"
    -P "$PWD/data1/late-1/leader-epoch-checkpoint" -P "$PWD/data2/late-0/00000000000000000000.log")
  store_failures
  mkdir /srv/eio-dir && cd /srv/eio-dir && whole_voter
  under=(strace -f -o /dev/null -e inject=getdents64:error=EIO -P "$PWD/data2" -P "$PWD/data1/late-1")
  store_failures
  for host in eacces eacces-dir; do
    mkdir /srv/$host && cd /srv/$host && whole_voter
    # The broker's user owns the files, and krescue runs as another.
    chown -R 4242:4242 data1 data2 && chmod -R a+rwX data1 data2 && install -d -m 700 -o 4343 state
    chmod 600 data1/orders-0/*.log data1/late-1/leader-epoch-checkpoint
    if [ $host = eacces ]; then chmod 700 data2/late-0; else chmod 711 data2; fi
    under=(setpriv --reuid 4343 --regid 4343 --clear-groups)
    store_failures
    chown -R 0:0 .
  done
  freeze
  for host in eio eio-dir eacces eacces-dir; do
    krescue status --merge $host-status.json --json >expected/$host-merge.jsonl || [ $? = 3 ]
    krescue status --merge $host-status.json >expected/$host-merge.txt || [ $? = 3 ]
    open_terminal krescue replay $host-check.jsonl --speed 1000
    see 'The recording ends here' && press 2 && see 'Log dir data1  '
    screen >expected/$host-replay.txt
    kill_dashboard
  done
  # The plan of eacces-dir lacks a log dir, so krescue refuses it.
  for host in eio eio-dir eacces; do
    cd /srv/$host && on_host recover --apply --yes "$(plan_of $host-plan)" --json >../expected/$host-apply.jsonl
    checksums >../expected/$host-applied.sha256
  done
  finish failed-reads
fi

# A route runs and a cleanup is applied only by the real clock.
clock=()

# A route whose dashboard was killed: in `waiting` at the broker's start, and in `working` during its job.
if [ "${ONLY:-route}" = route ]; then
  begin
  for host in waiting working; do
    mkdir /srv/$host && cd /srv/$host && whole_voter && printf torn >>data1/orders-0/00000000000000000000.log
    # The job stays in this call until strace is gone.
    [ $host = waiting ] || under=(strace -DD -f -o /dev/null -P "$PWD/data1/late-1" -e inject=fsync,syncfs,renameat,renameat2:delay_enter=600s)
    open_dashboard
    under=()
    see 'Next: press R' && press R
    see 'w Run all' && press w
    see 'run 2 steps' && eventually lacks '(wait)' && press 'run 2 steps' Enter
    if [ $host = waiting ]; then see 'The run waits for you'; else eventually grep -rq '"running_plan":"' state/routes; fi
    eventually grep -qrs . --include=pid state/jobs
    kill_dashboard
    if [ $host = working ]; then
      kill -KILL "$(awk '/^TracerPid/ { print $2 }' "/proc/$(cut -d ' ' -f 1 state/jobs/*/pid)/status")"
      eventually compgen -G 'state/jobs/*/outcome'
    fi
  done
  freeze
  for host in waiting working; do
    cd /srv/$host && open_dashboard && see 'w Continue'
    screen >../expected/$host.txt
    kill_dashboard
  done
  finish route
fi

# A compaction on a full volume, killed while the only whole copy of a segment is in the state dir.
if [ "${ONLY:-compaction-guard}" = compaction-guard ]; then
  begin
  mkdir guarded && cd guarded && with_overwritten_records
  compact=(cleanup --on ./data1 --select compact:users-0 --json)
  # krescue stages no segment in memory, so the state dir is on a disk for now.
  mkdir -m 700 state "$scratch/disk" && mount --bind "$scratch/disk" state
  mount -o "remount,size=$(df -B1 --output=used /srv | tail -n 1 | tr -d ' ')" /srv
  on_host "${compact[@]}" >"$scratch/plan.jsonl"
  apply=("${compact[@]}" --apply --yes "$(tail -n 1 "$scratch/plan.jsonl" | jq -er .plan)")
  under=(strace -f -o /dev/null -P "$PWD/data1/users-0/00000000000000000000.log" -e inject=ftruncate:signal=KILL)
  if on_host "${apply[@]}" &>/dev/null; then echo "the job was not killed" >&2 && exit 1; fi
  under=()
  mount -o remount,size=1g /srv
  umount state && cp -aT "$scratch/disk" state
  test -s state/compaction/*.log
  cp "$scratch/plan.jsonl" ../expected/guarded-plan.jsonl
  list_history guarded
  freeze
  cd guarded && on_host preflight --json >../expected/preflight.jsonl
  on_host "${apply[@]}" >../expected/guarded-apply.jsonl
  checksums >../expected/guarded-resumed.sha256
  finish compaction-guard
fi

no_undo=1 scenario cleanup-stale-files with_stale_files "cleanup --stale-files"
no_undo=1 scenario cleanup-retention with_old_segments "cleanup --past-retention" --quarantine none
no_undo=1 scenario cleanup-free with_heap_dump_and_backup "cleanup --free 2MiB --on ./data1" \
  --select file:/srv/HOST/data1/java_pid1.hprof --also backups --quarantine none
no_undo=1 scenario cleanup-active-segment undamaged "cleanup --free 1GiB --on ./data1" --from-topic orders --quarantine none
no_undo=1 scenario cleanup-split-transaction with_open_transaction "cleanup --free 1GiB --on ./data1" --from-topic orders \
  --quarantine none
no_undo=1 kill_at=00000000000000000711.log.cleaned scenario compaction with_overwritten_records \
  "cleanup --on ./data1 --select compact:users-0"
