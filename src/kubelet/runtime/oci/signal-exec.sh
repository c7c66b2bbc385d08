for wait in 0 0.05 0.2 0.5 1 2 5; do
  sleep $wait
  [ -e "$1.json" ] || exit 0
  [ -s "$1.pid" ] || continue
  read -r pid <"$1.pid"
  group=0
  while read -r name value _; do [ "$name" != NSpgid: ] || group=$value; done <"/proc/$pid/status"
  [ "$group" -gt 1 ] && kill -s "$2" -- "-$group" || kill -s "$2" "$pid"
  exit
done
exit 1
