import { describe, expect, it } from 'vitest';

import { renderRun } from '../../../sim/runner/report-text.ts';
import { readScenario } from '../../../sim/runner/source.ts';
import { actions } from '../../../sim/scenario/action-registry.ts';
import { simulate } from '../../../sim/scenario/simulation.ts';
import { engine } from '../engine/engine.ts';
import { scenarioText } from '../../../sim/scenario/scenario-text.ts';

const run = (scenario) =>
  simulate(
    readScenario(scenarioText({ name: 'a', duration: '1s', expect: {}, ...scenario }), 's.yaml', '.'),
    { seed: 1, engine },
  );

const labels = { app: 'web' };
const deployment = (replicas: number, spec = {}) => ({
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name: 'web' },
  spec: {
    replicas,
    strategy: { type: 'Recreate' },
    selector: { matchLabels: labels },
    template: {
      metadata: { labels },
      spec: { containers: [{ name: 'web', image: 'web', ports: [{ containerPort: 80 }] }], ...spec },
    },
  },
});
const service = {
  apiVersion: 'v1',
  kind: 'Service',
  metadata: { name: 'web' },
  spec: { selector: labels, ports: [{ port: 80 }] },
};
const stuckPod = {
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'stuck', finalizers: ['example.com/keep'] },
  spec: { nodeSelector: { a: 'b' }, containers: [{ name: 'c', image: 'c' }] },
};
const lean = { servers: 1, agents: 2, 'control-plane': 'lean' };
const host = 'server-1';
const between = ['agent-1', 'agent-2'];
const writes = { component: 'job', resource: 'pods' };
const events = { component: 'scheduler', resource: 'secrets', for: '1s' };
/** Skips an action that has an effect whenever it runs. */
const never = { at: undefined, when: { 'pods-running': { count: 9 } }, within: '1ms' };

/** Each step with a reason has no effect for that reason. The others prepare later steps, and must take effect. */
const tables = {
  store: {
    scenario: { cluster: { store: 2 } },
    steps: [
      [{ heal: 'all' }, 'no selected link had a fault'],
      [{ 'clear-faults': 'all' }, 'no selected host had a fault'],
      [{ cut: host }, 'affected no packet'],
      [{ heal: 'all' }],
      [{ wipe: host }, 'fault-limits: off'],
      [{ 'swap-disks': [host, 'server-2'] }, 'fault-limits: off'],
      [{ 'copy-disk': host }, 'restored the copy'],
      [{ defragment: { host, 'per-second': '1Gi' } }, 'no request reached'],
      [{ 'old-disk': host }, 'fault-limits: off'],
      [{ disk: { host, rot: 'any' } }, 'fault-limits: off'],
      [{ disk: { host, room: '100MiB' } }, 'preallocated space'],
      [{ partition: { kind: 'halves', host } }, 'selects no link'],
      [{ clock: { host, rate: 1.1 } }, 'no running clock'],
      [{ 'clear-faults': host }],
      [{ renew: host }, 'only on real hosts'],
      [{ upgrade: host }, 'already had the newer'],
      [{ crash: 'servers' }],
      [{ at: '+7s', crash: host }, 'had power'],
      [{ crash: { host, 'after-events': 1 } }, 'that many events'],
      [{ pause: { host, for: '1s' } }, 'had power'],
      [{ kill: host }, 'was running'],
      [{ terminate: host }, 'was running'],
      [{ restart: 'leader' }, 'was skipped'],
      [{ 'roll-back': 'leader' }, 'was skipped'],
      [{ 'crash-point': { host, point: 'raft.elected' } }, 'reached raft.elected'],
      [{ 'at-point': { host, point: 'raft.elected', fault: 'cut', for: '1s' } }, 'reached raft.elected'],
      [{ 'rare-paths': { host } }, 'no rare branch'],
      [{ disk: { host, 'slow-sync': '1s' } }, 'affected no disk operation'],
      [{ swizzle: { host, for: '1s' } }, 'affected no packet'],
      [{ backup: host }, 'runs no store member'],
      [{ campaign: host }, 'was skipped'],
      [{ put: host }, 'was skipped'],
      [{ 'move-leader': host }, 'was skipped'],
      [{ drop: { host, for: '1s' } }, 'no such Raft message'],
      [{ 'test-restore': {} }, 'no backup'],
      [{ 'test-recovery': { host: 'leader' } }, 'was skipped'],
      [{ 'fault-limits': 'off' }],
      [{ 'fault-limits': 'off' }, 'already off'],
    ],
  },
  cluster: {
    scenario: {
      cluster: { servers: 1, agents: [{ count: 2 }, { joined: false }], pools: [{ name: 'spare', max: 1 }] },
      objects: [deployment(0), service, stuckPod],
    },
    steps: [
      [{ apply: service }, 'already had these values'],
      [{ deploy: { objects: [service] } }, 'already had these values'],
      [{ patch: { deployment: 'web', merge: { spec: { replicas: 0 } } } }, 'already had these values'],
      [{ scale: { deployment: 'web', replicas: 0 } }, 'already had 0 replicas'],
      [{ rollout: { restart: { deployment: 'web' } } }, 'no replicas'],
      [{ delete: { pod: 'stuck' } }],
      [{ delete: { pod: 'stuck' } }, 'already being deleted'],
      [{ evict: { pod: 'stuck' } }, 'already terminating'],
      [{ recreate: { pod: 'stuck' } }, 'before the pod was created'],
      [{ uncordon: 'agent-1' }, 'already schedulable'],
      [{ drain: 'agent-1' }, 'a pod to evict'],
      [{ cordon: 'agent-1' }, 'already cordoned'],
      [{ 'upgrade-nodes': {} }, 'a pod to evict'],
      [{ 'fail-in-turn': { each: 'node', for: '1s' } }, 'had a pod'],
      [{ reclaim: { host: 'agent-1', for: '1s' } }, 'had a pod'],
      [{ 'take-down': { service: 'web', for: '1s' } }, 'no workload'],
      [{ 'kill-containers': { pods: labels } }, 'no pod currently matches'],
      [{ volume: { pods: labels, full: true } }, 'no pod currently matches'],
      [{ exec: { pods: labels, command: ['true'] } }, '--real'],
      [
        {
          chaos: {
            apiVersion: 'chaos-mesh.org/v1alpha1',
            kind: 'PodChaos',
            metadata: { name: 'c' },
            spec: { action: 'pod-kill', mode: 'one', selector: { labelSelectors: labels } },
          },
        },
        'no pod',
      ],
      [{ 'api-load': { name: 'a', list: 'pods', every: '1s', for: '1s', 'per-pod': labels } }, 'no pod'],
      [{ pool: { name: 'spare', max: 1 } }, 'already had these limits'],
      [{ registry: 'down' }, 'needed an image'],
      [{ 'push-image': { image: 'web', from: 'web:2' } }, 'needed the image'],
      [{ 'flush-network': { host: 'agent-1', what: 'routes' } }, 'only on real hosts'],
      [{ reset: { between } }, 'no connection'],
      [{ 'half-open': { between } }, 'no connection'],
      [{ clog: { between } }, 'affected no packet'],
      [{ flap: { between, every: '1s', for: '1s' } }, 'affected no packet'],
      [{ network: { between, loss: '50%' } }, 'affected no packet'],
      [{ 'slow-backend': { host: 'agent-1', backend: 'runtime', by: '0s', for: '1s' } }, 'no call'],
      [{ 'crash-at-write': writes }, 'no write'],
      [{ 'delay-write': { ...writes, by: '1s' } }, 'no write'],
      [{ 'lose-response': writes }, 'no write'],
      [{ 'reject-write': writes }, 'no write'],
      [{ 'race-writes': { ...writes, for: '1s' } }, 'no write'],
      [{ 'lag-informer': events }, 'no list or watch event'],
      [{ 'skip-events': events }, 'no list or watch event'],
      [{ 'stale-list': events }, 'no list or watch event'],
      [{ 'rotate-ca': 'wait' }, 'no rotation'],
      [{ 'secrets-encrypt': 'enable' }, 'cannot encrypt'],
      [{ 'remove-server': host }, 'the servers are fixed'],
      [{ 'expire-certificates': 'agent-3' }, 'join'],
      [{ rejoin: 'agent-3' }, 'join'],
      [{ join: 'agent-3', ...never }, 'was skipped'],
      [{ crash: 'agent-2' }],
      [{ 'change-address': 'agent-2' }, 'stayed down'],
    ],
  },
};

describe('a step without effect', () => {
  it('has a case for every action', () => {
    const covered = new Set(
      Object.values(tables).flatMap(({ steps }) =>
        steps.flatMap(([step, reason]) => (reason === undefined ? [] : Object.keys(step))),
      ),
    );
    const missing = actions.map(({ name }) => name).filter((name) => !covered.has(name));
    // A controller test needs a program. test/sim/controller-test covers its plans without effect.
    expect(missing).toEqual(['test-controller']);
  });

  it.each(Object.entries(tables))('makes the run of a %s incomplete', async (_, { scenario, steps }) => {
    const timeline = steps.map(([step], i) =>
      JSON.parse(JSON.stringify({ at: i === 0 ? '4s' : '+0s', else: 'skip', ...step })),
    );
    const { violations, effects, untested } = await run({ ...scenario, timeline });
    expect(violations).toEqual([]);
    expect(effects.map(({ reason }) => reason)).toEqual(
      steps.map(([, reason]) => reason && expect.stringContaining(reason)),
    );
    for (const { line, name, reason } of effects.filter(({ tookEffect }) => !tookEffect))
      expect(untested).toContain(`s.yaml:${line}: ${name} had no effect: ${reason}`);
  });
});

const web = { cluster: lean, objects: [deployment(2), service] };
const running = { 'pods-running': { count: 2 } };
const finals = { finally: [running], within: '5s' };
const clients = { service: [{ name: 'web', every: '200ms' }] };
const newImage = [{ at: '4s', apply: deployment(2, { containers: [{ name: 'web', image: 'new' }] }) }];
const brokenImage = { timeline: newImage, behaviours: [{ image: 'new', fail: { pull: 'always' } }] };

it.each([
  ['a rollout', { ...brokenImage, expect: finals }, 'pods-running'],
  [
    'a container that exits later',
    {
      timeline: newImage,
      behaviours: [{ image: 'new', exit: { after: '20s', code: 1 } }],
      expect: {
        always: [
          {
            cel: 'pods.all(p, p.status.?containerStatuses.orValue([]).all(c, c.restartCount == 0))',
            name: 'stable',
          },
        ],
      },
    },
    'stable',
  ],
  [
    'a behaviour',
    { behaviours: [{ image: 'web', exit: { at: '30s', code: 1 } }], expect: { always: [running] } },
    'pods-running',
  ],
  [
    'node monitoring',
    {
      cluster: { ...lean, timing: 'default' },
      workload: clients,
      timeline: [{ at: '8s', cut: ['servers', 'agents'] }],
      expect: { bounds: { 'longest-outage': '1s' }, finally: [running] },
    },
    'pods-running',
  ],
  [
    'an eviction',
    {
      cluster: { ...lean, timing: 'default' },
      timeline: [{ at: '8s', crash: { pods: labels, count: 1 } }],
      expect: { finally: [{ cel: 'size(pods) == 2', name: 'kept' }] },
    },
    'kept',
  ],
  [
    'a long outage',
    {
      workload: clients,
      timeline: [{ at: '4s', scale: { deployment: 'web', replicas: 0 } }],
      expect: { bounds: { 'longest-outage': '50s' } },
    },
    'longest-outage',
  ],
])('waits after the last step for %s', async (_, scenario, checker) => {
  expect((await run({ ...web, ...scenario })).violations).toContainEqual(
    expect.objectContaining({ checker }),
  );
});

it('does not raise the availability by waiting', async () => {
  const timeline = [{ at: '3s', 'kill-containers': { pods: labels } }];
  const behaviours = [{ image: 'web', start: '500ms' }];
  const scenario = { ...web, workload: clients, timeline, behaviours, duration: '5s' };
  const [waited, immediate] = [await run(scenario), await run({ ...scenario, expect: { effects: false } })];
  expect(immediate.services[0].failures).toBeGreaterThan(0);
  expect(waited.services).toEqual(immediate.services);
  expect([waited.untested, immediate.effects]).toEqual([undefined, undefined]);
});

it('counts the requests of the wait if none has failed', async () => {
  const { services } = await run({ ...web, workload: clients, timeline: [{ at: '4s', cordon: 'agents' }] });
  expect(services[0].requests).toBeGreaterThan(5000 / 200);
});

const store = {
  cluster: { store: 1 },
  workload: { kv: { clients: 1, keys: 1, pause: '100ms' } },
  duration: '5s',
};
const bounds = { 'write-gap': '2s' };

it.each([
  ['its clients stopped before `crash`', { ...store, timeline: [{ at: '6s', crash: host }] }],
  [
    'after the last acknowledged write',
    { ...store, timeline: [{ at: '4s', crash: host }], expect: { bounds } },
  ],
  [
    'starts with the first write',
    { ...store, timeline: [{ at: '0s', pause: { host, for: '2500ms' } }], expect: { bounds } },
  ],
  ['none of its requests succeeded', { ...store, timeline: [{ at: '0s', crash: host }] }],
  ['no write of a `kv` workload', { ...store, workload: {}, expect: { bounds } }],
  ['watch-guarantees was not exercised', { ...store, expect: { always: ['watch-guarantees'] } }],
  [
    '`whenever` was never true',
    { ...web, expect: { eventually: [{ ...running, whenever: { cel: 'size(nodes) > 2' }, within: '1s' }] } },
  ],
  [
    'held only until the cluster reacted',
    { ...web, ...brokenImage, expect: { eventually: [{ ...running, within: '1s' }] } },
  ],
  ['no request was answered', { ...web, objects: [deployment(0), service], workload: clients }],
  [
    'starts with the first response',
    {
      ...web,
      workload: clients,
      behaviours: [{ image: 'web', cpu: [{ at: '1s', use: '1m' }] }],
      timeline: [{ at: '0s', restart: 'agents' }],
    },
  ],
  [
    'before the eviction',
    {
      ...web,
      objects: [
        deployment(2, {
          tolerations: [{ operator: 'Exists', effect: 'NoExecute', tolerationSeconds: 3600 }],
        }),
      ],
      timeline: [{ at: '4s', crash: { pods: labels, count: 1 } }],
    },
  ],
])('reports the gap: %s', async (reason, scenario) => {
  const report = await run(scenario);
  expect(report.untested).toContainEqual(expect.stringContaining(reason));
  const text = renderRun({ name: 'a' }, { ...report, realMillis: 1 });
  expect(text.slice(0, text.indexOf('  simulated'))).toContain(reason);
});
