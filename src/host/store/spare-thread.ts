import { Worker } from 'node:worker_threads';

import { scriptPath } from '../program.ts';

let spare: Worker | undefined;

/** Has a store's thread load its code while the server loads its own: a fifth of a restart. One that is never taken keeps no process. */
export function prepareStoreThread(): void {
  spare = takeStoreThread();
  // Not before it has loaded: a thread that is ended while LMDB's native part registers aborts the process.
  spare.once('message', () => spare?.unref());
}

/** A thread that waits to be sent its StoreThreadData. */
export function takeStoreThread(): Worker {
  const worker = spare ?? new Worker(scriptPath('store-thread'));
  spare = undefined;
  worker.ref();
  return worker;
}
