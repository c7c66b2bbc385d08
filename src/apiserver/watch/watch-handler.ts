import { expired, timeoutTooLargeResourceVersion } from '../../api/meta/errors.ts';
import type { JsonMap } from '../../api/formats/json.ts';
import { apiVersionOf } from '../../api/meta/resource.ts';
import type { Resource } from '../../api/meta/resource.ts';
import { canonicalize } from '../../api/schema/canonical.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import { must } from '../../base/assert.ts';
import type { Platform } from '../../platform/platform.ts';
import { schemaTypeOf } from '../requests/body.ts';
import { backlogOf, type Backlog } from './backlog.ts';
import { SeenEvent } from './cache-event.ts';
import type { CacheEvent } from './cache-event.ts';
import type { ListOptions } from '../requests/list-options.ts';
import type { Registry } from '../registry/registry.ts';
import type { Presentation } from '../serialization/presentation.ts';
import { Watcher } from './watcher.ts';

/**
 * A watch without a timeout gets a random one between this and twice this, so that clients do not all
 * reconnect at once.
 */
const watchSecondsMinDefault = 1_800;
/** The cap on a requested timeout, because timers count milliseconds in 32 bits. */
const watchSecondsMax = 1_000_000;

/** Marks the bookmark that ends the initial events (KEP-3157). */
const initialEventsEnd = 'k8s.io/initial-events-end';

/**
 * Starts a client's watch. It delivers the initial events or the missed changes, then live changes, all from
 * one cache.
 *
 * @throws ApiError Timeout if the requested revision is not reached, or TooManyRequests until the cache is
 * filled
 */
export async function startWatch(
  platform: Platform,
  registry: Registry,
  options: ListOptions,
  presentation: Presentation,
  watchSecondsMin = watchSecondsMinDefault,
): Promise<Watcher> {
  const { cache, resource } = registry;
  const { resourceVersion, sendInitialEvents, matches, pin } = options;
  await registry.waitUntilReady();
  // "Most recent" means the store's latest revision, not the latest that this cache has seen.
  if (resourceVersion === undefined) await registry.waitUntilConsistent();
  const isResumed = sendInitialEvents !== true && (resourceVersion ?? 0) > 0;
  if (
    sendInitialEvents === true &&
    resourceVersion !== undefined &&
    !(await cache.waitUntilFresh(resourceVersion))
  ) {
    throw timeoutTooLargeResourceVersion(resourceVersion, cache.revision);
  }

  const bookmarkAt = (revision: number, annotations?: Readonly<Record<string, string>>): Uint8Array => {
    const metadata = { resourceVersion: String(revision), ...(annotations !== undefined && { annotations }) };
    return presentation.bookmark(emptyObject(resource, metadata));
  };
  const tooOld = (revision: number, oldest: number): Uint8Array => {
    const { status } = expired(`too old resource version: ${revision} (${oldest})`);
    const { serializer } = presentation;
    return serializer.frame('ERROR', serializer.encode(status as unknown as JsonMap));
  };
  const prefix = registry.keyPrefixOf(options.namespace);
  const isInScope = (event: CacheEvent): boolean =>
    options.namespace === undefined || event.parentKey === prefix;

  // No await from here to `subscribe`: the backlog and the live events must meet without gap or overlap.
  const startRevision = isResumed ? resourceVersion! : cache.revision;
  const missed = isResumed ? cache.changesSince(startRevision) : undefined;
  let backlog: Backlog | undefined;
  if (missed !== undefined) {
    backlog = backlogOf(missed.filter(isInScope), (event) => {
      const visible = event.seenThrough(matches);
      return visible && presentation.event(visible);
    });
  } else if (!isResumed && sendInitialEvents !== false) {
    const objects = (pin && cache.lookUp(resource, options.namespace, pin)) ?? cache.snapshot(prefix).objects;
    const endsWithBookmark = sendInitialEvents === true && options.allowWatchBookmarks;
    backlog = backlogOf(
      // A kubelet's watch must not be charged for the pods of all other nodes.
      pin === undefined ? objects : objects.filter(({ outline }) => pin.read(outline) === pin.value),
      (object) =>
        (matches?.(object.outline) ?? true) ? presentation.event(new SeenEvent('ADDED', object)) : undefined,
      endsWithBookmark ? () => bookmarkAt(startRevision, { [initialEventsEnd]: 'true' }) : undefined,
    );
  }

  const { clock, random } = platform;
  const requestedSeconds = Math.min(options.timeoutSeconds ?? 0, watchSecondsMax);
  const timeoutSeconds =
    requestedSeconds > 0 ? requestedSeconds : watchSecondsMin + random.integer(watchSecondsMin);
  const watcher = new Watcher(
    {
      clock,
      rounds: cache.rounds,
      frameOf: (visible) => presentation.event(visible),
      timeoutMillis: timeoutSeconds * 1000,
      ...(options.allowWatchBookmarks && {
        bookmark: () => {
          cache.requestProgress();
          return cache.revision >= startRevision ? bookmarkAt(cache.revision) : undefined;
        },
      }),
      closed: () => unsubscribe(),
    },
    backlog,
  );
  const unsubscribe = cache.subscribe(
    {
      changed: (event) => {
        if (event.revision <= startRevision || !isInScope(event)) return;
        const visible = event.seenThrough(matches);
        if (visible !== undefined) watcher.push(visible);
      },
      ended: (reason) =>
        watcher.end(reason === 'expired' ? tooOld(startRevision, cache.oldestRevision) : undefined),
    },
    pin,
  );
  if (isResumed && missed === undefined) watcher.end(tooOld(startRevision, cache.oldestRevision));
  return watcher;
}

/** Returns the object of a bookmark event, which has only a kind and metadata. */
function emptyObject(resource: Resource, metadata: JsonMap): ApiObject {
  const bare = { kind: resource.kind, apiVersion: apiVersionOf(resource), metadata };
  if (resource.isCustom === true) return bare as unknown as ApiObject;
  const canonical = canonicalize(bare, schemaTypeOf(resource));
  return must(
    canonical.ok ? canonical.value.value : undefined,
    'an empty object must match its schema',
  ) as unknown as ApiObject;
}
