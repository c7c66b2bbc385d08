# Sourced by .ci/run and .ci/release-check.
source "$(dirname "$0")/common.sh"
set -e
# .ci/fetch-go installs Go there if the machine has no recent one.
export PATH="$tool_cache/go/bin:$PATH"
if [ -z "${DRYDOCK_REFERENCE_DATA:-}" ] && [ -d ../shared/data ]; then
  export DRYDOCK_REFERENCE_DATA="$PWD/../shared/data"
fi

logs="$(mktemp -d)"
: >"$logs/phases"
trap 'echo "Phases of ${0##*/}, which took $SECONDS s:"; cat "$logs/phases"; rm -rf "$logs"' EXIT

# Runs a command, and records its duration for the list that the script prints when it exits.
phase() {
  local started=$SECONDS status=0
  "$@" || status=$?
  printf '%6d s  %s\n' $((SECONDS - started)) "$*" >>"$logs/phases"
  return "$status"
}
