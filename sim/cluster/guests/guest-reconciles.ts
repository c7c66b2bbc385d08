/**
 * How long a guest may take to act on a response or an event. It covers the queue between a watch and its cache,
 * and one wait for client-go's rate limiter at the default of 5 requests per second.
 */
const reactionMillis = 250;
/** The total of such waits in one reconcile. Without a bound, a guest that polls could act on any past state. */
const waitsMillisMax = 2000;
/** The delay with which client-go repeats a throttled request or a broken read. */
const retryMillis = 1000;
/** The number of requests that are retained per client. */
const requestsMax = 256;

/** Derives from the times of a guest's requests when its current reconciles can have started. */
export class GuestReconciles {
  /** By host and user, in the order in which they ended. */
  readonly #requests = new Map<string, { readonly fromMillis: number; readonly untilMillis: number }[]>();

  ended(client: string, fromMillis: number, nowMillis: number, mayBeRetried: boolean): void {
    const requests = this.#requests.getOrInsert(client, []);
    requests.push({ fromMillis, untilMillis: nowMillis + (mayBeRetried ? retryMillis : 0) });
    if (requests.length > requestsMax) requests.shift();
  }

  /** Returns `ApiRequest.decidedAfterMillis` for a request that is sent now. */
  decidedAfterMillis(client: string, nowMillis: number): number {
    let startMillis = nowMillis;
    let waitsMillis = 0;
    for (const { fromMillis, untilMillis } of this.#requests.get(client)?.toReversed() ?? []) {
      const waitMillis = Math.max(0, startMillis - untilMillis);
      if (waitMillis > reactionMillis) continue;
      waitsMillis += waitMillis;
      if (waitsMillis > waitsMillisMax) break;
      startMillis = Math.min(startMillis, fromMillis);
    }
    return startMillis - reactionMillis;
  }
}
