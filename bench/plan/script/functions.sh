#!/usr/bin/env bash
# Carries out one row of `drydock bench plan`. The steps are at the end of this file.
#
# Usage: bash FILE [--check] [flags for kubectl, such as --context NAME]
#
# With --check, it only compares the cluster with the dump. TIMEOUT_SECONDS limits each wait, and defaults to 600.
# It deletes no node. If it fails or is interrupted, it uncordons the nodes that it cordoned.
set -efo pipefail
export LC_ALL=C

fail() {
  printf 'error: %s\n' "$@" >&2
  exit 1
}

check_only=
flags=()
for argument in "$@"; do
  if [ "$argument" = --check ]; then check_only=true; else flags+=("$argument"); fi
done
timeout=${TIMEOUT_SECONDS:-600}
[[ $timeout =~ ^[1-9][0-9]*$ ]] || fail 'invalid TIMEOUT_SECONDS: expected a positive integer'

# Lists of nodes: those that accepted pods at the start, those of them that are cordoned now, and those that go.
open= cordoned= leaving=
# The real names of the plan's new nodes, and the descriptions of those that do not exist.
new=() missing=()

kube() { kubectl "${flags[@]}" --request-timeout=60s "$@"; }

# Prints the words of the first list that the second lacks.
without() { comm -23 <(printf '%s\n' $1 | sort -u) <(printf '%s\n' $2 | sort -u); }

# wait_for DESCRIPTION COMMAND...
wait_for() {
  local deadline=$((SECONDS + timeout)) output
  until output=$("${@:2}" 2>&1); do
    ((SECONDS < deadline)) || fail "timed out after $timeout s waiting for $1${output:+: $output}"
    sleep 1
  done
}

list_nodes() {
  kube get nodes -o jsonpath='{range .items[*]}{.metadata.name}'\
' zone={.metadata.labels.topology\.kubernetes\.io/zone}'\
' cpu={.status.allocatable.cpu} memory={.status.allocatable.memory}'\
' ready={.status.conditions[?(@.type=="Ready")].status} cordoned={.spec.unschedulable}'\
' taints={.spec.taints[?(@.effect!="PreferNoSchedule")].key}{"\n"}{end}'
}

list_pods() {
  local owner='.metadata.ownerReferences[?(@.controller==true)]'
  kube get pods "$@" -o jsonpath='{range .items[*]}{.metadata.namespace}/{.metadata.name} node={.spec.nodeName}'\
" {$owner.kind}/{$owner.name}"\
' requests={range .spec.containers[*]}{.resources.requests.cpu}/{.resources.requests.memory};{end}'\
' phase={.status.phase} ready={.status.conditions[?(@.type=="Ready")].status}'\
' deleted={.metadata.deletionTimestamp} uid={.metadata.uid}{"\n"}{end}'
}

# need_node INDEX ZONE CORES BYTES DESCRIPTION: takes the smallest ready node that is not in the dump and has that room.
need_node() {
  new[$1]=$(list_nodes | taken=" ${dumped_nodes[*]%% *} ${new[*]} " zone="zone=$2" awk -v cpu="$3" -v memory="$4" '
    function amount(text, unit) {
      sub(/.*=/, "", text); unit = text; sub(/^[0-9.e]+/, "", unit)
      if (unit == "") return text + 0
      if (unit == "m") return text / 1000
      return text * (unit ~ /i$/ ? 1024 : 1000) ^ index("KMGTP", toupper(substr(unit, 1, 1)))
    }
    index(ENVIRON["taken"], " " $1 " ") || $2 != ENVIRON["zone"] || $5 != "ready=True" || $6 != "cordoned=" { next }
    amount($3) >= cpu + 0 && amount($4) >= memory + 0 { printf "%f %f %s\n", amount($3), amount($4), $1 }
  ' | sort -k1,1n -k2,2n | awk 'NR == 1 { print $3 }')
  if [ -n "${new[$1]}" ]; then printf '%s is %s\n' "${new[$1]}" "$5"; else missing+=("first add $5"); fi
}

# Jobs come and go, new nodes get their daemons, and a pending pod may have found room on them.
check_cluster() {
  local nodes state differences
  ((${#missing[@]} == 0)) || fail "${missing[@]}"
  nodes=$(list_nodes)
  state=$(
    awk -v new=" ${new[*]} " '!index(new, " " $1 " ")' <<<"$nodes"
    list_pods --all-namespaces | new=" ${new[*]} " pending=" ${pending_pods[*]} " awk '
      $3 ~ /^Job\// || $5 ~ /Succeeded|Failed/ || $7 != "deleted=" { next }
      $3 ~ /^(DaemonSet|Node)\// && ($2 == "node=" || index(ENVIRON["new"], " " substr($2, 6) " ")) { next }
      { print $1, index(ENVIRON["pending"], " " $1 " ") ? "node=" : $2, $3, $4 }'
  )
  differences=$(comm -3 <(printf '%s\n' "${dumped_nodes[@]}" "${dumped_pods[@]}" | sort) <(sort <<<"$state") |
    awk '{ place = sub(/^\t/, "") ? "cluster" : "dump"; print "  only in the " place ": " $0 }')
  [ -z "$differences" ] || fail "the cluster has changed, so take a new dump and plan again:"$'\n'"$differences"
  echo 'The cluster matches the dump.'
  [ -z "$check_only" ] || exit 0
  open=$(awk '$6 == "cordoned=" { print $1 }' <<<"$nodes")
  trap restore EXIT
  trap 'exit 130' INT
  trap 'exit 143' HUP TERM PIPE
}

restore() {
  trap '' INT HUP TERM PIPE
  set +e
  kill $(jobs -p) 2>/dev/null
  wait
  # One node that no longer exists must not keep the others cordoned.
  for node in $cordoned; do
    kube uncordon "$node" >/dev/null || echo "error: failed to restore a node: run kubectl uncordon $node" >&2
  done
  echo 'Stopped before the end. To continue, take a new dump and plan again.' >&2
}

has_no_stale_taint() { list_nodes | awk '$6 == "cordoned=" && /node.kubernetes.io\/unschedulable/ { exit 1 }'; }

# Of the nodes that accepted pods at the start, leaves only the given ones uncordoned.
open_only() {
  local wanted closing opening
  wanted=$(without "$open" "$*")
  closing=$(without "$wanted" "$cordoned")
  opening=$(without "$cordoned" "$wanted")
  cordoned="$cordoned $closing"
  [ -z "$closing" ] || kube cordon $closing >/dev/null
  [ -z "$opening" ] || kube uncordon $opening >/dev/null
  cordoned=$wanted
  [ -z "$opening" ] || wait_for 'uncordoned nodes to lose their taint' has_no_stale_taint
}

open_remaining() { open_only $(without "$open" "$leaving"); }

cordon() {
  leaving=$*
  open_remaining
}

# find_pods POD PATTERN: prints the pods of POD's namespace that match a pattern of awk. It can use `pod`, `owner`
# and `target`, which are variables of the caller, and `replaces`, which holds if the pod can take the place of POD.
find_pods() {
  list_pods --namespace="${1%%/*}" | awk -v pod="$1" -v owner="$owner" -v target="node=$target" '
    { replaces = $3 == owner && $7 == "deleted=" && (owner !~ /^StatefulSet\// || $1 == pod) } '"$2"
}

# has_pods POD PATTERN COMPARISON COUNT
has_pods() {
  local count
  count=$(find_pods "$1" "$2" | wc -l) && test $count "$3" "$4"
}

# post POD SUBRESOURCE FIELDS
post() {
  kube create --raw "/api/v1/namespaces/${1%%/*}/pods/${1#*/}/$2" -f - >/dev/null \
    <<<"{\"metadata\": {\"name\": \"${1#*/}\"}, $3}"
}

# Evicts a pod if it has a node, as soon as its budget allows that, and waits until it has stopped.
evict() {
  local uid
  uid=$(find_pods "$1" '$1 == pod && $2 != "node=" { print substr($8, 5) }')
  [ -n "$uid" ] || return 0
  wait_for "the eviction of $1" post "$1" eviction \
    '"apiVersion": "policy/v1", "kind": "Eviction", "deleteOptions": {"preconditions": {"uid": "'"$uid"'"}}'
  wait_for "$1 to stop" has_pods "$1" '$8 == "uid='"$uid"'"' -eq 0
}

# move POD OWNER NODE: leaves the scheduler only one node for the pod's replacement.
move() {
  local owner=$2 target=$3 due count
  due=$(find_pods "$1" '$1 == pod && $2 != target && $5 !~ /Succeeded|Failed/')
  [ -n "$due" ] || return 0
  printf 'Moving %s to %s\n' "$1" "$target"
  count=$(find_pods "$1" 'replaces && $2 == target' | wc -l)
  open_only "$target"
  [[ $due == *' node= '* ]] || evict "$1"
  wait_for "the replacement of $1 on $target" has_pods "$1" 'replaces && $2 == target' -gt $count
}

# place POD OWNER NODE: binds the pod's replacement, because cordons cannot send pending pods to different nodes.
place() {
  local owner=$2 replacement
  printf 'Placing %s on %s\n' "$1" "$3"
  wait_for "the replacement of $1" has_pods "$1" 'replaces && $2 == "node="' -gt 0
  replacement=$(find_pods "$1" 'replaces && $2 == "node=" && !found++ { print $1 }')
  post "$replacement" binding '"apiVersion": "v1", "kind": "Binding", "target": {"name": "'"$3"'"}'
}

# await_ready NAMESPACE OWNER COUNT
await_ready() {
  local owner=$2
  wait_for "$3 ready pods of $owner in $1" has_pods "$1" '$3 == owner && $6 == "ready=True" && $7 == "deleted="' -ge "$3"
}

drain() {
  # The shell handles a signal at once only while it is in `wait`.
  kubectl "${flags[@]}" drain "$1" --ignore-daemonsets --delete-emptydir-data --timeout="${timeout}s" &
  wait $!
}

finish() {
  open_remaining
  trap - EXIT
  echo 'Finished.'
  [ -z "$leaving" ] || printf 'These nodes stay cordoned. Delete their machines and Node objects: %s\n' "$leaving"
}
