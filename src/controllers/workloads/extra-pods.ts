/**
 * Decides which pods of a Deployment's ReplicaSet get an extra pod (docs/design/suspicion.md#extra-pods).
 *
 * - An extra pod starts only within the part of `maxSurge` that neither a rollout nor another extra pod uses.
 * - It adds no writer to a workload that has only one, and uses no other node's directory, unless the user allows that.
 * - A pod and its extra pod are one replica until the pod ends or its node has returned. The replica count, which
 *   autoscalers and rollouts write, never changes.
 */

import { extraPodsDefault, startsExtraPods } from '../../api/nodes/failover-settings.ts';
import type { Replica } from '../../api/pods/extra-pods.ts';
import { boundsOf } from '../../api/pods/rollout-bounds.ts';
import { isPodActive, isPodReady } from '../../api/pods/state.ts';
import type { Deployment, ReplicaSet } from '../../api/types/apps.ts';
import type { PersistentVolume, PersistentVolumeClaim } from '../../api/types/storage.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import type { Pod } from '../../api/types/pod.ts';
import { sum } from '../../base/lists.ts';
import { keyOf, type Indexer } from '../../client/informer.ts';
import * as resources from '../../client/resources.ts';
import type { WorkQueue } from '../../client/work-queue.ts';
import type { ControllerContext } from '../controller.ts';
import { findControlled } from '../indexes.ts';
import { watchConfigMap, watchFailoverSettings } from '../nodes/failover-watch.ts';
import { LostNodes } from '../nodes/lost-nodes.ts';
import { controllerOf } from '../ownership.ts';
import { allowsExtraPod } from './extra-pod-volumes.ts';
import { replicasOf } from './rollout.ts';

/** How often a pod that lacks its extra pod is checked again, because other objects decide whether it may have one. */
const recheckMillis = 5000;
/** With `true` on a Deployment or its template, pods get an extra pod despite the second rule above. */
const allowAnnotation = 'drydock.dev/allow-extra-pods';

export class ExtraPods {
  readonly #queue: WorkQueue;
  readonly #informers: ControllerContext['informers'];
  readonly #lost: LostNodes;
  readonly #isEnabled: () => boolean;
  readonly #deployments: Indexer<Deployment>;
  readonly #sets: Indexer<ReplicaSet>;
  readonly #pods: Indexer<Pod>;
  readonly #claims: Indexer<PersistentVolumeClaim>;
  readonly #isCreating: (set: ReplicaSet) => boolean;

  /** `queue` has the keys of ReplicaSets. `isCreating` reports whether the cache may lack pods of one. */
  constructor(context: ControllerContext, queue: WorkQueue, isCreating: (set: ReplicaSet) => boolean) {
    const { informers } = context;
    this.#queue = queue;
    this.#informers = informers;
    this.#isCreating = isCreating;
    this.#deployments = informers.get(resources.deployments).lister;
    this.#sets = informers.get(resources.replicaSets).lister;
    this.#pods = informers.get(resources.pods).lister;
    this.#claims = informers.get(resources.persistentVolumeClaims).lister;
    const revisit = (pod: Pod): void => {
      const owner = controllerOf(pod);
      if (owner?.kind === resources.replicaSets.kind) queue.add(`${pod.metadata.namespace}/${owner.name}`);
    };
    this.#lost = new LostNodes(context, revisit);
    const revisitAll = (): void => this.#lost.listPodsAway().forEach(revisit);
    const readSettings = watchFailoverSettings(context, revisitAll);
    const readClusterInfo = watchConfigMap(context, extraPodsDefault, revisitAll);
    this.#isEnabled = () => startsExtraPods(readSettings(), readClusterInfo());
  }

  /**
   * Returns the pods that a replica no longer needs because a node has returned, and requeues the ReplicaSet if that is
   * due later. The extra pods go, unless only they are ready.
   */
  selectSurplus(set: ApiObject, { pods, counted }: Replica): readonly Pod[] {
    const holdsMillis = pods.slice(0, -1).map((pod) => this.#lost.holdMillis(pod));
    for (const millis of holdsMillis)
      if (millis > 0 && millis < Infinity) this.#queue.addAfter(keyOf(set), millis);
    const returned = holdsMillis.indexOf(0);
    if (returned < 0) return [];
    const keepsOriginal = isPodReady(pods[returned]!) || pods.indexOf(counted) <= returned;
    return keepsOriginal ? pods.slice(returned + 1) : pods.slice(0, returned + 1);
  }

  isLost(pod: Pod): boolean {
    return this.#lost.millisUntilLost(pod) === 0;
  }

  /** Returns the pods that get an extra pod now, and requeues the ReplicaSet if others may get one later. */
  selectOriginals(set: ReplicaSet, replicas: readonly Replica[]): readonly Pod[] {
    const waitOf = ({ pods }: Replica): number =>
      Math.max(...pods.map((pod) => this.#lost.millisUntilLost(pod)));
    const suspect = replicas.filter((replica) => waitOf(replica) < Infinity);
    if (suspect.length === 0 || !this.#isEnabled()) return [];
    for (const replica of suspect) this.#queue.addAfter(keyOf(set), waitOf(replica) || recheckMillis);
    if (this.#lost.areMostAway()) return [];
    return suspect
      .filter(
        (replica) => waitOf(replica) === 0 && this.#canRunElsewhere(set, replica.pods.at(-1)!, replicas),
      )
      .slice(0, this.#unusedSurge(set))
      .map(({ pods }) => pods.at(-1)!);
  }

  #unusedSurge(set: ReplicaSet): number {
    const deployment = this.#deploymentOf(set);
    if (deployment === undefined) return 0;
    const sets = findControlled(this.#sets, deployment);
    if (sets.some(this.#isCreating)) return 0;
    const sizes = sets.map((each) =>
      Math.max(replicasOf(each), findControlled(this.#pods, each).filter(isPodActive).length),
    );
    const { maxSurge } = boundsOf(deployment);
    return Math.max(0, Math.min(maxSurge, (deployment.spec.replicas ?? 1) + maxSurge - sum(sizes)));
  }

  #deploymentOf(set: ReplicaSet): Deployment | undefined {
    const owner = controllerOf(set);
    const deployment = this.#deployments.get(`${set.metadata.namespace}/${owner?.name}`);
    return deployment?.metadata.uid === owner?.uid ? deployment : undefined;
  }

  /** Checks the pod instead of the template, because admission can add volumes. */
  #canRunElsewhere(set: ReplicaSet, pod: Pod, replicas: readonly Replica[]): boolean {
    const { template } = set.spec;
    const scheduled = replicas.filter(({ pods }) => pods[0]!.spec.nodeName).length;
    return (
      !template?.spec?.nodeName &&
      allowsExtraPod(pod.spec, {
        hasSeveralPods: Math.min(replicasOf(set), scheduled) > 1,
        acceptsRisks: [this.#deploymentOf(set), template].some(
          (each) => each?.metadata?.annotations?.[allowAnnotation] === 'true',
        ),
        claimOf: (name) => this.#claims.get(`${set.metadata.namespace}/${name}`),
        // The volume controllers request this informer. Without them, no bound claim is known to be shared.
        volumeOf: (name) =>
          this.#informers.find(resources.persistentVolumes)?.lister.get(name) as PersistentVolume | undefined,
      })
    );
  }
}
