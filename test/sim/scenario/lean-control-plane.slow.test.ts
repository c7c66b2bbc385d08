import { describe, expect, it } from 'vitest';

import { limits } from '../../../sim/cluster/limits.ts';
import { requestFaultKinds } from '../../../sim/engine/core/fault-hits.ts';
import { leanNotice } from '../../../sim/scenario/lean-control-plane.ts';
import { parseScenario } from '../../../sim/scenario/parse-scenario.ts';
import { simulate, simulateTwice } from '../../../sim/scenario/simulation.ts';
import { service, workload } from '../application/application-manifests.ts';
import { engine } from '../engine/engine.ts';

function parse(mode: string, { cluster = {}, ...rest }: Record<string, unknown>) {
  const hosts = { servers: 1, agents: 2, 'control-plane': mode, ...(cluster as object) };
  const raw = { name: 'test', cluster: hosts, expect: {}, duration: '1s', ...rest };
  return parseScenario(JSON.stringify(raw), 'test.yaml', () => '');
}

const steps = (...all: readonly object[]) => ({ timeline: all.map((step) => ({ at: '+1s', ...step })) });

describe('a scenario with a lean control plane', () => {
  it.each([
    ['cluster.servers', { cluster: { servers: [{ zone: 'a' }, { zone: 'b' }] } }],
    ['cluster.store', { cluster: { servers: undefined, agents: undefined, store: 1 } }],
    ['cluster.quota-bytes', { cluster: { 'quota-bytes': 1 } }],
    ['modes', { modes: ['sim', 'real'] }],
    ['workload.kv', { workload: { kv: { clients: 1, keys: 1 } } }],
    ['timeline[0].wipe', steps({ wipe: 'leader' })],
    ['timeline[1].wipe', steps({ kill: 'servers', as: 'lost' }, { wipe: 'lost' })],
    ['timeline[0].wipe', { cluster: { servers: [{ zone: 'a' }] }, ...steps({ wipe: { zone: 'a' } }) }],
    ['timeline[0].crash-point', steps({ 'crash-point': { host: 'leader', point: 'raft.elected' } })],
    ['timeline[0].rare-paths', steps({ 'rare-paths': { host: 'leader', branch: 'wal.no-spare' } })],
    ['expect.always[0]', { expect: { always: ['snapshots-match'] } }],
    ['expect.bounds.leader-changes', { expect: { bounds: { 'leader-changes': 1 } } }],
    ['expect.finally[0].converged', { expect: { finally: [{ converged: true }] } }],
  ])('is rejected at %s', (path, fields) => {
    expect(parse('full', fields).error).toBeUndefined();
    expect(parse('lean', fields).error).toEqual([
      expect.stringContaining(`test.yaml:1: ${path} needs the full control plane, because`),
    ]);
  });

  it('reports the limits of the parts that it lacks', () => {
    const unused = [
      'raft.pending-reads',
      'wal.preallocate-bytes',
      'grpc.first-body-bytes',
      'etcd.slice-units',
    ];
    const names = new Set([...unused, 'mvcc.kept-changes', 'etcd.scrub-records', 'client.watch-seconds']);
    const given = limits
      .filter(({ name }) => names.has(name))
      .map(({ name, production }) => [name, production]);
    const reported = (mode: string) => {
      const { notices } = parse(mode, { cluster: { limits: Object.fromEntries(given) } }).value;
      return [...names].filter((name) => notices.some((notice) => notice.includes(name)));
    };
    expect([reported('full'), reported('lean')]).toEqual([[], unused]);
  });

  it("may have faults of an agent's disk", () => {
    expect(parse('lean', steps({ wipe: 'agent-1' })).error).toBeUndefined();
  });
});

describe('both control planes', () => {
  const running = (count: number) => ({ 'pods-running': { count } });
  const scale = { scale: { deployment: 'web', replicas: 3 } };
  const scenarioOf = (mode: string, faults: readonly object[], expected: object) => {
    const { value, error } = parse(mode, {
      objects: [workload('web', { replicas: 1 }), service('web')],
      workload: { service: [{ name: 'web' }] },
      timeline: [{ when: running(1), heal: 'all' }, ...steps(...faults).timeline],
      expect: expected,
    });
    expect(error).toBeUndefined();
    return value;
  };
  const template = { spec: { restartPolicy: 'Never', containers: [{ name: 'main', image: 'task:1' }] } };
  const job = { apiVersion: 'batch/v1', kind: 'Job', metadata: { name: 'task' }, spec: { template } };
  const available = { bounds: { 'longest-outage': '1s' } };

  it.each([
    [
      'lag, a rejected write, a lost response and a crash of the server',
      [
        { 'lag-informer': { component: 'scheduler', for: '5s', by: '1s' } },
        { 'reject-write': { component: 'controller-manager' } },
        { 'lose-response': { component: 'scheduler' } },
        scale,
        { crash: 'leader' },
        { restart: 'servers' },
      ],
      { ...available, liveness: '20s', finally: [running(3)] },
      [],
    ],
    [
      'the loss of the only replica',
      [{ crash: { pods: { app: 'web' } } }, { at: '+4s', heal: 'all' }],
      available,
      ['longest-outage'],
    ],
    [
      'a restart of the server before the first Job',
      [{ restart: 'servers' }, { at: '+10s', apply: job }],
      {
        finally: [
          { cel: 'jobs.exists(j, j.status.?active.orValue(0) + j.status.?succeeded.orValue(0) == 1)' },
        ],
      },
      [],
    ],
    ['a broken invariant', [scale], { always: [{ name: 'few', cel: 'pods.size() < 3' }] }, ['few']],
  ])('give the same verdict on %s', async (_name, faults, expected, violated) => {
    const full = await simulate(scenarioOf('full', faults, expected), { seed: 1, engine });
    const lean = await simulate(scenarioOf('lean', faults, expected), { seed: 1, engine });
    for (const { violations } of [full, lean])
      expect(violations).toMatchObject(violated.map((checker) => ({ checker })));
    for (const kind of requestFaultKinds)
      expect([kind, kind in lean.faults]).toEqual([kind, kind in full.faults]);
    expect(lean.checkers).toEqual(full.checkers);
    expect([full, lean].map(({ notices }) => notices.includes(leanNotice))).toEqual([false, true]);
    expect([full, lean].map(({ points }) => 'wal.append.after-sync' in points)).toEqual([true, false]);
  });

  it('repeat a seed exactly, also if lean', async () => {
    const scenario = scenarioOf('lean', [{ restart: 'servers' }], {});
    const report = await simulateTwice(scenario, { seed: 2, engine, untilMillis: 4000 });
    expect(report).toMatchObject({ violations: [], steps: { restart: 1 } });
  });
});

describe('a quiet cluster with a lean control plane', () => {
  async function observe(fields: Record<string, unknown>) {
    const { value, error } = parse('lean', { cluster: { timing: 'default' }, duration: '200s', ...fields });
    expect(error).toBeUndefined();
    const seen = {
      renewals: 0,
      endpointUpdates: { sent: 0, stored: 0 },
      watches: new Set<string>(),
      lostAtSeconds: new Map<string, number>(),
    };
    const recorder = {
      name: 'test',
      factTypes: ['api-received', 'api-responded', 'object-changed'],
      finish() {},
      observe({ type, request, object, change, atMillis }) {
        if (change === 'MODIFIED' && object.kind.startsWith('Endpoint')) seen.endpointUpdates.stored++;
        if (type === 'api-received') {
          if (request.method === 'PUT' && request.path.includes('/leases/')) seen.renewals++;
          if (request.method === 'PUT' && request.path.includes('/endpoint')) seen.endpointUpdates.sent++;
          if (request.path.includes('watch=true')) seen.watches.add(/(\w+)\?/.exec(request.path)[1]);
        }
        const isLost =
          object?.kind === 'Node' && object.status?.conditions?.some(({ status }) => status === 'Unknown');
        if (isLost && !seen.lostAtSeconds.has(object.metadata.name))
          seen.lostAtSeconds.set(object.metadata.name, atMillis / 1000);
      },
    };
    const { violations } = await simulate(value, {
      seed: 1,
      engine,
      recorders: [recorder],
      untilMillis: 200_000,
    });
    expect(violations).toEqual([]);
    return seen;
  }

  it('sends one renewal per Lease, and watches no resource that never changes', async () => {
    const { renewals, watches, lostAtSeconds } = await observe({});
    expect([renewals, lostAtSeconds.size]).toEqual([4, 0]);
    expect([watches.has('nodes'), watches.has('cronjobs')]).toEqual([true, false]);
  });

  it.each(['crash', 'cut'])('detects a %s one grace period after the last renewal', async (fault) => {
    const { lostAtSeconds } = await observe({ timeline: [{ at: '105s', [fault]: 'agent-1' }] });
    expect([...lostAtSeconds.keys()]).toEqual(['agent-1']);
    expect(lostAtSeconds.get('agent-1')).toBeGreaterThan(150);
    expect(lostAtSeconds.get('agent-1')).toBeLessThan(161);
  });

  it('updates the Endpoints and the slice of a Service only when they change', async () => {
    const { endpointUpdates } = await observe({
      objects: [
        workload('web', { replicas: 1 }),
        { ...service('web'), spec: { ...service('web').spec, ports: [{ port: 80 }] } },
      ],
      duration: '20s',
    });
    expect(endpointUpdates.stored).toBeGreaterThan(0);
    expect(endpointUpdates.sent).toBe(endpointUpdates.stored);
  });

  it('creates a deleted Lease again', async () => {
    const lease = { lease: 'agent-1', namespace: 'kube-node-lease' };
    const { renewals, lostAtSeconds } = await observe({ timeline: [{ at: '35s', delete: lease }] });
    expect(renewals).toBeGreaterThan(4);
    expect(lostAtSeconds.size).toBe(0);
  });

  it('sends every renewal that an admission policy matches', async () => {
    const rule = { apiGroups: ['*'], apiVersions: ['*'], operations: ['UPDATE'], resources: ['leases'] };
    const policy = {
      apiVersion: 'admissionregistration.k8s.io/v1',
      kind: 'ValidatingAdmissionPolicy',
      metadata: { name: 'leases' },
      spec: { matchConstraints: { resourceRules: [rule] }, validations: [{ expression: 'true' }] },
    };
    expect((await observe({ objects: [policy] })).renewals).toBeGreaterThan(200);
  });
});
