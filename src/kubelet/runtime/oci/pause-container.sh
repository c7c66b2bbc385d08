set -e
umask 022
mkdir -p -m 700 "$1"
cd "$1"
config=$2 record=$3
shift 3
exec 9>lock
flock 9
case $("$@" state $containerId 2>&1) in *'"running"'*) exec cat pid ;; esac
"$@" delete --force $containerId >/dev/null 2>&1 || :
mkdir -p root
printf %s "$config" >config.json
printf %s "$record" >record.draft
mv record.draft $pauseRecordName
: >log
[ -p output ] || mkfifo -m 600 output
exec 7<>output 8<output
rm output
"$@" --log log run --detach --pid-file pid $containerId >&7 2>&7 7>&- 8<&- 9>&- || { cat log >&2; exit 1; }
exec 7>&-
pid=$(cat pid) checks=0
while [ $((checks += 1)) -le $startChecksMax ]; do
  read -r status 2>/dev/null <"/proc/$pid/stat" || status=
  case $status in
    *'(sleep) S '*) break ;;
    '' | *') Z '*) printf 'the pause container exited: %s' "$(cat <&8)" >&2; exit 1 ;;
  esac
  sleep 0.01
done
echo "$pid"
