import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';

import { findShippedScenario, shippedScenarios } from '../../../sim/runner/shipped-scenarios.ts';
import { loadScenario } from '../../../sim/runner/source.ts';
import { pairVerdictOf, runPair } from '../../../sim/scenario/remedy/pair.ts';
import { simulate } from '../../../sim/scenario/simulation.ts';
import { engine } from '../engine/engine.ts';

/** How each `scenarios/outages/outage-NAME.yaml` fails. A pattern matches "checker: message" of the first violation. */
const outages: Readonly<Record<string, RegExp>> = {
  'store-quota': /^write-gap: no write was acknowledged/,
  'api-overload': /^api-latency: a request of kubectl took more than 3s/,
  'slow-disk': /^pods-running: 3 of 4 pods are running/,
  certificates: /^finally\[0\]: `nodes.all.*Ready.* is false/,
  dns: /^longest-outage: .*web could not resolve names.*coredns was OOMKilled/,
  'webhook-deadlock': /^pods-running: 0 of 3 .*ReplicaSet policy\/gate.*failed calling webhook/,
  'webhook-timeout': /^finally\[0\]: `nodes.exists.*Ready.* is false/,
};

it('every shipped outage has a row', () => {
  const shipped = shippedScenarios().filter(({ path }) => path.includes('/scenarios/outages/'));
  const expected = Object.keys(outages).map((name) => `pair-${name}`);
  expect(shipped.map(({ name }) => name)).toEqual(expected.toSorted());
});

describe.each(Object.entries(outages))('pair-%s', (name, failure) => {
  const load = (file = `pair-${name}`) => loadScenario({ type: 'file', file }, 1);

  it('cites its source', () => {
    expect(readFileSync(findShippedScenario(`pair-${name}`).path, 'utf8')).toMatch(/^# Source: https:/m);
  });

  it('fails in the stated way, and passes with its remedy without gaps', async () => {
    const report = await runPair(load(), (one) => simulate(one, { seed: 1, engine }));
    const [first] = report.violations;
    expect(`${first?.checker}: ${first?.message}`).toMatch(failure);
    const { violations, untested = [] } = report.remedy;
    expect({ violations, untested }).toEqual({ violations: [], untested: [] });
    expect(pairVerdictOf(report, report.remedy).outcome).toBe('reproduced');
  });

  it('keeps the released names of its two runs', () => {
    const { raw, remedy } = load();
    expect(load(`outage-${name}`).raw).toEqual({ ...raw, remedy: undefined });
    expect(load(`outage-${name}-remedy`).raw).toEqual(remedy.scenario.raw);
  });
});
