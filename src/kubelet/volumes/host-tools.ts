/** The node's programs and /proc files that volumes need. */

import { concatBytes, decodeUtf8 } from '../../base/bytes.ts';
import { searchPath } from '../../linux/network-commands.ts';
import type { Disk } from '../../platform/disk.ts';
import { ProcessError } from '../../platform/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import { openIfExists } from '../runtime/files.ts';

const chunkBytes = 256 * 1024;
const outputLengthMax = 1024;

/** Runs a program of the node. Returns its error message, or undefined if it succeeded. */
export async function runTool(
  { processes }: Platform,
  command: readonly [string, ...string[]],
): Promise<string | undefined> {
  let text = '';
  try {
    const child = await processes.spawn({
      command,
      environment: { PATH: searchPath },
      workingDirectory: '/',
      output(_stream, bytes) {
        text = (text + decodeUtf8(bytes)).slice(0, outputLengthMax);
      },
    });
    const { exitCode } = await child.exited;
    return exitCode === 0 ? undefined : text.trim() || `${command[0]} exited with ${exitCode}`;
  } catch (error) {
    if (!(error instanceof ProcessError)) throw error;
    return error.message;
  }
}

/** Returns the text of a file in /proc, or '' if it does not exist. */
export async function readProcFile(disk: Disk, path: string): Promise<string> {
  const file = await openIfExists(disk, path);
  if (file === undefined) return '';
  const chunks: Uint8Array[] = [];
  try {
    // Files in /proc report a size of 0.
    for (let offset = 0; ; offset += chunks.at(-1)!.length) {
      const chunk = await file.read(offset, chunkBytes);
      if (chunk.length === 0) break;
      chunks.push(chunk);
    }
  } finally {
    await file.close();
  }
  return decodeUtf8(concatBytes(chunks));
}
