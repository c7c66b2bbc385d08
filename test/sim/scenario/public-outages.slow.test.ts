import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';

import { shippedScenarioPath, shippedScenarios } from '../../../sim/runner/shipped-scenarios.ts';
import { loadScenario } from '../../../sim/runner/source.ts';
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

function run(name: string) {
  return simulate(loadScenario({ type: 'file', file: name }, 1), { seed: 1, engine });
}

it('every shipped outage has a row and a remedy', () => {
  const shipped = shippedScenarios().filter(({ path }) => path.includes('/scenarios/outages/'));
  const expected = Object.keys(outages).flatMap((name) => [`outage-${name}`, `outage-${name}-remedy`]);
  expect(shipped.map(({ name }) => name)).toEqual(expected.toSorted());
});

describe.each(Object.entries(outages))('outage-%s', (name, failure) => {
  it('cites its source, and is listed as failing', () => {
    const text = readFileSync(shippedScenarioPath(`outage-${name}`), 'utf8');
    expect(text).toMatch(/^# Source: https:/m);
    expect(text).toMatch(/^about: ['"]Fails: /m);
  });

  it('fails in the stated way', async () => {
    const [first] = (await run(`outage-${name}`)).violations;
    expect(`${first?.checker}: ${first?.message}`).toMatch(failure);
  });

  it('passes with its remedy, and without gaps', async () => {
    const { violations, untested = [] } = await run(`outage-${name}-remedy`);
    expect({ violations, untested }).toEqual({ violations: [], untested: [] });
  });
});
