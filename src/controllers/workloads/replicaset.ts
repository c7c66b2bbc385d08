import { isApiError } from '../../api/meta/status.ts';
import {
  extraPodAnnotation,
  groupReplicas,
  originalUidOf,
  singleReplica,
  type Replica,
} from '../../api/pods/extra-pods.ts';
import type { ReplicaSet } from '../../api/types/apps.ts';
import type { LabelSelector } from '../../api/types/meta.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { ResourceClient, ResourceRef } from '../../client/api-client.ts';
import type { ObjectKey } from '../../client/informer.ts';
import { pods as podResource, replicaSets, replicationControllers } from '../../client/resources.ts';
import type { WorkQueue } from '../../client/work-queue.ts';
import type { Clock } from '../../platform/clock.ts';
import type { Controller, ControllerContext } from '../controller.ts';
import { Dependents } from '../dependents.ts';
import { claimsOf, controllerOf } from '../ownership.ts';
import { PodControl, podFromTemplate } from '../pod-control.ts';
import { isPodActive, isPodTerminal, isPodTerminating } from '../../api/pods/state.ts';
import { forEachParallel, reconcilingController, type Reconcile } from '../reconcile-loop.ts';
import { writeStatus } from '../status.ts';
import { ExtraPods } from './extra-pods.ts';
import {
  burstReplicas,
  nextAvailabilityMillis,
  nextStatus,
  scale,
  type Observed,
  type ReplicaOwner,
  type ScalingFailure,
} from './replicaset-decision.ts';
import { isRequestError } from '../request-error.ts';

const workers = 5;

/** Maintains the desired number of pods for each ReplicaSet. */
export const replicaSet: Controller = replicasController('replicaset-controller', replicaSets, {
  selectorOf: ({ spec }) => spec.selector,
  countsTerminating: true,
  hasExtraPods: true,
});

/** Maintains the desired number of pods for each ReplicationController. */
export const replicationController: Controller = replicasController(
  'replicationcontroller-controller',
  replicationControllers,
  {
    selectorOf: ({ spec: { selector = {} } }) =>
      Object.keys(selector).length === 0 ? undefined : { matchLabels: selector },
    countsTerminating: false,
    account: 'replication-controller',
  },
);

interface OwnerVariant<O extends ReplicaOwner> {
  readonly selectorOf: (owner: O) => LabelSelector | undefined;
  readonly countsTerminating: boolean;
  readonly hasExtraPods?: boolean;
  readonly account?: string;
}

function replicasController<O extends ReplicaOwner>(
  name: string,
  owners: ResourceRef<O>,
  variant: OwnerVariant<O>,
): Controller {
  const setUp = (context: ControllerContext, queue: WorkQueue): Reconcile => {
    const reconciler = new ReplicasReconciler(context, queue, owners, variant);
    return (key) => reconciler.reconcile(key);
  };
  return reconcilingController(name, workers, setUp, variant.account);
}

class ReplicasReconciler<O extends ReplicaOwner> {
  readonly #clock: Clock;
  readonly #queue: WorkQueue;
  readonly #variant: OwnerVariant<O>;
  readonly #owners: ResourceClient<O>;
  readonly #pods: Dependents<O, Pod>;
  readonly #podControl: PodControl;
  readonly #podClient: ResourceClient<Pod>;
  /** Undefined for ReplicationControllers, and where the controllers act as in Kubernetes. */
  readonly #extraPods: ExtraPods | undefined;

  constructor(
    context: ControllerContext,
    queue: WorkQueue,
    owners: ResourceRef<O>,
    variant: OwnerVariant<O>,
  ) {
    this.#clock = context.platform.clock;
    this.#queue = queue;
    this.#variant = variant;
    this.#owners = context.client.resource(owners);
    this.#pods = new Dependents(context, queue, {
      owners,
      dependents: podResource,
      selectorOf: variant.selectorOf,
    });
    this.#podControl = new PodControl(context, queue, this.#pods.expectations);
    this.#podClient = context.client.resource(podResource);
    if (variant.hasExtraPods === true && context.findMovablePods !== undefined)
      this.#extraPods = new ExtraPods(
        context,
        queue,
        (set) => !this.#pods.expectations.satisfied(set.metadata.uid),
      );
  }

  async reconcile(key: ObjectKey): Promise<void> {
    const owner = this.#pods.owners.get(key);
    if (owner === undefined) return;
    // Check expectations before reading the cache, so that an event in between is not missed.
    const mayScale = this.#pods.expectationsSatisfied(key);
    const active = await this.#pods.claim(owner, isPodActive);
    const replicas = this.#extraPods === undefined ? active.map(singleReplica) : groupReplicas(active);
    const pods = replicas.map(({ counted }) => counted);
    const failed = mayScale ? await this.#scale(owner, replicas) : undefined;
    const terminating = this.#variant.countsTerminating
      ? { terminatingCount: this.#countTerminating(owner) }
      : {};
    await this.#writeStatus(owner, { pods, ...terminating, failure: failed?.failure });
    const waitMillis = nextAvailabilityMillis(owner, pods, this.#clock.wallMillis());
    if (waitMillis !== undefined) this.#queue.addAfter(key, waitMillis);
    await this.#promoteExtraPods(active);
    if (failed !== undefined) throw failed.cause;
  }

  /** Makes an extra pod whose original has ended an ordinary one, which may preempt. */
  async #promoteExtraPods(active: readonly Pod[]): Promise<void> {
    const extras = active.filter(originalUidOf);
    if (this.#extraPods === undefined || extras.length === 0) return;
    const uids = new Set<string | undefined>(active.map(({ metadata }) => metadata.uid));
    const promoted = extras.filter((pod) => !uids.has(originalUidOf(pod)));
    await forEachParallel(promoted, async ({ metadata: { name, namespace = '', uid } }) => {
      const patch = { metadata: { uid, annotations: { [extraPodAnnotation]: null } } };
      try {
        await this.#podClient.patch(name, patch, { type: 'merge', namespace });
      } catch (error) {
        if (!isApiError(error, 'NotFound')) throw error;
      }
    });
  }

  /** A rejection, as by a quota, causes an event and a retry. No replica is missing, so ReplicaFailure is not set. */
  async #createExtraPods(owner: O, replicas: readonly Replica[]): Promise<void> {
    const { template } = owner.spec;
    const originals = this.#extraPods?.selectOriginals(owner as ReplicaSet, replicas) ?? [];
    if (originals.length === 0 || template === undefined || owner.metadata.deletionTimestamp !== undefined)
      return;
    const pod = podFromTemplate(owner, template);
    const extras = originals.slice(0, burstReplicas.value).map(({ metadata: { uid } }) => ({
      ...pod,
      metadata: { ...pod.metadata, annotations: { ...pod.metadata.annotations, [extraPodAnnotation]: uid } },
    }));
    try {
      await this.#podControl.create(owner, extras);
    } catch (error) {
      if (!isRequestError(error)) throw error;
    }
  }

  #countTerminating(owner: O): number {
    const { owned } = claimsOf(owner, this.#variant.selectorOf(owner), this.#pods.controlledBy(owner));
    return owned.filter((pod) => isPodTerminating(pod) && !isPodTerminal(pod)).length;
  }

  #findRelatedNodes(owner: O): readonly (string | undefined)[] {
    const { namespace = '', uid } = owner.metadata;
    const parent = controllerOf(owner);
    if (parent === undefined) return [];
    return [...this.#pods.owners.inNamespace(namespace)]
      .filter((other) => other.metadata.uid !== uid && controllerOf(other)?.uid === parent.uid)
      .flatMap((other) => this.#pods.controlledBy(other).filter(isPodActive))
      .map(({ spec }) => spec.nodeName);
  }

  async #scale(
    owner: O,
    replicas: readonly Replica[],
  ): Promise<{ failure: ScalingFailure; cause: unknown } | undefined> {
    const { template } = owner.spec;
    const podsOf = new Map(replicas.map(({ counted, pods }) => [counted, pods]));
    const isLost = (pod: Pod): boolean => this.#extraPods?.isLost(pod) === true;
    const hints = { isLost, findRelatedNodes: () => this.#findRelatedNodes(owner) };
    const scaling = scale(owner, [...podsOf.keys()], this.#clock.wallMillis(), hints);
    const { createCount } = scaling;
    const deletions =
      scaling.deletions.length > 0 || owner.metadata.deletionTimestamp !== undefined
        ? scaling.deletions.flatMap((pod) => podsOf.get(pod)!)
        : replicas.flatMap((replica) => this.#extraPods?.selectSurplus(owner, replica) ?? []);
    if (this.#extraPods !== undefined && createCount === 0 && deletions.length === 0) {
      await this.#createExtraPods(owner, replicas);
      return undefined;
    }
    try {
      // A creation keeps the expectation of earlier deletions, but not the other way round.
      if (deletions.length > 0) await this.#podControl.delete(owner, deletions);
      if (createCount > 0 && template !== undefined) {
        const pod = podFromTemplate(owner, template);
        await this.#podControl.create(
          owner,
          Array.from({ length: createCount }, () => pod),
        );
      }
      return undefined;
    } catch (cause) {
      if (!isRequestError(cause)) throw cause;
      const reason = createCount > 0 ? 'FailedCreate' : 'FailedDelete';
      return { failure: { reason, message: cause.message }, cause };
    }
  }

  async #writeStatus(owner: O, observed: Observed): Promise<void> {
    await writeStatus(this.#owners, owner, (current) => {
      const status = nextStatus(current, observed, this.#clock.wallMillis());
      if (status === undefined) return undefined;
      // Report the generation that was reconciled, not that of a newer object fetched after a conflict.
      const { generation } = owner.metadata;
      const { observedGeneration: _, ...counted } = status;
      const observedGeneration = generation === undefined ? {} : { observedGeneration: generation };
      return { ...current, status: { ...counted, ...observedGeneration } };
    });
  }
}
