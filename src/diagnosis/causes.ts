/** diagnosis/ explains the state of a cluster from its objects, for both `drydock status` and the console. */

import { storageClassOf } from '../api/kinds/volumes.ts';
import { isNodeLost, isNodeSuspect } from '../api/nodes/node-state.ts';
import { isPodTerminal } from '../api/pods/state.ts';
import { claimsOf, localPathProvisioner, selectedNodeAnnotation } from '../api/storage/binding.ts';
import type { CoreEvent } from '../api/types/core.ts';
import type { ApiObject } from '../api/types/meta.ts';
import type { Node } from '../api/types/node.ts';
import type { Pod } from '../api/types/pod.ts';
import type { PersistentVolumeClaim, StorageClass } from '../api/types/storage.ts';
import { compareStrings } from '../base/order.ts';
import { keyOf } from '../client/informer.ts';
import { controllerOf } from '../controllers/ownership.ts';
import { validateLocalClaim } from '../controllers/storage/local-path-decision.ts';
import { transientMillisMax } from '../platform/lasting-errors.ts';
import { notRunningReason, podStateOf, startProblemOf } from './pod-states.ts';
import type { Rollout } from './rollout.ts';

export interface Evidence {
  readonly nodes: readonly Node[];
  readonly pods: readonly Pod[];
  readonly claims: readonly PersistentVolumeClaim[];
  readonly classes: readonly StorageClass[];
  /** The events of the type Warning. */
  readonly warnings: readonly CoreEvent[];
}

/** Reports whether the node is lost or suspect. The states and the events of its pods are then outdated. */
export function isNodeSilent(node: Node): boolean {
  return isNodeLost(node) || isNodeSuspect(node);
}

/** Returns the event's last occurrence in RFC 3339 UTC, which sorts correctly as a string. */
export function timeOf({ lastTimestamp, metadata }: CoreEvent): string {
  return lastTimestamp ?? metadata.creationTimestamp;
}

/** Finds the causes for which pods do not run, claims stay pending and rollouts do not advance. */
export class Causes {
  /** The unfinished pods of lost nodes. */
  readonly stranded: ReadonlySet<Pod>;
  readonly #evidence: Evidence;
  readonly #nowMillis: number;
  readonly #silentNodes: ReadonlySet<string | undefined>;
  readonly #claims: ReadonlyMap<string, PersistentVolumeClaim>;
  /** The last warning of each object, by its UID. */
  readonly #warnings: ReadonlyMap<string | undefined, CoreEvent>;

  constructor(evidence: Evidence, nowMillis: number) {
    const { nodes, pods, claims, warnings } = evidence;
    this.#evidence = evidence;
    this.#nowMillis = nowMillis;
    this.#silentNodes = new Set(nodes.filter(isNodeSilent).map(keyOf));
    const lost = new Set(nodes.filter(isNodeLost).map(keyOf));
    this.stranded = new Set(pods.filter((pod) => lost.has(pod.spec.nodeName ?? '') && !isPodTerminal(pod)));
    this.#claims = new Map(claims.map((claim) => [keyOf(claim), claim]));
    const oldestFirst = warnings.toSorted((a, b) => compareStrings(timeOf(a), timeOf(b)));
    this.#warnings = new Map(oldestFirst.map((event) => [event.involvedObject.uid, event]));
  }

  isOnSilentNode({ spec }: Pod): boolean {
    return this.#silentNodes.has(spec.nodeName);
  }

  /** Returns why a pod is unscheduled or failing. The scheduler reports nothing while it waits for a volume. */
  ofPod(pod: Pod): string {
    if (this.isOnSilentNode(pod) && !isPodTerminal(pod))
      return `its node ${pod.spec.nodeName} does not respond`;
    for (const name of podStateOf(pod) === 'waiting' ? claimsOf(pod) : []) {
      const claim = this.#claims.get(`${pod.metadata.namespace}/${name}`);
      const cause = claim?.status?.phase === 'Pending' ? this.ofPendingClaim(claim) : undefined;
      if (cause !== undefined) return `its claim ${name} is pending: ${cause}`;
    }
    return notRunningReason(pod);
  }

  /** Returns why a starting pod is overdue, if it is. */
  ofSlowStart(pod: Pod): string | undefined {
    return startProblemOf(pod, this.warningOf(pod), this.#nowMillis);
  }

  /** Returns undefined for a claim that only waits for its first pod. Events expire, so they are not the only source. */
  ofPendingClaim(claim: PersistentVolumeClaim): string | undefined {
    const warning = this.warningOf(claim)?.message;
    const waiting = (cause: string): string | undefined => warning ?? (this.isNew(claim) ? undefined : cause);
    const { volumeName = '' } = claim.spec;
    if (volumeName !== '') return waiting(`its volume ${volumeName} is missing or does not match`);
    const className = storageClassOf(claim);
    if (className === '') return waiting('it has no StorageClass, and no volume matches');
    const storageClass = this.#evidence.classes.find(({ metadata }) => metadata.name === className);
    if (storageClass === undefined)
      return `the StorageClass ${className} does not exist, and no volume matches`;
    const { provisioner, volumeBindingMode } = storageClass;
    const invalid =
      provisioner === localPathProvisioner ? validateLocalClaim(claim, storageClass) : undefined;
    if (invalid !== undefined) return invalid;
    const hasNode = claim.metadata.annotations?.[selectedNodeAnnotation] !== undefined;
    if (volumeBindingMode === 'WaitForFirstConsumer' && !hasNode) return warning;
    return waiting(`no volume matches, and the provisioner ${provisioner} has created none`);
  }

  /** Marks a rollout as stuck if it cannot create pods, or if it does not replace its pod on a lost node. */
  explainRollout(rollout: Rollout): Rollout {
    const { kind, namespace, name, state, updated, wanted } = rollout;
    if (state !== 'moving') return rollout;
    const own = this.#evidence.pods.filter((pod) => {
      const owner = controllerOf(pod);
      return owner?.kind === kind && owner.name === name && pod.metadata.namespace === namespace;
    });
    const stranded = own.find((pod) => this.stranded.has(pod));
    if (stranded !== undefined)
      return {
        ...rollout,
        state: 'stuck',
        cause: `the node ${stranded.spec.nodeName} of one of its pods does not respond`,
      };
    // Only a Deployment has a condition for this. An event is outdated once a pod has been created.
    const failure = this.#warnings.values().find((event) => {
      const { involvedObject: about, reason } = event;
      const isOwn = about.kind === kind && about.name === name && about.namespace === namespace;
      return (
        isOwn &&
        reason === 'FailedCreate' &&
        own.every(({ metadata }) => metadata.creationTimestamp <= timeOf(event))
      );
    });
    return failure === undefined || updated >= wanted
      ? rollout
      : { ...rollout, state: 'stuck', cause: failure.message ?? 'it cannot create pods' };
  }

  warningOf({ metadata }: ApiObject): CoreEvent | undefined {
    return this.#warnings.get(metadata.uid);
  }

  isNew({ metadata }: ApiObject): boolean {
    return this.#nowMillis - Date.parse(metadata.creationTimestamp) < transientMillisMax;
  }
}
