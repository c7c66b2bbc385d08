import { equalJson } from '../../../../src/api/formats/json.ts';
import { claimsOf } from '../../../../src/api/storage/binding.ts';
import type { ApiObject } from '../../../../src/api/types/meta.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import { persistentVolumeClaims, persistentVolumes, pods } from '../../../../src/client/resources.ts';
import { capacityProblem } from '../../../checks/checkers/cluster/placement.ts';
import { controllerUidOf } from '../../../checks/checkers/workloads/objects.ts';
import { isKind } from '../../../cluster/cluster-state.ts';
import type { Exemptions } from '../../../cluster/exemptions.ts';
import type { PolicyTraits } from './policy-traits.ts';
import { priorityOf, unitOf, type Term } from './term.ts';

/** The pods that may start at any later time: at the policy's timer, or in the new order of a fresh queue. */
export class HeldPods {
  /** Set once a check has accepted a held pod. */
  wasGranted = false;
  readonly #traits: PolicyTraits;
  readonly #exemptions: Exemptions;
  readonly #pods = new Set<Pod>();

  constructor(traits: PolicyTraits, exemptions: Exemptions) {
    this.#traits = traits;
    this.#exemptions = exemptions;
  }

  /** Adds the pods that the policy, its timer or a blocked job can hold now. */
  addHeld(term: Term, hasTimer: boolean): void {
    const { mayHold, hasQueue } = this.#traits;
    const isManaged = (pod: Pod): boolean => !hasQueue || !bypassesQueue(pod);
    if (hasTimer || mayHold || (hasQueue && mayBeBlocked(term))) this.#add(term.pending().filter(isManaged));
    if (hasTimer) this.#add(term.placed().flatMap(({ pod }) => (isManaged(pod) ? pod : [])));
  }

  /** Adds each gang whose pods differ and each fit alone. It may start at any attempt that begins with another pod. */
  addUnordered(term: Term): void {
    const pending = term.pending().filter((pod) => !this.#traits.hasQueue || bypassesQueue(pod));
    for (const pod of pending) {
      const gang = pending.filter((other) => unitOf(other) === unitOf(pod));
      const differs = gang.some(({ spec }) => !equalJson(spec, pod.spec));
      if (differs && gang.every((one) => term.allFit([one], term.placed()))) this.#pods.add(pod);
    }
  }

  /** Reports whether the object belongs to a held pod. */
  excuses(object: ApiObject): boolean {
    const held = [...this.#pods].find((pod) => belongsTo(object, pod));
    const isExempt =
      held !== undefined && this.#exemptions.grant('exempt-held-by-policy', unitOf(held), true);
    this.wasGranted ||= isExempt;
    return isExempt;
  }

  /** Reports whether a write is part of the start of a held pod, which can also let other waiting pods fit. */
  excusesWrite(object: ApiObject, term: Term): boolean {
    const preemptor = term.preemptors.get(object.metadata.uid);
    if (!this.excuses(object) && !(preemptor && this.excuses(preemptor))) return false;
    if (isKind(object, pods)) this.#add([object, ...term.pending()]);
    return true;
  }

  #add(some: readonly Pod[]): void {
    for (const pod of some) this.#pods.add(pod);
  }
}

/** Reports whether the object is the pod, its owner, another pod of its gang or owner, or one of its volumes. */
export function belongsTo(object: ApiObject, pod: Pod): boolean {
  const owner = controllerUidOf(pod);
  const isOwnClaim = ({ namespace, name }: { namespace?: string; name?: string } = {}): boolean =>
    namespace === pod.metadata.namespace && claimsOf(pod).includes(name ?? '');
  if (isKind(object, persistentVolumeClaims)) return isOwnClaim(object.metadata);
  if (isKind(object, persistentVolumes)) return isOwnClaim(object.spec.claimRef);
  if (!isKind(object, pods)) return object.metadata.uid === owner;
  return unitOf(object) === unitOf(pod) || (owner !== undefined && controllerUidOf(object) === owner);
}

function bypassesQueue(pod: Pod): boolean {
  const owners = pod.metadata.ownerReferences ?? [];
  return priorityOf(pod) >= 2e9 || owners.some(({ kind }) => kind === 'DaemonSet' || kind === 'Node');
}

/** A job that has the resources, but violates another constraint, may block the queue. */
function mayBeBlocked(term: Term): boolean {
  const hasCapacity: Term['fits'] = (pod, node, others) => capacityProblem(pod, node, others) === undefined;
  const pending = term.pending();
  // An elastic job may run with fewer pods.
  return pending.some((pod, i) => {
    const part = pending.slice(i).filter((other) => unitOf(other) === unitOf(pod));
    return term.allFit(part, [], hasCapacity) && !term.allFit(part, []);
  });
}
