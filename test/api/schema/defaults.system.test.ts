import * as fc from 'fast-check';
import { expect, it } from 'vitest';

import { canonicalize } from '../../../src/api/schema/canonical.ts';
import { withDefaults } from '../../../src/api/schema/defaults.ts';
import { allStructs, structNamed } from '../../../src/api/schema/library.ts';
import { arbitraryObject } from './arbitrary-object.ts';

it('applies declared defaults at any depth, in struct order', () => {
  const service = { spec: { clusterIP: 'None', ports: [{ port: 80 }, { port: 81, protocol: 'UDP' }] } };
  expect(JSON.stringify(withDefaults(service, structNamed('v1.Service')))).toBe(
    '{"spec":{"ports":[{"protocol":"TCP","port":80},{"port":81,"protocol":"UDP"}],"clusterIP":"None"}}',
  );
});

it('returns the same object if it is complete or malformed', () => {
  const pod = structNamed('v1.Pod');
  const whole = { spec: { containers: [{ name: 'c', ports: [{ containerPort: 1, protocol: 'UDP' }] }] } };
  expect(withDefaults(whole, pod)).toBe(whole);
  const wrong = { spec: { containers: 'none', volumes: [3, null] } };
  expect(withDefaults(wrong, pod)).toBe(wrong);
  // A default that equals the Go zero value is omitted from the JSON.
  expect(withDefaults({ spec: {} }, structNamed('autoscaling/v1.Scale'))).toEqual({ spec: {} });
});

it('is idempotent, preserves set fields and keeps canonical objects canonical', async () => {
  const structs = allStructs().filter((struct) =>
    /v1\.(Pod|Service|Replication|Persistent)/.test(struct.name),
  );
  await fc.assert(
    fc.property(
      fc
        .constantFrom(...structs)
        .chain((struct) => arbitraryObject(struct).map((object) => ({ struct, object }))),
      ({ struct, object }) => {
        const canonical = canonicalize(object, struct);
        if (!canonical.ok) throw new Error(canonical.error);
        const once = withDefaults(canonical.value.value, struct);
        expect(withDefaults(once, struct)).toBe(once);
        expect(once).toMatchObject(withoutNulls(canonical.value.value));
        const again = canonicalize(once, struct);
        expect(again.ok && again.value.value).toBe(once);
      },
    ),
    { numRuns: 300 },
  );
});

/** Removes null fields, because a default may replace them. */
function withoutNulls(value: unknown): object {
  return JSON.parse(JSON.stringify(value), function (this: unknown, _key, item: unknown) {
    return item === null && !Array.isArray(this) ? undefined : item;
  }) as object;
}
