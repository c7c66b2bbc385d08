import type { ApiObject } from '../../api/types.ts';
import type { Registry } from '../registry/registry.ts';

/** Who keeps something that is derived from a resource's objects. */
export interface Mirror {
  /** Forget everything: all objects follow as new ones. */
  reset(): void;
  /** `previous` undefined = new, `current` undefined = gone. */
  changed(current: ApiObject | undefined, previous: ApiObject | undefined): void;
}

/** Tells `mirror` of every object in the resource's cache and of every change from then on, through relists, until the server stops. */
export function mirrorCache(registry: Registry, mirror: Mirror): void {
  const { cache } = registry;
  mirror.reset();
  if (cache.ready) {
    for (const object of registry.cachedObjects()) mirror.changed(object, undefined);
  }
  cache.subscribe({
    changed: ({ current, previous }) => mirror.changed(current?.object, previous?.object),
    ended: (why) => {
      if (why === 'expired') mirrorCache(registry, mirror);
    },
  });
}
