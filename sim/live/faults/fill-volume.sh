cd $mounts/"$1"
for attempt in $(seq $shrinkAttemptsMax); do
  set -- $(stat -f -c '%b %f %S' .)
  ! mount -n -o remount,size=$((($1 - $2) * $3 + attempt * attempt * 1048576)) "$PWD" 2>/dev/null || {
    cat /dev/zero >>filler 2>/dev/null || exit 0
  }
done
echo 'the volume grows too fast' >&2; exit 1
