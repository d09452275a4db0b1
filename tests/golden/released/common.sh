# Shared by offline.sh, live.sh, running.sh and login.sh, which take the same arguments: KRESCUE COMMIT [KAFKA_CLASS_PATH].
# shellcheck shell=bash
set -euo pipefail
if [ -z "${IN_NAMESPACE:-}" ]; then
  exec env -i PATH=/usr/local/bin:/usr/bin:/usr/sbin HOME=/root TZ=UTC IN_NAMESPACE=1 ONLY="${ONLY:-}" \
    unshare --mount --net --uts --pid --fork --mount-proc "$0" "$@"
fi
repository=$(cd "$(dirname "$0")/../../.." && pwd)
archives=$repository/tests/golden/released/$2
mkdir -p "$archives"
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

# The stored files name the host and the program, so both get neutral names.
ip link set lo up
hostname kafka-01
echo "127.0.0.1 localhost kafka-01" >"$scratch/hosts"
mount --bind "$scratch/hosts" /etc/hosts
mount -t tmpfs tmpfs /usr/local/bin
cp "$1" /usr/local/bin/krescue

unpack() { mkdir -p "$2" && tar --zstd -xSf "$repository/$1" --no-same-owner -C "$2"; }

# Starts an archive on a new tmpfs, which numbers its inodes in order.
begin() {
  mount -t tmpfs -o mode=0755 tmpfs /srv
  cd /srv
  mkdir expected
}

# Packs /srv except for expected/, with the inode number and the modification time of each file. The tests' tar
# reader takes no symbolic links, so those are only in stamps.txt, as "NAME -> TARGET".
freeze() {
  cd /srv
  find . -mindepth 1 ! -path './expected*' \( -type l -printf '%i %T@ %P -> %l\n' -o -printf '%i %T@ %P\n' \) |
    sort -n >"$scratch/stamps.txt"
  find . -type l -printf '%P\n' >"$scratch/links"
  tar -cSf "$scratch/all.tar" --format=gnu --hard-dereference --sort=name --exclude=expected -X "$scratch/links" \
    -C "$scratch" stamps.txt -C /srv -- *
}

# Adds expected/ and writes the archive $1.
finish() {
  tar -rf "$scratch/all.tar" -C /srv expected
  zstd -q -19 -f "$scratch/all.tar" -o "$archives/$1.tar.zst"
}

# Runs krescue on the host in the current folder. Exit code 3 means findings or a plan.
on_host() {
  "${under[@]}" krescue --config "$PWD/server.properties" --state-dir "$PWD/state" --kafka-version 4.4.0 "${clock[@]}" \
    "$@" 2>"$scratch/stderr" || [ $? = 3 ] || { cat "$scratch/stderr" >&2 && false; }
}
under=()
clock=(--now 1796041076517)

# Writes the server.properties of an only voter. The arguments are lines that take precedence.
configure() {
  printf '%s\n' process.roles=broker,controller node.id=1 controller.quorum.voters=1@127.0.0.1:0 \
    listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0 controller.listener.names=CONTROLLER \
    listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT \
    offsets.topic.replication.factor=1 transaction.state.log.replication.factor=1 transaction.state.log.min.isr=1 \
    "log.dirs=$PWD/data1,$PWD/data2" "$@" >server.properties
}

checksums() { find data1 data2 -xtype f ! -name .lock -print0 | LC_ALL=C sort -z | xargs -0 sha256sum; }
plan_of() { tail -n 1 "/srv/expected/$1.jsonl" | jq -er .plan; }

# Keeps what the history commands print for the host in the current folder.
list_history() {
  on_host jobs --json >"/srv/expected/$1-jobs.jsonl"
  on_host quarantine ls --json >"/srv/expected/$1-quarantine.jsonl"
  on_host audit --json >"/srv/expected/$1-audit.jsonl"
}

# Repeats a command until it succeeds. Its output is then in $scratch/last.
eventually() {
  local end=$((SECONDS + 300))
  until "$@" &>"$scratch/last"; do
    [ $SECONDS -lt $end ] || { echo "timed out: $*" >&2 && tail -n 40 "$scratch/last" >&2 && exit 1; }
    sleep 1
  done
}

# Records the dashboard of the host in the current folder to /srv/$1. The keys come from standard input.
# What it draws is in $scratch/screen.
record() {
  TERM=xterm script -qec "stty rows 40 cols 120; krescue --config $PWD/server.properties --state-dir $PWD/state \
    --kafka-version 4.4.0 --record /srv/$1" /dev/null >"$scratch/screen"
}

# These functions use a dashboard whose screen the script must read.
terminal() { LC_ALL=C.UTF-8 tmux -S "$scratch/tmux" -f /dev/null "$@"; }
open_terminal() { terminal new-session -d -x 120 -y 40 -c "$PWD" "$@"; }
open_dashboard() {
  open_terminal "${under[@]}" krescue --config "$PWD/server.properties" --state-dir "$PWD/state" --kafka-version 4.4.0 "$@"
}
screen() { terminal capture-pane -p; }
press() { terminal send-keys "$@"; }
has() { screen && [[ $(screen) == *"$1"* ]]; }
lacks() { screen && [[ $(screen) != *"$1"* ]]; }
see() { eventually has "$1"; }
is_closed() { ! terminal has-session; }
kill_dashboard() { kill -KILL "$(terminal display-message -p '#{pane_pid}')" && eventually is_closed; }
