import { defineLimit } from '../base/limits.ts';
import { isApiError, ApiError } from '../api/meta/status.ts';
import type { Sliced } from '../base/sliced.ts';
import type { ApiList, ApiObject, WatchEvent } from '../api/types/meta.ts';
import { NetworkError } from '../platform/errors.ts';
import type { Logger } from '../platform/logger.ts';
import type { Platform } from '../platform/platform.ts';
import { runInSlices } from '../platform/step-pacer.ts';
import type { ApiClient, ResourceClient, ResourceRef } from './api-client.ts';
import { Backoff, reflectorBackoff } from './backoff.ts';
import type { BackoffOptions } from './backoff.ts';
import { serverLostMessage } from './server-pool.ts';

/** Selects the objects that a reflector watches. Unset fields match everything. */
export interface Selection {
  readonly namespace?: string;
  readonly labelSelector?: string;
  readonly fieldSelector?: string;
}

/** Receives a reflector's results. Events arrive in resourceVersion order. */
export interface ReflectorSink<T extends ApiObject> {
  /** Replaces the whole content after a list. */
  replace(objects: readonly T[]): Sliced<void>;
  apply(event: WatchEvent<T>): void;
}

/**
 * Watches time out after a random 5 to 10 minutes, as in client-go, so that clients do not all reconnect at
 * once.
 */
const watchSecondsMin = defineLimit('client.watch-seconds', 300, [4, 20]);
/** The page size of a list, as in client-go. */
const pageSize = defineLimit('client.list-page-objects', 500, [1, 8]);
/** A reflector logs at most one warning in this time. Further failures are logged at debug level. */
const warningIntervalMillis = 30_000;
/** How long a rejection is reported, because a watch without events shows no success. It exceeds the backoff. */
const reportedMillis = 45_000;
/** An outage affects every reflector, and `drydock status` reports it once. */
const outageCodes: ReadonlySet<number> = new Set([429, 503, 504]);

/**
 * Mirrors a resource (client-go's Reflector). It lists once, then watches from the list's resourceVersion and
 * resumes from the last version seen. It lists again only if that version has expired (410).
 */
export class Reflector<T extends ApiObject> {
  readonly #platform: Platform;
  readonly #logger: Logger;
  readonly #client: ResourceClient<T>;
  readonly #selection: Selection;
  readonly #sink: ReflectorSink<T>;
  readonly #backoff: Backoff;
  /** The resourceVersion to resume watching from, or undefined if a list is needed. */
  #resumeFrom: string | undefined;
  /** The newest version seen. An older list is rejected (C2 in api-client.ts). */
  #newest = 0;
  #warnedAtMillis = -Infinity;
  readonly #resource: string;
  readonly #subject: string;

  constructor(
    platform: Platform,
    client: ApiClient,
    ref: ResourceRef<T>,
    selection: Selection,
    sink: ReflectorSink<T>,
    backoff: BackoffOptions = reflectorBackoff,
  ) {
    this.#platform = platform;
    this.#logger = platform.logger.with({ resource: ref.resource });
    this.#resource = ref.resource;
    const { namespace, labelSelector, fieldSelector } = selection;
    this.#subject = [ref.group, ref.resource, namespace, labelSelector, fieldSelector]
      .filter(Boolean)
      .join(' ');
    this.#client = client.resource(ref);
    this.#selection = selection;
    this.#sink = sink;
    this.#backoff = new Backoff(platform.random, backoff);
  }

  /** The resourceVersion that the sink has reached, or 0 before the first list. */
  get revision(): number {
    return this.#newest;
  }

  /** Runs until `signal` aborts. Failures are retried with backoff. */
  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      try {
        if (this.#resumeFrom === undefined) await this.#list(signal);
        else if (await this.#watch(this.#resumeFrom, signal)) continue;
        else await this.#platform.clock.sleep(this.#backoff.nextMillis(), signal);
      } catch (error) {
        if (error instanceof NetworkError && error.message === serverLostMessage) continue;
        this.#failed(error, signal);
        await this.#platform.clock.sleep(this.#backoff.nextMillis(), signal);
      }
    }
    this.#platform.lastingErrors?.clear('list and watch', this.#subject);
  }

  #failed(error: unknown, signal: AbortSignal): void {
    if (!(error instanceof ApiError || error instanceof NetworkError)) {
      this.#platform.containment.contain('watch', error, { resource: this.#resource });
      // The sink may have missed an event, so the watch cannot resume.
      this.#resumeFrom = undefined;
      return;
    }
    if (isExpired(error)) this.#resumeFrom = undefined;
    const nowMillis = this.#platform.clock.monotonicMillis();
    // An expired resourceVersion is routine, and so is a request that fails during shutdown.
    const isRoutine = isExpired(error) || signal.aborted;
    if (!isRoutine && error instanceof ApiError && !outageCodes.has(error.status.code))
      this.#platform.lastingErrors?.publish({
        component: 'list and watch',
        object: this.#subject,
        cause: error.message,
        lifetimeMillis: reportedMillis,
      });
    const warns = !isRoutine && nowMillis - this.#warnedAtMillis >= warningIntervalMillis;
    if (warns) this.#warnedAtMillis = nowMillis;
    this.#logger[warns ? 'warn' : 'debug']('list or watch failed', { error: error.message });
  }

  async #list(signal: AbortSignal): Promise<void> {
    const list = await listAllPages(this.#client, this.#selection, signal);
    if (signal.aborted) return;
    const version = versionOf(list.metadata.resourceVersion);
    if (version < this.#newest) {
      throw new NetworkError('EOTHER', `the server listed version ${version}, older than ${this.#newest}`);
    }
    this.#newest = version;
    this.#resumeFrom = list.metadata.resourceVersion;
    this.#platform.lastingErrors?.clear('list and watch', this.#subject);
    await runInSlices(this.#platform.clock, `cache ${this.#resource}`, this.#sink.replace(list.items));
  }

  /** Runs one watch to its end. Returns whether it received any event, including a bookmark. */
  async #watch(from: string, signal: AbortSignal): Promise<boolean> {
    let receivedEvent = false;
    const timeoutSeconds = watchSecondsMin.value + this.#platform.random.integer(watchSecondsMin.value);
    const events = this.#client.watch({ ...this.#selection, resourceVersion: from, timeoutSeconds, signal });
    for await (const event of events) {
      if (signal.aborted) break;
      const { resourceVersion } = event.object.metadata;
      const version = versionOf(resourceVersion);
      if (version < this.#newest) {
        throw new NetworkError('EOTHER', `the watch went back to ${version} from ${this.#newest}`);
      }
      if (!receivedEvent) this.#platform.lastingErrors?.clear('list and watch', this.#subject);
      receivedEvent = true;
      this.#backoff.reset();
      this.#newest = version;
      this.#resumeFrom = resourceVersion;
      if (event.type !== 'BOOKMARK') this.#sink.apply(event);
    }
    return receivedEvent;
  }
}

/**
 * Lists in pages, all at the resourceVersion of the first. If that version is compacted before the last page,
 * lists again without pages, as client-go's pager does. The result is incomplete if `signal` aborted.
 */
export async function listAllPages<T extends ApiObject>(
  client: Pick<ResourceClient<T>, 'list'>,
  selection: Selection = {},
  signal?: AbortSignal,
): Promise<ApiList<T>> {
  let page = await client.list({ ...selection, limit: pageSize.value });
  const items = [...page.items];
  for (
    let token = page.metadata.continue;
    token !== undefined && token !== '';
    token = page.metadata.continue
  ) {
    if (signal?.aborted === true) break;
    try {
      page = await client.list({ ...selection, limit: pageSize.value, continue: token });
    } catch (error) {
      if (!isExpired(error)) throw error;
      return client.list(selection);
    }
    for (const item of page.items) items.push(item);
  }
  return { ...page, items };
}

function isExpired(error: unknown): boolean {
  return isApiError(error, 'Expired') || isApiError(error, 'Gone');
}

/** Since Kubernetes 1.35 clients may compare resourceVersions as integers. */
function versionOf(resourceVersion: string): number {
  const version = Number(resourceVersion);
  if (!Number.isSafeInteger(version)) {
    throw new NetworkError(
      'EOTHER',
      `the server sent an invalid resourceVersion ${JSON.stringify(resourceVersion)}`,
    );
  }
  return version;
}
