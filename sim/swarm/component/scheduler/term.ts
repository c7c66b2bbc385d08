import { isPodActive, isPodTerminal } from '../../../../src/api/pods/state.ts';
import type { Node } from '../../../../src/api/types/node.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import { nodes, pods } from '../../../../src/client/resources.ts';
import { gangOf } from '../../../../src/scheduler/cycle/gang.ts';
import { jobAnnotations } from '../../../../src/scheduler/jobs/annotations.ts';
import {
  canProvision,
  claimObjectsOf,
  freeDevice,
  placementProblem,
  withDevice,
} from '../../../checks/checkers/cluster/placement.ts';
import type { Placed } from '../../../checks/checkers/cluster/scheduling-rules.ts';
import type { Seen } from '../seen.ts';

export const priorityOf = ({ spec }: Pod): number => spec.priority ?? 0;
export const gangOfPod = ({ metadata: { namespace = '', labels = {} } }: Pod) =>
  gangOf({ namespace, labels });
/** Identifies the pods that are scheduled together. */
export const unitOf = (pod: Pod): string => gangOfPod(pod)?.key ?? pod.metadata.uid;

const topologyOf = ({ metadata }: Pod) => metadata.annotations?.[jobAnnotations.topology];

/** What a scheduler must know during one leadership term: its informers and its own decisions, by pod UID. */
export class Term {
  readonly seen: Seen;
  readonly assumed = new Map<string, Placed>();
  readonly nominated = new Map<string, Placed>();
  /** The pods that its queue policy has preempted. */
  readonly preempted = new Set<string>();
  /** By the UID of a victim, the pod that has preempted it. */
  readonly preemptors = new Map<string, Pod>();
  readonly #hasExtenders: boolean;

  constructor(seen: Seen, hasExtenders: boolean) {
    this.#hasExtenders = hasExtenders;
    this.seen = seen;
  }

  find(uid: string): Pod | undefined {
    return this.seen.cached(pods).find(({ metadata }) => metadata.uid === uid);
  }

  placed(): Placed[] {
    return this.seen.cached(pods).flatMap((pod) => {
      const node = pod.spec.nodeName;
      if (isPodTerminal(pod)) return [];
      return node === undefined ? (this.assumed.get(pod.metadata.uid) ?? []) : { pod, node };
    });
  }

  pending(): Pod[] {
    return this.seen.cached(pods).filter((pod) => {
      const { nodeName, schedulerName, schedulingGates = [] } = pod.spec;
      const isUnplaced = nodeName === undefined && !this.assumed.has(pod.metadata.uid);
      return (
        isUnplaced &&
        isPodActive(pod) &&
        schedulerName === 'default-scheduler' &&
        schedulingGates.length === 0
      );
    });
  }

  /** Returns the nominations for which `pod` must leave room. */
  rivalsOf(pod: Pod): Placed[] {
    return this.pending()
      .filter((other) => unitOf(other) !== unitOf(pod) && priorityOf(other) >= priorityOf(pod))
      .flatMap(({ metadata }) => this.nominated.get(metadata.uid) ?? []);
  }

  /** Returns why the node is outside the domain that the pod's gang must share. */
  domainProblem(pod: Pod, node: Node, others: readonly Placed[]): string | undefined {
    const label = topologyOf(pod);
    if (label === undefined) return undefined;
    const domains = others
      .filter((one) => unitOf(one.pod) === unitOf(pod) && topologyOf(one.pod) !== undefined)
      .flatMap((one) => this.seen.objects.get(nodes, undefined, one.node) ?? [])
      .map(({ metadata }) => metadata.labels?.[label]);
    const domain = node.metadata.labels?.[label];
    return domain && (domains.length === 0 || domains.includes(domain))
      ? undefined
      : `its gang requires one ${label}, and is in [${domains.join()}]`;
  }

  /** Reports whether the pod fits on a node that is not reserved for a rival. */
  readonly fits = (pod: Pod, node: Node, others: readonly Placed[]): boolean =>
    this.domainProblem(pod, node, others) === undefined &&
    placementProblem(this.seen.objects, pod, node, others) === undefined &&
    placementProblem(this.seen.objects, pod, node, [...others, ...this.rivalsOf(pod)]) === undefined &&
    claimObjectsOf(this.seen.objects, pod).every(
      (one) => one.spec.volumeName || canProvision(this.seen.objects, one, node),
    ) &&
    this.rivalsOf(pod).every((rival) => rival.node !== node.metadata.name);

  /** Reports whether the pods fit one after the other, whichever feasible node each one gets. */
  allFit([pod, ...rest]: readonly Pod[], others: readonly Placed[], fits = this.fits): boolean {
    if (pod === undefined) return true;
    const choices = this.seen
      .cached(nodes)
      .filter((node) => fits(pod, node, others))
      .map((node) => ({ pod: withDevice(pod, freeDevice(pod, node, others)), node: node.metadata.name }));
    return choices.length > 0 && choices.every((choice) => this.allFit(rest, [...others, choice], fits));
  }

  /** Returns each single pending pod that fits, and the pending pods of each complete gang that fits. */
  fittingUnits(hasQueue = false): Pod[][] {
    const [pending, placed] = [this.pending(), this.placed()];
    const all = [...pending, ...placed.map(({ pod }) => pod)];
    // Extenders receive the nodes that are feasible before any member of a gang is placed.
    const fits: Term['fits'] = (pod, node, others) =>
      this.fits(pod, node, others) && (!this.#hasExtenders || this.fits(pod, node, placed));
    // A queue policy may place a pod on a cordoned node, but does not count that node as free capacity.
    const fitsUncordoned: Term['fits'] = (pod, node, others) =>
      node.spec.unschedulable !== true && fits(pod, node, others);
    return [...new Set(pending.map(unitOf))].flatMap((unit) => {
      const members = pending.filter((pod) => unitOf(pod) === unit);
      const count = all.filter((pod) => unitOf(pod) === unit).length;
      const isComplete = members.every((pod) => count >= (gangOfPod(pod)?.podCountMin ?? 1));
      // Without a queue policy, an attempt begins with the member that leaves the queue first.
      const orders = hasQueue ? [members] : members.map((first, i) => [first, ...members.toSpliced(i, 1)]);
      if (hasQueue && !this.allFit(members, placed, fitsUncordoned)) return [];
      return isComplete && orders.every((order) => this.allFit(order, placed, fits)) ? [members] : [];
    });
  }
}
