import { describe, expect, it } from 'vitest';

import { rebaseManifests } from '../../../sim/runner/source.ts';
import { parseScenario } from '../../../sim/scenario/parse-scenario.ts';
import { simulate } from '../../../sim/scenario/simulation.ts';
import { engine } from '../engine/engine.ts';

const zone = 'topology.kubernetes.io/zone';
const dumped = (apiVersion, kind, name, fields, metadata = {}) => ({
  apiVersion,
  kind,
  metadata: { name, uid: `${kind}-${name}`, resourceVersion: '7', ...metadata },
  ...fields,
});
const node = (name, spec = {}) =>
  dumped(
    'v1',
    'Node',
    name,
    { spec, status: { allocatable: { cpu: '2', memory: '4Gi' } } },
    {
      labels: { [zone]: name[0], 'kubernetes.io/hostname': `${name}.internal` },
    },
  );
const podSpec = (app, memory = '0', fields = {}) => ({
  containers: [
    {
      name: app,
      image: app,
      envFrom: [{ configMapRef: { name: 'settings' } }],
      resources: { requests: { memory } },
    },
  ],
  ...fields,
});
const workload = (kind, app, fields, spec = podSpec(app)) =>
  dumped('apps/v1', kind, app, {
    spec: {
      selector: { matchLabels: { app } },
      template: { metadata: { labels: { app } }, spec },
      ...fields,
    },
  });
const pod = (name, kind, owner, nodeName, memory) =>
  dumped(
    'v1',
    'Pod',
    name,
    { spec: podSpec('c', memory, { nodeName }) },
    {
      labels: { 'pod-template-hash': 'h' },
      ownerReferences: [{ apiVersion: 'apps/v1', kind, name: owner, uid: owner, controller: true }],
    },
  );
const claim = {
  accessModes: ['ReadWriteOnce'],
  storageClassName: 'gp3',
  resources: { requests: { storage: '1Gi' } },
};
const web = [
  node('a1', { unschedulable: true }),
  node('b1'),
  workload('Deployment', 'web', { replicas: 2 }),
  pod('web-h-1', 'ReplicaSet', 'web-h', 'a1'),
  pod('web-h-2', 'ReplicaSet', 'web-h', 'a1'),
  dumped('v1', 'Service', 'web', {
    spec: { selector: { app: 'web' }, clusterIP: '172.20.4.9', ports: [{ port: 80 }] },
  }),
];
const cluster = [
  ...web,
  node('server-1', { taints: [{ key: 'control-plane', effect: 'NoSchedule' }] }),
  pod('etcd', 'Node', 'server-1', 'server-1', '1Gi'),
  pod('pg-1', 'Cluster', 'pg', 'server-1'),
  workload('DaemonSet', 'logs'),
  pod('logs-1', 'DaemonSet', 'logs', 'a1'),
  pod('logs-2', 'DaemonSet', 'logs', 'b1'),
  // The pending pod is created first, and would take the room of db-1.
  workload('Deployment', 'big', { replicas: 1 }, podSpec('big', '3Gi')),
  pod('big-h-1', 'ReplicaSet', 'big-h'),
  workload(
    'StatefulSet',
    'db',
    { replicas: 2, volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: claim }] },
    podSpec('db', '4Gi'),
  ),
  pod('db-0', 'StatefulSet', 'db', 'a1'),
  pod('db-1', 'StatefulSet', 'db', 'b1'),
  dumped('v1', 'PersistentVolumeClaim', 'data-db-0', { spec: { ...claim, volumeName: 'disk' } }),
  dumped(
    'v1',
    'PersistentVolume',
    'disk',
    { spec: { capacity: { storage: '1Gi' }, storageClassName: 'gp3' } },
    {
      annotations: { 'pv.kubernetes.io/provisioned-by': 'ebs.csi.aws.com' },
    },
  ),
];

function parse(items, fields = {}) {
  const scenario = {
    name: 'a',
    cluster: { dump: 'dump.json', 'control-plane': 'lean' },
    expect: {},
    duration: '1s',
    ...fields,
  };
  return parseScenario(JSON.stringify(scenario), 's.yaml', () =>
    JSON.stringify({ apiVersion: 'v1', kind: 'List', items }),
  );
}

async function run(items, fields) {
  const { value, error } = parse(items, fields);
  expect(error).toBeUndefined();
  const objects = new Map();
  const recorder = {
    name: 'objects',
    factTypes: ['object-changed'],
    observe: ({ object }) => void objects.set(`${object.kind} ${object.metadata.name}`, object),
  };
  return { objects, ...(await simulate(value, { seed: 1, engine, recorders: [recorder] })) };
}

describe('a scenario with cluster.dump', () => {
  it('has the nodes, volumes and placement of the dump', async () => {
    const { objects, violations, untested, notices } = await run(cluster);
    expect({ violations, untested }).toEqual({ violations: [] });
    const placement = [...objects.values()]
      .filter(({ kind }) => kind === 'Pod')
      .map(
        ({ metadata, spec, status }) =>
          `${metadata.name.split('-')[0]} ${spec.nodeName ?? status.conditions[0].reason}`,
      );
    expect(placement.toSorted().join()).toBe(
      'big Unschedulable,db a1,db b1,logs a1,logs b1,pg dumped-node-3,web a1,web a1',
    );
    expect(objects.get('PersistentVolumeClaim data-db-0').spec.volumeName).toBe('disk');
    expect(objects.get('Node a1').spec.unschedulable).toBe(true);
    expect(objects.get('Node dumped-node-3')).toMatchObject({
      spec: { taints: [{ key: 'control-plane' }] },
      status: { allocatable: { cpu: '2', memory: '3Gi' } },
    });
    for (const text of [
      'etcd is a static pod',
      'pg-1 is never replaced',
      'it was pending',
      'ConfigMap settings is created',
    ])
      expect(notices.join('\n')).toContain(text);
  });

  it('keeps the interval between steps that are due before the pods are ready', async () => {
    const { violations } = await run(web, {
      behaviours: [{ image: 'web', start: '1s' }],
      workload: { service: [{ name: 'web' }] },
      timeline: [
        { at: '0s', crash: { zone: 'a' } },
        { at: '6s', restart: 'a1' },
      ],
      expect: { bounds: { 'longest-outage': '6s' } },
      duration: '10s',
    });
    expect(violations).toMatchObject([{ checker: 'longest-outage' }]);
  });

  it('is incomplete if a node rejects its pod', async () => {
    const { untested } = await run([node('a1'), pod('pg-1', 'Cluster', 'pg', 'a1', '5Gi')]);
    expect(untested).toEqual([
      expect.stringContaining('pg did not start as in the dump: a pod failed: OutOfmemory'),
    ]);
  });

  it.each([
    [web.slice(2), {}, 'dump.json has no nodes; use the output of `kubectl get nodes,'],
    [[...web, { kind: 'Pod', metadata: { name: 'p' } }], {}, 'cannot use the Pod "p" at dump.json:1'],
    [web, { 'stand-ins': false }, 'cluster.dump needs them'],
    [web, { timeline: [{ at: '1s', crash: 'agent-1' }] }, 'use the name of a node such as b1'],
  ])('rejects invalid input: %#', (items, fields, message) => {
    expect(parse(items, fields).error).toEqual([expect.stringContaining(message)]);
  });

  it('accepts a redacted cluster IP, and has a gap for an invalid object', () => {
    const service = (name, port) =>
      dumped('v1', 'Service', name, { spec: { clusterIP: '***HIDDEN***', ports: [{ port }] } });
    expect(parse([...web, service('a', 80), service('b', -1)]).value.gaps.map(({ text }) => text)).toEqual([
      expect.stringContaining('Service b is not simulated'),
    ]);
  });

  it('applies a remedy to an object of the dump, which it cannot remove', async () => {
    const remedy = (fields) => ({ objects: [{ kind: 'Deployment', metadata: { name: 'web' }, ...fields }] });
    const { value } = parse(web, {
      remedy: remedy({ spec: { replicas: 3 } }),
      expect: { finally: [{ 'pods-running': { count: 3 } }] },
    });
    const { violations, untested } = await simulate(value.remedy.scenario, { seed: 1, engine });
    expect({ violations, untested }).toEqual({ violations: [] });
    expect(parse(web, { remedy: remedy({ $patch: 'delete' }) }).error).toEqual([
      expect.stringContaining('cannot remove Deployment web from the dump; add a `delete` step'),
    ]);
  });

  it('finds the dump after it is saved elsewhere', () => {
    expect(rebaseManifests(parse(web).value.raw, '/a', '/a/b').cluster.dump).toBe('../dump.json');
  });
});

it('suggests cluster.dump for a dump in objects', async () => {
  const fields = {
    cluster: { servers: 1, agents: 1, 'control-plane': 'lean' },
    objects: [{ file: 'dump.json' }],
  };
  const remedy = expect.stringContaining('cluster: {dump: FILE}');
  expect(parse(web, { ...fields, 'stand-ins': true }).value.gaps.map(({ text }) => text)).toEqual([remedy]);
  expect((await run(web, fields)).violations).toMatchObject([{ message: remedy }]);
});
