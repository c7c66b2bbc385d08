import { expect, it } from 'vitest';

import { pathFields } from '../../../sim/scenario/model-gaps/simulated-fields.ts';
import { simulate } from '../../../sim/scenario/simulation.ts';
import { shareOf } from '../../thorough.ts';
import { engine } from '../engine/engine.ts';
import { parse } from './application-objects.ts';
import { pairs } from './field-pairs.ts';

/** These decide the number of pods, and no request passes through them. */
const scalingKinds = new Set(['HorizontalPodAutoscaler', 'PodDisruptionBudget']);
const untilMillis = 7000;

it('has a pair for each field on the path of a request that the table calls simulated', () => {
  const fields = Object.entries(pathFields)
    .filter(([kind]) => !scalingKinds.has(kind))
    .flatMap(([kind, structs]) =>
      Object.entries(structs).flatMap(([path, { simulated = '' }]) =>
        (simulated.match(/\S+/g) ?? [])
          // If only one value is simulated, any other one is a gap.
          .filter((word) => !word.includes('=') || word.includes('|'))
          .map((word) => [path, word.replace(/=.*/, '')].filter(Boolean).join('.'))
          .filter((field) => !(field in structs))
          .map((field) => `${kind} ${field}`),
      ),
    );
  expect(pairs.map(({ kind, path }) => `${kind} ${path}`).toSorted()).toEqual(fields.toSorted());
});

function withValue(parent, [key, ...rest], value) {
  if (key === undefined) return value;
  return Array.isArray(parent)
    ? parent.with(0, withValue(parent[0], [key, ...rest], value))
    : { ...parent, [key]: withValue(parent?.[key], rest, value) };
}

async function availabilityOf({ objects, client, behaviours = [], agents = 1, step }, apply) {
  const parsed = parse({
    cluster: { agents },
    objects,
    behaviours,
    workload: { service: [{ name: 'web', ...client }] },
    timeline: [{ at: '4s', apply }, ...(step === undefined ? [] : [{ at: '4500ms', ...step }])],
    expect: { 'internal-rules': false },
  });
  expect(parsed.error).toBeUndefined();
  const { services, violations } = await simulate(parsed.value, { seed: 1, engine, untilMillis });
  expect({ violations, status: services[0].status }).toEqual({ violations: [], status: 'measured' });
  return services[0].availability;
}

it.each(shareOf(pairs, 12))(
  '$kind $path changes the availability',
  async ({ kind, path, value, setup, isInitial }) => {
    const index = setup.objects.findIndex((one) => one.kind === kind);
    const given = setup.objects[index];
    const original =
      setup.before === undefined ? given : { ...given, spec: { ...given.spec, ...setup.before } };
    const changed = withValue(original, path.split('.'), value);
    const first = await availabilityOf(setup, original);
    const second = await availabilityOf(
      isInitial ? { ...setup, objects: setup.objects.with(index, changed) } : setup,
      changed,
    );
    // Chance alone cannot make one run perfect, and fail several requests of the other.
    expect(Math.max(first, second)).toBe(1);
    expect(Math.min(first, second)).toBeLessThan(0.97);
  },
);
