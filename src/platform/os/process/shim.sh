exec 2>shim.log
trap : HUP INT TERM
mkfifo -m 600 stdout stderr || exit
echo >exit.draft
echo >hold
input=/dev/null holder=
if [ -n "$DRYDOCK_INPUT" ]; then
  mkfifo -m 600 stdin stdin.end || exit
  (exec 4>stdin; read -r _ <stdin.end) &
  holder=$! input=stdin
fi
keep stdout 0 <stdout &
keep stderr 0 <stderr &
(exec setsid sh -c 'eval "$DRYDOCK_STAGE"' "$0" "$@" <"$input" >stdout 2>stderr)
code=$?
[ -z "$holder" ] || kill "$holder"
read -r pid rest <report && kill -KILL "-$pid" 2>/dev/null
echo "$code" >exit || { echo "$code" 1<>exit.draft && mv exit.draft exit; }
