import { UserError } from '../../../src/base/user-error.ts';

const logStartOrTrailer = /\n(?:==== START (logs for .{1,500} ====)|Cluster info dumped to standard output)/;
/** This much of a chunk waits for the next one, because a marker may span both. */
const markerLengthMax = 600;

/**
 * Removes the logs that `kubectl cluster-info dump` prints between its lists. Line numbers stay the same.
 * @throws UserError if the text ends within a log
 */
export function* withoutLogs(chunks: Iterable<string>, name: string): Generator<string> {
  let text = '';
  /** Ends the current log. It does not start a line if the log lacks a final newline. */
  let endMarker: string | undefined;
  const take = (length: number, skipped = 0): string => {
    const part = text.slice(0, length);
    text = text.slice(length + skipped);
    return endMarker === undefined ? part : part.replaceAll(/[^\n]+/g, '');
  };
  for (const chunk of chunks) {
    text += chunk;
    for (;;) {
      if (endMarker !== undefined) {
        if (!text.includes(endMarker)) break;
        yield take(text.indexOf(endMarker), endMarker.length);
        endMarker = undefined;
      }
      const start = logStartOrTrailer.exec(text);
      if (start === null) break;
      yield take(start.index + 1, start[0].length - 1);
      endMarker = start[1] && `==== END ${start[1]}`;
    }
    yield take(Math.max(0, text.length - markerLengthMax));
  }
  if (endMarker !== undefined)
    throw new UserError(
      `cannot use ${name}: it is truncated within the logs of a pod; dump the cluster again`,
    );
  yield text;
}
