import type { Event } from '../../src/mvcc/types.ts';
import { observerOf, type Monitor } from '../checks/assertions/monitor.ts';
import { monitorOf } from '../checks/assertions/assertion.ts';
import { LiveContainers } from './live-containers.ts';
import { objectChange } from '../cluster/member-observations.ts';
import { ObservationBus } from '../cluster/observations.ts';
import type { Condition, Scenario } from '../scenario/scenario.ts';
import { Keyspace } from '../checks/checkers/offline/keyspace.ts';

/** Tracks, during the run, the objects, and the pod conditions that steps and final expectations wait for. */
export class LiveObjects {
  /** Keyed by the step's condition. */
  readonly conditions: ReadonlyMap<Condition, Monitor>;
  readonly finals: readonly Monitor[];
  readonly bus: ObservationBus;
  readonly containers: LiveContainers;
  readonly #hasObjects: boolean;
  readonly #keyspace = new Keyspace();

  constructor({ timeline, expect, cluster }: Scenario, now: () => number) {
    this.#hasObjects = cluster.agents !== undefined;
    this.conditions = new Map(
      timeline.flatMap(({ trigger }) =>
        trigger.type === 'when' && trigger.condition.type !== 'leader'
          ? [[trigger.condition, monitorOf(trigger.condition)] as const]
          : [],
      ),
    );
    this.finals = expect.finally.flatMap((one) =>
      one.type === 'pods-running' ||
      one.type === 'settled' ||
      one.type === 'cel' ||
      one.type === 'job-succeeded'
        ? [monitorOf(one)]
        : [],
    );
    this.bus = new ObservationBus(now, [...this.conditions.values(), ...this.finals].map(observerOf));
    this.containers = new LiveContainers(this.bus);
  }

  /** Processes the changes of the store's next revision. */
  read(revision: number, changes: readonly Event[]): void {
    if (!this.#hasObjects) return;
    for (const event of this.#keyspace.apply(changes)) {
      const fact = objectChange(event, revision);
      if (fact === undefined) continue;
      this.bus.emit(fact);
      this.containers.follow(fact);
    }
  }
}
