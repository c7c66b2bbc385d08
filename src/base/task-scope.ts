export type Task = (signal: AbortSignal) => Promise<void>;

/**
 * A group of tasks that stop together, like Go's errgroup. The first failure aborts the other tasks, and
 * `join` rejects with it once all have returned. Each task has its own signal, because Node.js warns of a
 * leak when one signal has more than ten listeners.
 */
export class TaskScope {
  readonly #controllers = new Set<AbortController>();
  readonly #outer: AbortSignal;
  readonly #stop = (): void => {
    this.#stopped = true;
    for (const controller of this.#controllers) controller.abort();
  };
  #stopped: boolean;
  #running = 0;
  #onIdle: (() => void) | undefined;
  #failure: { readonly error: unknown } | undefined;

  constructor(outer: AbortSignal) {
    this.#outer = outer;
    this.#stopped = outer.aborted;
    outer.addEventListener('abort', this.#stop, { once: true });
  }

  /** With `keepsSignal`, the task's signal aborts with the scope even if the task has returned. */
  add(task: Task, keepsSignal = false): void {
    void this.#run(task, keepsSignal);
  }

  /** Resolves when all tasks have returned. Call it once. */
  async join(): Promise<void> {
    if (this.#running > 0) await new Promise<void>((resolve) => (this.#onIdle = resolve));
    this.#outer.removeEventListener('abort', this.#stop);
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  async #run(task: Task, keepsSignal: boolean): Promise<void> {
    const controller = new AbortController();
    if (this.#stopped) controller.abort();
    this.#controllers.add(controller);
    this.#running++;
    try {
      await task(controller.signal);
    } catch (error) {
      this.#failure ??= { error };
      this.#stop();
    }
    if (!keepsSignal) this.#controllers.delete(controller);
    if (--this.#running === 0) this.#onIdle?.();
  }
}
