#!/usr/bin/env bash
# systemd.sh DIR: runs systemd and journald, and no other unit, as process 1 of new namespaces. DIR is an empty directory.
# The script prints the id of that process, and ends it when standard input closes.
set -euo pipefail
dir=$1

case ${2:-} in
'')
  exec unshare --mount bash "$0" "$dir" supervise
  ;;
supervise)
  mkdir "$dir/cgroup"
  mount -t cgroup2 cgroup2 "$dir/cgroup"
  group=$(mktemp -d "$dir/cgroup/krescue-test.XXXXXX")
  (
    echo "$BASHPID" >"$group/cgroup.procs"
    exec unshare --mount --net --pid --uts --ipc --cgroup --kill-child --mount-proc bash "$0" "$dir" init
  ) &
  parent=$!
  init=
  while [ -z "$init" ] && kill -0 "$parent"; do
    read -r init <"/proc/$parent/task/$parent/children" || sleep 0.05
  done
  echo "$init"
  cat >/dev/null || true
  kill -KILL "$init"
  wait "$parent" || true
  find "$group" -depth -type d -delete
  ;;
init)
  # systemd must see none of this host's units, and change none of its files, devices and kernel settings.
  cp -a /etc "$dir/etc"
  mount --bind "$dir/etc" /etc
  for hidden in /etc/systemd /lib/systemd/system /lib/systemd/system-generators /run /var/log /sys; do
    mount -t tmpfs -o mode=755 tmpfs "$hidden"
  done
  mkdir -p /sys/fs/cgroup /etc/systemd/system /run/systemd/krescue-test
  mount -t cgroup2 cgroup2 /sys/fs/cgroup
  mount --bind -o ro /proc/sys /proc/sys
  for device in /dev/console /dev/kmsg; do
    [ ! -e "$device" ] || mount --bind /dev/null "$device"
  done
  rm -f /etc/machine-id
  tr -d - </proc/sys/kernel/random/uuid >/etc/machine-id
  echo "127.0.0.1 localhost $HOSTNAME" >/etc/hosts
  printf '[Journal]\nReadKMsg=no\nAudit=no\n' >/etc/systemd/journald.conf
  cd /lib/systemd/system
  for target in sysinit basic shutdown; do
    printf '[Unit]\nDefaultDependencies=no\n' >"$target.target"
  done
  printf '[Unit]\nRequires=systemd-journald.service\nAfter=systemd-journald.service\n' >test.target
  printf '[Unit]\nDefaultDependencies=no\n[Socket]\nListenStream=%s\nListenDatagram=%s\nPassCredentials=yes\n' \
    /run/systemd/journal/stdout /run/systemd/journal/socket >systemd-journald.socket
  printf '[Unit]\nDefaultDependencies=no\nRequires=systemd-journald.socket\n[Service]\nType=notify\nStandardOutput=null\nExecStart=%s\n' \
    /lib/systemd/systemd-journald >systemd-journald.service
  ip link set lo up
  exec env -i container=other /lib/systemd/systemd --system --unit=test.target --log-target=journal >&2
  ;;
esac
