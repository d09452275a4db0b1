# Shared by .ci/run and .ci/full: the tools that they need, their environment, and the list of smoke tests.
# shellcheck shell=bash

# The real-Kafka tests of .ci/run. .ci/full runs all others.
# shellcheck disable=SC2034
smoke_tests=(
  recovery_equivalence::damaged_logs_come_out_as_from_kafka_3_9_1
  recovery_equivalence::damaged_logs_come_out_as_from_kafka_4_4_0
  watch::a_boot_is_watched_to_its_end_4_4_0
  live::cluster_changes::retention_is_shortened_and_restored::kafka_4_4_0
  drills::combined::each_damage::commands_4_4_0
)

# A skipped test fails, and snapshots are compared but never written.
export CI=true INSTA_UPDATE=no CARGO_TERM_COLOR=${CARGO_TERM_COLOR:-never}

# Installs the Debian package $2 unless the command $1 exists.
need() {
  command -v "$1" >/dev/null || install_package "$@"
}

# Installs the Debian package $2 unless the system's Python has the module $1.
need_python() {
  /usr/bin/python3 -c "import $1" 2>/dev/null || install_package "$@"
}

install_package() {
  if command -v apt-get >/dev/null && apt-get update -q && DEBIAN_FRONTEND=noninteractive apt-get install -qy "$2"; then
    return
  fi
  echo "ci: $1 is missing and could not be installed. On Debian it is in the package $2." >&2
  exit 1
}

prepare_machine() {
  if ! command -v cargo >/dev/null; then
    echo "ci: cargo is missing. Install Rust from https://rustup.rs." >&2
    exit 1
  fi
  if [ "$(id -u)" != 0 ]; then
    echo "ci: some tests act for other users and fail without root. Run this script as root, or run cargo test." >&2
  fi
  [ -x "${JAVA_HOME:-/nowhere}/bin/javac" ] || need javac openjdk-25-jdk-headless
  need mvn maven
  need unshare util-linux
  need ip iproute2
  need chattr e2fsprogs
  need mkfs.xfs xfsprogs
  need mkfs.btrfs btrfs-progs
  need python3 python3
  need strace strace
}

step() {
  local begin=$SECONDS
  echo "ci: $*"
  "$@" || return
  echo "ci: $((SECONDS - begin)) s"
}

# These tests are ignored because other tests start them or because they write fixtures. All other ignored tests are slow.
# shellcheck disable=SC2034
skip_helpers=(--skip=::child_ --skip=::writes_the_state_dirs)

# Without --nocapture the tests would not print how much they compared.
broker_tests() {
  step cargo test --test broker -- --nocapture "$@"
}

finish() {
  echo "ci: all passed in $((SECONDS / 60)) min $((SECONDS % 60)) s"
}
