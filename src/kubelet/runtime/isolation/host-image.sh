while [ "$1" != -- ]; do
  if [ -r "$1" ] && cd -P "$1" 2>/dev/null; then printf 's%s\0' "$PWD"; fi
  shift
done
shift
for path; do
  set -- "$@" "$path"[._-]*
done
for path; do
  if [ -e "$path" ]; then
    if [ -d "$path" ]; then printf d; else printf f; fi
    realpath -z "$path" || exit
  else
    case $path in *'[._-]*') ;; *) printf 'm%s\0' "$path" ;; esac
  fi
done
find /etc/ ! -perm -004 -prune \( -type d -printf 'd%p\0' -o -printf 'f%p\0' \) 2>/dev/null
[ $? -le 1 ]
