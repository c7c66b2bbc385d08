import { Worker } from 'node:worker_threads';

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
  const worker = spare ?? new Worker(scriptPath('store-thread'));
  spare = undefined;
  worker.ref();
  return worker;
}
