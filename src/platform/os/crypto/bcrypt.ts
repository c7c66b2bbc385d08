import { Worker } from 'node:worker_threads';

import { must } from '../../../base/assert.ts';
import { embedFile } from '../../../embed/embed-file.ts';
import type { Bcrypt } from '../../credentials.ts';

/**
 * Returns a Bcrypt that runs on a worker thread. A hash at the usual cost takes about 100 ms, long enough to
 * delay a leader's heartbeat. The thread starts on first use and does not keep the process alive.
 */
export function createBcrypt(): Bcrypt {
  let thread: BcryptThread | undefined;
  return async (password, salt) => {
    thread ??= new BcryptThread();
    return thread.hash(password, salt);
  };
}

// The worker's code is embedded so that it works both from source and from the bundled build.
const code = embedFile(import.meta, 'bcrypt-thread.cjs');

type HashResult = { readonly id: number } & ({ readonly hash: string } | { readonly error: string });

class BcryptThread {
  readonly #worker = new Worker(code, { eval: true, workerData: import.meta.resolve('bcryptjs') });
  readonly #waiting = new Map<number, PromiseWithResolvers<string>>();
  #id = 0;

  constructor() {
    this.#worker.unref();
    this.#worker.on('message', (result: HashResult) => {
      const waiting = must(this.#waiting.get(result.id));
      this.#waiting.delete(result.id);
      if (this.#waiting.size === 0) this.#worker.unref();
      if ('hash' in result) waiting.resolve(result.hash);
      else waiting.reject(new Error(result.error));
    });
  }

  hash(password: string, salt: string): Promise<string> {
    const id = ++this.#id;
    const waiting = Promise.withResolvers<string>();
    this.#waiting.set(id, waiting);
    this.#worker.ref();
    this.#worker.postMessage({ id, password, salt });
    return waiting.promise;
  }
}
