import { secondsText } from '../../engine/core/seconds-text.ts';

/** The user agent of an `api-load` step's clients is this, followed by the step's `name`. */
export const loadAgentPrefix = 'api-load/';

/** What the clients of one `api-load` step experienced. */
export interface ApiLoadReport {
  readonly name: string;
  /** Includes the requests that were still pending when the run or their node stopped. */
  readonly requests: number;
  readonly succeeded: number;
  /** The responses with status 429. */
  readonly rejected: number;
  /** Timeouts, connection errors, and responses with any other error. */
  readonly failed: number;
  /** The latency of the requests that ended, with any result. Absent if none did. */
  readonly latencyMillis?: { readonly p50: number; readonly p99: number; readonly max: number };
  readonly lastError?: string;
}

interface PendingRequest {
  readonly sentAtMillis: number;
  /** Reports whether its client still exists. */
  readonly isAwaited: () => boolean;
}

/** Counts the requests of one `api-load` step. */
export class LoadTally {
  readonly name: string;
  readonly isWriter: boolean;
  /** When the clients stop sending, or Infinity. */
  readonly untilMillis: number;
  readonly counts = { requests: 0, succeeded: 0, rejected: 0, failed: 0 };
  lastError: string | undefined;
  /** Whether a client gave up on a request, whose latency is therefore unknown. */
  hasTimedOut = false;
  /** Whether a connection broke during a request, for example because the requests killed the server. */
  wasReset = false;
  readonly #pending = new Set<PendingRequest>();
  readonly #latencies: number[] = [];
  #slowest = { sentAtMillis: 0, millis: 0 };

  constructor(name: string, isWriter: boolean, untilMillis: number) {
    this.name = name;
    this.isWriter = isWriter;
    this.untilMillis = untilMillis;
  }

  sent(request: PendingRequest): void {
    this.counts.requests++;
    this.#pending.add(request);
  }

  ended(request: PendingRequest, result: 'succeeded' | 'rejected' | 'failed', nowMillis: number): void {
    const millis = nowMillis - request.sentAtMillis;
    this.counts[result]++;
    this.#pending.delete(request);
    this.#latencies.push(millis);
    if (millis > this.#slowest.millis) this.#slowest = { sentAtMillis: request.sentAtMillis, millis };
  }

  isActive(nowMillis: number): boolean {
    return nowMillis < this.untilMillis || this.#oldestPending() !== undefined;
  }

  /** Returns the request that has waited longest so far. */
  slowest(nowMillis: number): { readonly sentAtMillis: number; readonly millis: number } {
    const { sentAtMillis = nowMillis } = this.#oldestPending() ?? {};
    const millis = nowMillis - sentAtMillis;
    return millis > this.#slowest.millis ? { sentAtMillis, millis } : this.#slowest;
  }

  report(): ApiLoadReport {
    const sorted = this.#latencies.toSorted((a, b) => a - b);
    const at = (share: number): number => Math.round(sorted[Math.ceil(share * sorted.length) - 1]!);
    return {
      name: this.name,
      ...this.counts,
      ...(sorted.length > 0 && { latencyMillis: { p50: at(0.5), p99: at(0.99), max: at(1) } }),
      ...(this.lastError !== undefined && { lastError: this.lastError }),
    };
  }

  #oldestPending(): PendingRequest | undefined {
    for (const request of this.#pending) {
      if (request.isAwaited()) return request;
      this.#pending.delete(request);
    }
    return undefined;
  }
}

export function loadText(report: ApiLoadReport): string {
  const { name, requests, succeeded, rejected, failed, latencyMillis = {}, lastError } = report;
  const latencies = Object.entries<number>(latencyMillis).map(
    ([key, millis]) => `${key} ${secondsText(millis)}`,
  );
  const pending = requests - succeeded - rejected - failed;
  return [
    `${name}: ${requests} requests, ${succeeded} succeeded, ${rejected} rejected (429), ${failed} failed`,
    ...(latencies.length === 0 ? [] : [`latency ${latencies.join(', ')}`]),
    ...(pending === 0 ? [] : [`${pending} still without a response`]),
    ...(lastError === undefined ? [] : [`last error: ${lastError}`]),
  ].join('; ');
}
