import { assertScenario, runScenario } from 'drydock/sim';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';

const timeout = 120_000;

test('the operator recovers from a crash and a missed event', { timeout }, async () => {
  const { violations, log } = await runScenario('scenario.yaml', { seed: 1, log: true });
  expect(violations).toEqual([]);
  expect(log?.join('\n')).toContain('reconciled blog: 1 pages');
});

test('the pages match after any resizes and failed writes', { timeout }, async () => {
  const step = fc.oneof(
    fc.record({ resize: fc.nat(4) }),
    fc.constant({ 'lose-response': { component: 'site-operator' } }),
    fc.constant({ 'reject-write': { component: 'site-operator' } }),
  );
  const property = fc.asyncProperty(fc.array(step, { minLength: 1, maxLength: 6 }), fc.nat(), (steps, seed) =>
    assertScenario(
      {
        name: 'resizes',
        extensions: ['./checks.ts'],
        cluster: { servers: 1, agents: 1 },
        objects: [{ file: 'manifests' }],
        controllers: [
          { name: 'site-operator', program: './src/main.ts', image: 'example.com/site-operator' },
        ],
        timeline: steps.map((one) => ({ at: '+1s', ...one })),
        expect: {
          always: ['pages-match'],
          finally: [
            {
              cel: 'objects("Site").all(s, s.status.observedGeneration == s.metadata.generation)',
              stays: '2s',
            },
          ],
        },
        duration: '1s',
      },
      { seed },
    ),
  );
  // Remove `seed` to try other cases in each run.
  await fc.assert(property, { numRuns: 3, seed: 1 });
});
