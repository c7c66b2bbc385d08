import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { isMap } from '../../src/api/formats/json.ts';
import type { JsonMap } from '../../src/api/formats/json.ts';
import { applyMergePatch } from '../../src/api/patch/merge-patch.ts';
import { structNamed } from '../../src/api/schema/library.ts';
import { strategicMerge } from '../../src/api/patch/strategic-merge-patch.ts';
import { propertyRuns } from '../thorough.ts';

type Item = Readonly<{ name: string; image?: string; args?: readonly string[] }>;

const names = ['a', 'b', 'c', 'd', 'e'];
const item = (name: string): fc.Arbitrary<Item> =>
  fc.record(
    {
      name: fc.constant(name),
      image: fc.constantFrom('1', '2'),
      args: fc.array(fc.constantFrom('x', 'y'), { maxLength: 2 }),
    },
    { requiredKeys: ['name'] },
  );
const items = fc.shuffledSubarray(names).chain((chosen) => fc.tuple(...chosen.map(item)));
const patchItems = fc
  .shuffledSubarray(names)
  .chain((chosen) =>
    fc.tuple(...chosen.map((name) => fc.oneof(item(name), fc.constant({ name, $patch: 'delete' as const })))),
  );

function patched(original: JsonMap, patch: JsonMap): JsonMap {
  const result = strategicMerge(original, patch, structNamed('v1.Pod'));
  if (!result.ok) throw result.error;
  return result.value;
}

function containersOf(pod: JsonMap): readonly Item[] {
  return (pod['spec'] as { containers: readonly Item[] }).containers;
}

describe('a strategic merge patch of a list with keys', () => {
  it('updates, adds and deletes items like a map indexed by merge key', async () => {
    await fc.assert(
      fc.property(items, patchItems, (live, patch) => {
        const model = new Map<string, JsonMap>(live.map((one) => [one.name, one]));
        for (const one of patch) {
          if ('$patch' in one) model.delete(one.name);
          else model.set(one.name, { ...model.get(one.name), ...one });
        }
        const result = containersOf(patched({ spec: { containers: live } }, { spec: { containers: patch } }));
        expect(new Map(result.map((one) => [one.name, one]))).toEqual(model);
        expect(result.length).toBe(model.size);
      }),
    );
  });

  it('follows $setElementOrder and preserves the order of unlisted items', async () => {
    await fc.assert(
      fc.property(items, fc.shuffledSubarray(names), (live, order) => {
        const patch = {
          spec: {
            '$setElementOrder/containers': order.map((name) => ({ name })),
            containers: order.map((name) => ({ name })),
          },
        };
        const result = containersOf(patched({ spec: { containers: live } }, patch)).map(({ name }) => name);
        expect(result.filter((name) => order.includes(name))).toEqual(order);
        expect(result.filter((name) => !order.includes(name))).toEqual(
          live.map(({ name }) => name).filter((name) => !order.includes(name)),
        );
      }),
    );
  });

  it('supports $patch: replace and $deleteFromPrimitiveList', async () => {
    await fc.assert(
      fc.property(
        items,
        items,
        fc.uniqueArray(fc.constantFrom('f', 'g', 'h')),
        fc.constantFrom('f', 'g'),
        (live, next, finalizers, gone) => {
          const replaced = patched(
            { spec: { containers: live } },
            { spec: { containers: [{ $patch: 'replace' }, ...next] } },
          );
          expect(containersOf(replaced)).toEqual(next);
          const result = patched(
            { metadata: { finalizers } },
            { metadata: { '$deleteFromPrimitiveList/finalizers': [gone] } },
          );
          expect((result['metadata'] as JsonMap)['finalizers']).toEqual(
            finalizers.filter((one) => one !== gone),
          );
        },
      ),
    );
  });

  it('retains only the keys listed in $retainKeys', async () => {
    const keys = fc.uniqueArray(fc.constantFrom('emptyDir', 'hostPath', 'secret', 'name'));
    await fc.assert(
      fc.property(keys, keys, (live, retained) => {
        const volume = { ...Object.fromEntries(live.map((key) => [key, {}])), name: 'v' };
        const patch = { name: 'v', $retainKeys: [...retained, 'name'] };
        const result = patched({ spec: { volumes: [volume] } }, { spec: { volumes: [patch] } });
        const [left] = (result['spec'] as { volumes: readonly JsonMap[] }).volumes;
        expect(Object.keys(left!).toSorted()).toEqual(
          [...new Set([...live.filter((key) => retained.includes(key)), 'name'])].toSorted(),
        );
      }),
    );
  });

  it('never throws, and equals a merge patch if there are no lists or directives', async () => {
    await fc.assert(
      fc.property(fc.jsonValue({ maxDepth: 4 }), fc.jsonValue({ maxDepth: 4 }), (original, patch) => {
        const result = strategicMerge({ spec: original }, { spec: patch }, structNamed('v1.Pod'));
        if (!result.ok || hasListOrDirective(patch)) return;
        expect(result.value).toEqual(applyMergePatch({ spec: original }, { spec: patch }));
      }),
      { numRuns: propertyRuns(1000) },
    );
  });
});

describe('a merge patch', () => {
  it('matches the reference algorithm of RFC 7386', async () => {
    await fc.assert(
      fc.property(fc.jsonValue({ maxDepth: 3 }), fc.jsonValue({ maxDepth: 3 }), (original, patch) => {
        expect(applyMergePatch(original, patch)).toEqual(naiveMerge(original, patch));
      }),
    );
  });
});

/** Implements the pseudocode in section 2 of the RFC. Like kube-apiserver, it also recurses into lists. */
function naiveMerge(target: unknown, patch: unknown): unknown {
  if (Array.isArray(patch)) return patch.map((item) => naiveMerge({}, item));
  if (!isMap(patch)) return patch;
  const result = Object.assign(Object.create(null) as Record<string, unknown>, isMap(target) ? target : {});
  for (const key of Object.keys(patch)) {
    if (patch[key] === null) delete result[key];
    else result[key] = naiveMerge(result[key], patch[key]);
  }
  return { ...result };
}

function hasListOrDirective(value: unknown): boolean {
  if (Array.isArray(value)) return true;
  return (
    isMap(value) && Object.entries(value).some(([key, one]) => key.startsWith('$') || hasListOrDirective(one))
  );
}

it('adds a new list verbatim, even with duplicate merge keys such as one port for two protocols', () => {
  const dns = { name: 'dns', ports: ['TCP', 'UDP'].map((protocol) => ({ containerPort: 53, protocol })) };
  for (const containers of [[], [{ name: 'dns' }]]) {
    const merged = strategicMerge({ containers }, { containers: [dns] }, structNamed('v1.PodSpec'));
    expect(merged).toEqual({ ok: true, value: { containers: [dns] } });
  }
});
