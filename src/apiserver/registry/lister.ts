import { badRequest, expired, timeoutTooLargeResourceVersion } from '../../api/meta/errors.ts';
import type { Resource } from '../../api/meta/resource.ts';
import { must } from '../../base/assert.ts';
import { defineLimit } from '../../base/limits.ts';
import { EtcdError } from '../../etcd/errors.ts';
import { KeyedMutex } from '../admission/keyed-mutex.ts';
import type { ContinueToken } from '../storage/continue-token.ts';
import { decodeContinueToken, encodeContinueToken } from '../storage/continue-token.ts';
import type { EncodedObject } from '../serialization/encoded-object.ts';
import { isCompacted, isFutureRevision } from '../storage/etcd-failure.ts';
import type { ListOptions } from '../requests/list-options.ts';
import type { Page, PageRequest, Storage } from '../storage/storage.ts';
import type { WatchCache } from '../watch/watch-cache.ts';
import type { StepRunner } from '../../platform/step-pacer.ts';

/** The minimum number of objects to read at once when a selector filters the page. */
const selectivePageMin = defineLimit('apiserver.selective-page-objects', 200, [1, 8]);

/** One step matches a selector against about this many stored bytes, which it may have to decode. */
const stepBytesMax = defineLimit('apiserver.list-step-bytes', 256 * 1024, [1, 8192]);

type ListRequest = ListOptions & { readonly runStep: StepRunner };

export interface ListResult {
  readonly revision: number;
  readonly objects: readonly EncodedObject[];
  readonly continueToken?: string;
  readonly remainingItemCount?: number;
}

/**
 * Lists one resource, from the watch cache if it has the requested state and otherwise from the store, page
 * by page.
 */
export class Lister {
  readonly #resource: Resource;
  readonly #storage: Storage;
  readonly #cache: WatchCache;
  readonly #pastReads = new KeyedMutex();
  /**
   * Whether `resourceVersion=0` returns all objects whatever the `limit`. kube-apiserver does so for
   * resources that have a watch cache, which are all except Events.
   */
  readonly #ignoresLimitAtZero: boolean;

  constructor(resource: Resource, storage: Storage, cache: WatchCache) {
    this.#ignoresLimitAtZero = resource.kind !== 'Event' || resource.isCustom === true;
    this.#resource = resource;
    this.#storage = storage;
    this.#cache = cache;
  }

  /**
   * Lists objects in key order, with Kubernetes' semantics for resourceVersion, resourceVersionMatch, limit
   * and continue.
   */
  async list(options: ListRequest): Promise<ListResult> {
    const { limit, continueToken, resourceVersion, resourceVersionMatch: match } = options;
    const cachedLimit = resourceVersion === 0 && this.#ignoresLimitAtZero ? 0 : limit;
    if (continueToken !== undefined)
      return this.#listContinued({ ...options, limit: cachedLimit }, continueToken);
    // Without `match`, a limit turns "not older than N" into "exactly N", so that the pages are consistent.
    const exact = match === 'Exact' || (match === undefined && limit > 0 && (resourceVersion ?? 0) > 0);
    if (exact) return this.#listPage(options, { revision: resourceVersion ?? 0, start: undefined });
    if (resourceVersion === 0 && this.#cache.ready) return this.#listCached(options, cachedLimit);

    const atLeast = resourceVersion ?? 0;
    const current = await this.#storage.currentRevision();
    if (current < atLeast) throw timeoutTooLargeResourceVersion(atLeast, current);
    if (await this.#cache.waitUntilFresh(current)) return this.#listCached(options, limit);
    return this.#listPage(options, { revision: 0, start: undefined });
  }

  /** Returns the first page from the cache, or all objects if `limit` is 0. */
  async #listCached(options: ListRequest, limit: number): Promise<ListResult> {
    const { matches, namespace, pin } = options;
    const prefix = this.#storage.prefixOf(namespace);
    const beyond = limit > 0 && matches === undefined ? this.#cache.count(prefix) - limit : 0;
    const pinned = pin && this.#cache.lookUp(this.#resource, namespace, pin);
    // A full page needs the scan, because it has a continue token if any object follows it.
    const { revision, objects } =
      pinned !== undefined && (limit <= 0 || pinned.length < limit)
        ? { revision: this.#cache.revision, objects: pinned }
        : this.#cache.snapshot(prefix, beyond > 0 ? limit : Infinity);
    if (beyond > 0) return cutPage(options, prefix, revision, objects, beyond);
    if (matches === undefined) return { revision, objects };
    const page: EncodedObject[] = [];
    const remaining = await fillPage(page, objects, { ...options, limit });
    if (remaining > 0) return cutPage(options, prefix, revision, page, remaining);
    return { revision, objects: page };
  }

  async #listContinued(options: ListRequest, text: string): Promise<ListResult> {
    const token = decodeContinueToken(text);
    if (!token.ok) throw badRequest(`invalid continue token: ${token.error}`);
    if (options.resourceVersion !== undefined && options.resourceVersion !== 0) {
      throw badRequest('specifying resource version is not allowed when using continue');
    }
    return this.#listPage(options, { ...token.value, revision: Math.max(0, token.value.revision) });
  }

  /** Returns one page at a revision. With a selector, it keeps reading until the page is full. */
  async #listPage(
    options: ListRequest,
    from: { readonly revision: number; readonly start: string | undefined },
  ): Promise<ListResult> {
    const { limit, matches } = options;
    const prefix = this.#storage.prefixOf(options.namespace);
    const pageLimit = limit > 0 && matches !== undefined ? Math.max(limit, selectivePageMin.value) : limit;
    const objects: EncodedObject[] = [];
    let { revision } = from;
    let start = from.start === undefined ? undefined : prefix + from.start;
    for (;;) {
      const page = await this.#readPage(prefix, {
        limit: pageLimit,
        revision,
        ...(start !== undefined && { start }),
      });
      revision = page.revision;
      const remaining = await fillPage(objects, page.objects, options);
      if (limit > 0 && objects.length === limit && (remaining > 0 || page.more))
        return cutPage(options, prefix, revision, objects, page.remaining + remaining);
      if (!page.more) return { revision, objects };
      start = `${page.lastKey}\0`;
    }
  }

  /** Any client can request a past state, and each gets its own copy. So a namespace reads one at a time. */
  async #readPast(prefix: string, request: PageRequest): Promise<Page> {
    const unlock = await this.#pastReads.lock(prefix);
    return this.#storage.list(prefix, request).finally(unlock);
  }

  async #readPage(prefix: string, request: PageRequest): Promise<Page> {
    try {
      if (request.revision === 0) return await this.#storage.list(prefix, request);
      const cached = this.#cache.page(prefix, request);
      if (cached === undefined) return await this.#readPast(prefix, request);
      // A token must expire with the store's history, so that all servers agree on whether it is valid.
      await this.#storage.checkRevision(request.revision);
      return cached;
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      if (isFutureRevision(error)) {
        throw timeoutTooLargeResourceVersion(request.revision, await this.#storage.currentRevision());
      }
      if (!isCompacted(error)) throw error;
      if (request.start === undefined) throw expired('The resourceVersion for the provided list is too old.');
      const token: ContinueToken = { revision: -1, start: request.start.slice(prefix.length) };
      throw expired(
        'The provided continue parameter is too old to display a consistent list result. Start a new list without ' +
          'it, or use the continue token in this response to read the rest, which may then be inconsistent.',
        encodeContinueToken(token),
      );
    }
  }
}

/** Appends the matching candidates to `page` until it is full. Returns how many were not examined. */
async function fillPage(
  page: EncodedObject[],
  candidates: readonly EncodedObject[],
  { matches, limit, runStep }: ListRequest,
): Promise<number> {
  let next = 0;
  const isDone = (): boolean => next === candidates.length || (limit > 0 && page.length === limit);
  const step = (): void => {
    for (let bytes = 0; bytes < stepBytesMax.value && !isDone();) {
      const candidate = candidates[next++]!;
      bytes += candidate.byteLength;
      if (matches?.(candidate.outline) ?? true) page.push(candidate);
    }
  };
  while (!isDone()) await runStep(step);
  return candidates.length - next;
}

/**
 * Returns a full page, with a token that continues after its last object. The remaining count is omitted if
 * there is a selector.
 */
function cutPage(
  { matches }: ListOptions,
  prefix: string,
  revision: number,
  objects: readonly EncodedObject[],
  remaining: number,
): ListResult {
  const start = `${must(objects.at(-1)).key.slice(prefix.length)}\0`;
  return {
    revision,
    objects,
    continueToken: encodeContinueToken({ revision, start }),
    ...(matches === undefined && { remainingItemCount: remaining }),
  };
}
