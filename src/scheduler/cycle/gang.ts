import { compareStrings } from '../../base/order.ts';
import type { ClusterEvent } from '../framework.ts';
import type { PodShape, PodView } from '../state/pod-view.ts';

/** The plugin name reported when a pod is rejected because its gang is incomplete. */
export const gangScheduling = 'GangScheduling';

const nameLabel = 'pod-group.scheduling.sigs.k8s.io/name';
const sizeLabel = 'pod-group.scheduling.sigs.k8s.io/min-available';

/** A group of pods that is scheduled all-or-nothing: at least `podCountMin` are placed together, or none. */
export interface Gang {
  /** The group, as `namespace/name`. */
  readonly key: string;
  readonly podCountMin: number;
}

/**
 * Returns the pod's gang from the labels of the coscheduling plugin, or undefined if it has none. An invalid
 * size counts as 1.
 */
export function gangOf({ namespace, labels }: Pick<PodShape, 'namespace' | 'labels'>): Gang | undefined {
  const name = Object.hasOwn(labels, nameLabel) ? labels[nameLabel]! : '';
  if (name === '') return undefined;
  const size = Object.hasOwn(labels, sizeLabel) ? Number(labels[sizeLabel]) : 1;
  return { key: `${namespace}/${name}`, podCountMin: Number.isInteger(size) && size > 0 ? size : 1 };
}

/** Returns the labels that make a pod a member of a gang. */
export function gangLabels(name: string, podCountMin: number): Readonly<Record<string, string>> {
  return { [nameLabel]: name, [sizeLabel]: `${podCountMin}` };
}

/** Reports whether the event may complete the gang of pods with this shape. */
export function mayCompleteGang(event: ClusterEvent, shape: PodShape): boolean {
  const isArrival = event.type === 'pod-waiting' || event.type === 'pod-placed';
  return isArrival && gangOf(event.pod.shape)?.key === gangOf(shape)?.key;
}

/** Why the members of a gang did not fit. */
export interface GangFailure {
  readonly reason: string;
  readonly rejectors: ReadonlySet<string>;
}

interface Members {
  /** The failure of the last attempt that tried each pod. */
  failure?: GangFailure;
  /** Pending pods by uid. */
  readonly waiting: Map<string, PodView>;
  readonly placed: Set<string>;
}

/** Tracks the pending and placed pods of each gang. */
export class Gangs {
  readonly #members = new Map<string, Members>();

  /** Records that the pod is pending. */
  markPending(pod: PodView): void {
    const members = this.#membersOf(pod);
    members?.placed.delete(pod.uid);
    members?.waiting.set(pod.uid, pod);
  }

  /** Records that the pod is bound or assumed. */
  placed(pod: PodView): void {
    const members = this.#membersOf(pod);
    members?.waiting.delete(pod.uid);
    members?.placed.add(pod.uid);
  }

  remove({ uid, shape }: PodView): void {
    const key = gangOf(shape)?.key;
    const members = key === undefined ? undefined : this.#members.get(key);
    if (key === undefined || members === undefined) return;
    members.waiting.delete(uid);
    members.placed.delete(uid);
    if (members.waiting.size + members.placed.size === 0) this.#members.delete(key);
  }

  recordFailure(pod: PodView, failure: GangFailure): void {
    const members = this.#membersOf(pod);
    if (members !== undefined) members.failure = failure;
  }

  lastFailureOf({ shape }: PodView): GangFailure | undefined {
    return this.#members.get(gangOf(shape)?.key ?? '')?.failure;
  }

  placedUids({ key }: Gang): readonly string[] {
    return [...(this.#members.get(key)?.placed ?? [])];
  }

  /** Returns the gang's pending pods, oldest first, and how many of them must be placed together. */
  state({ key, podCountMin }: Gang): { readonly waiting: readonly PodView[]; readonly needed: number } {
    const { waiting = new Map<string, PodView>(), placed = new Set() } = this.#members.get(key) ?? {};
    return {
      waiting: [...waiting.values()].toSorted(
        (a, b) => a.createdAtMillis - b.createdAtMillis || compareStrings(a.key, b.key),
      ),
      needed: Math.max(1, podCountMin - placed.size),
    };
  }

  #membersOf({ shape }: PodView): Members | undefined {
    const key = gangOf(shape)?.key;
    if (key === undefined) return undefined;
    return this.#members.getOrInsertComputed(key, () => ({ waiting: new Map(), placed: new Set() }));
  }
}
