import { describe, expect, it } from 'vitest';

import { takeoverMillis } from '../../../sim/cluster/cluster-model.ts';
import { ApiProcessor } from '../../../sim/cluster/load/api-capacity.ts';
import { UsageLog } from '../../../sim/cluster/load/usage-log.ts';
import { World } from '../../../sim/engine/world.ts';
import { parseScenario } from '../../../sim/scenario/parse-scenario.ts';
import { simulate } from '../../../sim/scenario/simulation.ts';
import { workload } from '../application/application-manifests.ts';
import { engine } from '../engine/engine.ts';

function parse({ cluster = {}, ...rest }) {
  const hosts = 'store' in cluster ? cluster : { servers: 1, agents: 1, ...cluster };
  const raw = { name: 'test', cluster: hosts, expect: {}, duration: '1s', ...rest };
  return parseScenario(JSON.stringify(raw), 'test.yaml', () => '');
}

function run(fields) {
  const { value, error } = parse(fields);
  expect(error).toBeUndefined();
  return simulate(value, { seed: 1, engine });
}

const step = (load) => ({ at: '5s', 'api-load': { name: 'a', every: '1s', ...load } });
const listing = (load = {}) => ({ timeline: [step({ list: 'pods', ...load })] });
const election = (durations) => ({ cluster: { timing: 'default', 'leader-election': durations } });
const configMap = { apiVersion: 'v1', kind: 'ConfigMap' };

it.each([
  ['lease-duration (10 s) must be greater than renew-deadline (10 s)', election({ 'lease-duration': '10s' })],
  ['greater than 1.2 times retry-period (9 s)', election({ 'retry-period': '9s' })],
  ['retry-period is 0s', election({ 'retry-period': '0s' })],
  ['leader-election requires servers', { cluster: { store: 1, 'leader-election': {} } }],
  ['api-server requires servers', { cluster: { store: 1, 'api-server': {} } }],
  ['requires API servers', { cluster: { store: 1 }, ...listing() }],
  ['leader-election is only available in simulation', { modes: ['real'], ...election({}) }],
  ['api-server is only available in simulation', { modes: ['real'], cluster: { 'api-server': {} } }],
  ['api-load is only available in simulation', { modes: ['real'], ...listing() }],
  ['exactly one of list, create and update', listing({ create: configMap })],
  ['unknown kind pds', listing({ list: 'pds' })],
  ['nodes have none', listing({ list: 'nodes', namespace: 'a' })],
  ['does not apply to a list', listing({ size: '1KiB' })],
  ['has every: 0s', listing({ every: '0s' })],
  ['run on no node', listing({ 'field-selector': 'spec.nodeName=$(NODE_NAME)' })],
  ['has the labels app=a', listing({ 'per-pod': { app: 'a' } })],
  ['at most 250KiB', { timeline: [step({ create: configMap, size: '1MiB' })] }],
  ['is not served', { timeline: [step({ create: { ...configMap, kind: 'Map' } })] }],
  ['repeats the name a', { timeline: [step({ list: 'pods' }), step({ list: 'nodes' })] }],
  ['api-latency.b measures nothing', { ...listing(), expect: { bounds: { 'api-latency': { b: '1s' } } } }],
])('rejects a scenario: %s', (message, fields) => {
  expect(parse(fields).error).toEqual([expect.stringContaining(message)]);
});

it('reports lists without a capacity as a gap', () => {
  expect(parse(listing()).value.gaps.map(({ text }) => text)).toEqual([
    expect.stringContaining('cost the API server nothing'),
  ]);
});

it('lets checkers wait for a longer Lease and slower candidates', () => {
  const allowed = (durations) => takeoverMillis(parse(election(durations)).value.cluster);
  expect(allowed({})).toBe(15_000);
  expect(allowed({ 'lease-duration': '60s', 'retry-period': '7s' })).toBe(82_000);
});

it('shares the CPUs among requests, and charges a list by its size', async () => {
  const world = new World({ seed: 1, engine });
  const ended = [];
  const host = world.addHost('server');
  host.boot((platform) => {
    const capacity = { cpus: 2, requestMillis: 10, listMillisPerKib: 5 };
    const { execute } = new ApiProcessor(platform, capacity, { world, host, log: new UsageLog() });
    const route = () => ({ status: 200, headers: {}, body: new Uint8Array(4096) });
    for (const verb of ['get', 'get', 'get', 'list'])
      void execute({ isResource: true, verb }, { name: 'a' }, route).then(() =>
        ended.push(Math.round(world.now)),
      );
  });
  await world.run({ until: () => ended.length === 4 });
  expect(ended).toEqual([20, 20, 20, 40]);
});

describe('api-load', () => {
  it('follows pods, is authorized, and is not mistaken for a component', async () => {
    const controller = { user: 'system:serviceaccount:kube-system:a', groups: ['system:masters'] };
    const report = await run({
      cluster: {
        'control-plane': 'lean',
        'api-server': { 'request-cost': '0s', 'list-cost-per-kib': '20ms' },
      },
      objects: [workload('web', { replicas: 2 })],
      timeline: [
        step({ name: 'denied', list: 'pods', 'per-pod': { app: 'web' }, for: '2s' }),
        step({ name: 'hot', update: configMap, every: '10ms', for: '1s', ...controller }),
        step({ name: 'lasting', list: 'nodes' }),
        { at: '7s', cordon: 'agent-1' },
      ],
      expect: { bounds: { 'api-latency': { lasting: '1s' }, 'api-availability': { hot: '100%' } } },
    });
    expect(report.violations).toEqual([]);
    expect(report.untested).toEqual([
      expect.stringMatching(/every request failed: .*serviceaccount:default:default/),
      expect.stringMatching(/api-availability .* stopped before `cordon`/),
    ]);
    const [denied, hot, lasting] = report.apiLoads;
    expect(denied).toMatchObject({ requests: 4, failed: 4 });
    expect(hot.succeeded).toBeGreaterThan(90);
    expect(lasting.latencyMillis.p50).toBeGreaterThan(20);
  });

  it('fills the store', async () => {
    const { violations } = await run({
      cluster: { agents: 0, 'quota-bytes': 1_000_000 },
      timeline: [step({ create: configMap, size: '100KiB', every: '100ms', for: '2s' })],
      expect: { bounds: { 'api-availability': { a: '99%' } } },
    });
    expect(violations).toMatchObject([
      { checker: 'api-availability', message: expect.stringContaining('database space exceeded') },
    ]);
  });
});
