import { describe, expect, it, onTestFinished, vi } from 'vitest';

import type { ApiError } from '../../../src/api/meta/status.ts';
import { decodeUtf8, encodeUtf8 } from '../../../src/base/bytes.ts';
import { createApiClient } from '../../../src/client/http-api-client.ts';
import { configMaps, leases, pods } from '../../../src/client/resources.ts';
import type { SimulationContext } from '../../../sim/scenario/actions/action.ts';
import { actions } from '../../../sim/scenario/action-registry.ts';
import { ClusterState } from '../../../sim/cluster/cluster-state.ts';
import { World } from '../../../sim/engine/world.ts';
import { Perturbations } from '../../../sim/cluster/perturbations/perturbations.ts';
import { parseScenario } from '../../../sim/scenario/parse-scenario.ts';
import { simulate } from '../../../sim/scenario/simulation.ts';
import { engine } from '../engine/engine.ts';

const frozenRevision = 42;

/** A scheduler's client, and a server that logs requests and sends a watch event every second. */
async function setUp() {
  const world = new World({ seed: 1, engine });
  world.interceptor = new Perturbations(world, () => frozenRevision);
  const server = world.addHost('api');
  const host = world.addHost('server-1', { identity: { user: 'system:kube-scheduler', groups: [] } });
  world.addHost('operator').boot();
  const received: string[] = [];
  const second = (): string => `${Math.round(world.now / 1000)}s`;
  server.boot(async ({ network, clock }) => {
    async function* events() {
      for (let version = 1; await clock.sleep(1000); version++) {
        const object = { metadata: { resourceVersion: String(version) } };
        yield encodeUtf8(`${JSON.stringify({ type: 'MODIFIED', object })}\n`);
      }
    }
    await network.http.serve(
      { host: 'api', port: 443 },
      async ({ method, path, body }) => {
        const name = /"name":"(\w+)"/.exec(decodeUtf8(body))?.[1];
        if (!path.startsWith('/livez')) received.push(method === 'GET' ? path : `${name} ${second()}`);
        const isWatch = path.includes('watch=true');
        return { status: 200, headers: {}, body: isWatch ? events() : encodeUtf8('{"items":[]}') };
      },
      { tls: 'mutual' },
    );
  });
  host.boot();
  await world.run({ forMillis: 10 });
  const servers = [{ host: 'api', port: 443 }];
  const api = createApiClient(host.platform, { servers, tls: 'mutual', userAgent: 'test' });
  const outcomes: string[] = [];
  const failed = (error: { code: unknown }): number => outcomes.push(`${String(error.code)} ${second()}`);
  const run = async (forMillis: number, start: () => Promise<unknown> | void = () => {}): Promise<void> => {
    world.schedule(0, 'test', () => void start());
    expect((await world.run({ forMillis })).failure).toBeUndefined();
  };
  const injected = [];
  return {
    world,
    host,
    api,
    received,
    outcomes,
    run,
    step: (name: string, value: object | string) =>
      run(1, () => {
        const action = actions.find((each) => each.name === name)!;
        const context = {
          world,
          state: new ClusterState(),
          hosts: () => [host],
          faults: () => injected,
        } as unknown as SimulationContext;
        const given = typeof value === 'string' ? value : { component: 'scheduler', ...value };
        injected.push(...(action.perform(given, context).faults ?? []));
      }),
    async create(names: string, ref = configMaps) {
      for (const name of names) {
        await api
          .resource(ref)
          .create({ apiVersion: 'v1', kind: ref.kind, metadata: { name } }, 'default')
          .then(() => outcomes.push(`ok ${second()}`), failed);
      }
    },
    async watch(ref: typeof pods | typeof configMaps) {
      try {
        for await (const { object } of api.resource(ref as typeof pods).watch({ resourceVersion: '0' }))
          outcomes.push(`${ref.resource} ${object.metadata.resourceVersion} ${second()}`);
      } catch (error) {
        failed(error as ApiError);
      }
    },
  };
}

describe('perturbations of writes', () => {
  it.each([
    ['before', ['a 0s']],
    ['after', ['a 0s', 'b 0s']],
  ])('crash-at-write kills the sender %s its nth write, and restarts it', async (when, received) => {
    const test = await setUp();
    await test.step('crash-at-write', { nth: 2, when, 'restart-after': '2s' });
    await test.run(1000, () => test.create('abc'));
    expect([test.received, test.outcomes, test.host.isUp]).toEqual([received, ['ok 0s'], false]);
    await test.run(1500);
    expect([test.host.isUp, test.world.hits.count(`crash-${when as 'after'}-write`)]).toEqual([true, 1]);
  });

  it('delay-write delivers a write after its sender has timed out, sent a later one and crashed', async () => {
    const test = await setUp();
    await test.step('delay-write', { by: '5s', timeout: '1s' });
    await test.run(2000, () => test.create('ab'));
    await test.run(5000, () => test.host.crash());
    expect(test.outcomes).toEqual(['504 1s', 'ok 1s']);
    expect(test.received).toEqual(['b 1s', 'a 5s']);
  });

  it.each([
    ['lose-response', ['a 0s', 'b 0s', 'c 0s', 'd 0s'], 'ECONNRESET 0s'],
    ['reject-write', ['a 0s', 'd 0s'], '500 0s'],
  ])('%s fails the selected writes', async (name, received, failure) => {
    const test = await setUp();
    await test.step(name, { nth: 2, count: 2 });
    await test.run(100, () => test.create('abcd'));
    expect([test.received, test.outcomes]).toEqual([received, ['ok 0s', failure, failure, 'ok 0s']]);
  });

  it('spares heartbeats, and other components, resources and verbs', async () => {
    const test = await setUp();
    for (const other of [{ component: 'job' }, { resource: 'pods' }, { verb: 'delete' }])
      await test.step('reject-write', other);
    await test.run(100, () => test.create('a'));
    await test.step('reject-write', {});
    await test.run(100, () => test.create('b', leases as never));
    expect(test.outcomes).toEqual(['ok 0s', 'ok 0s']);
  });

  it.each(['clear-faults', 'heal'])('%s: all delivers held writes and disarms the rest', async (name) => {
    const test = await setUp();
    await test.step('delay-write', { by: '30s', count: 2 });
    await test.run(1000, () => test.create('ab'));
    await test.step(name, 'all');
    await test.run(40_000);
    expect([test.received, test.outcomes]).toEqual([
      ['a 1s', 'b 1s'],
      ['ok 1s', 'ok 1s'],
    ]);
  });
});

describe('perturbations of informers', () => {
  it('lag-informer delays the events of one resource without adding up the delays', async () => {
    const test = await setUp();
    await test.run(1, () => Promise.all([test.watch(pods), test.watch(configMaps)]));
    await test.step('lag-informer', { resource: 'pods', by: '2s', for: '4200ms' });
    await test.run(5400);
    expect(test.outcomes.filter((line) => line.startsWith('pods')).join()).toBe(
      'pods 1 3s,pods 2 4s,pods 3 4s,pods 4 4s,pods 5 5s',
    );
    expect(test.outcomes).toContain('configmaps 1 1s');
    expect(test.world.hits.count('event-delayed')).toBe(4);
  });

  it('skip-events drops events and expires the watch', async () => {
    const test = await setUp();
    await test.run(1300, () => test.watch(pods));
    await test.step('skip-events', { for: '2s' });
    await test.run(5000);
    expect(test.outcomes).toEqual(['pods 1 1s', '410 3s']);
    expect(test.world.hits.count('events-skipped')).toBe(1);
  });

  it('stale-list affects only lists that accept a stale result', async () => {
    const test = await setUp();
    await test.step('stale-list', { for: '2s' });
    await test.run(100, async () => {
      for (const options of [{}, { resourceVersion: '0' }, { resourceVersion: '43' }])
        await test.api.resource(pods).list(options);
    });
    expect(test.received).toEqual([
      '/api/v1/pods',
      `/api/v1/pods?resourceVersion=${frozenRevision}&resourceVersionMatch=Exact`,
      '/api/v1/pods?resourceVersion=43',
    ]);
  });
});

function parse(steps: string) {
  const text = `
name: perturbed
cluster: {servers: 1, agents: 1, timing: fast}
objects:
  - apiVersion: v1
    kind: ReplicationController
    metadata: {name: web}
    spec:
      replicas: 1
      template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: host, command: [pause]}]}}
timeline: [${steps}]
expect: {always: [], finally: [{pods-running: {count: 3}}, {processes-running: {count: 3}}]}
duration: 1s`;
  return parseScenario(text, 'perturbed.yaml', () => '');
}

describe('perturbation steps', () => {
  it.each([
    ['lose-response: {component: replicaste}', 'unknown component replicaste'],
    ['lose-response: {component: job, resource: pod}', 'unknown resource pod'],
    ['lose-response: {component: job, nth: 0}', 'has nth: 0'],
    ['lose-response: {component: kubelet, host: server-1}', 'does not run kubelet'],
    ['lag-informer: {component: job, for: 1s}', 'share their informers'],
    ['lag-informer: {component: kubelet, resource: pods/status, for: 1s}', 'cannot be watched'],
    ['delay-write: {component: job, by: 1s, timeout: 2s}', 'never reaches'],
  ])('rejects %s', (step, message) => {
    expect(JSON.stringify(parse(`{at: 1s, ${step}}`))).toContain(message);
  });

  it('race writes with changes to their objects', async () => {
    const parsed = parse(`
      {when: {pods-running: {count: 1}}, race-writes: {component: controller-manager, for: 5s}},
      {at: +0s, race-writes: {component: scheduler, for: 5s}},
      {at: +0s, race-writes: {component: kubelet, for: 5s}},
      {at: +0s, scale: {rc: web, replicas: 3}},
      {at: +6s, heal: all}`);
    if (!parsed.ok) throw new Error(JSON.stringify(parsed.error));
    const applied = vi.spyOn(ClusterState.prototype, 'applyObject');
    onTestFinished(() => applied.mockRestore());
    const { violations, faults } = await simulate(parsed.value, { seed: 1, engine });
    expect(violations).toEqual([]);
    expect(faults['write-raced']).toBeGreaterThan(3);
    const { calls } = applied.mock;
    expect(calls.some(([{ metadata }]) => metadata.annotations?.['example.com/raced'])).toBe(true);
    expect(calls.some(([{ kind }, isDeleted]) => kind === 'Pod' && isDeleted)).toBe(true);
  });

  it('reach the watch that a kubelet shares with the proxy', async () => {
    const parsed = parse(`
      {when: {pods-running: {count: 1}}, skip-events: {component: kubelet, resource: services, for: 1s}},
      {at: +0s, apply: {apiVersion: v1, kind: Service, metadata: {name: web}, spec: {ports: [{port: 80}]}}},
      {at: +0s, scale: {rc: web, replicas: 3}}`);
    if (!parsed.ok) throw new Error(JSON.stringify(parsed.error));
    const { faults } = await simulate(parsed.value, { seed: 1, engine });
    expect(faults['events-skipped']).toBeGreaterThan(0);
  });

  it('reach the named components of a cluster, which survives them', async () => {
    const parsed = parse(`
      {when: {pods-running: {count: 1}}, lose-response: {component: replicationcontroller, verb: create}},
      {at: +0s, delay-write: {component: scheduler, resource: pods/binding, by: 1s, timeout: 100ms}},
      {at: +0s, reject-write: {component: kubelet, resource: pods}},
      {at: +0s, skip-events: {component: controller-manager, resource: pods, for: 500ms}},
      {at: +0s, scale: {rc: web, replicas: 3}}`);
    if (!parsed.ok) throw new Error(JSON.stringify(parsed.error));
    const { violations, faults } = await simulate(parsed.value, { seed: 1, engine });
    expect(violations).toEqual([]);
    const kinds = ['response-lost', 'write-delayed', 'write-rejected', 'events-skipped'];
    expect(kinds.map((kind) => faults[kind])).toEqual([1, 1, 1, 1]);
  });
});
