shell='sh -o pipefail'
(set -o pipefail) 2>/dev/null || case $3 in
  plain) shell=sh ;;
  *) shell='bash --posix -O xpg_echo -o pipefail'; $shell -c : 2>/dev/null || exit $noPipefailCode ;;
esac
output= code=0
while printf '%s\n' "$1" >&2; printf '%s\n%s %s\n' "$output" "$1" "$code"; read -r value; do
  output=$(VALUE=$value $shell -c "$2" </dev/null)
  code=$?
done
