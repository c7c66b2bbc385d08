import { expect, it } from 'vitest';

import { CachedObjects } from '../../../src/apiserver/admission/cached-objects.ts';
import type { Registries } from '../../../src/apiserver/registry/registries.ts';

/** Otherwise a server that has just started would let writes bypass webhooks, policies and quotas. */
it.each([
  { ready: false, size: 0, mayHave: true },
  { ready: true, size: 1, mayHave: true },
  { ready: true, size: 0, mayHave: false },
])('reports no objects only if the cache is filled: %o', ({ mayHave, ...cache }) => {
  const registries = { find: () => ({}), of: () => ({ cache }) } as unknown as Registries;
  const quotas = { group: '', version: 'v1', resource: 'resourcequotas' };
  expect(new CachedObjects(registries).mayHave(quotas)).toBe(mayHave);
});
