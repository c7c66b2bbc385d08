import type { Pod } from '../../../../src/api/types/pod.ts';
import { persistentVolumeClaims, persistentVolumes, pods } from '../../../../src/client/resources.ts';
import { defineRules } from '../../../checks/rules/rule.ts';
import type { Component } from '../component.ts';
import { generateContainer, generateLength, kubeletContract, kubeletDefaults } from '../kubelet/contract.ts';
import { Machine, timing } from '../kubelet/machine.ts';
import { nodeName } from '../kubelet/processes.ts';
import type { Run } from '../run.ts';
import { countSchema, tupleSchema } from '../value-schemas.ts';

const rules = defineRules('kubelet-disk', {
  'full-volume-stays-closed':
    'After an eviction for an overfull volume, no container starts on it until it fits its claim or the disk has room.',
  'idle-volume-stays-open': 'A pod is evicted for a volume only if that volume has just grown.',
});

/** Sizes are in percent of the disk, which is small because the files are real. */
const percentBytes = 1000;
const claimPercent = 5;
const thresholdPercent = 20;
const claims = ['data-1', 'data-2'];
const users = [...claims, 'host'];
/** The time that the kubelet gets to record a closed volume, and to abandon a start that it has begun. */
const closingMillis = 5000;
/** The kubelet notices growth at its next check, and then reports the eviction. */
const idleMillis = 2 * timing.evictionMillis;
/** The kubelet can act on a measurement whose calls hang, and then keeps the node's condition for a while. */
const pressureMillis = 120_000 + timing.evictionPressureMillis;

const pathOf = (user: string): string => `/volumes/${user}`;

/** The kubelet with the guard of a real host's disk, and pods that fill local volumes. */
export const kubeletDiskComponent: Component<void> = {
  ...kubeletDefaults,
  name: 'kubelet-disk',
  durationsMillis: [90_000, 150_000],
  actions: { ...kubeletDefaults.actions, use: tupleSchema({ user: { enum: users }, percent: countSchema }) },
  generate(plan) {
    const { random, durationMillis } = plan;
    let count = 0;
    const create = (at: number, claimName = random.pick(claims)): void => {
      const containers = [
        { ...generateContainer(plan), volumeMounts: [{ name: 'data', mountPath: '/data' }] },
      ];
      const volumes = [{ name: 'data', persistentVolumeClaim: { claimName } }];
      plan.create(at, pods, {
        metadata: { name: `pod-${++count}` },
        spec: { nodeName, containers, volumes },
      });
    };
    const restart = (at: number): void =>
      plan.add(at, 'restart', {
        how: random.pick(['kill', 'crash', 'stop']),
        after: `${plan.magnitude(100, 5000)}ms`,
      });
    const use = (at: number): void =>
      plan.add(at, 'use', [random.pick(users), random.pick([0, 4, 15, 30, 65])]);
    create(0, claims[0]);
    create(0);
    // The disk runs short, and then has enough room to admit pods, but too little to reopen the volume.
    const at = plan.magnitude(2000, 20_000);
    plan.add(at, 'use', [claims[0], 65]);
    plan.add(at, 'use', ['host', 20]);
    plan.add(at + plan.magnitude(3000, 30_000), 'use', ['host', 0]);
    if (random.chance(0.6)) restart(at + random.integer(60_000));
    create(durationMillis - random.integer(20_000), claims[0]);
    plan.mix(5, [
      use,
      (time) => create(time),
      restart,
      (time) => plan.delete(time, pods, random.integer(6)),
      (time) =>
        plan.add(time, 'disk', { fault: random.pick(['read', 'write', 'sync']), for: generateLength(plan) }),
    ]);
  },
  setUp(run) {
    const { api, world } = run;
    const machine = new Machine(run);
    const used = new Map(users.map((user) => [user, 0]));
    const freePercent = (): number =>
      Math.max(
        0,
        used.values().reduce((free, one) => free - one, 100),
      );
    /** When each claim's volume was closed, and since when it has had a reason to be. */
    const closed = new Map<string, number>();
    const overfullSince = new Map<string, number>();
    const grownMillis = new Map<string, number>();
    let shortUntilMillis = -Infinity;
    const allowEvictions = (): void => {
      if (world.now < shortUntilMillis)
        for (const { metadata } of api.list(pods)) machine.evictable.add(metadata.uid);
    };
    const use = ([user, percent]: [string, number]): void => {
      if (percent > used.get(user)!) grownMillis.set(user, world.now);
      used.set(user, percent);
      machine.writeFile(`${pathOf(user)}/file`, 'x'.repeat(percent * percentBytes));
      machine.host.disk.containerSpace = {
        size: 100 * percentBytes,
        used: (100 - freePercent()) * percentBytes,
      };
      shortUntilMillis =
        freePercent() < thresholdPercent ? Infinity : Math.min(shortUntilMillis, world.now + pressureMillis);
      allowEvictions();
      for (const claim of claims) {
        const isOverfull = used.get(claim)! > claimPercent && freePercent() < 2 * thresholdPercent;
        if (isOverfull) overfullSince.set(claim, overfullSince.get(claim) ?? world.now);
        else for (const times of [overfullSince, closed]) times.delete(claim);
      }
    };
    const empty = (): void => users.forEach((user) => use([user, 0]));
    empty();
    // Pods may wait until the operator frees the disk at the end of the faults.
    run.after(machine.obstruct(run.scenario.duration), empty);
    createClaims(run);
    run.onChange(pods, ({ before, object }) => {
      allowEvictions();
      if (!isEvictedForClaim(object) || before === undefined || isEvictedForClaim(before)) return;
      const claim = claimOf(object);
      const grownAtMillis = grownMillis.get(claim) ?? -Infinity;
      run.check(
        rules['idle-volume-stays-open'],
        world.now < grownAtMillis + idleMillis ||
          (grownAtMillis >= 0 && !machine.isCalmSince(grownAtMillis - idleMillis)),
        () => `${object.metadata.name} was evicted for ${claim}, which did not grow`,
      );
      const sinceMillis = overfullSince.get(claim);
      if (sinceMillis === undefined) return;
      // A fault can delay the status, or lose the record.
      run.after(closingMillis, () => {
        if (
          overfullSince.get(claim) === sinceMillis &&
          machine.isCalmSince(sinceMillis) &&
          !closed.has(claim)
        )
          closed.set(claim, world.now);
      });
    });
    machine.processes.onStart.add(({ uid, pod }) => {
      const closedMillis = pod && closed.get(claimOf(pod));
      // A volume that cannot be measured counts as empty, and an unreadable record is ignored.
      const mayStart =
        closedMillis === undefined ||
        machine.hadDiskFault(uid, closedMillis) ||
        machine.wasHit(({ target }) => target === 'files');
      run.check(
        rules['full-volume-stays-closed'],
        mayStart,
        () => `${pod!.metadata.name} started on ${claimOf(pod!)}`,
      );
    });
    return kubeletContract(machine, {
      options: () => ({
        guardsDisk: true,
        eviction: { hard: { 'nodefs.available': `${thresholdPercent}%` } },
      }),
      actions: { use },
    });
  },
};

function claimOf({ spec }: Pod): string {
  return (spec.volumes![0]!['persistentVolumeClaim'] as { claimName: string }).claimName;
}

function isEvictedForClaim({ status }: Pod): boolean {
  return status?.reason === 'Evicted' && status.message?.includes('The claim') === true;
}

function createClaims({ api }: Run): void {
  const [capacity, accessModes] = [{ storage: `${claimPercent * percentBytes}` }, ['ReadWriteOnce']];
  const matchFields = [{ key: 'metadata.name', operator: 'In', values: [nodeName] }];
  const nodeAffinity = { required: { nodeSelectorTerms: [{ matchFields }] } };
  for (const name of claims) {
    const { metadata } = api.put(persistentVolumeClaims, {
      metadata: { name },
      spec: { accessModes, volumeName: name, resources: { requests: capacity } },
      status: { phase: 'Bound', capacity },
    });
    const source = { local: { path: pathOf(name) }, nodeAffinity };
    api.create(persistentVolumes, {
      metadata: { name },
      spec: { accessModes, capacity, claimRef: { uid: metadata.uid }, ...source },
    });
  }
}
