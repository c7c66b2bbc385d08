import { createReadStream, createWriteStream } from 'node:fs';
import { createInterface } from 'node:readline';

import type { Logger } from '../../platform/logger.ts';
import { recordingVersion, type RecordedLine } from '../../scheduler/driver/recording.ts';
import { UserError } from '../../base/user-error.ts';

/** The lines that may wait for a slow disk. A recording starts with all pods and nodes at once. */
const queuedBytesMax = 128 * 1024 * 1024;

/**
 * Returns a function that records each scheduler input as a JSON line, until the file reaches `megabytesMax`.
 * The recording also stops at the first line that cannot be written, because one with a gap cannot be replayed.
 */
export function openRecording(
  path: string,
  megabytesMax: number,
  logger: Logger,
): (line: RecordedLine) => void {
  let bytesLeft = megabytesMax * 1024 * 1024;
  const stop = (problem: string): void => {
    bytesLeft = 0;
    logger.error('failed to write the recording, stopping it', { path, problem });
  };
  const stream = createWriteStream(path, { mode: 0o600 }).on('error', (error) => stop(error.message));
  return (line) => {
    if (bytesLeft <= 0) return;
    if (stream.writableLength >= queuedBytesMax) return stop('the disk is too slow');
    const text = `${JSON.stringify(line)}\n`;
    bytesLeft -= Buffer.byteLength(text);
    stream.write(text);
    if (bytesLeft <= 0)
      logger.warn('recording reached its size limit, stopping it', { path, megabytes: megabytesMax });
  };
}

/**
 * Yields the lines of a recording, ignoring a truncated last line.
 *
 * @throws UserError if the file is not a recording
 */
export async function* readRecording(path: string): AsyncGenerator<RecordedLine> {
  const lines = createInterface({ input: createReadStream(path), crlfDelay: Infinity });
  let number = 0;
  let invalidLine: number | undefined;
  try {
    for await (const text of lines) {
      number++;
      if (invalidLine !== undefined) break;
      const line = parseLine(text);
      if (line?.type === 'begun' && (line.version ?? 1) > recordingVersion)
        throw new Error(`its format version ${line.version} is from a newer release: upgrade drydock`);
      if (line === undefined || (number === 1 && line.type !== 'begun')) invalidLine = number;
      else yield line;
    }
  } catch (error) {
    throw new UserError(`failed to read ${path}: ${(error as Error).message}`, { exitCode: 2, cause: error });
  }
  if (number === 0 || invalidLine === 1 || (invalidLine !== undefined && invalidLine < number)) {
    const where = number === 0 ? 'is empty' : `has an invalid record on line ${invalidLine}`;
    throw new UserError(`${path} ${where}: specify a file written by \`drydock scheduler --recording\``, {
      exitCode: 2,
    });
  }
}

function parseLine(text: string): RecordedLine | undefined {
  try {
    const line = JSON.parse(text) as RecordedLine | null;
    return typeof line?.type === 'string' ? line : undefined;
  } catch {
    return undefined;
  }
}
