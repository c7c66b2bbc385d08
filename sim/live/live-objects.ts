import type { Event } from '../../src/mvcc/types.ts';
import { observerOf } from '../checks/assertions/monitor.ts';
import { PodsRunning } from '../checks/assertions/pods-running.ts';
import { objectChange } from '../cluster/member-observations.ts';
import { ObservationBus } from '../cluster/observations.ts';
import type { Condition, Scenario } from '../scenario/scenario.ts';
import { Keyspace } from '../checks/checkers/offline/keyspace.ts';

const statusOnly = { seesProcesses: false };

/** Tracks, during the run, the objects, and the pod conditions that steps and final expectations wait for. */
export class LiveObjects {
  /** Keyed by the step's condition. */
  readonly conditions: ReadonlyMap<Condition, PodsRunning>;
  readonly finals: readonly PodsRunning[];
  readonly bus: ObservationBus;
  readonly #hasObjects: boolean;
  readonly #keyspace = new Keyspace();

  constructor({ timeline, expect, cluster }: Scenario, now: () => number) {
    this.#hasObjects = cluster.agents !== undefined;
    this.conditions = new Map(
      timeline.flatMap(({ trigger }) =>
        trigger.type === 'when' && trigger.condition.type === 'pods-running'
          ? [[trigger.condition, new PodsRunning(trigger.condition.options, statusOnly)] as const]
          : [],
      ),
    );
    this.finals = expect.finally.flatMap((one) =>
      one.type === 'pods-running' ? [new PodsRunning(one.options, statusOnly)] : [],
    );
    this.bus = new ObservationBus(now, [...this.conditions.values(), ...this.finals].map(observerOf));
  }

  /** Processes the changes of the store's next revision. */
  read(revision: number, changes: readonly Event[]): void {
    if (!this.#hasObjects) return;
    for (const event of this.#keyspace.apply(changes)) {
      const fact = objectChange(event, revision);
      if (fact !== undefined) this.bus.emit(fact);
    }
  }
}
