import { equalJson, mapOf } from '../../../../src/api/formats/json.ts';
import type { Node } from '../../../../src/api/types/node.ts';
import type { VolumeAttachment } from '../../../../src/api/types/storage.ts';
import { keyOf } from '../../../../src/client/informer.ts';
import * as resources from '../../../../src/client/resources.ts';
import { attachDetach } from '../../../../src/controllers/storage/attach-detach.ts';
import * as attachments from '../../../checks/checkers/cluster/attachment-rules.ts';
import { isTerminating } from '../../../checks/checkers/workloads/objects.ts';
import { defineRules } from '../../../checks/rules/rule.ts';
import type { Call } from '../instance.ts';
import { populate } from '../objects/population.ts';
import { defineReconciler, variantOf } from '../reconcilers/reconciler.ts';
import type { Run } from '../run.ts';
import { podsWithClaims, podVolumes } from '../stand-ins/claims.ts';

const { csiDrivers, nodes, persistentVolumeClaims, persistentVolumes, pods, volumeAttachments } = resources;
const rules = defineRules('attach-detach', {
  'detaches-unused-volumes':
    'A disk is detached only if no pod needs it, and its node has unmounted it, is out of service, or is lost after six minutes.',
  'unlists-before-detaching': "A disk leaves its node's status before it is detached.",
});

export const attachDetachComponent = defineReconciler({
  name: 'attach-detach',
  weight: 1.2,
  // Only fencing stops the late write of a previous instance.
  twoInstancesShare: 1,
  durationsMillis: [20_000, 100_000, 900_000],
  writes: [volumeAttachments, nodes],
  reads: [pods, persistentVolumes, persistentVolumeClaims, csiDrivers],
  users(random, plan) {
    const lateWrite = { effect: 'late', target: 'volumeattachments', delay: '30s', for: '900s' };
    if (random.chance(0.2)) plan.add(0, 'fault', { ...lateWrite, verb: 'delete', times: 15 });
    if (random.chance(0.2)) plan.add(0, 'fault', { ...lateWrite, verb: 'create', times: 1 });
    const names = random.chance(0.15) ? ['a', 'p-data'] : ['a', 'b'];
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
        hostPath: null,
        csi: { driver: 'a', volumeHandle: random.pick(['a', name]) },
        claimRef: { namespace: 'default', name },
      },
    });
    const claim = (volumeName: string) => ({ spec: { volumeName } });
    const stable = [
      { ref: nodes, names: ['node-1', 'node-2'], base: node, edits: ['metadata', 'spec', 'status'] },
      { ref: persistentVolumes, names, base: volume, focus: ['spec.accessModes', 'spec.csi'] },
      { ref: persistentVolumeClaims, names, base: claim, owners: [pods] },
    ];
    const remove = (at: number) => plan.delete(at, pods, random.integer(12), { gracePeriodSeconds: 0 });
    for (let left = random.integer(3); left > 0; left--) remove(plan.time());
    return [
      ...stable.flatMap((one) => populate(plan, { ...one, isStable: true, isSparse: true })),
      ...(random.chance(0.2)
        ? populate(plan, { ref: csiDrivers, names: ['a'], focus: ['spec.attachRequired'] })
        : []),
      ...populate(
        plan,
        podsWithClaims(random, names.includes('b') ? podVolumes.slice(0, 2) : podVolumes),
      ).flatMap((operation) => [operation, operation]),
    ];
  },
  setUp(run) {
    const random = run.world.random.stream('attacher');
    run.api.listeners.add(({ resource }) => {
      if (resource !== 'leases' && resource !== 'events')
        run.after(random.between(0, 2 ** (variantOf(run) + 2)), () => attachAndMount(run));
    });
    checkDetachments(run);
    return {
      controllers: [attachDetach],
      waitMillis: () => attachments.forcedDetachMillis,
      settlesEarly: true,
    };
  },
});

/** Stands in for the attacher and the kubelets. A stuck attacher fails, and a stuck kubelet never unmounts. */
function attachAndMount({ api, bus }: Run): void {
  for (const one of api.list(volumeAttachments)) {
    const fails = api.find(nodes, one.spec.nodeName)?.metadata.labels?.['stuck'] === 'attacher';
    const status = fails ? { attached: false, attachError: { message: 'busy' } } : { attached: true };
    if (isTerminating(one)) api.remove(volumeAttachments, keyOf(one));
    else if (!one.status?.attached && !equalJson(one.status, status))
      api.put(volumeAttachments, {
        ...one,
        metadata: { ...one.metadata, finalizers: ['external-attacher/disks'] },
        status,
      });
  }
  for (const node of api.list(nodes)) {
    const before = node.status?.volumesInUse ?? [];
    const kept = node.metadata.labels?.['stuck'] === 'kubelet' ? before : [];
    const needed = attachments.volumesNeededOn(bus.state, keyOf(node)).map(attachments.diskOf);
    const volumesInUse = [...new Set([...kept, ...needed])];
    if (!equalJson(before, volumesInUse))
      api.put(nodes, { ...node, status: { ...node.status, volumesInUse } });
  }
}

/** These rules need the failed calls too, because a deletion that may still take effect is repeated without a cause. */
function checkDetachments(run: Run): void {
  /** By UID, when a controller that was not disturbed last needed each attachment. */
  const neededAtMillis = new Map<string, number>();
  const unneededAtRead = new Map<Call, readonly VolumeAttachment[]>();
  run.onSeen.add(({ seen, calls }, { object }) => {
    if (object.kind !== 'Pod' || calls.some(({ fault }) => fault)) return;
    for (const one of seen.cached(volumeAttachments))
      if (attachments.isNeeded(seen.objects, one)) neededAtMillis.set(one.metadata.uid, run.world.now);
  });
  run.calls.onSend.add((call) => {
    const { seen, calls, startedAtMillis } = call.instance;
    if (call.verb === 'get' && call.target === 'nodes')
      unneededAtRead.set(
        call,
        seen.cached(volumeAttachments).filter((one) => !attachments.isNeeded(seen.objects, one)),
      );
    const { uid } = mapOf(call.body);
    if (call.verb !== 'delete' || calls.some((one) => one !== call && mapOf(one.body)['uid'] === uid)) return;
    const attachment = seen.history(volumeAttachments, call.key)[0]!.object;
    const ofNode = calls.filter(({ target, key }) => target === 'nodes' && key === attachment.spec.nodeName);
    const read = ofNode.findLast(({ verb }) => verb === 'get');
    const [before, after] = [read, ofNode.at(-1)].map((one) => one?.outcome?.result as Node | undefined);
    const waitedMillis = 1.001 * (run.world.now - (neededAtMillis.get(`${uid}`) ?? startedAtMillis));
    const isUnneeded = unneededAtRead.get(read!)?.some((one) => one.metadata.uid === uid) === true;
    const isListed = after?.status?.volumesAttached?.some(({ name }) =>
      attachments.attaches(attachment, name),
    );
    const text = () =>
      `${attachment.spec.source.persistentVolumeName} was detached from ${attachment.spec.nodeName}`;
    run.check(
      rules['detaches-unused-volumes'],
      isUnneeded && waitedMillis >= attachments.heldMillis(attachment, before),
      text,
    );
    run.check(rules['unlists-before-detaching'], !isListed, text);
  });
}
