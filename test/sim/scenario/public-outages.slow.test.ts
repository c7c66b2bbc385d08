import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';

import { findShippedScenario, shippedScenarios } from '../../../sim/runner/shipped-scenarios.ts';
import { loadScenario } from '../../../sim/runner/source.ts';
import { pairVerdictOf, runPair } from '../../../sim/scenario/remedy/pair.ts';
import { simulate } from '../../../sim/scenario/simulation.ts';
import { engine } from '../engine/engine.ts';

/** How each `scenarios/pairs/pair-NAME.yaml` fails. A pattern matches "checker: message" of the first violation. */
const outages: Readonly<Record<string, RegExp>> = {
  'store-quota': /^write-gap: no write was acknowledged/,
  'api-overload': /^api-latency: a request of kubectl took more than 3s/,
  'slow-disk': /^pods-running: 3 of 4 pods are running/,
  certificates: /^finally\[0\]: `nodes.all.*Ready.* is false/,
  dns: /^longest-outage: .*web could not resolve names.*coredns was OOMKilled/,
  'webhook-deadlock': /^pods-running: 0 of 3 .*ReplicaSet policy\/gate.*failed calling webhook/,
  'webhook-timeout': /^finally\[0\]: `nodes.exists.*Ready.* is false/,
  'starved-hub': /^availability: .*because the CPUs of agent-1 were used up/,
  'busy-probe': /^availability: .*the only replica of prometheus was not ready/,
  'short-timeout': /^availability: Service default\/flags .*db did not respond in time/,
  'packed-nodes': /^availability: .*counter connections was used up while the CPUs of flags-1 were used up/,
  'memory-leak': /^longest-outage: .*hub was OOMKilled/,
  'node-disk': /^pods-running: 3 of 4 pods are running/,
  'full-volume': /^longest-outage: .*the volume of its claim db was full/,
  'build-slots': /^availability: .*counter build-slots was used up$/,
  'pod-addresses': /^pods-running: 5 of 10 .*no pod address is left/,
  'pool-maximum': /^pods-running: 0 of 2 .*Insufficient memory/,
  'slow-nodes': /^pods-running: 3 of 12 .*Insufficient memory/,
  'api-memory': /^api-availability: .*connection refused/,
  defragmentation: /^api-latency: a request of writer took more than 5s/,
};

/** What the chain of a saturation must show, in this order. A pattern matches its links, one on each line. */
const chains: Readonly<Record<string, RegExp>> = {
  'starved-hub': /^scale: .*Node agent-1: CPU used up/ms,
  'busy-probe': /prometheus: workers used up.*Readiness probe failed: no response/s,
  'short-timeout': /db: workers used up.*db: queue used up/s,
  'packed-nodes': /Node flags-1: CPU used up/,
  'memory-leak': /exceeds its memory limit/,
  'node-disk': /^drain: .*Node agent-2: disk used up/ms,
  'full-volume': /default\/db: volume used up/,
  'build-slots': /^scale: .*build-slots used up/ms,
  'pod-addresses': /^scale: .*Pool live: pod addresses used up/ms,
  'pool-maximum': /Pool user: adds 2 nodes.*Pool user: nodes used up/s,
  'slow-nodes': /Insufficient memory.*adds 3 nodes, with a boot time of 600 s/s,
  // A step without effect would have its reason at the end of the line.
  'api-memory': /name: relist[^\n]*\}$.*API server memory used up.*kubelet has the most/ms,
  defragmentation: /server-1: member is defragmenting/,
};

it('every shipped outage has a row', () => {
  const shipped = shippedScenarios().filter(({ path }) => /\/pairs\/(?!load-)/.test(path));
  const expected = Object.keys(outages).map((name) => `pair-${name}`);
  expect(shipped.map(({ name }) => name)).toEqual(expected.toSorted());
});

describe.each(Object.entries(outages))('pair-%s', (name, failure) => {
  const load = (file = `pair-${name}`) => loadScenario({ type: 'file', file }, 1);

  it('cites its source', () => {
    expect(readFileSync(findShippedScenario(`pair-${name}`), 'utf8')).toMatch(/^# Source: https:/m);
  });

  it('fails in the stated way, and passes with its remedy without gaps', async () => {
    const report = await runPair(load(), (one) => simulate(one, { seed: 1, engine }));
    const [first] = report.violations;
    expect(`${first?.checker}: ${first?.message}`).toMatch(failure);
    if (name in chains) expect(report.chain.map(({ text }) => text).join('\n')).toMatch(chains[name]);
    const { violations, untested = [] } = report.remedy;
    expect({ violations, untested }).toEqual({ violations: [], untested: [] });
    expect(pairVerdictOf(report, report.remedy).outcome).toBe('reproduced');
  });
});
