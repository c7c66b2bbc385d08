import { localPathProvisioner, selectedNodeAnnotation } from '../../../../src/api/storage/binding.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import * as resources from '../../../../src/client/resources.ts';
import { localPath } from '../../../../src/controllers/storage/local-path.ts';
import { volumeProtection } from '../../../../src/controllers/storage/protection.ts';
import { volumeBinder } from '../../../../src/controllers/storage/volume-binder.ts';
import { populate } from '../objects/population.ts';
import { defineReconciler } from '../reconcilers/reconciler.ts';
import { podsWithClaims, protectOnCreation } from '../stand-ins/claims.ts';
import { PodRunner } from '../stand-ins/pod-runner.ts';

const { nodes, persistentVolumeClaims, persistentVolumes, pods, storageClasses } = resources;

/** The volume binder, the local path provisioner and volume protection. */
export const volumeBinderComponent = defineReconciler({
  name: 'volume-binder',
  weight: 1.2,
  writes: [persistentVolumes, persistentVolumeClaims, pods],
  reads: [nodes, storageClasses],
  users(random, plan) {
    const names = ['a', 'b', 'c'];
    const isLocal = random.chance(0.5);
    const someName = () => (random.chance(0.2) ? random.pick(names) : null);
    const storageClass = () => ({
      metadata: {
        annotations: {
          'storageclass.kubernetes.io/is-default-class': `${random.chance(isLocal ? 0.9 : 0.2)}`,
        },
      },
      provisioner: localPathProvisioner,
      volumeBindingMode: isLocal ? 'WaitForFirstConsumer' : null,
    });
    const claim = () => ({
      metadata: { annotations: { [selectedNodeAnnotation]: random.pick(['node-1', 'node-2', null]) } },
      spec: isLocal ? { storageClassName: random.pick(['a', 'a', null]) } : { volumeName: someName() },
    });
    const volume = () => {
      const name = someName();
      const claimRef = name && { namespace: 'default', name, uid: null };
      return { spec: { claimRef, capacity: { storage: `${1 + random.integer(3)}Gi` } } };
    };
    const populations = [
      { ref: storageClasses, names: ['a'], base: storageClass, isStable: random.chance(0.7) },
      { ref: persistentVolumeClaims, names, base: claim, edits: ['metadata'] },
      { ref: persistentVolumes, names: isLocal ? [] : names, base: volume, edits: ['spec.claimRef'] },
      ...(isLocal ? [{ ref: nodes, names: ['node-1', 'node-2'] }, podsWithClaims(random)] : []),
    ];
    for (const name of names.slice(random.integer(4)))
      plan.delete(plan.time(), persistentVolumeClaims, `default/${name}`);
    return populations.flatMap((one) => populate(plan, { ...one, isSparse: true }));
  },
  setUp(run) {
    protectOnCreation(run.api, persistentVolumes.kind);
    run.onChange(nodes, ({ key }) => run.rules.liveNodes.add(key));
    const startsAs = ({ metadata }: Pod) => {
      if (metadata.namespace !== 'kube-system') return undefined;
      return run.phase === 'faults' && run.world.random.stream('cleaners').chance(0.3)
        ? 'failed'
        : 'succeeded';
    };
    return {
      controllers: [volumeBinder, localPath, volumeProtection],
      actions: new PodRunner(run, { startsAs }).actions,
      // A failed cleaner is replaced after a minute.
      waitMillis: () => 120_000,
    };
  },
});
