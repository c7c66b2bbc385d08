import type { Timer } from '../../platform/clock.ts';
import type { Platform } from '../../platform/platform.ts';
import { containFailure } from '../failures.ts';

const retryMillis = 5_000;
const component = 'sandbox cleanup';

interface Rollback {
  readonly undo: () => Promise<void>;
  /** The attempt that is in progress. */
  attempt?: Promise<void> | undefined;
  timer?: Timer;
}

/**
 * Undoes failed creations of sandboxes, and retries until that succeeds. The kubelet cannot do this, because the
 * runtime does not list such a sandbox. After a restart, the runtime's recovery removes what is left.
 */
export class SandboxRollbacks {
  readonly #platform: Platform;
  /** By sandbox ID. */
  readonly #pending = new Map<string, Rollback>();
  #isShutDown = false;

  constructor(platform: Platform) {
    this.#platform = platform;
  }

  /** Resolves after the first attempt, even if that fails. `undo` must be idempotent. */
  async start(id: string, undo: () => Promise<void>): Promise<void> {
    this.#pending.set(id, { undo });
    await this.#finishOrRetry(id);
  }

  /** Completes the sandbox's rollback, if it has one, so that it cannot undo a later creation. Rejects on failure. */
  async finish(id: string): Promise<void> {
    const rollback = this.#pending.get(id);
    if (rollback === undefined) return;
    await (rollback.attempt ??= rollback.undo().finally(() => (rollback.attempt = undefined)));
    rollback.timer?.cancel();
    this.#pending.delete(id);
    this.#platform.lastingErrors?.clear(component, id);
  }

  async shutdown(): Promise<void> {
    this.#isShutDown = true;
    const pending = [...this.#pending.values()];
    for (const { timer } of pending) timer?.cancel();
    await Promise.allSettled(pending.flatMap(({ attempt }) => attempt ?? []));
  }

  async #finishOrRetry(id: string): Promise<void> {
    const { clock, logger, lastingErrors } = this.#platform;
    try {
      await this.finish(id);
    } catch (error) {
      const problem = containFailure(this.#platform, 'background-task', error, { task: component, pod: id });
      logger.warn('failed to remove an incomplete sandbox, retrying', { pod: id, problem });
      lastingErrors?.publish({ component, object: id, cause: problem });
      const rollback = this.#pending.get(id);
      if (rollback !== undefined && !this.#isShutDown)
        rollback.timer = clock.setTimer(retryMillis, () => void this.#finishOrRetry(id));
    }
  }
}
