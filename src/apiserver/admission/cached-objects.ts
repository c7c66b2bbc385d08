import type { Resource } from '../../api/meta/resource.ts';
import { isApiError } from '../../api/meta/status.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import { compareStrings } from '../../base/order.ts';
import type { Registries } from '../registry/registries.ts';
import type { Registry } from '../registry/registry.ts';

/** Where objects of a kind are, in the version that plugins read. */
export type KindPlace = Pick<Resource, 'group' | 'version' | 'resource'>;

export const namespaces = { group: '', version: 'v1', resource: 'namespaces' } as const;

/**
 * Objects of other kinds as plugins see them: from the caches, so a moment old. Of a kind that is not served there
 * are none.
 */
export class CachedObjects {
  readonly #registries: Registries;

  constructor(registries: Registries) {
    this.#registries = registries;
  }

  /** False when there are none for sure. Every write asks for a few kinds that most clusters have nothing of. */
  mayHave(kind: KindPlace): boolean {
    const cache = this.#registryOf(kind)?.cache;
    return cache !== undefined && (!cache.ready || cache.size > 0);
  }

  /** Those of a namespace, or all, in key order. Rejects with TooManyRequests while the cache is not filled. */
  async list<T extends ApiObject>(kind: KindPlace, namespace?: string): Promise<readonly T[]> {
    const registry = this.#registryOf(kind);
    if (registry === undefined) return [];
    if (!registry.cache.ready) await registry.waitUntilReady();
    const { objects } = registry.cache.snapshot(registry.keyPrefixOf(namespace));
    return objects.map(({ object }) => object as T);
  }

  /** What the cache has, at once; undefined also while it is not filled. */
  peek<T extends ApiObject>(kind: KindPlace, namespace: string | undefined, name: string): T | undefined {
    return this.#registryOf(kind)?.peek(namespace, name) as T | undefined;
  }

  get<T extends ApiObject>(
    kind: KindPlace,
    namespace: string | undefined,
    name: string,
  ): Promise<T | undefined> {
    return this.#read(kind, namespace, name, 0);
  }

  /** The same, but what the cache has not heard of yet is looked for in the store. */
  async find<T extends ApiObject>(
    kind: KindPlace,
    namespace: string | undefined,
    name: string,
  ): Promise<T | undefined> {
    return this.peek<T>(kind, namespace, name) ?? (await this.present(kind, namespace, name));
  }

  /** As it is in the store now. */
  present<T extends ApiObject>(
    kind: KindPlace,
    namespace: string | undefined,
    name: string,
  ): Promise<T | undefined> {
    return this.#read(kind, namespace, name, undefined);
  }

  async #read<T extends ApiObject>(
    kind: KindPlace,
    namespace: string | undefined,
    name: string,
    resourceVersion: number | undefined,
  ): Promise<T | undefined> {
    const registry = this.#registryOf(kind);
    if (registry === undefined) return undefined;
    try {
      return (await registry.get(namespace, name, resourceVersion)) as T;
    } catch (error) {
      if (isApiError(error, 'NotFound')) return undefined;
      throw error;
    }
  }

  #registryOf({ group, version, resource }: KindPlace): Registry | undefined {
    const found = this.#registries.find(group, version, resource);
    return found && this.#registries.of(found);
  }
}

/** Of several that are marked as the default the newest counts, and of equally old ones the first by name. */
export function defaultOf<T extends ApiObject>(
  objects: readonly T[],
  annotations: readonly string[],
): T | undefined {
  const marked = objects.filter(({ metadata }) =>
    annotations.some((annotation) => metadata.annotations?.[annotation] === 'true'),
  );
  return marked.toSorted(
    (a, b) =>
      compareStrings(b.metadata.creationTimestamp, a.metadata.creationTimestamp) ||
      compareStrings(a.metadata.name, b.metadata.name),
  )[0];
}
