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
  // Each size is new, so that the fault before it has a write to hit.
  const step = fc.record({
    fault: fc.constantFrom('lose-response', 'reject-write'),
    resize: fc.constantFrom(0, 1, 3, 4),
  });
  const sequence = fc.uniqueArray(step, { minLength: 1, maxLength: 3, selector: ({ resize }) => resize });
  const property = fc.property(sequence, fc.nat(), (steps, seed) =>
    assertScenario(
      {
        name: 'resizes',
        extensions: ['./checks.ts'],
        cluster: { servers: 1, agents: 1, timing: 'default' },
        objects: [{ file: 'manifests' }],
        controllers: [
          { name: 'site-operator', program: './src/main.ts', image: 'example.com/site-operator' },
        ],
        timeline: steps.flatMap(({ fault, resize }) => [
          { at: '+1s', [fault]: { component: 'site-operator' } },
          { at: '+1s', resize },
        ]),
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
