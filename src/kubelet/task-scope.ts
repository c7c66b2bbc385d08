import { deferred } from '../base/deferred.ts';

/**
 * A group of tasks that stop together, like Go's errgroup. The first failure aborts the other tasks, and
 * `join` rejects with it once all have returned. Each task has its own signal, because Node.js warns of a
 * leak when one signal has more than ten listeners.
 */
export class TaskScope {
  readonly #running = new Set<AbortController>();
  readonly #finished = deferred<void>();
  readonly #outer: AbortSignal;
  readonly #stop = (): void => {
    this.#stopped = true;
    for (const controller of this.#running) controller.abort();
  };
  #stopped: boolean;
  #failure: { readonly error: unknown } | undefined;

  constructor(outer: AbortSignal) {
    this.#outer = outer;
    this.#stopped = outer.aborted;
    outer.addEventListener('abort', this.#stop, { once: true });
  }

  add(task: (signal: AbortSignal) => Promise<void>): void {
    const controller = new AbortController();
    if (this.#stopped) controller.abort();
    this.#running.add(controller);
    void this.#runTask(task, controller);
  }

  /** Resolves when all tasks have returned. Call it once, after the first `add`. */
  async join(): Promise<void> {
    await this.#finished.promise;
    this.#outer.removeEventListener('abort', this.#stop);
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  async #runTask(task: (signal: AbortSignal) => Promise<void>, controller: AbortController): Promise<void> {
    try {
      await task(controller.signal);
    } catch (error) {
      this.#failure ??= { error };
      this.#stop();
    }
    this.#running.delete(controller);
    if (this.#running.size === 0) this.#finished.resolve();
  }
}
