import type { Platform } from '../../platform/platform.ts';
import type { MemberId } from '../../raft/types.ts';
import type { MemberMetrics } from './member-metrics.ts';
import type { ResolvedOptions } from './options.ts';

/** The identity, configuration and lifecycle that all parts of a member share. */
export interface MemberContext {
  readonly platform: Platform;
  readonly id: MemberId;
  readonly clusterId: string;
  readonly options: ResolvedOptions;
  readonly metrics: MemberMetrics;
  readonly lifecycle: Lifecycle;
}

/** Tracks whether a member has stopped, and lets any of its parts stop it with a fatal error. */
export class Lifecycle {
  readonly #failure = Promise.withResolvers<Error>();
  readonly #abort: (reason: Error) => void;
  #stopped = false;

  /** `abort` shuts the member's parts down after a fatal error. It is called at most once. */
  constructor(abort: (reason: Error) => void) {
    this.#abort = abort;
  }

  get stopped(): boolean {
    return this.#stopped;
  }

  /** Resolves with the fatal error. Stays pending after a graceful stop. */
  get failed(): Promise<Error> {
    return this.#failure.promise;
  }

  /** Records the start of a graceful stop. Later failures are ignored. */
  markStopped(): void {
    this.#stopped = true;
  }

  /** Stops the member with a fatal error, unless it has already stopped. */
  fail(reason: Error): void {
    if (this.#stopped) return;
    this.#stopped = true;
    this.#abort(reason);
    this.#failure.resolve(reason);
  }
}
