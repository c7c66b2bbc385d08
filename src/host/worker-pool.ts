import { getCompileCacheDir } from 'node:module';
import { dirname } from 'node:path';
import { Worker, type WorkerOptions } from 'node:worker_threads';

import { Semaphore } from '../base/semaphore.ts';

interface PoolOptions<Response> {
  /** The path of a script that responds to each message with one message. */
  readonly script: string;
  readonly threadsMax: number;
  /** Called for each thread that starts. */
  readonly workerOptions?: () => WorkerOptions;
  /** Returns false if the thread must be replaced after this response. */
  readonly isReusable?: (response: Response) => boolean;
}

/** The failure of a request whose thread exited without throwing. */
export class ThreadExit extends Error {}

/**
 * Runs requests in FIFO order on threads that start on demand. An idle thread does not keep the process alive.
 * tinypool cannot replace this: it never settles the task of a thread that exits, as a user's policy may, and
 * its memory limit ignores buffers, which hold the simulated disks.
 */
export class WorkerPool<Request, Response> {
  readonly #options: PoolOptions<Response>;
  readonly #slots: Semaphore;
  /** Each thread, with the function that rejects its latest request. */
  readonly #threads = new Map<Worker, (error: unknown) => void>();
  readonly #idle = new Set<Worker>();
  #isClosed = false;

  constructor(options: PoolOptions<Response>) {
    this.#options = options;
    this.#slots = new Semaphore(options.threadsMax);
  }

  /** Rejects if the thread throws or exits. Later requests then run on another thread. */
  run(request: Request): Promise<Response> {
    return this.#slots.run(async () => {
      if (this.#isClosed) await new Promise(() => {});
      const [thread = this.#start()] = this.#idle;
      this.#idle.delete(thread);
      thread.ref();
      const response = await new Promise<Response>((resolve, reject) => {
        this.#threads.set(thread, reject);
        thread.once('message', resolve).postMessage(request, []);
      }).finally(() => thread.unref());
      if (this.#options.isReusable?.(response) === false) await thread.terminate();
      else if (this.#threads.has(thread)) this.#idle.add(thread);
      return response;
    });
  }

  /** Terminates the threads. Requests without a response never settle. */
  async close(): Promise<void> {
    this.#isClosed = true;
    const threads = [...this.#threads.keys()];
    this.#threads.clear();
    await Promise.all(threads.map((thread) => thread.removeAllListeners('message').terminate()));
  }

  #start(): Worker {
    const thread = new Worker(this.#options.script, {
      ...sharedCompileCache(),
      ...this.#options.workerOptions?.(),
    });
    const fail = (error: unknown): void => {
      this.#threads.get(thread)?.(error);
      this.#threads.delete(thread);
      this.#idle.delete(thread);
    };
    thread.on('exit', (code) => fail(new ThreadExit(`its thread exited with code ${code}`)));
    return thread.on('error', fail);
  }
}

/** A thread does not inherit the compile cache. Node gives each set of V8 flags its own directory in it. */
function sharedCompileCache(): WorkerOptions {
  const directory = getCompileCacheDir();
  return directory === undefined ? {} : { env: { ...process.env, NODE_COMPILE_CACHE: dirname(directory) } };
}
