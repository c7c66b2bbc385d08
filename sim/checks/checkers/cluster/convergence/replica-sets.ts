import { isNodeReady, isNodeSuspect } from '../../../../../src/api/nodes/node-state.ts';
import type { Pod } from '../../../../../src/api/types/pod.ts';
import { isPodActive, isPodReady } from '../../../../../src/api/pods/state.ts';
import { replicaSets, replicationControllers } from '../../../../../src/client/resources.ts';
import { countedPods, isExtra, originalOf } from '../../workloads/extra-pods.ts';
import { isStopping, isTerminating, selectorOf } from '../../workloads/objects.ts';
import { selects } from '../scheduling-rules.ts';
import { mayRejectPod } from './admission.ts';
import { afterExpectations } from './expectations.ts';
import { discrepancy, statusDiscrepancies, type Discrepancy, type Snapshot } from './snapshot.ts';
import { availabilityProgress, ownershipDiscrepancies } from './workloads.ts';

/** How long an extra pod outlasts the return of a node, and that of a node which keeps flapping. */
const [returnMillis, flappingMillis] = [15_000, 300_000];

function* extraPodDiscrepancies(active: readonly Pod[], { nodes, state }: Snapshot): Iterable<Discrepancy> {
  for (const pod of active.filter(isExtra)) {
    const original = originalOf(pod, active);
    const node = nodes.get(original?.spec.nodeName ?? '');
    if (original === undefined)
      yield discrepancy(pod, 'is still an extra pod although its original has ended');
    if (node === undefined || isNodeSuspect(node) || !isNodeReady(node)) continue;
    const marks = state.history
      .track<typeof node>(node.metadata.uid)!
      .map(({ object }) => isNodeSuspect(object));
    const isFlapping = marks.filter((mark, i) => mark && !marks[i - 1]).length > 1;
    yield discrepancy(pod, `is still an extra pod although ${node.metadata.name} has returned`, {
      extraMillis: isFlapping ? flappingMillis : returnMillis,
    });
  }
}

export function* replicaSetDiscrepancies(snapshot: Snapshot): Iterable<Discrepancy> {
  const { state } = snapshot;
  for (const owner of [...state.list(replicaSets), ...state.list(replicationControllers)]) {
    const { replicas = 1, minReadySeconds, template } = owner.spec;
    const selected = snapshot
      .controlledBy(owner)
      .filter((pod) => selects(selectorOf(owner), pod.metadata.labels));
    const pods = countedPods(selected);
    if (!isTerminating(owner)) {
      yield* extraPodDiscrepancies(selected.filter(isPodActive), snapshot);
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
