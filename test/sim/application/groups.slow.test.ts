import { dirname } from 'node:path';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';

import { runApplicationTest } from '../../../sim/application/runner/application-test.ts';
import { TestCache } from '../../../sim/runner/test-cache.ts';
import { loadGroups } from '../../../src/cli/commands/sim/test/application.ts';
import { fileWith, load, separableExamples } from '../scenario/outage-examples.ts';

async function reportOf(objects, cache) {
  const test = await load(fileWith(objects), { faults: 'rollout' }, loadGroups);
  return (await runApplicationTest(test, { baseline: [], jobs: 1, verify: 'never', cache, onProgress() {} }))
    .report;
}

function findingsIn(...reports) {
  const all = reports.flatMap(({ findings }) => findings);
  return Object.fromEntries(all.map((one) => [one.id, { ...one, file: '', line: 0, replay: '' }]));
}

it(
  'finds the same in combined examples as in each alone, with and without the cache',
  { timeout: 600_000 },
  async () => {
    const candidates = separableExamples().filter(({ flags }) => Object.values(flags).join() === 'rollout');
    const property = fc.property(
      fc.shuffledSubarray(candidates, { minLength: 2, maxLength: 3 }),
      async (examples) => {
        const cache = new TestCache(dirname(fileWith('')), 'runs');
        const alone = [];
        for (const { objects } of examples) alone.push(await reportOf(objects, cache));
        const combined = examples.flatMap(({ objects }) => objects);
        const [simulated, cached] = [await reportOf(combined), await reportOf(combined, cache)];
        expect(simulated.findings.map(({ cause }) => cause)).toEqual(
          expect.arrayContaining(examples.map(({ cause }) => cause)),
        );
        expect(cached.groups.filter(({ isCached }) => !isCached)).toEqual([]);
        for (const report of [simulated, cached]) expect(findingsIn(report)).toEqual(findingsIn(...alone));
      },
    );
    await fc.assert(property, { numRuns: 2, endOnFailure: true });
  },
);
