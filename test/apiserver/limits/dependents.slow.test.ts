import { describe, expect, it, onTestFinished } from 'vitest';

import { componentServerOptions, startComponents } from '../../../sim/test-control-plane/components.ts';
import { simulatedKeyRing } from '../../../sim/engine/core/simulated-key-ring.ts';
import { encodeUtf8 } from '../../../src/base/bytes.ts';
import { podSpecForNode } from '../../../src/controllers/workloads/daemonset-decision.ts';
import { templateSelector } from '../../../src/controllers/workloads/template-hash.ts';
import { isThorough, shareOf } from '../../thorough.ts';
import { Harness, admin, pod, pods } from '../harness.ts';
import type { Json } from '../harness.ts';
import { settle } from '../test-platform.ts';

const many = <T>(length: number, item: (index: number) => T): T[] =>
  Array.from({ length }, (_, index) => item(index));
const keys = (length: number, prefix = 'k'): Json =>
  Object.fromEntries(many(length, (i) => [prefix + i, '']));
const container = (args: number): Json => ({ name: 'c', image: 'i', args: many(args, () => 'a') });

const rolledOutKinds = ['Deployment', 'StatefulSet', 'DaemonSet'];
/** Deployments and CronJobs create the remaining kinds. */
const topKinds = [...rolledOutKinds, 'ReplicationController', 'CronJob'];
const kinds = [...topKinds, 'ReplicaSet', 'Job'];
const restart = {
  spec: { template: { metadata: { annotations: { 'kubectl.kubernetes.io/restartedAt': 'now' } } } },
};

function pathOf(kind: string): string {
  const group = kind.endsWith('Job') ? 'apis/batch' : kind === 'ReplicationController' ? 'api' : 'apis/apps';
  return `/${group}/v1/namespaces/default/${kind.toLowerCase()}s`;
}

function workload(kind: string, containers: readonly Json[], labels: Json = { app: 'a' }): Json {
  const restartPolicy = kind.endsWith('Job') ? 'Never' : 'Always';
  const template = { metadata: { labels }, spec: { containers, restartPolicy } };
  const common = { template, selector: { matchLabels: labels } };
  const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Mi' } } };
  const specs = {
    StatefulSet: { ...common, volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: claim }] },
    ReplicationController: { template, selector: labels },
    Job: { template, completions: 1, completionMode: 'Indexed' },
    CronJob: { schedule: '@every 2s', concurrencyPolicy: 'Forbid', jobTemplate: { spec: { template } } },
  };
  return { metadata: { name: 'a' }, spec: specs[kind] ?? common };
}

/** Returns the largest size for which the request is not too large. */
async function largestAccepted(send: (size: number) => Promise<{ status: number }>): Promise<number> {
  let [accepted, rejected] = [0, 16_384];
  while (rejected - accepted > 1) {
    const size = (accepted + rejected) / 2;
    if ((await send(size)).status === 413) rejected = size;
    else accepted = size;
  }
  return accepted;
}

/** Writes a workload that exceeds every limit to the store, as an earlier release could. */
async function storeOversized(h: Harness, kind: string): Promise<void> {
  const object = await h.must('POST', `${pathOf(kind)}?dryRun=All`, workload(kind, [container(1)]));
  const { template, selector } = object.spec.jobTemplate?.spec ?? object.spec;
  const [first] = template.spec.containers;
  template.spec.containers = [
    { ...first, ...container(isThorough ? 60_000 : 20_000) },
    ...many(500, (index) => ({ ...first, name: `c${index}` })),
  ];
  Object.assign(template.metadata.labels, keys(2_500));
  if (!kind.endsWith('Job')) Object.assign(selector.matchLabels ?? selector, keys(2_500));
  const prefix = kind === 'ReplicationController' ? 'controllers' : `${kind.toLowerCase()}s`;
  const request = { key: `/registry/${prefix}/default/a`, value: encodeUtf8(JSON.stringify(object)) };
  await h.etcd.txn({ compare: [], success: [{ type: 'put', request }], failure: [] });
}

async function createAtLimit(h: Harness, kind: string): Promise<void> {
  const create = (size: number, query = '') =>
    h.call('POST', pathOf(kind) + query, workload(kind, [container(size)], keys(1_999)));
  expect((await create(await largestAccepted((size) => create(size, '?dryRun=All')))).status).toBe(201);
}

describe.each([
  ['at the limits', createAtLimit, shareOf(kinds, 6)],
  ['stored beyond the limits', storeOversized, isThorough ? kinds : topKinds],
])('a workload %s', (_name, create, tested) => {
  it.each(tested)('runs, replaces and deletes its pods: %s', async (kind) => {
    const h = await Harness.start({ admission: {}, more: componentServerOptions });
    const rejected: string[] = [];
    const components = startComponents(h.platform, {
      handle: async (request) => {
        const response = await h.server.handle(request);
        if ([400, 413].includes(response.status)) rejected.push(`${request.method} ${request.path}`);
        return response;
      },
      nodes: { count: 1, behaviours: [{ image: 'i', exit: 'never' }] },
      rootCa: 'ca',
      tokenKeys: simulatedKeyRing,
    });
    onTestFinished(() => void components.stop());
    const waitFor = async (path: string, isDone: (items: Json[]) => boolean): Promise<Json[]> => {
      for (let second = 0; second < 100; second++) {
        await h.platform.clock.advance(1_000);
        expect(rejected).toEqual([]);
        const { items } = await h.must('GET', path);
        if (isDone(items)) return items;
      }
      throw new Error(`timed out waiting for ${path}`);
    };
    const running = `${pods}?fieldSelector=status.phase=Running`;
    const path = `${pathOf(kind)}/a`;

    await create(h, kind);
    const [{ metadata }] = await waitFor(running, (items) => items.length === 1);
    if (rolledOutKinds.includes(kind))
      expect((await h.patch(path, restart, 'strategic-merge-patch')).status).toBe(200);
    else await h.must('DELETE', `${pods}/${metadata.name}`);
    await waitFor(running, (items) => items.length === 1 && items[0].metadata.uid !== metadata.uid);
    await h.must('DELETE', path, { propagationPolicy: 'Foreground' });
    await waitFor(pathOf(kind), (items) => items.length === 0);
    await waitFor(pods, (items) => items.length === 0);
  });
});

it.each([1, 4_800])(
  'restarts and finalizes a workload that cannot grow any more (%i ports)',
  async (count) => {
    const h = await Harness.start();
    const ports = many(count, (index) => ({ containerPort: index + 1 }));
    const path = `${pathOf('Deployment')}/a`;
    await h.must('POST', pathOf('Deployment'), workload('Deployment', [{ ...container(1), ports }]));
    const annotate = (size: number, query = '') =>
      h.patch(path + query, { metadata: { annotations: keys(size) } });
    const room = await largestAccepted((size) => annotate(size, '?dryRun=All'));
    expect((await annotate(room)).status).toBe(200);
    expect((await h.patch(path, restart)).status).toBe(200);
    expect((await h.patch(path, { metadata: { finalizers: ['orphan'] } })).status).toBe(200);
    expect((await annotate(room + 1)).status).toBe(413);
    expect((await h.patch(path, { metadata: { labels: keys(100, 'kubernetes.io/k') } })).status).toBe(413);
  },
);

it('accepts the status of a pod whose 500 containers have restarted', async () => {
  const h = await Harness.start();
  const resources = { limits: { cpu: '1', memory: '1Mi' }, requests: { cpu: '1', memory: '1Mi' } };
  const containers = many(500, (index) => ({ name: `c${index}`, image: 'i', resources }));
  await h.must('POST', pods, pod('a', { spec: { containers } }));
  await settle();
  const time = '2026-01-01T00:00:00Z';
  const state = { terminated: { exitCode: 1, reason: 'Error', startedAt: time, finishedAt: time } };
  const containerStatuses = containers.map((each) => ({ ...each, state, lastState: state, restartCount: 1 }));
  expect((await h.patch(`${pods}/a/status`, { status: { containerStatuses } })).status).toBe(200);
});

it('accepts the selector with which a controller finds the revisions of a template', async () => {
  const h = await Harness.start();
  const selector = templateSelector({ metadata: { labels: keys(2_000) } }, 'hash');
  expect((await h.get(`${pathOf('ReplicaSet')}?labelSelector=${selector}`)).status).toBe(200);
});

describe('bounds', () => {
  it.each([
    ['system:serviceaccount:kube-system:replicaset-controller', [], 'any', 201],
    ['admin', admin.groups, 'drydock-controller-manager', 201],
    ['admin', admin.groups, 'kubectl', 413],
    ['system:serviceaccount:default:replicaset-controller', [], 'kube-controller-manager', 413],
  ])('a large pod from %s in %j with the program %s gets %i', async (user, groups, program, status) => {
    const h = await Harness.start();
    await h.must('POST', '/apis/rbac.authorization.k8s.io/v1/namespaces/default/rolebindings', {
      metadata: { name: 'a' },
      roleRef: { kind: 'ClusterRole', name: 'cluster-admin' },
      subjects: [{ kind: 'User', name: user }],
    });
    await settle();
    const options = { identity: { user, groups }, headers: { 'user-agent': `${program}/1` } };
    for (const size of [11_000, 30_000]) {
      const body = pod(`a${size}`, { spec: { containers: [container(size)] } });
      expect((await h.call('POST', pods, body, options)).status).toBe(status);
    }
  });

  it.each(kinds)('rejects a new %s whose pods would have too many labels', async (kind) => {
    const h = await Harness.start();
    const object = workload(kind, [container(1)]);
    (object.spec.jobTemplate ?? object).spec.template.metadata = { labels: { app: 'a', ...keys(2_000) } };
    expect((await h.call('POST', pathOf(kind), object)).status).toBe(413);
  });

  it("does not fill in the empty terms of a DaemonSet's node affinity", () => {
    const term = { matchExpressions: [{ key: 'a', operator: 'Exists' }] };
    const specWith = (...nodeSelectorTerms: Json[]) =>
      podSpecForNode('n', {
        affinity: { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } } },
      });
    expect(specWith({}, term, {})).toEqual(specWith(term));
  });

  it('does not let defaults raise the limit again with each update', async () => {
    const h = await Harness.start();
    const withPorts = (count: number): Json =>
      workload('Deployment', [{ ...container(1), ports: many(count, (i) => ({ containerPort: i + 1 })) }]);
    await h.must('POST', pathOf('Deployment'), withPorts(4_900));
    expect((await h.call('PUT', `${pathOf('Deployment')}/a`, withPorts(7_000))).status).toBe(413);
  });
});
