import type { Pod } from '../../src/api/types/pod.ts';
import { compareStrings } from '../../src/base/order.ts';
import { isPodReady } from '../../src/api/pods/state.ts';
import type { Checker, FactType, Observation, Violation } from '../cluster/observations.ts';

export interface PodsRunningOptions {
  /** The exact number of pods that must be running. If unset, all existing pods must be running. */
  readonly count?: number;
  /** Counts only pods with these labels. */
  readonly labels?: Readonly<Record<string, string>>;
}

/** Checks that, at the end, all pods that are not being deleted are running and ready. */
export class PodsRunning implements Checker {
  readonly name = 'pods-running';
  readonly factTypes: readonly FactType[] = ['object-changed'];
  readonly #options: PodsRunningOptions;
  readonly #running = new Set<string>();
  /** A status description of each pod that is not running and ready. */
  readonly #others = new Map<string, string>();

  constructor(options: PodsRunningOptions = {}) {
    this.#options = options;
  }

  /**
   * Whether the condition currently holds. It must be cheap, because it is evaluated after every event with
   * thousands of pods.
   */
  get holds(): boolean {
    const { count } = this.#options;
    return this.#others.size === 0 && (count === undefined || this.#running.size === count);
  }

  observe(observation: Observation): undefined {
    if (observation.type !== 'object-changed' || observation.object.kind !== 'Pod') return undefined;
    const pod = observation.object as Pod;
    const name = `${pod.metadata.namespace}/${pod.metadata.name}`;
    this.#running.delete(name);
    this.#others.delete(name);
    if (observation.change === 'DELETED' || !this.#counts(pod)) return undefined;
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
    const message = `${this.#running.size}${count === undefined ? '' : ` of ${count}`} pods are running${found}`;
    return { checker: this.name, atMillis, message };
  }

  #counts({ metadata: { deletionTimestamp, labels }, status }: Pod): boolean {
    if (deletionTimestamp !== undefined) return false;
    // An evicted pod remains in the API for inspection. The count shows whether it was replaced.
    if (status?.reason === 'Evicted' && this.#options.count !== undefined) return false;
    return Object.entries(this.#options.labels ?? {}).every(([label, value]) => labels?.[label] === value);
  }
}
