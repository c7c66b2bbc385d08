import * as fc from 'fast-check';
import { expect, it } from 'vitest';

import { PodDeduplicator } from '../../../src/api/pods/deduplicator.ts';
import { propertyRuns } from '../../thorough.ts';

const textOf = (spec, uid = 'owner') =>
  JSON.stringify({ kind: 'Pod', apiVersion: 'v1', metadata: { ownerReferences: [{ uid }] }, spec });

function parseAll(texts) {
  const deduplicator = new PodDeduplicator();
  const pods = texts.map((text) => JSON.parse(text));
  for (const pod of pods) deduplicator.deduplicate(pod);
  return pods;
}

it('shares the equal parts of one owner’s pods', () => {
  const [a, b] = parseAll(['a', 'b'].map((nodeName) => textOf({ nodeName, containers: [{ name: 'web' }] })));
  expect(b.spec.containers).toBe(a.spec.containers);
  expect(b.spec.nodeName).toBe('b');
});

it('never changes the JSON of a pod', async () => {
  const { value } = fc.letrec((tie) => ({
    value: fc.oneof(
      { maxDepth: 3 },
      fc.constantFrom(null, 0, '0', [], {}, { a: 0, b: 0 }, { b: 0, a: 0 }),
      fc.array(tie('value'), { maxLength: 2 }),
      fc.dictionary(fc.constantFrom('a', '0', '__proto__', 'length'), tie('value'), { maxKeys: 2 }),
    ),
  }));
  const property = fc.property(fc.array(value), (specs) => {
    const texts = specs.map((spec) => textOf(spec));
    expect(parseAll(texts).map((pod) => JSON.stringify(pod))).toEqual(texts);
  });
  await fc.assert(property, { numRuns: propertyRuns(500) });
});

it('retains neither large pods nor those of many owners', () => {
  const large = textOf({ hostname: 'x'.repeat(40_000) });
  const others = Array.from({ length: 200 }, (_, i) => textOf({}, `other-${i}`));
  for (const pods of [parseAll([large, large]), parseAll([textOf({}), ...others, textOf({})])])
    expect(pods.at(-1).spec).not.toBe(pods[0].spec);
});
