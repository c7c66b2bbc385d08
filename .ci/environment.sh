# Sourced by .ci/run, .ci/install-tools and .ci/release-check.
source "$(dirname "$0")/common.sh"
set -e
# .ci/fetch-go installs Go there if the machine has no recent one.
export PATH="$tool_cache/go/bin:$PATH"
if [ -z "${DRYDOCK_REFERENCE_DATA:-}" ] && [ -d ../shared/data ]; then
  export DRYDOCK_REFERENCE_DATA="$PWD/../shared/data"
fi
