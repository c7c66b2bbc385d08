import type { ApiObject, WatchEvent } from '../../../src/api/types/meta.ts';
import type { Registry } from '../../../src/apiserver/registry/registry.ts';
import type { ListOptions } from '../../../src/apiserver/requests/list-options.ts';
import type { CacheEvent, SeenEvent } from '../../../src/apiserver/watch/cache-event.ts';
import { watcherQueueMax } from '../../../src/apiserver/watch/watcher.ts';
import type { Incarnation } from '../../engine/core/incarnation.ts';

/** A component's route to the registry of one resource. */
export interface DirectRoute {
  readonly registry: Registry;
  readonly client: Incarnation;
  readonly server: Incarnation;
  /** Samples the one-way latency. */
  delayMillis(): number;
}

/**
 * Yields the changes in a watch cache, without a timeout or bookmarks. If the server stops or the client falls
 * behind, it returns the revision after which a real watch must continue.
 */
export async function* watchCache(
  route: DirectRoute,
  { namespace, matches, pin, resourceVersion = 0 }: ListOptions,
  present: (object: ApiObject) => ApiObject,
  signal: AbortSignal | undefined,
): AsyncGenerator<WatchEvent<ApiObject>, number> {
  const { registry, client, server } = route;
  let revision = resourceVersion;
  const missed = registry.cache.changesSince(revision);
  if (missed === undefined || signal?.aborted === true) return revision;
  const prefix = namespace && registry.keyPrefixOf(namespace);
  const queue: SeenEvent[] = [];
  let hasEnded = false;
  let resume: (() => void) | undefined;
  const wake = (): void => {
    if (resume !== undefined) client.after(route.delayMillis(), 'direct watch', resume);
    resume = undefined;
  };
  const changed = (event: CacheEvent): void => {
    if (event.revision <= resourceVersion || (prefix !== undefined && event.parentKey !== prefix)) return;
    const seen = event.seenThrough(matches);
    if (seen === undefined) return;
    if (queue.push(seen) > watcherQueueMax.value) ended();
    wake();
  };
  const ended = (): void => {
    hasEnded = true;
    unsubscribe();
    for (const incarnation of [client, server]) incarnation.detach(connection);
    signal?.removeEventListener('abort', ended);
    wake();
  };
  const unsubscribe = registry.cache.subscribe({ changed, ended }, pin);
  const connection = { incarnationEnded: ended };
  for (const incarnation of [client, server]) incarnation.attach(connection);
  signal?.addEventListener('abort', ended);
  try {
    missed.forEach(changed);
    for (;;) {
      if (hasEnded) return revision;
      if (queue.length === 0) await new Promise<void>((resolve) => (resume = resolve));
      else
        for (const { type, object } of queue.splice(0)) {
          revision = object.revision;
          yield { type, object: present(object.clientObject) };
        }
    }
  } finally {
    ended();
  }
}
