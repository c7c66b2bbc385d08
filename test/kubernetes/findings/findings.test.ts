/**
 * Reproduces findings of examples/upstream-controllers/findings on etcd, kube-apiserver and kube-controller-manager.
 * No component of drydock takes part. Each case runs once without its fault, as a control.
 */
import type { ChildProcess } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';

import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { ApiServerProcess } from '../../e2e/apiserver-process.ts';
import { eventually } from '../../e2e/live-cluster.ts';
import { requires } from '../../requirements.ts';
import { isThorough } from '../../thorough.ts';
import { startComponent } from '../programs.ts';
import { DelayingProxy } from './delaying-proxy.ts';
import { Namespace, templateOf, workloadOf } from './namespace.ts';

const serverOptions = {
  flavour: 'kubernetes',
  store: 'etcd',
  flags: ['--disable-admission-plugins=ServiceAccount,TaintNodesByCondition'],
} as const;
const statusWrites = /^PUT .*\/replicasets\/.*\/status/;
/** The DaemonSet controller picks pods at random. With this many, it picks the same two again once in 700 runs. */
const nodeCount = 40;
/** How long the garbage collector gets, after it has collected objects that were deleted at the same time. */
const collectionMillis = 30_000;

let server: ApiServerProcess;
let proxy: DelayingProxy;
let manager: ChildProcess;

/** Runs the steps, and lets the controllers finish their work after each. */
async function inTurn(...steps): Promise<void> {
  for (const step of steps) {
    await step?.();
    await proxy.waitUntilIdle();
  }
}

/** Rolls back and updates again while status writes are late. The new pods never become ready. */
async function updateTwice(namespace: Namespace, hasFault: boolean) {
  const setImage = (image) =>
    namespace.send('PATCH', 'deployments/shop', { spec: { template: templateOf(image) } });
  const strategy = { rollingUpdate: { maxSurge: 0, maxUnavailable: 1 } };
  await namespace.send('POST', 'deployments', workloadOf({ replicas: 2, strategy }));
  // The bug needs the first ReplicaSet to be the older one, and creation times have only whole seconds.
  await inTurn(() => namespace.startPods(2));
  await setImage('shop:2');
  await inTurn(() => namespace.startPods(2, 'shop:2'));
  const release = hasFault ? proxy.holdRequests(statusWrites) : undefined;
  await inTurn(
    () => setImage('shop:1'),
    () => setImage('shop:3'),
    release,
  );
  return { readyPods: (await namespace.listReadyPods()).length };
}

/** Recreates a Deployment while the events of ReplicaSets are late. */
async function recreateDeployment(namespace: Namespace, hasFault: boolean) {
  const create = () => namespace.send('POST', 'deployments', workloadOf());
  await inTurn(create, () => namespace.startPods(1));
  const release = hasFault ? proxy.holdEvents('replicasets') : undefined;
  await inTurn(() => namespace.send('DELETE', 'deployments/shop'), create, release);
  return {
    replicaSets: (await namespace.list('replicasets')).length,
    pods: (await namespace.list('pods')).length,
  };
}

/** Recreates a ReplicaSet while a status write is late. No pod of the new one becomes ready. */
async function recreateReplicaSet(namespace: Namespace, hasFault: boolean) {
  const create = () => namespace.send('POST', 'replicasets', workloadOf());
  await inTurn(create, () => namespace.startPods(1));
  const release = hasFault ? proxy.holdRequests(statusWrites) : undefined;
  await inTurn(
    () => namespace.send('PATCH', 'replicasets/shop', { spec: { replicas: 2 } }),
    () => namespace.send('DELETE', 'replicasets/shop'),
  );
  const first = Number((await create()).metadata.resourceVersion);
  await inTurn(release);
  const last = Number((await namespace.send('GET', 'replicasets/shop')).metadata.resourceVersion);
  let mostAvailable = 0;
  for (let version = first; version <= last; version++) {
    const [{ status }] = await namespace.list(
      `replicasets?resourceVersionMatch=Exact&resourceVersion=${version}`,
    );
    mostAvailable = Math.max(mostAvailable, status.availableReplicas ?? 0);
  }
  return { mostAvailable };
}

/** Updates a DaemonSet while two of its four deletions are late, and then their events too. */
async function updateDaemonSet(namespace: Namespace, hasFault: boolean) {
  const maxUnavailable = 4;
  await namespace.send(
    'POST',
    'daemonsets',
    workloadOf({ updateStrategy: { rollingUpdate: { maxUnavailable } } }),
  );
  await namespace.startPods(nodeCount);
  // Only a pod that has a node terminates gracefully.
  for (const { metadata, spec } of await namespace.list('pods')) {
    const [term] =
      spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms;
    const binding = { metadata: { name: metadata.name }, target: { name: term.matchFields[0].values[0] } };
    await namespace.send('POST', `pods/${metadata.name}/binding`, binding);
  }
  await proxy.waitUntilIdle();
  const releaseDeletions = hasFault ? proxy.holdRequests(/^DELETE .*\/pods\//, 2) : undefined;
  await inTurn(() =>
    namespace.send('PATCH', 'daemonsets/shop', { spec: { template: templateOf('shop:2') } }),
  );
  // A kubelet reports that a terminating pod is no longer ready, which is the pod's second event.
  const status = { conditions: [{ type: 'Ready', status: 'False' }] };
  for (const { metadata } of await namespace.list('pods')) {
    if (metadata.deletionTimestamp) await namespace.send('PATCH', `pods/${metadata.name}/status`, { status });
  }
  await proxy.waitUntilIdle();
  const releaseEvents = hasFault ? proxy.holdEvents('pods') : undefined;
  await inTurn(releaseDeletions, releaseEvents);
  const unavailable = nodeCount - (await namespace.listReadyPods()).length;
  return { reachesLimit: unavailable >= maxUnavailable, exceedsLimit: unavailable > maxUnavailable };
}

/**
 * Replaces an owner and a dependent while the controller manager is paused. The fault is a restart of the API server
 * before that, so that the garbage collector learns of both from a list instead of from events.
 */
async function replaceWhilePaused(namespace: Namespace, hasFault: boolean) {
  const podOf = (name) => ({ metadata: { name }, spec: templateOf('other').spec });
  const owner = await namespace.send('POST', 'replicasets', workloadOf());
  await namespace.send('POST', 'statefulsets', workloadOf({}, 'store'));
  // The collection of these owners' ConfigMaps shows that the collector has caught up with both kinds.
  const markers = [
    await namespace.send('POST', 'replicasets', workloadOf({ replicas: 0 }, 'marker')),
    await namespace.send('POST', 'pods', podOf('marker')),
  ];
  for (const { apiVersion, kind, metadata } of markers) {
    const ownerReferences = [{ apiVersion, kind, name: metadata.name, uid: metadata.uid }];
    await namespace.send('POST', 'configmaps', { metadata: { generateName: 'marker-', ownerReferences } });
  }
  await inTurn(() => namespace.startPods(2));

  manager.kill('SIGSTOP');
  // A restarted API server can resume a watch only if nothing was written after its last event.
  await Namespace.create(server);
  if (hasFault) {
    process.kill(server.pid, 'SIGKILL');
    await server.replace(serverOptions);
  }
  for (const path of ['replicasets/shop', 'pods/store-0', 'replicasets/marker', 'pods/marker'])
    await namespace.send('DELETE', path);
  await namespace.send('POST', 'replicasets', workloadOf());
  await namespace.send('POST', 'pods', podOf('store-0'));
  manager.kill('SIGCONT');

  await eventually(
    'the markers are collected',
    180_000,
    async () => (await namespace.list('configmaps')).length === 0,
  );
  await namespace.send('DELETE', 'statefulsets/store?propagationPolicy=Orphan');
  await sleep(collectionMillis);
  const pods = await namespace.list('pods');
  return {
    podsOfDeletedOwner: pods.filter(
      ({ metadata }) => metadata.ownerReferences?.[0].uid === owner.metadata.uid,
    ).length,
    unfinishedDeletions: (await namespace.list('statefulsets')).length,
  };
}

const cases = [
  {
    name: 'rollout-trusts-old-status',
    run: updateTwice,
    control: { readyPods: 1 },
    faulty: { readyPods: 0 },
  },
  {
    name: 'second-replicaset',
    run: recreateDeployment,
    control: { replicaSets: 1, pods: 1 },
    faulty: { replicaSets: 2, pods: 2 },
  },
  {
    name: 'status-of-predecessor',
    run: recreateReplicaSet,
    control: { mostAvailable: 0 },
    faulty: { mostAvailable: 1 },
  },
  {
    name: 'daemonset-counts-twice',
    run: updateDaemonSet,
    control: { reachesLimit: true, exceedsLimit: false },
    faulty: { reachesLimit: true, exceedsLimit: true },
  },
  {
    name: 'collector-misses-owner and collector-misses-dependent',
    run: replaceWhilePaused,
    control: { podsOfDeletedOwner: 0, unfinishedDeletions: 0 },
    faulty: { podsOfDeletedOwner: 1, unfinishedDeletions: 1 },
  },
];

describe('real Kubernetes', { ...requires('kubernetes', 'etcd'), timeout: 600_000 }, () => {
  beforeAll(async () => {
    server = await ApiServerProcess.start(serverOptions);
    for (let index = 0; index < nodeCount; index++)
      await server.requestOk('POST', '/api/v1/nodes', { metadata: { name: `node-${index}` } });
    proxy = new DelayingProxy(server);
    const flags = [
      `--master=${await proxy.listen()}`,
      '--controllers=deployment,replicaset,statefulset,daemonset,garbagecollector',
    ];
    manager = startComponent('kubernetes', 'controller-manager', server, flags, () => {});
  });

  afterAll(async () => {
    manager?.kill('SIGKILL');
    proxy?.close();
    await server?.close();
  });

  // No change of drydock can affect the results, so outside thorough mode one case keeps the fixture working.
  for (const { name, run, control, faulty } of isThorough ? cases : cases.slice(0, 1)) {
    it(`has ${name}`, async () => {
      expect(await run(await Namespace.create(server), false)).toEqual(control);
      expect(await run(await Namespace.create(server), true)).toEqual(faulty);
    });
  }
});
