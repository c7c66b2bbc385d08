# The functions of the scripts in cases/. A script runs in an empty directory, with these variables:
#   SCALE     1 or 10, the factor of its input
#   CHECKOUT  the directory of the benchmark's own source tree, so that both builds get the same input
#   BASELINE  the program of the baseline, or without one that of the measured build
#   FIGURES   the file to which `timed` appends
# `drydock` on the PATH, and the package `drydock`, are the build to measure.
set -euo pipefail

# timed NAME COMMAND...: measures a command, with the children that it waits for. It must exit with $EXIT, by default 0.
timed() {
  local name=$1 status=0
  shift
  /usr/bin/time --quiet --output "$name.time" --format '%U %S %e %M' "$@" >"$name.out" 2>"$name.err" || status=$?
  if [[ $status == @(${EXIT:-0}) ]]; then
    echo "$name $(<"$name.time")" >>"$FIGURES"
  else
    echo "$name exited with $status: $(tail --lines 15 "$name.out" "$name.err")" >&2
    echo "$name" >>"$FIGURES"
  fi
}

declare -A daemons

# start NAME COMMAND...: like `timed`, in the background until `stop NAME`.
start() {
  EXIT='0|143' timed "$1" bash -c 'echo $$ >"$0.pid" && exec "$@"' "$@" &
  daemons[$1]=$!
}

stop() {
  for name in "$@"; do
    kill "$(<"$name.pid")"
    wait "${daemons[$name]}"
  done
}

# await COMMAND...: repeats a command until it succeeds, for up to a minute.
await() {
  local deadline=$((SECONDS + 60))
  until "$@" >await.out 2>&1; do
    ((SECONDS < deadline)) || { echo "timed out waiting for $*: $(<await.out)" >&2 && exit 1; }
    sleep 0.2
  done
}

# generate KIND SIZE: prints an input of generate.ts.
generate() { node "$CHECKOUT/dist/bench/performance/commands/generate.js" "$@"; }

# data PATH: prints the full path of a file of the reference data.
data() { realpath -e "${DRYDOCK_REFERENCE_DATA:?see CONTRIBUTING.md}/$1"; }
