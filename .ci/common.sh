# Sourced by the scripts that install test tools. Changes to the root of the repository.
set -uo pipefail
cd "$(dirname "$0")/.." || exit 1
# The directory that test/tools.ts searches. It is outside node_modules, which `npm ci` erases.
tool_cache="$PWD/.cache/tools"

log() { echo "${0##*/}: $1"; }

fail() {
  log "$1" >&2
  exit 1
}

# Creates the directory $scratch, which is removed when the script exits. The arguments go to mktemp.
create_scratch() {
  scratch="$(mktemp -d "$@")" || fail 'failed to create a temporary directory'
  trap 'rm -rf "$scratch"' EXIT
}

# Installs Debian packages on this system.
apt_install() {
  local output
  [ "$(id -u)" = 0 ] || fail "failed to install $*: run this script as root"
  command -v apt-get >/dev/null || fail "failed to install $*: apt-get not found"
  export DEBIAN_FRONTEND=noninteractive
  output="$({ apt-get -qq update && apt-get -qq install -y --no-install-recommends "$@"; } 2>&1)" ||
    fail "failed to install $*: $output"
  log "installed $*"
}
