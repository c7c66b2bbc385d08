import { constants, open } from 'node:fs';
import { Socket } from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';

import type { DetachedInput } from '../../processes.ts';
import { systemCode } from '../system-errors.ts';

/** Opens the stdin pipe of a launched program (see shim.ts). Returns undefined if the pipe has no reader. */
export async function openDetachedInput(
  directory: string,
  drained: () => void,
): Promise<DetachedInput | undefined> {
  const descriptor = await openPipe(join(directory, 'stdin'));
  if (descriptor === undefined) return undefined;
  const pipe = new Socket({ fd: descriptor, readable: false, writable: true });
  pipe.on('drain', drained);
  // On EPIPE the program has closed its input, so discard further writes.
  pipe.on('error', () => drained());
  return {
    write: (bytes) => !pipe.writable || pipe.write(bytes),
    leave: () => void pipe.end(),
    end: () => {
      pipe.end();
      void endDetachedInput(directory);
    },
  };
}

/** Closes the program's stdin. The program reads EOF after the data already written. */
export async function endDetachedInput(directory: string): Promise<void> {
  const descriptor = await openPipe(join(directory, 'stdin.end'));
  // The process that holds stdin open exits when it reads this line.
  if (descriptor !== undefined) new Socket({ fd: descriptor, readable: false, writable: true }).end('\n');
}

/** Opens a FIFO for writing. O_NONBLOCK makes this fail with ENXIO instead of waiting for a reader. */
async function openPipe(path: string): Promise<number | undefined> {
  try {
    return await promisify(open)(path, constants.O_WRONLY | constants.O_NONBLOCK);
  } catch (error) {
    if (['ENOENT', 'ENXIO'].includes(systemCode(error))) return undefined;
    throw error;
  }
}
