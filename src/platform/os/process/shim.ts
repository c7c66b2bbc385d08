/** A segment ends once it has this size. It has at most twice as much, because one `dd` copies up to 4 MiB. */
const segmentBytes = 4 * 1024 * 1024;
const segmentsMax = 8;
/** How long a shim waits for a reader after each change of `hold`. */
const holdSeconds = 5;

/**
 * Defines `keep STREAM SEGMENT`, which copies its input to that stream's segments. `dd` writes each read at once,
 * which `head` does not, but its `count` is in reads, so `wc` measures the segment. After a failed write, `keep`
 * skips a number and drains the input for a moment. It creates the next segment first, so that the reader finds the
 * gap even if no output follows.
 */
const keepScript = `
advance() {
  segment=$((segment + 1)) size=0
  oldest=$1.$((segment - ${segmentsMax}))
  while [ -e "$oldest" ] && read -r reader request <hold && kill -0 "$reader" 2>/dev/null; do
    [ "$request" = "$granted" ] || granted=$request waits=${holdSeconds * 10}
    [ $((waits -= 1)) -ge 0 ] || break
    sleep 0.1
  done
  ! [ -e "$oldest" ] || rm -f "$oldest"
}
keep() {
  segment=$2 size=0 waits=0 granted= failed=
  while :; do
    before=$size
    if dd bs=16k count=256 2>/dev/null >>"$1.$segment" && size=$(wc -c 2>/dev/null <"$1.$segment"); then
      [ "$size" != "$before" ] || break
      [ "$size" -lt ${segmentBytes} ] || advance "$1"
    else
      if [ "$failed" != "$segment" ] || [ -s "$1.$segment" ]; then
        advance "$1"
        advance "$1"
        failed=$segment
        true 2>/dev/null >>"$1.$segment"
      fi
      timeout 0.1 cat >/dev/null && break
      [ -e report ] || break
    fi
  done
  ! [ -L "$1.end" ] || rm "$1.end"
  : >"$1.end"
}`;

/**
 * Takes the output over from a running shim of 0.7.0 or earlier, which has no `hold`, and blocks its program when
 * the reader is down. That shim stops copying after a segment that stays empty, and then creates `STREAM.end`. So
 * both its next segment and that file become links to a FIFO, whose output goes to `keep`, followed by the stream
 * itself. No byte is lost or reordered. The script exits once the links exist.
 */
export const takeOverScript = `
exec 2>>shim.log
${keepScript}
take() {
  mkfifo -m 600 "$1.old" && ln -s "$1.old" "$1.end" || return
  exec 3<>"$1" 4<"$1" 3>&-
  segment=0
  for file in "$1".[0-9]*; do
    ! [ -e "$file" ] || [ "\${file#*.}" -lt "$segment" ] || segment=$((\${file#*.} + 1))
  done
  until ln -s "$1.old" "$1.$segment"; do
    [ -e "$1.$segment" ] || return
    segment=$((segment + 1))
  done
  (exec <"$1.old"; { cat; exec cat <&4; } | keep "$1" $((segment + 1))) &
}
(take stdout)
(take stderr)
echo >hold
`;

/**
 * The shim is a short `sh` script that supervises a launched program, so that the program survives restarts
 * of this process. It costs about 1 MB per program. All its state is in the program's directory:
 *
 * - `report`: the PID, boot id and /proc/PID/stat on one line. Creating it claims the right to start the
 *   program.
 * - `stdout.N`, `stderr.N`: the output, in segments. The reader removes the segments that it has consumed. A
 *   missing number after the reader's position means that output was dropped.
 * - `hold`: the reader's PID and a number, which it changes to make the shim wait.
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
 * - S3: a stream has at most `segmentsMax` segments. Beyond that, the shim deletes the oldest. It also drops the
 *   output that a full disk rejects.
 * - S4: the program waits for its output only while the reader is alive and has changed `hold` within the last
 *   `holdSeconds` of waiting.
 *
 * Output goes through a pipe, not directly to a file, because a program that reopens /dev/stdout would
 * truncate the file.
 */
export const shimScript = `
exec 2>shim.log
trap : HUP INT TERM
${keepScript}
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
