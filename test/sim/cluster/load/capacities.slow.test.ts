import { describe, expect, it } from 'vitest';

import { deployment, object, parse, run, served } from '../../scenario/application-objects.ts';

const runWeb = (objects, behaviours, { client = {}, ...fields } = {}) =>
  run({
    objects,
    behaviours,
    workload: { service: [{ name: 'web', ...client }] },
    expect: { bounds: { availability: '99%' } },
    duration: '25s',
    ...fields,
  });
const chainOf = ({ chain = [] }) => chain.map(({ text }) => text).join('\n');
const messageOf = ({ violations }) => violations.map(({ message }) => message).join('\n');
const usageOf = ({ resources }, name) => resources.find(({ resource }) => resource === name);
const outagesOf = ({ services }) =>
  services[0].outages.map(({ startMillis, endMillis }) =>
    [startMillis, endMillis].map((one) => Math.round(one / 1000)),
  );
const limited = (limits) => ({ resources: { limits } });

describe('memory', () => {
  it.each([
    ['of queued requests', { serve: { wait: '100ms', workers: 1, memory: '5Mi' } }, 30, true],
    ['of few requests', { serve: { wait: '100ms', workers: 1, memory: '5Mi' } }, 3, false],
    ['that requests leak', { serve: { leaves: { memory: '1Mi' } } }, 10, true],
    ['that grows over time', { memory: [{ use: '10Mi', 'per-second': '10Mi' }], serve: {} }, 3, true],
  ])('%s counts towards the limit', async (_, behaviour, rate, isKilled) => {
    const objects = served('web', limited({ memory: '100Mi' }));
    const report = await runWeb(objects, [{ image: 'web', ...behaviour }], { client: { rate } });
    expect(chainOf(report).includes('exceeds its memory limit')).toBe(isKilled);
    expect(usageOf(report, 'memory limit').points.some((one) => one?.use > one?.capacity)).toBe(isKilled);
  });

  it.each([
    [{}, 'web'],
    [limited({ cpu: 1, memory: '3584Mi' }), 'cache'],
  ])('of a node makes the kernel kill by score and size (%#)', async (container, victim) => {
    const objects = [
      ...served('web', container),
      ...served('cache', { resources: { requests: { memory: '4Gi' } } }),
    ];
    const behaviours = [
      { image: 'web', memory: '3Gi' },
      { image: 'cache', memory: [{ use: '1Gi' }, { at: '12s', use: '6Gi' }] },
    ];
    const workload = { service: [{ name: 'web' }, { name: 'cache' }] };
    const report = await runWeb(objects, behaviours, { workload, duration: '15s' });
    expect(messageOf(report)).toMatch(new RegExp(`container ${victim} .* because agent-1 ran out of memory`));
    expect(report.services.filter(({ outages }) => outages.length > 0)).toHaveLength(1);
    expect(chainOf(report)).toContain('Node agent-1: memory used up (capacity: 8192 MiB)');
  });
});

describe("a pod's cgroup", () => {
  const podOf = (sidecar, pod) =>
    served(
      'web',
      {},
      {
        containers: [
          { name: 'web', image: 'web' },
          { name: 'agent', image: 'agent', ...sidecar },
        ],
        ...pod,
      },
    );

  it('limits the memory of its containers together', async () => {
    const behaviours = [
      { image: 'web', memory: [{ use: '10Mi' }, { at: '9s', use: '80Mi' }] },
      { image: 'agent', memory: '50Mi' },
    ];
    const report = await runWeb(podOf({}, limited({ memory: '100Mi' })), behaviours, { duration: '12s' });
    expect(messageOf(report)).toContain('container web of web was OOMKilled, because its pod used 130Mi');
  });

  it('lets a container use the CPU request of an idle sidecar', async () => {
    const requesting = (cpu) => ({ resources: { requests: { cpu } } });
    const objects = [...podOf(requesting('2')), deployment('batch', requesting('200m'))];
    const behaviours = [
      { image: 'web', serve: { cpu: '50ms' } },
      { image: 'batch', cpu: 16 },
    ];
    const report = await runWeb(objects, behaviours, { client: { rate: 10 }, duration: '12s' });
    expect([report.violations, report.untested]).toEqual([[], undefined]);
  });
});

describe('a growing amount', () => {
  const growing = (rate, ...later) => [{ use: 0, 'per-second': rate }, ...later];
  const runShort = (behaviour) =>
    runWeb(
      served('web', limited({ memory: '100Mi', 'ephemeral-storage': '100Mi' })),
      [{ image: 'web', ...behaviour }],
      {
        expect: { bounds: { 'longest-outage': '1s' } },
        duration: '8s',
      },
    );

  it.each([
    [{ memory: growing('2Mi') }, 'OOMKilled'],
    [{ serve: { leaves: { memory: '200Ki' } } }, 'OOMKilled'],
    [{ uses: { disk: growing('2Mi') } }, 'evicted'],
  ])('is awaited until it reaches its limit: %j', async (behaviour, cause) => {
    expect(messageOf(await runShort(behaviour))).toContain(cause);
  });

  it.each([
    [growing('10Ki'), [expect.stringContaining('before the growing memory of container web')]],
    [growing('1Mi', { after: '10s', use: '10Mi' }), undefined],
  ])('is a gap if it is too slow, unless it stops (%#)', async (memory, gaps) => {
    const { violations, untested } = await runShort({ memory });
    expect([violations, untested]).toEqual([[], gaps]);
  });
});

describe("a node's disk", () => {
  it.each([
    [limited({ 'ephemeral-storage': '1Gi' }), 0, '100Mi', 'ephemeral local storage'],
    [{}, '85Gi', '400Mi', 'DiskPressure'],
  ])('makes the kubelet evict (%#)', async (container, use, growth, link) => {
    const behaviours = [{ image: 'web', start: '1s', uses: { disk: [{ use, 'per-second': growth }] } }];
    const report = await runWeb(served('web', container), behaviours, { duration: '35s' });
    expect(chainOf(report)).toContain(link);
    expect(messageOf(report)).toContain('evicted');
  });
});

describe('a volume', () => {
  const claim = (fields = {}) =>
    object('v1', 'PersistentVolumeClaim', 'data', {
      spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } }, ...fields },
    });
  const web = served(
    'web',
    { volumeMounts: [{ name: 'data', mountPath: '/data' }] },
    { volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }] },
  );

  it('fills with requests, and stays full in a new pod', async () => {
    const behaviours = [{ image: 'web', uses: { volume: '500Mi' }, serve: { leaves: { volume: '10Mi' } } }];
    const timeline = [{ at: '18s', 'kill-containers': { pods: { app: 'web' } } }];
    const report = await runWeb([claim(), ...web], behaviours, { timeline });
    expect(messageOf(report)).toContain('the volume of its claim data was full');
    expect(report.services[0].outages).toMatchObject([{ ongoing: true }]);
  });

  it('grows with an expansion', async () => {
    const fast = object('storage.k8s.io/v1', 'StorageClass', 'fast', {
      provisioner: 'ebs.csi.aws.com',
      allowVolumeExpansion: true,
    });
    const behaviours = [{ image: 'web', uses: { volume: [{ at: '10s', use: '2Gi' }] } }];
    const timeline = [
      { at: '15s', apply: claim({ storageClassName: 'fast', resources: { requests: { storage: '5Gi' } } }) },
    ];
    const objects = [fast, claim({ storageClassName: 'fast' }), ...web];
    const report = await runWeb(objects, behaviours, { timeline, cluster: { provider: 'disks' } });
    expect(outagesOf(report)).toEqual([[10, 16]]);
  });

  it.each([
    [{ stall: '8s' }, [], 'was slow'],
    [{ stall: '8s' }, [{ image: 'web', serve: { cpu: '1ms' } }], 'was slow'],
    [{ 'write-error': '20%' }, [], 'returned errors'],
  ])('passes the faults of its disk on to requests (%#)', async (fault, behaviours, problem) => {
    const timeline = [{ at: '12s', disk: { host: 'agent-1', ...fault } }];
    const report = await runWeb([claim(), ...web], behaviours, { timeline });
    expect(messageOf(report)).toContain(`the disk under its claim data ${problem}`);
  });

  it('is a gap without a claim', async () => {
    const { untested } = await runWeb(served('web'), [{ image: 'web', uses: { volume: '1Gi' } }], {
      duration: '5s',
    });
    expect(untested).toEqual([expect.stringContaining('mounts no writable claim')]);
  });
});

describe('a counter', () => {
  const withCounter = (counter, fields = {}) => ({
    cluster: { agents: 2, counters: { slots: counter } },
    ...fields,
  });

  it.each([
    [{ capacity: 2 }, "failed requests, because the cluster's counter slots was used up"],
    [{ capacity: 2, exhausted: 'wait' }, "did not respond in time, because the cluster's counter slots"],
    [{ capacity: 1, per: 'node' }, "its node's counter slots"],
    [{ capacity: 8, exhausted: 'wait' }, undefined],
    [{ capacity: 4, per: 'container', exhausted: 'wait' }, undefined],
  ])('is held by requests: %j', async (counter, cause) => {
    const behaviours = [{ image: 'web', serve: { wait: '100ms', holds: { slots: 1 } } }];
    const fields = withCounter(counter, { client: { rate: 50 }, duration: '12s' });
    const report = await runWeb(served('web', {}, { replicas: 2 }), behaviours, fields);
    expect(messageOf(report)).toEqual(cause ? expect.stringContaining(cause) : '');
  });

  it('is free again before a waiting request needs it', async () => {
    const counters = { slots: { capacity: 1, exhausted: 'wait' }, files: { capacity: 1 } };
    const behaviours = [{ image: 'web', serve: { wait: '20ms', holds: { slots: 1, files: 1 } } }];
    const fields = { cluster: { counters }, client: { rate: 20 }, duration: '10s' };
    expect((await runWeb(served('web'), behaviours, fields)).violations).toEqual([]);
  });

  it.each(['wait', 'fail'])('holds a start back until another container ends: %s', async (exhausted) => {
    const behaviours = [{ image: '*', start: '0s', uses: { slots: 1 } }];
    const scale = (at, name, replicas) => ({ at, scale: { deployment: name, replicas } });
    const timeline = [
      scale('8s', 'web', 0),
      scale('9s', 'build', 1),
      scale('10s', 'web', 1),
      scale('15s', 'build', 0),
    ];
    const objects = [...served('web'), deployment('build', {}, { replicas: 0 })];
    const report = await runWeb(objects, behaviours, withCounter({ capacity: 1, exhausted }, { timeline }));
    expect(messageOf(report)).toContain("web could not start, because the cluster's counter slots");
    expect(outagesOf(report)).toEqual([[8, exhausted === 'wait' ? 15 : 20]]);
  });

  it('is leaked by requests until the container restarts', async () => {
    const behaviours = [{ image: 'web', serve: { leaves: { slots: 1 } } }];
    const timeline = [{ at: '20s', 'kill-containers': { pods: { app: 'web' } } }];
    const report = await runWeb(
      served('web'),
      behaviours,
      withCounter({ capacity: 120, per: 'container' }, { timeline }),
    );
    expect(chainOf(report)).toContain('Deployment default/web: slots used up (capacity: 120)');
    expect(report.services[0].outages[0].endMillis).toBeLessThan(23_000);
  });

  it('named pids makes the kubelet evict', async () => {
    const behaviours = [{ image: 'web', uses: { pids: [{ use: 1 }, { at: '8s', use: 990 }] } }];
    const cluster = { counters: { pids: { capacity: 1000, per: 'node' } } };
    expect(chainOf(await runWeb(served('web'), behaviours, { cluster }))).toContain('low on resource: pids');
  });
});

describe('an API server', () => {
  it('is OOMKilled by a storm of lists, and restarts', async () => {
    const memory = { memory: '1Gi', 'list-memory-per-kib': '3Mi', restart: '2s' };
    const runLists = (every) =>
      run({
        cluster: { 'api-server': { 'list-cost-per-kib': '5ms', ...memory } },
        timeline: [
          { at: '10s', 'api-load': { name: 'kubectl', list: 'namespaces', every: '500ms', for: '8s' } },
          {
            at: '10s',
            'api-load': {
              name: 'storm',
              list: 'clusterroles',
              every,
              for: '1s',
              groups: ['system:masters'],
              user: 'agent',
            },
          },
        ],
        expect: { bounds: { 'api-availability': { kubectl: '100%' } } },
        duration: '20s',
      });
    expect((await runLists('500ms')).violations).toEqual([]);
    const report = await runLists('20ms');
    expect(chainOf(report)).toContain('server-1: API server memory used up (capacity: 1024 MiB)');
    expect(chainOf(report)).toContain('lists, and agent has the most');
    expect(report.apiLoads[0].succeeded).toBeGreaterThan(6);
  });
});

describe('a defragmentation', () => {
  it.each([
    ['servers', ['write-gap']],
    ['followers', []],
  ])('of %s holds their requests back', async (host, checkers) => {
    const { violations, untested = [] } = await run({
      cluster: { store: 3, servers: undefined, agents: undefined, 'control-plane': undefined },
      workload: { kv: { clients: 8, keys: 5 } },
      duration: '14s',
      timeline: [{ at: '4s', defragment: { host, 'per-second': 1000 } }],
      expect: { bounds: { 'write-gap': '2s' } },
    });
    expect([violations.map(({ checker }) => checker), untested]).toEqual([checkers, []]);
  });
});

it.each([
  ['uses.slot is not a counter', { behaviours: [{ image: 'web', uses: { slot: 1 } }] }],
  ['holds.memory is not a counter', { behaviours: [{ image: 'web', serve: { holds: { memory: 1 } } }] }],
  ['counters.slots has no effect', { cluster: { counters: { slots: { capacity: 1 } } } }],
  ['counters.disk has a reserved name', { cluster: { counters: { disk: { capacity: 1 } } } }],
  ['restart has no effect', { cluster: { 'api-server': { restart: '1s' } } }],
  ['memory has no effect', { cluster: { 'api-server': { memory: '1Gi' } } }],
  [
    'needs the full control plane',
    { timeline: [{ at: '1s', defragment: { host: 'leader', 'per-second': 1 } }] },
  ],
])('rejects a scenario: %s', (message, fields) => {
  expect(parse({ objects: served('web'), ...fields }).error).toEqual([expect.stringContaining(message)]);
});
