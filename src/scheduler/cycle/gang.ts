import { compareStrings } from '../../base/order.ts';
import type { ClusterEvent } from '../framework.ts';
import type { PodShape, PodView } from '../state/pod-view.ts';

/** Who rejects a pod whose group is not complete. */
export const gangScheduling = 'GangScheduling';

const nameLabel = 'pod-group.scheduling.sigs.k8s.io/name';
const sizeLabel = 'pod-group.scheduling.sigs.k8s.io/min-available';

/** Pods that are of use only together: so many of them get nodes at once, or none. */
export interface Gang {
  /** namespace/name. */
  readonly key: string;
  readonly podCountMin: number;
}

/**
 * The group that a pod's labels name, by the convention of the coscheduling plugin; undefined: it runs for itself.
 * A size that is no number counts as 1.
 */
export function gangOf({ namespace, labels }: PodShape): Gang | undefined {
  const name = Object.hasOwn(labels, nameLabel) ? labels[nameLabel]! : '';
  if (name === '') return undefined;
  const size = Object.hasOwn(labels, sizeLabel) ? Number(labels[sizeLabel]) : 1;
  return { key: `${namespace}/${name}`, podCountMin: Number.isInteger(size) && size > 0 ? size : 1 };
}

/** What a pod's labels say of its group. */
export function gangLabels(name: string, podCountMin: number): Readonly<Record<string, string>> {
  return { [nameLabel]: name, [sizeLabel]: `${podCountMin}` };
}

/** Whether it may complete the group of pods of this shape. */
export function helpsGang(event: ClusterEvent, shape: PodShape): boolean {
  return event.type === 'pod-waiting' && gangOf(event.pod.shape)?.key === gangOf(shape)?.key;
}

interface Members {
  /** By uid. */
  readonly waiting: Map<string, PodView>;
  readonly placed: Set<string>;
}

/** Which pods of each group wait and which have a node. */
export class Gangs {
  readonly #members = new Map<string, Members>();

  /** The pod waits for a node. */
  waits(pod: PodView): void {
    const members = this.#of(pod);
    members?.placed.delete(pod.uid);
    members?.waiting.set(pod.uid, pod);
  }

  /** The pod has a node, or is assumed to have one. */
  placed(pod: PodView): void {
    const members = this.#of(pod);
    members?.waiting.delete(pod.uid);
    members?.placed.add(pod.uid);
  }

  gone({ uid, shape }: PodView): void {
    const key = gangOf(shape)?.key;
    const members = key === undefined ? undefined : this.#members.get(key);
    if (key === undefined || members === undefined) return;
    members.waiting.delete(uid);
    members.placed.delete(uid);
    if (members.waiting.size + members.placed.size === 0) this.#members.delete(key);
  }

  /** Those who wait, oldest first, and how many of them must get a node for any of them to have one. */
  state({ key, podCountMin }: Gang): { readonly waiting: readonly PodView[]; readonly needed: number } {
    const { waiting = new Map<string, PodView>(), placed = new Set() } = this.#members.get(key) ?? {};
    return {
      waiting: [...waiting.values()].toSorted(
        (a, b) => a.createdAtMillis - b.createdAtMillis || compareStrings(a.key, b.key),
      ),
      needed: Math.max(1, podCountMin - placed.size),
    };
  }

  #of({ shape }: PodView): Members | undefined {
    const key = gangOf(shape)?.key;
    if (key === undefined) return undefined;
    let members = this.#members.get(key);
    if (members === undefined) {
      members = { waiting: new Map(), placed: new Set() };
      this.#members.set(key, members);
    }
    return members;
  }
}
