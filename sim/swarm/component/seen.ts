import type { ApiObject, WatchEvent } from '../../../src/api/types/meta.ts';
import type { ResourceRef } from '../../../src/client/api-client.ts';
import { keyOf, type ObjectKey } from '../../../src/client/informer.ts';
import type { InspectedInformer } from '../../../src/client/shared-informer.ts';
import type { Objects } from '../../checks/checkers/cluster/placement.ts';

/** One version of an object that an instance has received. */
export interface Sighting<T extends ApiObject = ApiObject> {
  readonly object: T;
  readonly via: WatchEvent<T>['type'] | 'list' | 'response';
  readonly atMillis: number;
}

/** What one instance has received from the API. */
export class Seen {
  /** The instance's informers, oldest first. Each leadership term adds its own. */
  readonly informers: InspectedInformer[] = [];
  readonly #sightings = new Map<string, Sighting[]>();

  add({ resource }: ResourceRef<ApiObject>, sighting: Sighting): void {
    const key = `${resource}/${keyOf(sighting.object)}`;
    this.#sightings.getOrInsert(key, []).push(sighting);
  }

  /** Returns the content of the newest informer of a resource. */
  cached<T extends ApiObject>({ resource }: ResourceRef<T>): readonly T[] {
    return (this.informers.findLast(({ ref }) => ref.resource === resource)?.lister.list() ?? []) as T[];
  }

  /** The informers, with the interface of the store. */
  readonly objects: Objects = {
    list: (ref) => this.cached(ref as never),
    get: (ref, namespace, name) =>
      this.objects
        .list(ref)
        .find(({ metadata }) => metadata.name === name && metadata.namespace === namespace),
  };

  /** Returns everything received under a key, from watches, lists and responses, in order of arrival. */
  history<T extends ApiObject>(
    { resource }: Partial<ResourceRef<T>>,
    key: ObjectKey,
  ): readonly Sighting<T>[] {
    return (this.#sightings.get(`${resource}/${key}`) ?? []) as Sighting<T>[];
  }
}
