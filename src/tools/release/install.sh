#!/bin/sh
# Installs or upgrades drydock from its release archive. It needs no network, Node.js or npm.
set -eu
umask 022

target=/usr/local/lib/drydock
link=/usr/local/bin/drydock
units=/etc/systemd/system
check_seconds_max=60

usage() {
  cat <<EOF
Usage: sh install.sh [--archive FILE] [--force] [server|agent [FLAGS...]]

Installs drydock in $target and links it as $link.
With "server" or "agent", it also writes that systemd unit and starts it. FLAGS are
those of "drydock server" or "drydock agent", and replace the flags of an existing unit.
Without them, it keeps the units as they are and restarts those that were running.
Pods keep running during an upgrade.

The archive is looked for next to this script, unless --archive names it.

The script changes nothing and exits with status 1 if:
  - the new release rejects this host's data or settings;
  - this is a rolling upgrade from a release before 0.7.0;
  - a cluster of three or more servers would have no quorum while this one restarts;
  - the new release would reject the pods of a workload;
  - a new cluster would start beside a running one.
--force overrides all but the first two. --require-quorum names the default.

Examples:
  sh install.sh server --agent
  sh install.sh server --agent --join https://10.0.0.1:6443 --token-file server-token
  sh install.sh agent --server https://10.0.0.1:6443 --token-file agent-token
  sh install.sh
EOF
}

fail() {
  printf 'install.sh: %s\n' "$1" >&2
  exit "${2:-1}"
}

has_systemd() { [ -d /run/systemd/system ] && command -v systemctl >/dev/null; }

# Prints the architecture of this host as Node.js names it.
host_architecture() {
  case $(uname -m) in
  x86_64) echo x64 ;;
  aarch64) echo arm64 ;;
  armv7l) echo arm ;;
  ppc64le) echo ppc64 ;;
  *) uname -m ;;
  esac
}

wrong_architecture() {
  fail "$1 is for another architecture than this host's ($(host_architecture)): build one with \"npm run release -- --arch $(host_architecture)\""
}

damaged() { fail "$source is damaged ($1): copy it to this host again"; }

# Prints the checksum of an archive from the list next to it, or nothing.
listed_checksum() {
  name=${1##*/} awk '{ sub(/\r$/, ""); sub(/^[*]/, "", $2) } $2 == ENVIRON["name"] { print $1 }' \
    "$(dirname -- "$1")/SHA256SUMS" 2>/dev/null || :
}

# Sets $source to the archive for this host in the script's directory: the only one, or the one that SHA256SUMS names.
find_archive() {
  set -- "$here"/drydock-*-linux-"$(host_architecture)".tar.gz
  if [ $# -gt 1 ]; then
    for archive; do
      shift
      [ -z "$(listed_checksum "$archive")" ] || set -- "$@" "$archive"
    done
  fi
  [ $# = 1 ] || fail "found several archives in $here, and SHA256SUMS does not name exactly one: choose one with --archive FILE"
  source=$1
  [ ! -e "$source" ] || return 0
  set -- "$here"/drydock-*-linux-*.tar.gz
  [ ! -e "$1" ] || wrong_architecture "$1"
  fail "found no drydock-VERSION-linux-$(host_architecture).tar.gz in $here: copy it there, or name it with --archive FILE"
}

# Copies the contents of $source to $staged, and verifies them.
stage() {
  rm -rf "$staged"
  mkdir -p "$staged"
  if [ -d "$source" ]; then
    cp -RP "$source/." "$staged" || fail "failed to copy $source to $staged"
    chmod -R go-w,a+rX "$staged"
  else
    [ -f "$source" ] || fail "$source does not exist"
    # The archive has checksums of its contents, so the list next to it is optional.
    expected=$(listed_checksum "$source")
    [ -z "$expected" ] || [ "$expected  -" = "$(sha256sum <"$source")" ] || damaged "its checksum differs from SHA256SUMS"
    if ! output=$(LC_ALL=C tar -xzf - -C "$staged" --strip-components 1 --no-same-owner <"$source" 2>&1); then
      case $output in *'No space left'*) fail "failed to unpack $source: the disk of $target is full" ;; esac
      damaged 'it cannot be unpacked'
    fi
  fi
  [ -f "$staged/SHA256SUMS" ] && [ -f "$staged/ARCHITECTURE" ] || fail "$source is not a drydock release: build one with \"npm run release\""
  [ "$(cat "$staged/ARCHITECTURE")" = "$(host_architecture)" ] || wrong_architecture "$source"
  output=$(cd "$staged" && sha256sum -c SHA256SUMS 2>&1) || damaged "$(echo "$output" | grep -v ': OK$' | head -n 1)"
  version=$("$staged/bin/drydock" --version 2>&1) || case $version in
  *libatomic.so*) fail "the Node.js in $source needs libatomic: install the package libatomic1 or libatomic" ;;
  *) fail "the Node.js in $source does not run on this host, which needs glibc 2.28 or later and libstdc++: $version" ;;
  esac
  # The store's native module needs a newer C library than Node.js does. An agent does not load it.
  if ! output=$(cd "$staged" && bin/node -e 'try { require("lmdb") } catch (error) { console.log(error.message); process.exit(1) }' 2>&1); then
    problem="the store in $source does not load on this host, and a server needs glibc 2.34 or later: $output"
    [ "$role" != server ] && [ ! -e "$units/drydock-server.service" ] || fail "$problem"
    echo "install.sh: warning: $problem" >&2
  fi
  [ ! -e "$staged/libexec/runc" ] || output=$("$staged/libexec/runc" --version 2>&1) ||
    echo "install.sh: warning: the runc in $source does not run on this host, so pods need the host's own: $output" >&2
}

# Exchanges two directories atomically, with RENAME_EXCHANGE of renameat2(2). mv has that since coreutils 9.5.
exchange() {
  ! mv --exchange -T "$1" "$2" || return 0
  case $(host_architecture) in
  x64) renameat2=316 ;;
  arm64) renameat2=276 ;;
  *) return 1 ;;
  esac
  perl -e 'exit(syscall($ARGV[0] + 0, -100, $ARGV[1], -100, $ARGV[2], 2) != 0)' $renameat2 "$1" "$2"
}

sync_disk() { sync -f "$@" || fail "failed to write $1 to its disk: check the disk, and run this script again"; }

# Replaces $target with $staged, which must be durable. The previous program is deleted only once that is durable too.
replace_program() {
  if [ ! -e "$target" ]; then
    mv "$staged" "$target"
  elif ! exchange "$staged" "$target" 2>/dev/null; then
    rm -rf "$target.old"
    mv "$target" "$target.old"
    mv "$staged" "$target"
  fi
  ln -sfn "$target/bin/drydock" "$link"
  # SELinux lets systemd run a program only if it has the label of its location.
  ! command -v restorecon >/dev/null || restorecon -R "$target" || :
  sync_disk "$target" "${link%/*}"
  rm -rf "$staged" "$target.old"
}

# Fails if the staged program rejects this host's data, settings or peers. Status 2 is from a release that lacks the check.
require() {
  output=$("$staged/bin/drydock" install-check "$@" 2>&1) || [ $? = 2 ] ||
    fail "cannot install $version: ${output#drydock: }"
}

# Returns if the check named $1 finds no harm in restarting this host's server with the staged program.
guard() {
  status=0
  output=$(timeout $check_seconds_max "$staged/bin/drydock" install-check "$1" 2>&1 </dev/null) || status=$?
  case $status in
  0) return ;;
  2) problem="failed to check the $1: this release has no such check" ;;
  3) problem=$output ;;
  124) problem="failed to check the $1: the servers did not respond within $check_seconds_max s" ;;
  *) problem="failed to check the $1: ${output#drydock: }" ;;
  esac
  [ -n "$force" ] || fail "cannot install $version: $problem
Nothing was changed. To accept this risk, add --force."
  printf 'install.sh: continuing because of --force: %s\n' "$problem" >&2
}

main() {
  force=
  requires_quorum=
  source=
  role=
  while [ $# -gt 0 ] && [ -z "$role" ]; do
    case $1 in
    server | agent) role=$1 ;;
    --force) force=--force ;;
    --require-quorum) requires_quorum=true ;;
    --archive=*) source=${1#*=} ;;
    --archive)
      [ $# -gt 1 ] || fail '--archive requires a file' 2
      source=$2
      shift
      ;;
    -h | --help) usage && exit ;;
    *) fail "unexpected argument \"$1\": expected \"server\" or \"agent\" before any flags of drydock; see --help" 2 ;;
    esac
    shift
  done
  for argument; do
    case $argument in
    -h | --help) usage && exit ;;
    --force | --require-quorum) fail "$argument must come before \"$role\"" 2 ;;
    esac
  done
  [ -z "$force" ] || [ -z "$requires_quorum" ] || fail '--force cannot be used with --require-quorum' 2
  [ "$role" != server ] || set -- "$@" $force

  [ "$(uname -s)" = Linux ] || fail "drydock needs Linux, but this host runs $(uname -s)"
  [ "$(id -u)" = 0 ] || fail "installing to $target requires root: run this script with sudo"
  [ -z "$role" ] || has_systemd ||
    fail "systemd is not running on this host: run this script without \"$role\" to install only the program, and start \"drydock $role\" from the host's service manager"
  for tool in tar gzip sha256sum awk flock sync; do
    command -v $tool >/dev/null || fail "$tool is not installed: install it, and run this script again"
  done

  here=$(CDPATH='' cd -- "$(dirname -- "$0")" && pwd)
  if [ -z "$source" ]; then
    # The script is also part of the archive.
    if [ -f "$here/ARCHITECTURE" ]; then source=$here; else find_archive; fi
  fi

  mkdir -p "${target%/*}" "${link%/*}"
  exec 9<"${target%/*}"
  flock -n 9 || fail 'another installation is in progress'
  for replaced in "$target" "$target.old" "$target.new"; do
    mounted=$(below=$(readlink -f "${target%/*}")/${replaced##*/}/ awk 'index($2 "/", ENVIRON["below"]) == 1 { print $2; exit }' /proc/self/mounts)
    [ -z "$mounted" ] || fail "cannot replace $target, because a file system is mounted on $mounted: unmount it"
  done
  staged=$target.new
  trap 'rm -rf "$staged"' EXIT
  trap 'exit 130' INT TERM HUP
  stage
  # Nothing has changed so far, and a mistake in the flags or the configuration file leaves it that way.
  [ -z "$role" ] || "$staged/bin/drydock" "$role" "$@" --systemd --check-config >/dev/null
  require directories
  require releases
  sync_disk "$staged"

  # A running process loads code on demand, so it must stop before its files are replaced. Its pods keep running.
  running=
  for each in agent server; do
    has_systemd && [ -e "$units/drydock-$each.service" ] || continue
    case $(systemctl is-active drydock-$each) in
    active | activating)
      running="drydock-$each $running"
      [ "$each" = "$role" ] || require settings $each
      ;;
    esac
  done
  case $running in
  *drydock-server*) guard quorum ;;
  esac
  # From here on, a lost terminal must not leave the services stopped.
  trap '' HUP
  [ -z "$running" ] || systemctl stop $running
  replace_program

  if [ -n "$role" ]; then
    "$link" "$role" "$@" --systemd --now || {
      status=$?
      [ -z "$running" ] || systemctl start --no-block $running
      exit $status
    }
  fi
  [ -z "$running" ] || timeout 120 systemctl start $running ||
    fail "installed $version, but ${running% } did not start: see \"journalctl -t drydock\""
  case $running in
  *drydock-server*)
    timeout $check_seconds_max "$link" install-check labels 2>/dev/null </dev/null || [ $? = 2 ] ||
      echo 'install.sh: warning: failed to list the namespaces that the upgrade labels as privileged: see "journalctl -t drydock"' >&2
    ;;
  esac
  for each in server agent; do
    [ ! -e "$units/drydock-$each.service" ] || grep -q "^ExecStart=.*/lib/drydock/bin/node" "$units/drydock-$each.service" ||
      echo "install.sh: warning: drydock-$each still runs another installation: run this script with \"$each\" and its flags" >&2
  done
  for each in ip:iproute2 nft:nftables conntrack:conntrack; do
    (PATH=$PATH:/usr/sbin:/sbin && command -v "${each%:*}" >/dev/null) ||
      echo "install.sh: warning: ${each%:*} is not installed, and a host that runs pods needs it: install the package ${each#*:}" >&2
  done
  echo "Installed $version as $link${running:+, and restarted ${running% }}."
}

main "$@"
