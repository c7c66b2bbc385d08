import type { Pod } from '../../src/api/types/pod.ts';
import { compareStrings } from '../../src/base/order.ts';
import { isPodReady } from '../../src/api/pods/state.ts';
import type { Checker, FactType, Observation, Violation } from '../cluster/observations.ts';

export interface PodsRunningOptions {
  /** How many pods must run, and no more. Absent: any number, but all of them. */
  readonly count?: number;
  /** Counts pods with these labels alone. */
  readonly labels?: Readonly<Record<string, string>>;
}

/** At the end, the pods that exist and are not going away run and are ready. */
export class PodsRunning implements Checker {
  readonly name = 'pods-running';
  readonly sees: readonly FactType[] = ['object-changed'];
  readonly #options: PodsRunningOptions;
  readonly #running = new Set<string>();
  /** What is wrong with each of the others. */
  readonly #others = new Map<string, string>();

  constructor(options: PodsRunningOptions = {}) {
    this.#options = options;
  }

  /** Whether it would be content now. Asked after every event, of thousands of pods. */
  get holds(): boolean {
    const { count } = this.#options;
    return this.#others.size === 0 && (count === undefined || this.#running.size === count);
  }

  observe(seen: Observation): undefined {
    if (seen.type !== 'object-changed' || seen.object.kind !== 'Pod') return undefined;
    const pod = seen.object as Pod;
    const name = `${pod.metadata.namespace}/${pod.metadata.name}`;
    this.#running.delete(name);
    this.#others.delete(name);
    if (seen.change === 'DELETED' || !this.#counts(pod)) return undefined;
    const ready = isPodReady(pod);
    if (pod.status?.phase === 'Running' && ready) this.#running.add(name);
    else this.#others.set(name, `${name} is ${pod.status?.phase ?? 'new'}${ready ? '' : ', not ready'}`);
    return undefined;
  }

  finish(atMillis: number): Violation | undefined {
    if (this.holds) return undefined;
    const { count } = this.#options;
    const others = [...this.#others.values()].toSorted(compareStrings).slice(0, 5);
    const found = others.length === 0 ? '' : `: ${others.join('; ')}`;
    const message = `${this.#running.size} pods run${count === undefined ? '' : ` of ${count} wanted`}${found}`;
    return { checker: this.name, atMillis, message };
  }

  #counts({ metadata: { deletionTimestamp, labels }, status }: Pod): boolean {
    if (deletionTimestamp !== undefined) return false;
    // A pod that its node has evicted stays in the API for people to see. The count tells whether it was replaced.
    if (status?.reason === 'Evicted' && this.#options.count !== undefined) return false;
    return Object.entries(this.#options.labels ?? {}).every(([label, value]) => labels?.[label] === value);
  }
}
