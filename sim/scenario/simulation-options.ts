import type { DecisionRecord } from '../../src/scheduler/cycle/decision-record.ts';
import type { Checker, Violation } from '../cluster/observations.ts';
import type { Engine } from '../engine/core/event-loop.ts';
import type { StoreConnection } from './workloads/workload.ts';

export interface SimulationOptions {
  readonly seed: number;
  readonly engine: Engine;
  /** Called with each line of the cluster's log, prefixed with its virtual time. */
  readonly onLog?: (line: string) => void;
  /** Called between batches of events, outside the simulation, with the virtual time. */
  readonly onProgress?: (nowMillis: number) => void;
  /** Reseeds all random streams at the given virtual time. */
  readonly reseed?: { readonly atMillis: number; readonly seed: number };
  /** Stops the run at this virtual time, without checking the final expectations. */
  readonly untilMillis?: number;
  /**
   * Wraps the workload clients' store connections. Tests use it to inject bugs and verify that they are
   * detected.
   */
  readonly storeClient?: (etcd: StoreConnection) => StoreConnection;
  /** Observers whose violations are ignored, such as the history recorder (sim/checks/history). */
  readonly recorders?: readonly Checker[];
  /** Decides whether a checker's violation ends the run. By default, each one does. */
  readonly isFatal?: (violation: Violation) => boolean;
  /** Retains every event, for comparison with another run. */
  readonly keepEvents?: boolean;
  /**
   * Called with one line for each Raft step that the TLA+ specification models (sim/checks/history/raft-trace.ts).
   */
  readonly raftTrace?: (line: string) => void;
  /** Called with each scheduling decision and its reasons. */
  readonly onDecision?: (record: DecisionRecord) => void;
}
