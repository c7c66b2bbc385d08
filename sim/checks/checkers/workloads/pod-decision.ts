import { isPodReady } from '../../../../src/api/pods/state.ts';
import type { ApiObject } from '../../../../src/api/types/meta.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import type { ResourceRef } from '../../../../src/client/api-client.ts';
import { pods } from '../../../../src/client/resources.ts';
import { objectLabel } from '../../../cluster/cluster-state.ts';
import { selects } from '../cluster/scheduling-rules.ts';
import { controllerUidsOf, isSameObject, isTerminating, selectorOf } from './objects.ts';
import { unlessAny, type Problem, type Write } from './workload-checker.ts';

const costAnnotation = 'controller.kubernetes.io/pod-deletion-cost';

/** One state in which a controller can have decided to create or delete a pod. */
export interface PodDecision<O extends ApiObject> extends Pick<Write, 'view' | 'state'> {
  readonly owner: O;
  /** The new pod, or the deleted one as the controller saw it. */
  readonly pod: Pod;
  /** The owner's pods. They include a pod that is to be deleted, but not a new one. */
  readonly siblings: readonly Pod[];
  /** The revision of the pod cache. */
  readonly revision: number;
}

/** Returns why a decision is wrong, as the rest of a sentence whose subject is the owner. */
type DecisionCheck<O extends ApiObject> = (decision: PodDecision<O>) => Problem;

/** Validates a controller's creation or deletion of a pod against every state that it can have seen. */
export function checkPodWrite<O extends ApiObject>(
  { object, isDeletion, view, state }: Write<Pod>,
  owners: ResourceRef<O>,
  checkCreation: DecisionCheck<O>,
  checkDeletion: DecisionCheck<O>,
): Problem {
  const checkIn = (owner: O, siblings: readonly Pod[], revision: number): Problem => {
    if (isTerminating(owner)) return 'is being deleted';
    const pod = isDeletion ? siblings.find((one) => isSameObject(one, object)) : object;
    if (pod === undefined) return 'did not have this pod when the request was sent';
    return (isDeletion ? checkDeletion : checkCreation)({ owner, pod, siblings, revision, view, state });
  };
  const problem = unlessAny(
    controllerUidsOf(state.history, object).flatMap((uid) => view.versions(owners, uid)),
    (owner) =>
      unlessAny(view.dependents(pods, owner.metadata.uid, 'expectations'), ({ objects, revision }) => {
        const selected = objects.filter(({ metadata }) => selects(selectorOf(owner), metadata.labels));
        const reason = checkIn(owner, selected, revision);
        return reason && `${objectLabel(owner)} ${reason}`;
      }),
    `it belongs to no ${owners.kind}`,
  );
  return problem && `${isDeletion ? 'deleted' : 'created'} ${objectLabel(object)}, but ${problem}`;
}

/** Checks that at least `kept` other pods have come as far as a deleted one, or cost as much. */
export function checkDeletionOrder(
  pod: Pod,
  active: readonly Pod[],
  kept: number,
  hasCosts: boolean,
): Problem {
  const costOf = (one: Pod): number => (hasCosts && Number(one.metadata.annotations?.[costAnnotation])) || 0;
  const stageOf = (one: Pod): number =>
    [one.spec.nodeName, one.status?.phase === 'Running', isPodReady(one)].filter(Boolean).length;
  const { length } = active.filter((one) => (stageOf(one) - stageOf(pod) || costOf(one) - costOf(pod)) < 0);
  if (active.length - length > kept) return undefined;
  return `must first delete the ${length} that are not ready or have a lower deletion cost`;
}
