import { Worker } from 'node:worker_threads';

import { writeToStandardError } from '../../platform/os/console-logger.ts';
import { smallYoungGeneration } from '../../platform/os/engine-limits.ts';
import { scriptPath } from '../program.ts';

let spare: Worker | undefined;

/**
 * Starts the store thread early, so that it loads its code in parallel with the server. This saves a fifth of
 * the restart time. An unused thread does not keep the process alive.
 */
export function prepareStoreThread(): void {
  spare = takeStoreThread();
  // Unref only after loading: terminating the thread while LMDB's native module registers aborts the process.
  spare.once('message', () => spare?.unref());
}

/** Returns the prepared thread or a new one. The thread waits for its StoreThreadData. */
export function takeStoreThread(): Worker {
  const worker = spare ?? startThread();
  spare = undefined;
  worker.ref();
  return worker;
}

function startThread(): Worker {
  const worker = new Worker(scriptPath('store-thread'), { resourceLimits: smallYoungGeneration });
  // Node's own forwarding of the thread's log would end permanently at the first failed write.
  worker.stderr
    .unpipe(process.stderr)
    .on('data', (line: Buffer) => writeToStandardError(line.toString()))
    .resume();
  return worker;
}
