import type { Timer } from '../../../src/platform/clock.ts';
import { DiskError, NetworkError, ProcessError } from '../../../src/platform/errors.ts';
import type { EventHost, EventLoop, EventOwner } from './event-loop.ts';

/**
 * Why an incarnation ended.
 *
 * - `exit`, `kill`: the process ended, and its kernel keeps running.
 * - `power`: the machine lost power, and its peers' connections are reset.
 * - `silence`: the machine lost power, and its peers are not notified.
 */
export type EndReason = 'exit' | 'kill' | 'power' | 'silence';

/** A resource that is released when its incarnation ends, such as a connection, listener or lock. */
export interface IncarnationResource {
  incarnationEnded(reason: EndReason): void;
}

/**
 * One lifetime of a process on a host. Every timer, callback and promise of simulated code belongs to an
 * incarnation. After it ends, none of them runs or settles, just as SIGKILL runs no catch blocks.
 */
export class Incarnation implements EventOwner {
  readonly name: string;
  readonly host: EventHost;
  readonly loop: EventLoop;
  readonly #resources = new Set<IncarnationResource>();
  #alive = true;

  constructor(name: string, host: EventHost, loop: EventLoop) {
    this.name = name;
    this.host = host;
    this.loop = loop;
  }

  get alive(): boolean {
    return this.#alive;
  }

  /** Schedules `fire` as an event of this incarnation. */
  after(delayMillis: number, kind: string, fire: () => void): Timer {
    if (!this.#alive) return { cancel: () => {} };
    return this.loop.schedule(this, delayMillis, kind, fire);
  }

  /**
   * Runs `act` as a separate event and settles with its result. Never settles if the incarnation ends first.
   */
  later<T>(delayMillis: number, kind: string, act: () => T): Promise<T> {
    if (!this.#alive) return new Promise(() => {});
    return new Promise((resolve, reject) => {
      this.loop.schedule(this, delayMillis, kind, () => {
        try {
          resolve(act());
        } catch (error) {
          // Only environment failures are returned to the caller. Bugs propagate to the loop, which stops the
          // run.
          if (!isEnvironmental(error)) throw error;
          reject(error);
        }
      });
    });
  }

  /** Fails the run, attributed to this host, if `promise` rejects. */
  guard(promise: Promise<unknown> | void): void {
    if (promise === undefined) return;
    promise.catch((error: unknown) => {
      if (this.#alive) this.loop.fail(this, error);
    });
  }

  attach(resource: IncarnationResource): void {
    this.#resources.add(resource);
  }

  detach(resource: IncarnationResource): void {
    this.#resources.delete(resource);
  }

  /** Ends the incarnation and releases its resources. It is idempotent. */
  end(reason: EndReason): void {
    if (!this.#alive) return;
    this.#alive = false;
    for (const resource of this.#resources) resource.incarnationEnded(reason);
    this.#resources.clear();
  }
}

function isEnvironmental(error: unknown): boolean {
  return error instanceof DiskError || error instanceof NetworkError || error instanceof ProcessError;
}
