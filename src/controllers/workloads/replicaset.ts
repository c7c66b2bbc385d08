import type { LabelSelector } from '../../api/types/meta.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { ResourceClient, ResourceRef } from '../../client/api-client.ts';
import type { ObjectKey } from '../../client/informer.ts';
import { pods as podResource, replicaSets, replicationControllers } from '../../client/resources.ts';
import type { WorkQueue } from '../../client/work-queue.ts';
import type { Clock } from '../../platform/clock.ts';
import type { Controller, ControllerContext } from '../controller.ts';
import { Dependents } from '../dependents.ts';
import { claimsOf } from '../ownership.ts';
import { PodControl, podFromTemplate } from '../pod-control.ts';
import { isPodActive, isPodTerminal, isPodTerminating } from '../../api/pods/state.ts';
import { reconcilingController, type Reconcile } from '../reconcile-loop.ts';
import { writeStatus } from '../status.ts';
import {
  nextAvailabilityMillis,
  nextStatus,
  scale,
  type Observed,
  type ReplicaOwner,
  type Scaling,
  type ScalingFailure,
} from './replicaset-decision.ts';
import { isRequestError } from '../request-error.ts';

const workers = 5;

/** Maintains the desired number of pods for each ReplicaSet. */
export const replicaSet: Controller = replicasController('replicaset-controller', replicaSets, {
  selectorOf: ({ spec }) => spec.selector,
  countsTerminating: true,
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
  }

  async reconcile(key: ObjectKey): Promise<void> {
    const owner = this.#pods.owners.get(key);
    if (owner === undefined) return;
    // Check expectations before reading the cache, so that an event in between is not missed.
    const mayScale = this.#pods.expectationsSatisfied(key);
    const pods = await this.#pods.claim(owner, isPodActive);
    const nowMillis = this.#clock.wallMillis();
    const failed = mayScale ? await this.#scale(owner, scale(owner, pods, nowMillis)) : undefined;
    const terminating = this.#variant.countsTerminating
      ? { terminatingCount: this.#countTerminating(owner) }
      : {};
    await this.#writeStatus(owner, { pods, ...terminating, failure: failed?.failure });
    const waitMillis = nextAvailabilityMillis(owner, pods, this.#clock.wallMillis());
    if (waitMillis !== undefined) this.#queue.addAfter(key, waitMillis);
    if (failed !== undefined) throw failed.cause;
  }

  #countTerminating(owner: O): number {
    const { owned } = claimsOf(owner, this.#variant.selectorOf(owner), this.#pods.controlledBy(owner));
    return owned.filter((pod) => isPodTerminating(pod) && !isPodTerminal(pod)).length;
  }

  async #scale(
    owner: O,
    { createCount, deletions }: Scaling,
  ): Promise<{ failure: ScalingFailure; cause: unknown } | undefined> {
    const { template } = owner.spec;
    try {
      if (createCount > 0 && template !== undefined) {
        const pod = podFromTemplate(owner, template);
        await this.#podControl.create(
          owner,
          Array.from({ length: createCount }, () => pod),
        );
      }
      if (deletions.length > 0) await this.#podControl.delete(owner, deletions);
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
