setUpPod() {
  pod=$1 parent=${1%/*} network=$2 users=
  shift 2
  ! [ -e "$pod/ready" ] || return 0
  umask 077
  [ -d "$parent" ] || output=$(mkdir -p "$parent" 2>&1) || fail "cannot create $parent:" $output
  { command exec 9<"$parent"; } 2>/dev/null || fail cannot open "$parent"
  attempt flock 9
  if [ -e "$pod/user" ]; then
    users=--user=$pod/user
  elif ! [ -e "$pod/created" ]; then
    [ -e "$pod/ipc" ] || { attempt $mountTmpfs "$pod"; : >"$pod/ipc"; }
    attempt unshare --ipc="$pod/ipc" mkdir -p -m 1777 "$pod/shm" "$pod/root"
    : >"$pod/created"
  fi
  exec 9<&-
  [ $# = 0 ] || attempt nsenter $users --ipc="$pod/ipc" ${network:+--net="$network"} sh -c "$sysctlScript" sh "$@"
  : >"$pod/ready"
}
