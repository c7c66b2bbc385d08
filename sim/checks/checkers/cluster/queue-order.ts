import { claimsOf } from '../../../../src/api/storage/binding.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import { pods } from '../../../../src/client/resources.ts';
import { isKind, objectLabel, type ClusterState } from '../../../cluster/cluster-state.ts';
import type { Checker, FactType, Observation, Violation } from '../../../cluster/observations.ts';
import { hasKnownRules } from './convergence/pending-pods.ts';

export class QueueOrder implements Checker {
  readonly name = 'queue-order';
  readonly factTypes: readonly FactType[];
  exercised = false;
  /** The pods that are unchanged since their creation and that no scheduler has tried, by UID. */
  readonly #untried = new Map<string, Pod>();

  constructor(hasOwnSchedulingRules = false) {
    this.factTypes = hasOwnSchedulingRules ? [] : ['object-changed', 'binding-sent', 'pod-rejected'];
  }

  observe(fact: Observation, state: ClusterState): Violation | undefined {
    if (fact.type === 'object-changed' && isKind(fact.object, pods)) {
      const { object } = fact;
      // The binding of a pod with claims waits for its volumes.
      if (
        fact.change === 'ADDED' &&
        object.spec.nodeName === undefined &&
        hasKnownRules(object) &&
        claimsOf(object).length === 0
      )
        this.#untried.set(object.metadata.uid, object);
      else this.#untried.delete(object.metadata.uid);
    }
    if (fact.type === 'pod-rejected' || fact.type === 'binding-sent') this.#untried.delete(fact.podUid);
    // Kubernetes' scheduler sends its requests concurrently, so those of a guest do not show its order.
    const isBuiltIn = fact.type === 'binding-sent' && fact.guestRequest === undefined;
    const pod = isBuiltIn ? (state.byUid(fact.podUid) as Pod | undefined) : undefined;
    if (pod === undefined || !hasKnownRules(pod)) return undefined;
    this.exercised = true;
    const passed = [...this.#untried.values()].find(
      ({ metadata, spec }) =>
        (spec.priority ?? 0) > (pod.spec.priority ?? 0) &&
        state.createRevisionOf(metadata.uid)! < state.createRevisionOf(pod.metadata.uid)!,
    );
    if (passed === undefined) return undefined;
    const objects = [pod, passed].map(objectLabel);
    const message = `the scheduler bound ${objects[0]} before it had tried ${objects[1]}, which is older and has a higher priority`;
    return { checker: this.name, atMillis: fact.atMillis, message, objects };
  }
}
