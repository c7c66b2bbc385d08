import { equalJson } from '../../api/formats/json.ts';
import { isApiError } from '../../api/meta/status.ts';
import { needsScale, selectsPod } from '../../api/pods/disruption-budget.ts';
import type { Scale } from '../../api/types/core.ts';
import type { ApiObject, OwnerReference } from '../../api/types/meta.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { DisruptionStatus, PodDisruptionBudget } from '../../api/types/policy.ts';
import type { ResourceClient, ResourceRef } from '../../client/api-client.ts';
import { keyOf, type Indexer, type ObjectKey } from '../../client/informer.ts';
import {
  deployments,
  podDisruptionBudgets,
  pods as podResource,
  replicaSets,
  replicationControllers,
  statefulSets,
} from '../../client/resources.ts';
import type { WorkQueue } from '../../client/work-queue.ts';
import type { Controller, ControllerContext } from '../controller.ts';
import { bySelector, findCandidates, findSelectors } from '../indexes.ts';
import { controllerOf } from '../ownership.ts';
import { reconcilingController } from '../reconcile-loop.ts';
import { enqueueFrom } from '../triggers.ts';
import { kindNameOf } from '../served-objects.ts';
import { writeStatus } from '../status.ts';
import { disruptionStatus, failedStatus, nextExpiryMillis } from './disruption-decision.ts';

const workers = 1;
const byPodSelector = bySelector<PodDisruptionBudget>(({ spec }) => spec.selector?.matchLabels ?? {});

/**
 * Maintains the number of allowed disruptions of each PodDisruptionBudget. The API server decrements it on
 * every eviction, and this controller recomputes it as the pods change.
 */
export const disruption: Controller = reconcilingController(
  'disruption-controller',
  workers,
  (context, queue) => {
    const reconciler = new DisruptionReconciler(context, queue);
    return (key) => reconciler.reconcile(key);
  },
);

/** An object with a replica count. */
interface ScalableObject extends ApiObject {
  readonly spec: { readonly replicas?: number };
}

/** The desired replica count of one controller. */
interface Replicas {
  readonly uid: string;
  readonly replicas: number;
}

class DisruptionReconciler {
  readonly #context: ControllerContext;
  readonly #queue: WorkQueue;
  readonly #client: ResourceClient<PodDisruptionBudget>;
  readonly #budgets: Indexer<PodDisruptionBudget>;
  readonly #pods: Indexer<Pod>;
  /** Listers for the common owner kinds. Other kinds are queried through their scale subresource. */
  readonly #owners: ReadonlyMap<string, Indexer<ScalableObject>>;

  constructor(context: ControllerContext, queue: WorkQueue) {
    const { client, informers } = context;
    this.#context = context;
    this.#queue = queue;
    this.#client = client.resource(podDisruptionBudgets);
    this.#budgets = enqueueFrom(informers.get(podDisruptionBudgets), queue);
    const pods = informers.get(podResource);
    this.#pods = pods.lister;
    const addBudgetsOf = (pod: Pod): void => {
      const selects = (budget: PodDisruptionBudget): boolean => selectsPod(budget, pod);
      for (const key of findSelectors(this.#budgets, byPodSelector, pod, selects)) queue.add(key);
    };
    pods.addHandler({
      added: addBudgetsOf,
      updated: (before, pod) => {
        if (before.metadata.labels !== pod.metadata.labels) addBudgetsOf(before);
        addBudgetsOf(pod);
      },
      deleted: addBudgetsOf,
    });
    const kinds: readonly ResourceRef<ScalableObject>[] = [
      deployments,
      replicaSets,
      replicationControllers,
      statefulSets,
    ];
    this.#owners = new Map(kinds.map((ref) => [kindNameOf(ref), informers.get(ref).lister]));
    // A controller's scale can change, or reach the cache, without any change of its pods.
    const addScaledBudgets = ({ metadata }: ScalableObject): void => {
      for (const budget of this.#budgets.inNamespace(metadata.namespace ?? ''))
        if (needsScale(budget)) queue.add(keyOf(budget));
    };
    for (const ref of kinds) {
      informers.get(ref).addHandler({
        added: addScaledBudgets,
        updated: (before, after) => {
          const isSameOwner = controllerOf(before)?.uid === controllerOf(after)?.uid;
          if (before.spec.replicas !== after.spec.replicas || !isSameOwner) addScaledBudgets(after);
        },
        deleted: addScaledBudgets,
      });
    }
  }

  async reconcile(key: ObjectKey): Promise<void> {
    const budget = this.#budgets.get(key);
    if (budget === undefined) return;
    const { clock } = this.#context.platform;
    const { namespace = '' } = budget.metadata;
    const pods = findCandidates(this.#pods, namespace, budget.spec.selector?.matchLabels).filter((pod) =>
      selectsPod(budget, pod),
    );
    if (pods.length === 0)
      this.#context.recorder.record(budget, 'Normal', 'NoPods', 'No matching pods found');
    const expectedCount = needsScale(budget) ? await this.#expectedPodCount(budget, pods) : pods.length;
    const statusOf = (current: PodDisruptionBudget): DisruptionStatus =>
      typeof expectedCount === 'number'
        ? disruptionStatus(current, pods, expectedCount, clock.wallMillis())
        : failedStatus(current, expectedCount, clock.wallMillis());
    // After a conflict, recompute from the newer budget, which includes the evictions since.
    await writeStatus(this.#client, budget, (current) => {
      // The pods and their count belong to the previous spec. The event of the new one requeues the budget.
      if (current.metadata.generation !== budget.metadata.generation) return undefined;
      const status = statusOf(current);
      return equalJson(status, current.status) ? undefined : { ...current, status };
    });
    // A failed status keeps its evictions, so their expiry changes nothing.
    if (typeof expectedCount !== 'number') return;
    const expiryMillis = nextExpiryMillis(statusOf(budget), clock.wallMillis());
    if (expiryMillis !== undefined) this.#queue.addAfter(key, expiryMillis);
  }

  /** Returns the total desired replicas of the pods' controllers, or an error message. */
  async #expectedPodCount(budget: PodDisruptionBudget, pods: readonly Pod[]): Promise<number | string> {
    const { recorder } = this.#context;
    const visited = new Set<string>();
    const replicas = new Map<string, number>();
    for (const pod of pods) {
      const owner = controllerOf(pod);
      if (owner === undefined) {
        const message = `${pod.metadata.name} has no controller: such pods are counted only if minAvailable is an integer`;
        recorder.record(budget, 'Warning', 'UnmanagedPods', message);
      } else if (!visited.has(owner.uid)) {
        const scale = await this.#scaleOf(pod, owner);
        if (scale === undefined) {
          const cause = `found no controllers for pod "${pod.metadata.name}"`;
          const message = `Failed to calculate the number of expected pods: ${cause}`;
          recorder.record(budget, 'Warning', 'CalculateExpectedPodCountFailed', message);
          return cause;
        }
        visited.add(owner.uid);
        replicas.set(scale.uid, scale.replicas);
      }
    }
    return [...replicas.values()].reduce((sum, each) => sum + each, 0);
  }

  /** Returns the scale of the pod's controller, or of the Deployment that owns that controller. */
  async #scaleOf(pod: Pod, owner: OwnerReference): Promise<Replicas | undefined> {
    const { namespace = '' } = pod.metadata;
    if (!this.#owners.has(kindNameOf(owner))) return this.#getScale(owner, namespace);
    const set = this.#cachedOwner(owner, namespace);
    const parentRef = set && controllerOf(set);
    const isRollout = owner.kind === replicaSets.kind && parentRef?.kind === deployments.kind;
    const scaled = (isRollout ? this.#cachedOwner(parentRef, namespace) : undefined) ?? set;
    return scaled && { uid: scaled.metadata.uid, replicas: scaled.spec.replicas ?? 1 };
  }

  #cachedOwner(owner: OwnerReference, namespace: string): ScalableObject | undefined {
    const found = this.#owners.get(kindNameOf(owner))?.get(`${namespace}/${owner.name}`);
    return found?.metadata.uid === owner.uid ? found : undefined;
  }

  async #getScale(owner: OwnerReference, namespace: string): Promise<Replicas | undefined> {
    const ref = this.#context.served.refOf(kindNameOf(owner));
    if (ref === undefined) return undefined;
    try {
      const client = this.#context.client.resource(ref);
      const scale = await client.subresource<Scale>('GET', owner.name, 'scale', { namespace });
      return scale.metadata.uid === owner.uid
        ? { uid: owner.uid, replicas: scale.spec.replicas ?? 0 }
        : undefined;
    } catch (error) {
      if (!isApiError(error, 'NotFound')) throw error;
      return undefined;
    }
  }
}
