/** What the parts of a real run on servers and agents, such as workloads and faults, can use of it. */

import type { ApiClient } from '../../src/client/api-client.ts';
import type { Observations, ObservedClient } from '../checks/evidence/observations.ts';
import type { TargetHost } from '../engine/fault-target.ts';
import type { Performed } from '../scenario/actions/action.ts';
import type { ObservationBus, Violation } from '../cluster/observations.ts';
import type { ItemEffect } from '../scenario/effects.ts';
import type { Scenario, Step } from '../scenario/scenario.ts';
import type { Disruption } from '../scenario/timeline.ts';
import type { RunImage } from './images/run-image.ts';
import type { RecordedCall } from '../scenario/recording/recording.ts';
import type { LiveContainers } from './live-containers.ts';
import type { RealReport } from './real-report.ts';
import type { TestHostCluster } from './test-host-cluster.ts';
import type { Fault } from '../scenario/actions/fault.ts';

export interface LiveAccess {
  readonly scenario: Scenario;
  /** Its `now` is the run's clock, which stays at 0 until the application has settled. */
  readonly cluster: TestHostCluster;
  /** An administrator's client. Network faults of the servers affect it. */
  readonly api: ApiClient;
  /** Delivers the changes of objects and containers. Its `state` has the present objects, and the run's gaps. */
  readonly bus: ObservationBus;
  /** A fault that ends containers must report that here, because their status lags behind. */
  readonly containers: LiveContainers;
  /** For the files that the run keeps. */
  readonly directory: string;
  /** The images of the scenario's objects and steps. */
  readonly images: readonly RunImage[];
  /** The steps that have injected a fault or changed an object so far. */
  disruptions(): readonly Disruption[];
  /** The faults of the steps so far, including those that have ended. */
  faults(): readonly Fault[];
  /** The steps that have started so far, except those that were skipped. */
  steps(): readonly StepTimes[];
  /** Resolves when `bus` has delivered every write that was acknowledged before the call. */
  catchUp(): Promise<void>;
  /** Adds a notice to the report. */
  readonly notice: (text: string) => void;
}

export interface StepTimes {
  readonly step: Step;
  readonly atMillis: number;
  endMillis?: number;
}

/** A workload or an observer of a real run. It is created before the scenario's objects are applied. */
export interface LivePart {
  /** Called when the application has settled, before the clock starts. With false, the run ends without its timeline. */
  prepare?(): Promise<boolean>;
  /** Called when the application has settled, just after the clock has started. A rejection ends the run. */
  run?(): Promise<void>;
  /** While this is false, the first step waits, for a few seconds at most. */
  readonly haveResponded?: boolean;
  stepStarted?(step: Step): void;
  /** `performed` is undefined if the step has failed or was skipped. */
  stepEnded?(step: Step, performed: Performed<TargetHost> | undefined): void;
  /** Called when the timeline and the duration are over, before any fault is cleared. */
  timelineEnded?(): Promise<void> | void;
  /** Called after the final expectations are decided, while the cluster still runs, unless the run ended early. */
  conclude?(): Promise<void>;
  /** Always called last, before the cluster stops. It stops whatever still runs. */
  close(): Promise<PartResult> | PartResult;
}

export interface PartResult {
  readonly violations?: readonly Violation[];
  readonly effects?: readonly ItemEffect[];
  /** The operations of its clients, for the viewer. */
  readonly calls?: readonly RecordedCall[];
  /** Its clients of the application, each of which must have run during every fault. */
  readonly clients?: readonly ObservedClient[];
  /** What the faults have hit. At most one part has it. */
  readonly observations?: Omit<Observations, 'clients'>;
  /** Further fields of the report. */
  readonly report?: Partial<RealReport>;
}

export type CreateParts = (access: LiveAccess) => readonly LivePart[];
