/**
 * sim/swarm/component runs one real component against a model of its surroundings. A component is one file in
 * components/, with a generator and a contract, and one line in registry.ts.
 */

import type { CrashPoint } from '../../../src/platform/fault-points.ts';
import type { Schema } from '../../cluster/input/schema.ts';
import type { RandomStream } from '../../engine/core/random-streams.ts';
import type { Change } from './api/object-history.ts';
import type { Instance } from './instance.ts';
import type { Plan } from './plan.ts';
import type { Run } from './run.ts';

export interface Component<Settings = unknown> {
  readonly name: string;
  /** The targets of generated faults, each optionally with a verb: `pods`, `pods:delete`. Repetition adds weight. */
  readonly calls: readonly string[];
  /** The resources whose caches go stale. */
  readonly watches: readonly string[];
  /** The prefixes of the limits to vary. */
  readonly limits: readonly string[];
  /** Its share of a search's time, relative to the other components. Defaults to 1. */
  readonly weight?: number;
  /** The share of seeds with two instances. Defaults to 0. */
  readonly twoInstancesShare?: number;
  /** Each seed's timeline lasts one of these. Defaults to lengths between 10 seconds and 3 hours. */
  readonly durationsMillis?: readonly number[];
  /** Set if the component's own steps inject all its faults, so that the harness adds none. */
  readonly hasOwnFaults?: true;
  /** If set, seeds crash at these points and take rare branches. */
  readonly crashPoints?: readonly CrashPoint[];
  /** The schema of each key of `Settings`. A scenario file must have all of them. */
  readonly settings?: Readonly<Record<string, Schema>>;
  /** The schema of the value of each action of the contract. */
  readonly actions?: Readonly<Record<string, Schema>>;
  /** Adds what users and the surroundings do, and returns plain data for `setUp`. The harness adds the faults. */
  generate(plan: Plan): Settings;
  /** Returns the seed's scheduling policy, if it has one. Only a component with this method accepts `--policy`. */
  generatePolicy?(random: RandomStream): string | undefined;
  /** Builds the surroundings and subscribes the rules. It runs inside the simulation, before the first step. */
  setUp(run: Run, settings: Settings): Contract | Promise<Contract>;
}

/** Actions by name. Shrinking removes any step, so an action must tolerate a missing object. */
export type Actions = Readonly<Record<string, (value: never) => unknown>>;

export interface Contract {
  /** Runs the component, and resolves when it has stopped after `signal` aborted. */
  start(instance: Instance, signal: AbortSignal): Promise<void>;
  readonly actions?: Actions;
  /** Describes each difference from the final state that no goal can express. */
  unsettled?(): Iterable<string>;
  /** Returns the time allowed for that after the faults, without retry backoff. Keep it below periodic resyncs. */
  settleMillis(): number;
  /** Set if `unsettled` also applies during the timeline, where that much working time is its deadline. */
  readonly settlesThroughout?: boolean;
  /** The longest retry backoff, which is granted only after enough failed calls. Defaults to a work queue's. */
  readonly backoffMillisMax?: number;
  /** How long the settled instance, and then a fresh one, must change nothing. Defaults to 2 minutes. */
  readonly quietMillis?: number;
  /** Ends the wait once the state is settled and quiet. It suits a component whose idle time is expensive. */
  readonly settlesEarly?: boolean;
  /** Describes what the run has left unchecked. It is called after the last check. */
  notices?(): readonly string[];
  /** Reports whether a settled component may make a change. It may always write Events and Leases. */
  isRoutine?(change: Change): boolean;
}
