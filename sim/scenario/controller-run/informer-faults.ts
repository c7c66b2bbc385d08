import type { ResourceRequest } from '../../../src/apiserver/requests/request-info.ts';
import type { HttpRequest, HttpResponse } from '../../../src/platform/http.ts';
import { expiredEvent, type Send, type StaleServer } from '../../cluster/perturbations/interception.ts';
import { resourceName } from './object-tracker.ts';

type Selector = (resource: string) => boolean;

const expiredResponse: HttpResponse = {
  status: 200,
  headers: { 'content-type': 'application/json' },
  body: expiredEvent,
};

/** Delays, drops and rewinds what the controller's informers receive. It works with any encoding. */
export class InformerFaults {
  /** The resources that the controller has watched. */
  readonly watched = new Set<string>();
  readonly #sync: () => Promise<void>;
  readonly #holds = new Set<{
    readonly selects: Selector;
    readonly onHeld: () => void;
    readonly released: Promise<'deliver' | 'drop'>;
  }>();
  /** For each resource, the revision before which no watch can resume. */
  readonly #compactions = new Map<string, number>();
  /** The resources whose watch has expired and has not been replaced yet. */
  readonly #expired = new Set<string>();
  #stale: { readonly revision: number; readonly selects: Selector; readonly served: Set<string> } | undefined;

  constructor(sync: () => Promise<void>) {
    this.#sync = sync;
  }

  /** Whether an informer may show an outdated state because of a fault. */
  get isBehind(): boolean {
    return this.#holds.size > 0 || this.isRelisting;
  }

  get isRelisting(): boolean {
    return this.#expired.size > 0;
  }

  /** Stops waiting for informers that have not listed again. */
  forgetExpired(): void {
    this.#expired.clear();
  }

  /** Holds the events of the selected resources. The returned function delivers or drops them. */
  hold(selects: Selector, onHeld = (): void => {}): (outcome: 'deliver' | 'drop') => void {
    const { promise, resolve } = Promise.withResolvers<'deliver' | 'drop'>();
    const hold = { selects, onHeld, released: promise };
    this.#holds.add(hold);
    return (outcome) => {
      this.#holds.delete(hold);
      resolve(outcome);
    };
  }

  /** Makes an informer that has missed `revision` list again. */
  compact(resource: string, revision: number): void {
    this.#compactions.set(resource, revision);
  }

  /**
   * Serves the lists that accept a stale result from `revision`. The returned function lets the server catch up,
   * and reports whether there was such a list.
   */
  freeze(revision: number, selects: Selector): () => boolean {
    const served = new Set<string>();
    this.#stale = { revision, selects, served };
    const release = this.hold((resource) => served.has(resource));
    return () => {
      this.#stale = undefined;
      release('deliver');
      return served.size > 0;
    };
  }

  staleServerOf(info: ResourceRequest): StaleServer | undefined {
    const stale = this.#stale;
    if (stale?.selects(resourceName(info)) !== true) return undefined;
    return { revision: stale.revision, onList: () => stale.served.add(resourceName(info)) };
  }

  async watch(
    request: HttpRequest,
    info: ResourceRequest,
    send: Send,
    isAlive: () => boolean,
  ): Promise<HttpResponse> {
    const resource = resourceName(info);
    const from = Number(info.query.get('resourceVersion'));
    this.watched.add(resource);
    const isStreamingList = info.query.get('sendInitialEvents') === 'true';
    if (!isStreamingList && from > 0 && from < (this.#compactions.get(resource) ?? 0)) {
      this.#expired.add(resource);
      return expiredResponse;
    }
    this.#expired.delete(resource);
    const response = await send(request);
    if (response.body instanceof Uint8Array) return response;
    const source = response.body[Symbol.asyncIterator]();
    const close = async () => (await source.return?.(), { done: true, value: undefined } as const);
    const next = async (): Promise<IteratorResult<Uint8Array>> => {
      const chunk = await source.next();
      // The change in this chunk may be the one that starts a hold.
      await this.#sync();
      for (const { selects, onHeld, released } of this.#holds) {
        if (!selects(resource)) continue;
        onHeld();
        const outcome = await released;
        if (!isAlive()) return Promise.withResolvers<never>().promise;
        if (outcome === 'deliver') continue;
        this.#expired.add(resource);
        return close();
      }
      return chunk;
    };
    return { ...response, body: { [Symbol.asyncIterator]: () => ({ next, return: close }) } };
  }
}
