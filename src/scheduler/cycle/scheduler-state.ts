import { must } from '../../base/assert.ts';
import type { Profile } from '../framework.ts';
import type { PodQueue } from '../queue.ts';
import { SchedulerCache } from '../state/cache.ts';
import type { PodShape, PodView } from '../state/pod-view.ts';
import { SchedulingCycle } from './cycle.ts';
import { Gangs } from './gang.ts';
import { seededIntegers } from './tie-break.ts';

/** The state that the parts of the scheduler core share. */
export class SchedulerState {
  readonly cache = new SchedulerCache();
  readonly gangs = new Gangs();
  /** This scheduler's unbound pods by uid, as last observed in the API. */
  readonly pending = new Map<string, PodView>();
  readonly queue: PodQueue;
  #random = seededIntegers(0);
  #cycles: ReadonlyMap<string, SchedulingCycle> = new Map();

  constructor(queue: PodQueue) {
    this.queue = queue;
  }

  /** Creates one cycle per schedulerName. They share one random stream. */
  useProfiles(profiles: ReadonlyMap<string, Profile>, seed: number): void {
    this.#random = seededIntegers(seed);
    const random = (bound: number): number => this.#random(bound);
    this.#cycles = new Map([...profiles].map(([name, each]) => [name, new SchedulingCycle(each, random)]));
  }

  restartChoices(seed: number): void {
    this.#random = seededIntegers(seed);
    for (const cycle of this.#cycles.values()) cycle.restartSampling();
  }

  hasProfile(schedulerName: string): boolean {
    return this.#cycles.has(schedulerName);
  }

  cycleOf({ schedulerName }: PodShape): SchedulingCycle {
    return must(this.#cycles.get(schedulerName));
  }

  /** Wakes the pods that wait for the resources of a pod that has left the cache. */
  notifyPodLeft(pod: PodView, nodeName: string, now: number): void {
    this.queue.onEvent({ type: 'pod-left', pod, node: this.cache.node(nodeName) }, now);
  }
}
