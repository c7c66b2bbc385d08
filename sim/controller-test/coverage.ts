/** Tracks which systematic faults have happened, and how the others are tried next. */

import { faultText, type Fault } from '../scenario/controller-run/plan.ts';
import type { RunRecord } from '../scenario/controller-run/run-record.ts';
import { groupFaults } from './group-faults.ts';

/**
 * A fault that does not happen in a shared run gets one of its own, because an earlier fault can change which writes
 * occur. It then gets one with the timing of the first run, from which it was derived.
 * A `harmless` fault was injected, but the controller could not notice it, such as a stale cache that it does not read.
 */
export type FaultState = 'shared' | 'alone' | 'unhurried' | 'unreached' | 'happened' | 'harmless';

export class Coverage {
  /** By the text of the fault. Those that are absent are `shared`. */
  readonly states: Record<string, FaultState>;
  readonly #faults: readonly Fault[];

  constructor(faults: readonly Fault[], states: Readonly<Record<string, FaultState>> = {}) {
    this.#faults = faults;
    this.states = { ...states };
  }

  get pendingCount(): number {
    return this.select('shared', 'alone', 'unhurried').length;
  }

  select(...states: readonly FaultState[]): readonly Fault[] {
    return this.#faults.filter((fault) => states.includes(this.states[faultText(fault)] ?? 'shared'));
  }

  /** Returns the faults of each run of the next round. */
  nextRuns(): readonly (readonly Fault[])[] {
    return [
      ...groupFaults(this.select('shared')),
      ...this.select('alone').map((fault) => [fault]),
      ...this.select('unhurried').map((fault) => [{ ...fault, unhurried: true }]),
    ];
  }

  giveUp(faults: readonly Fault[]): void {
    for (const { unhurried: _, ...fault } of faults) this.states[faultText(fault)] = 'unreached';
  }

  /** A run that `hasEndedEarly` leaves its later faults for another round. */
  add(faults: readonly Fault[], record: RunRecord, hasEndedEarly: boolean): void {
    for (const [i, { unhurried, ...fault }] of faults.entries()) {
      const key = faultText(fault);
      // A simulation that was aborted leaves no record of how far it came.
      if (record.events.length === 0 && faults.length > 1) this.states[key] = 'alone';
      else if (!record.ineffective.includes(i)) this.states[key] = 'happened';
      else if (record.harmless?.includes(i) === true) this.states[key] = 'harmless';
      else if (i === 0) this.states[key] = unhurried === true ? 'unreached' : 'unhurried';
      else if (!hasEndedEarly) this.states[key] = 'alone';
    }
  }
}
