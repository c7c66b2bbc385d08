import {
  controllerRevisions,
  persistentVolumeClaims,
  pods,
  statefulSets,
} from '../../../../src/client/resources.ts';
import { statefulSet } from '../../../../src/controllers/workloads/statefulset.ts';
import { populate } from '../objects/population.ts';
import { defineReconciler } from '../reconcilers/reconciler.ts';
import { podsOf, rolloutsOf, runWorkload } from '../reconcilers/workloads.ts';
import { podRunnerActions } from '../stand-ins/pod-runner.ts';

const writes = [statefulSets, pods, controllerRevisions, persistentVolumeClaims];
const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
const volumeClaimTemplates = [{ metadata: { name: 'a' }, spec }];

export const statefulSetComponent = defineReconciler({
  name: 'statefulset',
  weight: 0.8,
  writes,
  actions: podRunnerActions,
  users(random, plan) {
    const podManagementPolicy = random.pick(['OrderedReady', 'Parallel']);
    const retention = () => random.pick(['Retain', 'Delete']);
    const special = () => ({
      replicas: random.integer(5),
      updateStrategy: { type: 'RollingUpdate', rollingUpdate: { partition: random.pick([0, 0, 1, 2]) } },
      podManagementPolicy,
      persistentVolumeClaimRetentionPolicy: { whenDeleted: retention(), whenScaled: retention() },
      volumeClaimTemplates,
    });
    return [
      ...rolloutsOf(plan, statefulSets, special, [
        'spec.updateStrategy',
        'spec.updateStrategy',
        'spec.ordinals',
      ]),
      ...podsOf(plan, statefulSets, ['unready', 'failed', 'succeeded']),
      ...populate(plan, { ref: controllerRevisions }),
      ...populate(plan, { ref: persistentVolumeClaims, owners: [statefulSets] }),
    ];
  },
  setUp: (run) => ({ ...runWorkload(run, writes), controllers: [statefulSet] }),
});
