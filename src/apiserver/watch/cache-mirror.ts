import type { ApiObject } from '../../api/types/meta.ts';
import type { Registry } from '../registry/registry.ts';

/** Maintains state that is derived from a resource's objects. */
export interface Mirror {
  /** Clears the state. All objects are then delivered again as new. */
  reset(): void;
  /** `previous` is undefined for a new object, and `current` is undefined for a deleted one. */
  changed(current: ApiObject | undefined, previous: ApiObject | undefined): void;
}

/**
 * Notifies `mirror` of every object in the resource's cache and of every later change, until the server
 * stops. After a relist, and after a change for which `mirror` throws, it is rebuilt from the current
 * objects.
 */
export function mirrorCache(registry: Registry, mirror: Mirror): void {
  const { cache } = registry;
  mirror.reset();
  if (cache.ready) cache.visitAll((object) => mirror.changed(object, undefined));
  cache.subscribe({
    changed: ({ current, previous }) => mirror.changed(current?.object, previous?.object),
    ended: (reason) => {
      if (reason === 'expired') mirrorCache(registry, mirror);
    },
  });
}
