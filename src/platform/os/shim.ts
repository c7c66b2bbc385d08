/**
 * The shim: a few lines of `sh` between a launched program and this process, so that the program needs neither this process nor the
 * next one. It costs about 1 MB for each program. All it knows is in the program's folder:
 *
 *   report     who the program is: pid, boot id and /proc/PID/stat in one line. Its existence is the claim to start the program.
 *   stdout.N   what it wrote, in segments; so stderr.N. A reader removes those that it has taken.
 *   exit       its exit code as a shell gives it, complete with the line's end.
 *   exit.draft holds the disk block for `exit`, because the program may fill the disk.
 *   stdout.end there when nothing more can come; so stderr.end.
 *   shim.log   what the shim has to complain of.
 *   stdin      a pipe that it reads from, if somebody may write to it; it has no end until something is written to `stdin.end`.
 *
 * Invariants
 *   S1  Output reaches the disk before anybody reads it, so that a reader may die at any moment.
 *   S2  Whoever creates `report` decides: the shim, and the program runs; or a later life that looks for it, and it never does.
 *   S3  A program that nobody reads from waits once 8 segments are full. It never fills the disk, and loses nothing (on a disk
 *       that others have filled, up to 16 KiB each 0.1 s).
 *
 * Output goes through a pipe and not straight into a file: a program that opens /dev/stdout anew would truncate the file.
 */
export const shimScript = `
exec 2>shim.log
trap : HUP INT TERM
keep() {
  segment=0
  while :; do
    while [ -e "$1.$((segment - 8))" ]; do sleep 0.1; done
    if ! dd bs=16k count=1024 of="$1.$segment" 2>/dev/null; then
      [ -e report ] || break
      sleep 0.1
    elif ! [ -s "$1.$segment" ]; then
      break
    fi
    segment=$((segment + 1))
  done
  : >"$1.end"
}
mkfifo -m 600 stdout stderr || exit
echo >exit.draft
input=/dev/null holder=
if [ -n "$DRYDOCK_INPUT" ]; then
  mkfifo -m 600 stdin stdin.end || exit
  (exec 4>stdin; read -r _ <stdin.end) &
  holder=$! input=stdin
fi
keep stdout <stdout &
keep stderr <stderr &
(exec setsid sh -c 'eval "$DRYDOCK_STAGE"' "$0" "$@" <"$input" >stdout 2>stderr)
code=$?
[ -z "$holder" ] || kill "$holder"
read -r pid rest <report && kill -KILL "-$pid" 2>/dev/null
echo "$code" >exit || { echo "$code" 1<>exit.draft && mv exit.draft exit; }
`;

/**
 * Runs as the process that becomes the program; $1 is its working folder, $2 how many variables it gets, $3 whether it prepares its place
 * itself. They come as DRYDOCK_0=NAME=VALUE …, because the program's PATH or LD_PRELOAD is not the shim's, and arguments are seen by all.
 * A script that prepares a place goes on in this shell: each program that is started on the way costs a pod some milliseconds.
 */
export const stageScript = `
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
    eval "export \\"\\$DRYDOCK_$count\\""
  done
  [ "$1" = sh ] && [ $# = 2 ] || exec "$@"
  . "$2"
  exit
fi
while [ "$count" -gt 0 ]; do
  count=$((count - 1))
  eval "set -- \\"\\$DRYDOCK_$count\\" \\"\\$@\\""
done
exec 3>&-
exec env -i -- "$@"
`;
