set -C
exec 3>report || exit
set +C
read -r boot </proc/sys/kernel/random/boot_id
read -r stat </proc/self/stat
echo "$$ $boot $stat" >&3
cd "$1" || exit
count=$2 prepares=$3
shift 3
if [ "$prepares" = true ]; then
  while [ "$count" -gt 0 ]; do
    count=$((count - 1))
    eval "export \"\$DRYDOCK_$count\""
  done
  [ "$1" = sh ] && [ $# = 2 ] || exec "$@"
  . "$2"
  exit
fi
while [ "$count" -gt 0 ]; do
  count=$((count - 1))
  eval "set -- \"\$DRYDOCK_$count\" \"\$@\""
done
exec 3>&-
exec env -i -- "$@"
