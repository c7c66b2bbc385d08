inspect() {
  stat=$(cat /proc/$1/stat 2>/dev/null) || exit 0
  [ "$(echo "${stat##*) }" | cut -d ' ' -f 9)" = 0 ] || exit 0
  ! ls -l /proc/$1/fd | grep -v ' [012] -> ' | grep -q 'socket:' || exit 0
  for child in $(cat /proc/$1/task/*/children); do inspect "$child"; done
}
inspect "$1"
echo idle
