read -r idle _ </proc/1/task/1/children
others() {
  pids=
  for entry in /proc/[0-9]*; do
    case ${entry#/proc/} in 1 | $idle | $$ | $PPID) ;; *) pids="$pids ${entry#/proc/}" ;; esac
  done
  [ -n "$pids" ]
}
! others || kill $pids
while others; do sleep 0.05; done
