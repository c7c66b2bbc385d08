import { withVariables } from '../../../base/shell.ts';
import { embedFile } from '../../../embed/embed-file.ts';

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
const keepScript = withVariables(
  { segmentsMax, holdSeconds, segmentBytes },
  embedFile(import.meta, 'keep-output.sh'),
);

/**
 * Takes the output over from a running shim of 0.7.0 or earlier, which has no `hold`, and blocks its program when
 * the reader is down. That shim stops copying after a segment that stays empty, and then creates `STREAM.end`. So
 * both its next segment and that file become links to a FIFO, whose output goes to `keep`, followed by the stream
 * itself. No byte is lost or reordered. The script exits once the links exist.
 */
export const takeOverScript = keepScript + embedFile(import.meta, 'take-over.sh');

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
export const shimScript = keepScript + embedFile(import.meta, 'shim.sh');

/**
 * Runs in the process that becomes the program. $1 is the working directory, $2 the number of environment
 * variables, and $3 whether the command sets up its own sandbox.
 *
 * Variables are passed as DRYDOCK_0=NAME=VALUE and so on, because the program's PATH or LD_PRELOAD must not
 * affect the shim, and because arguments are visible to all users. A setup script is sourced in this shell,
 * because each extra exec adds milliseconds to pod startup.
 */
export const stageScript = embedFile(import.meta, 'stage.sh');
