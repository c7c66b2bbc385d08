import type { ResourceName } from '../../../src/api/meta/errors.ts';
import { allResourceInfos } from '../../../src/api/schema/resource-info.ts';
import type { ApiClient, WatchOptions } from '../../../src/client/api-client.ts';
import { overrideResources } from '../containers/override-resource.ts';
import type { LeanMember } from '../lean-member.ts';

/** The storage prefixes of the built-in resources, by `group/resource`. */
let prefixes: ReadonlyMap<string, string | undefined> | undefined;

/** Returns the prefix of a built-in resource's keys, with its final slash. */
function storagePrefixOf({ group, resource }: ResourceName): string | undefined {
  prefixes ??= new Map(
    allResourceInfos().map((info) => [`${info.group}/${info.resource}`, info.storagePrefix]),
  );
  const prefix = prefixes.get(`${group}/${resource}`);
  return prefix && `${prefix}/`;
}

/**
 * Wraps the client of a component on the server, so that it opens a watch only once the resource has changed.
 * Most resources never change, and each open watch costs a bookmark per minute and a new request every few minutes.
 */
export function deferWatches(client: ApiClient, member: LeanMember): ApiClient {
  return overrideResources(client, (resource, ref) => ({
    watch(options) {
      const prefix = storagePrefixOf(ref);
      if (prefix === undefined || !(Number(options.resourceVersion) > 0)) return resource.watch(options);
      return {
        [Symbol.asyncIterator]() {
          const events = resource.watch(options)[Symbol.asyncIterator]();
          let isOpen = false;
          return {
            next() {
              if (isOpen) return events.next();
              isOpen = true;
              return awaitChange(member, prefix, options).then(() => events.next());
            },
            return: () => events.return?.() ?? Promise.resolve({ done: true, value: undefined }),
          };
        },
      };
    },
  }));
}

/** Resolves when a key with `prefix` has changed since the watch's resourceVersion, or its signal aborts. */
async function awaitChange(
  member: LeanMember,
  prefix: string,
  { resourceVersion, signal }: WatchOptions,
): Promise<void> {
  if (signal?.aborted === true) return;
  const { promise, resolve } = Promise.withResolvers<void>();
  const wake = (): void => resolve();
  signal?.addEventListener('abort', wake);
  const watcher = member.onChange(prefix, Number(resourceVersion), wake);
  await promise;
  watcher.cancel();
  signal?.removeEventListener('abort', wake);
}
