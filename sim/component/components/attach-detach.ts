import { equalJson, mapOf } from '../../../src/api/formats/json.ts';
import { isNodeReady, isOutOfService } from '../../../src/api/nodes/node-state.ts';
import { isPodTerminal } from '../../../src/api/pods/state.ts';
import { claimsOf, csiVolumeName } from '../../../src/api/storage/binding.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import type { Node } from '../../../src/api/types/node.ts';
import type { VolumeAttachment } from '../../../src/api/types/storage.ts';
import { keyOf } from '../../../src/client/informer.ts';
import {
  nodes,
  persistentVolumeClaims,
  persistentVolumes,
  pods,
  volumeAttachments,
} from '../../../src/client/resources.ts';
import { attachDetach } from '../../../src/controllers/storage/attach-detach.ts';
import type { ApiModel } from '../api/api-model.ts';
import type { Call } from '../instance.ts';
import type { Decisions, View } from '../reconcilers/decisions.ts';
import { containers, holdFinalizer } from '../reconcilers/population.ts';
import { defineReconciler, isTerminating } from '../reconcilers/reconciler.ts';
import type { Run } from '../run.ts';
import { claimSpec, claimVolumes } from '../stand-ins/claims.ts';

const unmountMillis = 360_000;
const driver = 'disks.example.com';
/** Each claim has the name of its volume, whose first letter is the disk. Only `m` allows many nodes. */
const volumeNames = ['x1', 'x2', 'y1', 'm1'];
const idOf = (volume: string) => ({ driver, volumeHandle: volume[0]! });
const diskOf = ({ spec }: VolumeAttachment): string => csiVolumeName(idOf(spec.source.persistentVolumeName!));

export const attachDetachComponent = defineReconciler({
  name: 'attach-detach',
  weight: 1.2,
  // Only fencing stops the late write of a previous instance.
  twoInstancesShare: 1,
  durationsMillis: [20_000, 100_000, 900_000],
  writes: [volumeAttachments, nodes],
  reads: [pods, persistentVolumes, persistentVolumeClaims],
  unversioned: ['volumeattachments:delete'],
  users(random, plan) {
    const lateWrite = { effect: 'late', target: 'volumeattachments', delay: '30s', for: '900s' };
    if (random.chance(0.2)) plan.add(0, 'fault', { ...lateWrite, verb: 'delete', times: 15 });
    if (random.chance(0.2)) plan.add(0, 'fault', { ...lateWrite, verb: 'create', times: 1 });
    const names = volumeNames.slice(0, 1 + random.integer(4));
    const node = () => ({
      metadata: { labels: { stuck: random.pick([null, null, 'kubelet', 'kubelet', 'attacher']) } },
      spec: {
        taints: random.chance(0.15)
          ? [{ key: 'node.kubernetes.io/out-of-service', effect: 'NoExecute' }]
          : null,
      },
      status: { conditions: [{ type: 'Ready', status: random.pick(['True', 'Unknown']) }] },
    });
    const volume = (name: string) => ({
      spec: {
        csi: idOf(name),
        claimRef: { namespace: 'default', name },
        capacity: { storage: '1Gi' },
        accessModes: [name === 'm1' ? 'ReadWriteMany' : 'ReadWriteOnce'],
      },
    });
    const pod = () => ({
      spec: { containers, nodeName: random.pick(['a', 'b']), volumes: claimVolumes(random.pick(names)) },
      status: { phase: random.pick(['Running', 'Running', 'Running', 'Failed']) },
    });
    return [
      { ref: nodes, names: ['a', 'b'], draft: node, edits: ['metadata', 'spec', 'status'], isStable: true },
      { ref: persistentVolumes, names, draft: volume, isStable: true },
      {
        ref: persistentVolumeClaims,
        names,
        draft: (volumeName) => ({ spec: { ...claimSpec, volumeName } }),
        isStable: true,
      },
      {
        ref: pods,
        names: ['p', 'q', 'r'],
        draft: pod,
        edits: ['status'],
        deletions: [{ gracePeriodSeconds: 0 }],
      },
    ];
  },
  setUp(run, decisions, variant) {
    const { api } = run;
    const random = run.world.random.stream('attacher');
    for (const ref of [volumeAttachments, nodes, pods])
      run.onChange<ApiObject>(ref, () =>
        run.after(random.between(0, 2 ** (variant + 2)), () => attachAndMount(api)),
      );
    const holdersOf = (disk: string) => api.list(volumeAttachments).filter((one) => diskOf(one) === disk);
    decisions.rule('attaches-to-one-node', volumeAttachments, ({ before, object }) =>
      before || diskOf(object).endsWith('m') ? undefined : holdersOf(diskOf(object)).length === 1,
    );
    checkDetachments(run, decisions);
    return {
      controllers: [attachDetach],
      waitMillis: () => unmountMillis,
      settled(expect) {
        for (const one of api.list(volumeAttachments)) {
          const node = api.find(nodes, one.spec.nodeName);
          const isHeld = node !== undefined && isMounted(node, one) && isNodeReady(node);
          expect(one, 'in use', isHeld || isNeeded(api, one), true);
        }
        for (const node of api.list(nodes)) {
          const own = api.list(volumeAttachments).filter(({ spec }) => spec.nodeName === keyOf(node));
          const listed = node.status?.volumesAttached?.map(({ name }) => name) ?? [];
          const attached = new Set(own.filter(({ status }) => status?.attached).map(diskOf));
          for (const disk of listed) expect(node, `${disk} attached`, attached.has(disk), true);
          for (const disk of disksNeededOn(api, keyOf(node))) {
            const holders = holdersOf(disk).filter((one) => own.includes(one) || !disk.endsWith('m'));
            expect(node, `the number of attachments of ${disk}`, holders.length, 1);
            expect(node, `${disk} listed`, listed.includes(disk), attached.has(disk));
          }
        }
      },
    };
  },
});

function disksNeededOn(state: Omit<View, 'atMillis'>, node: string): string[] {
  const users = state.list(pods).filter((pod) => pod.spec.nodeName === node && !isPodTerminal(pod));
  return users
    .flatMap(claimsOf)
    .filter(
      (name) => state.find(persistentVolumeClaims, `default/${name}`) && state.find(persistentVolumes, name),
    )
    .map((name) => csiVolumeName(idOf(name)));
}

function isNeeded(state: Omit<View, 'atMillis'>, attachment: VolumeAttachment): boolean {
  return disksNeededOn(state, attachment.spec.nodeName).includes(diskOf(attachment));
}

function isMounted(node: Node, attachment: VolumeAttachment): boolean {
  return !isOutOfService(node) && (node.status?.volumesInUse ?? []).includes(diskOf(attachment));
}

/** Stands in for the attacher and the kubelets. A stuck attacher fails, and a stuck kubelet never unmounts. */
function attachAndMount(api: ApiModel): void {
  for (const one of api.list(volumeAttachments)) {
    const fails = api.find(nodes, one.spec.nodeName)?.metadata.labels?.['stuck'] === 'attacher';
    const status = fails ? { attached: false, attachError: { message: 'busy' } } : { attached: true };
    if (isTerminating(one)) api.remove(volumeAttachments, keyOf(one));
    else if (!one.status?.attached && !equalJson(one.status, status))
      api.put(volumeAttachments, {
        ...one,
        metadata: { ...one.metadata, finalizers: [holdFinalizer] },
        status,
      });
  }
  for (const node of api.list(nodes)) {
    const before = node.status?.volumesInUse ?? [];
    const kept = node.metadata.labels?.['stuck'] === 'kubelet' ? before : [];
    const volumesInUse = [...new Set([...kept, ...disksNeededOn(api, keyOf(node))])];
    if (!equalJson(before, volumesInUse))
      api.put(nodes, { ...node, status: { ...node.status, volumesInUse } });
  }
}

function checkDetachments(run: Run, decisions: Decisions): void {
  const unneededMillis = decisions.stopwatch((view) =>
    view.list(volumeAttachments).flatMap((one) => (isNeeded(view, one) ? [] : keyOf(one))),
  );
  decisions.rule('detaches-unused-volumes', volumeAttachments, ({ key, object }, { call, views, reads }) => {
    // A repeated deletion needs no cause, because the first may still take effect.
    if (
      call !==
      call.instance.calls.find(
        ({ verb, body }) => verb === 'delete' && mapOf(body)['uid'] === object.metadata.uid,
      )
    )
      return undefined;
    const isFree = (node: Node): boolean =>
      !isMounted(node, object) || (!isNodeReady(node) && unneededMillis(call, key) >= unmountMillis);
    return views.some((view) => !isNeeded(view, object)) && reads(nodes).some((found) => found.every(isFree));
  });
  const lastWrites = new Map<string, Call>();
  run.onChange(nodes, ({ key }, call) => call && lastWrites.set(key, call));
  decisions.rule('unlists-before-detaching', volumeAttachments, ({ object }, { call }) => {
    const { nodeName } = object.spec;
    if (call.verb !== 'delete' || lastWrites.get(nodeName)?.fault === 'late') return undefined;
    return !run.api
      .find(nodes, nodeName)
      ?.status?.volumesAttached?.some(({ name }) => name === diskOf(object));
  });
}
