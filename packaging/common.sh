# Shared by the scripts in this folder.
# shellcheck shell=bash

repository=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
target_dir=$(realpath -m "${CARGO_TARGET_DIR:-$repository/target}")
# The glibc of RHEL 7, and the oldest that Rust supports.
# shellcheck disable=SC2034
default_glibc=2.17

fail() {
  echo "$(basename "$0"): $*" >&2
  exit 1
}

# Fails unless the command $1 exists. $2 is its Debian package.
require() {
  command -v "$1" >/dev/null || fail "$1 is missing. On Debian, run: apt-get install $2"
}

# Prints Debian's name for the architecture $1.
debian_architecture() {
  case $1 in
    x86_64) echo amd64 ;;
    aarch64) echo arm64 ;;
    *) fail "the architecture '$1' is not supported. krescue is built for x86_64 and aarch64." ;;
  esac
}

# Prints the folder in which cargo builds the profile $1.
profile_folder() {
  if [ "$1" = dev ]; then echo debug; else echo "$1"; fi
}

# Prints the time of all packaged files. With fixed file times, the same binary gives the same packages.
source_date() {
  echo "${SOURCE_DATE_EPOCH:-$(git -C "$repository" log -1 --format=%ct 2>/dev/null || date +%s)}"
}

# Prints the Debian package of the static glibc that the C compiler $1 links.
glibc_package() {
  require dpkg-query dpkg
  dpkg-query --search "$(realpath "$("$1" -print-file-name=libc.a)")" | sed 's/: .*//'
}

# Installs the PyPI packages of packaging/$1.txt into a virtual environment, and puts that on the PATH.
use_python_tools() {
  local list=$repository/packaging/$1.txt tools=$target_dir/tools/$1
  if ! cmp -s "$list" "$tools/installed.txt"; then
    python3 -m venv --clear "$tools" || fail "cannot create $tools. On Debian, run: apt-get install python3-venv"
    "$tools/bin/pip" install --quiet --no-compile --disable-pip-version-check --only-binary :all: --requirement "$list"
    cp "$list" "$tools/installed.txt"
  fi
  PATH=$tools/bin:$PATH
}

# Fails if the binary $1 needs a loader or a library.
check_static() {
  local headers
  require readelf binutils
  headers=$(readelf --wide --program-headers --dynamic "$1")
  [[ $headers != *INTERP* && $headers != *"(NEEDED)"* ]] || fail "$1 is not linked statically"
}

# Fails if the binary $1 needs a glibc newer than $2, or a library besides those of glibc and GCC.
check_glibc() {
  local needed others
  require readelf binutils
  needed=$(readelf --wide --version-info "$1" | sed -n 's/.*Name: GLIBC_\([0-9.]\+\).*/\1/p' | sort -V | tail -n 1)
  [ -n "$needed" ] || fail "$1 is not linked against glibc"
  printf '%s\n' "$needed" "$2" | sort -V -C || fail "$1 needs glibc $needed, which is newer than $2"
  others=$(readelf --wide --dynamic "$1" | sed -n 's/.*(NEEDED).*\[\(.*\)\]/\1/p' |
    grep -Ev '^(lib(c|m|dl|rt|util|pthread|gcc_s)|ld-linux-[a-z0-9-]+)\.so' || true)
  [ -z "$others" ] || fail "$1 needs libraries that a host may lack: $others"
  echo "$1 needs glibc $needed"
}
