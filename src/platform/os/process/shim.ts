/**
 * The shim is a short `sh` script that supervises a launched program, so that the program survives restarts
 * of this process. It costs about 1 MB per program. All its state is in the program's directory:
 *
 * - `report`: the PID, boot id and /proc/PID/stat on one line. Creating it claims the right to start the
 *   program.
 * - `stdout.N`, `stderr.N`: the output, in segments. The reader removes the segments that it has consumed.
 * - `exit`: the shell-style exit code. It is complete once it ends with a newline.
 * - `exit.draft`: reserves a disk block for `exit`, because the program may fill the disk.
 * - `stdout.end`, `stderr.end`: created when the stream has ended.
 * - `shim.log`: the shim's own errors.
 * - `stdin`: a FIFO, if the program accepts input. It reaches EOF only after a write to `stdin.end`.
 *
 * Invariants:
 * - S1: output is written to disk before it is read, so the reader may crash at any time.
 * - S2: the creator of `report` decides whether the program runs. If the shim creates it, the program runs.
 *   If a restarted drydock process creates it while looking for the program, the program never runs.
 * - S3: a program whose output is not read blocks once 8 segments are full. It never fills the disk and loses
 *   no output, except up to 16 KiB every 0.1 s while the disk is full for other reasons.
 *
 * Output goes through a pipe, not directly to a file, because a program that reopens /dev/stdout would
 * truncate the file.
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
 * Runs in the process that becomes the program. $1 is the working directory, $2 the number of environment
 * variables, and $3 whether the command sets up its own sandbox.
 *
 * Variables are passed as DRYDOCK_0=NAME=VALUE and so on, because the program's PATH or LD_PRELOAD must not
 * affect the shim, and because arguments are visible to all users. A setup script is sourced in this shell,
 * because each extra exec adds milliseconds to pod startup.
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
