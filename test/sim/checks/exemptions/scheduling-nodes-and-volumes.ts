import { ClaimsStayBound } from '../../../../sim/checks/checkers/claims-stay-bound.ts';
import { Snapshot } from '../../../../sim/checks/checkers/cluster/convergence/snapshot.ts';
import { Deadlines } from '../../../../sim/checks/rules/deadlines.ts';
import { duesOf, findOverdue, overdueText } from '../../../../sim/checks/rules/goal.ts';
import { goals } from '../../../../sim/checks/rules/registry.ts';
import { ObservationBus } from '../../../../sim/cluster/observations.ts';
import { attachmentName } from '../../../../src/api/storage/attachment-name.ts';
import { pods } from '../../../../src/client/resources.ts';
import { taintEviction } from '../../../../src/controllers/nodes/taint-eviction.ts';
import { disruptPod } from '../../../../src/controllers/pod-disruption.ts';
import { AttachmentWaits } from '../../../../src/controllers/storage/attachment-waits.ts';
import { nodeOf, objectOf, podOf, sampled, stored } from '../cluster-facts.ts';
import { FedCluster, object } from '../workloads/workload-facts.ts';
import type { CasesOfExemptions } from './cases.ts';
import { create, fail, node, patch, pod, remove, tamper, violationsOf } from './scheduling-runs.ts';

const taints = [{ key: 'broken', effect: 'NoExecute' }];
const retaint = (name: string, fromSeconds: number, untilSeconds: number) => [
  patch(fromSeconds, 'nodes', name, { spec: { taints: null } }),
  patch(untilSeconds, 'nodes', name, { spec: { taints } }),
];
const missNodeEvents = { at: '9s', stale: { resource: 'nodes', for: '5s', end: 'compact' } };

/** The pod `p` tolerates the taint of its node `a` for 30 s. */
const eviction = (...steps) => ({
  component: 'pod-eviction',
  settings: { variant: 1 },
  duration: '60s',
  timeline: [
    ...['a', 'b'].map((name) => create(0, 'nodes', node(name, 2, { taints }))),
    create(
      0,
      'pods',
      pod('p', { nodeName: 'a', tolerations: [{ ...taints[0], operator: 'Exists', tolerationSeconds: 30 }] }),
    ),
    ...steps,
  ],
});

/** Evicts the pod when its first toleration ends, whatever has happened since. */
const evictAfterFirstToleration = () =>
  tamper(taintEviction, 'start', (start, context) => {
    const run = start(context);
    return async (signal) => {
      const timer = context.platform.clock.setTimer(31_000, async () => {
        const { items } = await context.client.resource(pods).list();
        for (const one of items) await disruptPod(context, one, { cause: { reason: 'Test', message: '' } });
      });
      await run(signal).finally(() => timer.cancel());
    };
  });

const csi = (volumeHandle: string) => ({ driver: 'disks', volumeHandle });
const using = (claimName: string, nodeName: string) => ({
  nodeName,
  volumes: [{ name: 'data', persistentVolumeClaim: { claimName } }],
});

/** The attachment of `failed` to the node `a` fails. Then its pod is deleted, and a pod on `b` needs the disk `x`. */
function moveAfterFailure(failed: string) {
  const size = { accessModes: ['ReadWriteOnce'] };
  const disks = ['x', 'y'].flatMap((name) => [
    create(0, 'persistentvolumes', {
      metadata: { name },
      spec: {
        ...size,
        capacity: { storage: '1Gi' },
        csi: csi(name),
        claimRef: { namespace: 'default', name },
      },
    }),
    create(0, 'persistentvolumeclaims', {
      metadata: { name },
      spec: { ...size, resources: { requests: { storage: '1Gi' } }, volumeName: name },
    }),
  ]);
  return {
    component: 'attach-detach',
    settings: { variant: 1 },
    duration: '300s',
    timeline: [
      ...['a', 'b'].map((name) => create(0, 'nodes', node(name))),
      ...disks,
      fail(0, '3s', { target: 'volumeattachments', verb: 'create' }),
      create(1, 'pods', pod('old', using(failed, 'a'))),
      remove(2, 'pods', 'default/old'),
      create(5, 'pods', pod('new', using('x', 'b'))),
    ],
  };
}

/** Rejects the first attempts to reserve a disk for the node `b`, which come every 30 s. */
function rejectReservations(count: number) {
  let attempts = 0;
  return tamper(AttachmentWaits.prototype, 'reserve', (reserve, id, spec) =>
    spec.nodeName === 'b' && attempts++ < count ? false : reserve(id, spec),
  );
}

/** A pod on the node `a` waits for the disk `x`, after a failed request to attach `failed` to `b`. */
function waitForDisk(failed: string, untilMillis: number): string[] {
  const bus = new ObservationBus(() => 0, []);
  const objects = [
    nodeOf('a'),
    objectOf(
      'v1',
      'PersistentVolume',
      'x',
      { spec: { csi: csi('x') } },
      { uid: 'volume', namespace: undefined },
    ),
    objectOf('v1', 'PersistentVolumeClaim', 'x', { spec: { volumeName: 'x' }, status: { phase: 'Bound' } }),
    podOf('p', using('x', 'a')),
  ];
  for (const one of objects) bus.emit(stored(one));
  const attachment = { metadata: { name: attachmentName(csi(failed), 'b') }, spec: { nodeName: 'b' } };
  bus.state.failedWrites.attachmentEnded(attachment, 504, 0);
  const goal = goals.find(({ name }) => name === 'containers-converge');
  const deadlines = new Deadlines();
  return [0, untilMillis].flatMap((nowMillis) => {
    const snapshot = new Snapshot({ ...sampled(), state: bus.state, nowMillis });
    const late = findOverdue(deadlines, duesOf(goal, snapshot, 0), snapshot);
    return late === undefined ? [] : overdueText(late);
  });
}

const claim = (name: string, volumeName: string) =>
  object('PersistentVolumeClaim', name, {
    metadata: { annotations: { 'pv.kubernetes.io/bind-completed': 'yes' } },
    spec: { volumeName },
    status: { phase: 'Bound' },
  });
const volume = (name: string, holder?: string) =>
  object('PersistentVolume', name, {
    metadata: { finalizers: ['kubernetes.io/pv-protection'] },
    spec: { claimRef: holder && { namespace: 'default', name: holder, uid: holder } },
    status: { phase: 'Bound' },
  });

/** The administrator clears the claimRef of a volume. After the changes, the binder gives `x` to a second claim. */
function bindAgain(cleared: string, ...changes): string[] {
  const cluster = new FedCluster(new ClaimsStayBound(), volume('x', 'a'), claim('a', 'x'), volume('y', 'c'));
  cluster.write('admin:', volume(cleared), { user: 'kubernetes-admin' });
  const message = cluster
    .put(...changes)
    .at(1000)
    .write('persistent-volume-binder', claim('b', 'x'));
  return message === undefined ? [] : [message];
}

const storage = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };

export const nodeAndVolumeCases: CasesOfExemptions = {
  'exempt-missed-untaint': {
    violation: /it tolerates the taints of a for 30000 ms/,
    needs: () => violationsOf(eviction(missNodeEvents, ...retaint('a', 10, 12))),
    otherObject: () =>
      violationsOf(
        eviction(...retaint('a', 3, 6), missNodeEvents, ...retaint('b', 10, 12)),
        evictAfterFirstToleration(),
      ),
    otherTime: () => violationsOf(eviction(...retaint('a', 10, 12)), evictAfterFirstToleration()),
  },

  'exempt-unbound-by-user': {
    violation: /default\/b was bound to x, which is already bound to default\/a/,
    needs: () =>
      violationsOf({
        component: 'volume-binder',
        settings: { variant: 1 },
        timeline: [
          create(0, 'persistentvolumes', {
            metadata: { name: 'x' },
            spec: { accessModes: ['ReadWriteOnce'], capacity: { storage: '1Gi' }, hostPath: { path: '/x' } },
          }),
          create(1, 'persistentvolumeclaims', { metadata: { name: 'a' }, spec: storage }),
          create(5, 'persistentvolumeclaims', { metadata: { name: 'b' }, spec: storage }),
          patch(10, 'persistentvolumes', 'x', { spec: { claimRef: { name: 'b', uid: null } } }),
        ],
      }),
    otherObject: () => bindAgain('y'),
    otherTime: () => bindAgain('x', volume('x', 'a')),
  },

  'exempt-slow-attachment': {
    violation: /Node b has no attachment of .*\^x/,
    needs: () => violationsOf(moveAfterFailure('x')),
    otherObject: () => violationsOf(moveAfterFailure('y'), rejectReservations(4)),
    otherTime: () => violationsOf(moveAfterFailure('x'), rejectReservations(9)),
  },

  // The kubelet and the controller run together only in a cluster, which costs too much.
  'exempt-reserved-volume': {
    violation: /Pod default\/p has not started its container/,
    needs: () => waitForDisk('x', 150_000),
    otherObject: () => waitForDisk('y', 150_000),
    otherTime: () => waitForDisk('x', 170_000),
  },
};
