import { isPodActive, isPodReady } from '../../../../../src/api/pods/state.ts';
import { replicaSets, replicationControllers } from '../../../../../src/client/resources.ts';
import { isStopping, isTerminating, selectorOf } from '../../workloads/objects.ts';
import { selects } from '../scheduling-rules.ts';
import { mayRejectPod } from './admission.ts';
import { afterExpectations } from './expectations.ts';
import { discrepancy, statusDiscrepancies, type Discrepancy, type Snapshot } from './snapshot.ts';
import { availabilityProgress, ownershipDiscrepancies } from './workloads.ts';

export function* replicaSetDiscrepancies(snapshot: Snapshot): Iterable<Discrepancy> {
  const { state } = snapshot;
  for (const owner of [...state.list(replicaSets), ...state.list(replicationControllers)]) {
    const { replicas = 1, minReadySeconds, template } = owner.spec;
    const selected = snapshot
      .controlledBy(owner)
      .filter((pod) => selects(selectorOf(owner), pod.metadata.labels));
    const pods = selected.filter(isPodActive);
    if (!isTerminating(owner)) {
      if (pods.length > replicas || (pods.length < replicas && !mayRejectPod(owner, template, snapshot)))
        yield discrepancy(
          owner,
          `has ${pods.length} active pods instead of ${replicas}`,
          afterExpectations(owner, snapshot),
        );
      yield* ownershipDiscrepancies(owner, snapshot);
    }
    if (pods.length === replicas && owner.status?.conditions?.some(({ type }) => type === 'ReplicaFailure'))
      yield discrepancy(owner, 'still has the condition ReplicaFailure');
    const matchLabels = template?.metadata?.labels ?? {};
    yield* availabilityProgress(owner, pods, minReadySeconds, snapshot);
    yield* statusDiscrepancies(owner, {
      observedGeneration: owner.metadata.generation,
      replicas: pods.length,
      fullyLabeledReplicas: pods.filter((pod) => selects({ matchLabels }, pod.metadata.labels)).length,
      terminatingReplicas: owner.kind === 'ReplicaSet' ? selected.filter(isStopping).length : 0,
      readyReplicas: pods.filter(isPodReady).length,
      availableReplicas: snapshot.availableCount(pods, minReadySeconds),
    });
  }
}
