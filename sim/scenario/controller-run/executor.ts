/** The interface between the search and the place where runs execute: a simulation, or real processes. */

import type { ApiObject } from '../../../src/api/types/meta.ts';
import type { ApiClient } from '../../../src/client/api-client.ts';
import type { Clock } from '../../../src/platform/clock.ts';
import type { HttpRequest, HttpResponse } from '../../../src/platform/http.ts';
import type { UnscriptedCall } from '../../cluster/guests/unscripted-calls.ts';
import type { RunRecord, RunRequest } from './run-record.ts';
import type { Disruption } from './plan.ts';
import type { Symptom } from './state/symptom.ts';

/** Performs the runs of one ControllerTest. */
export interface Executor {
  /** The number of runs that may be in progress at a time. */
  readonly concurrency: number;
  /**
   * Whether runs are simulated. Otherwise they get no disruptions and shorter waits, and a finding is reported
   * with the number of attempts that reproduced it.
   */
  readonly isSimulated: boolean;
  /** The hashes of the files from which the fault-free runs have loaded their programs. */
  readonly programHashes?: readonly string[];
  /**
   * Starts a new cluster with `request.nodes` nodes, installs the test's objects, and returns the result of
   * `runPlan` (run-plan.ts). `onLog` receives the log of the run.
   *
   * @throws UserError if the run cannot be performed, for example because the program does not start
   */
  run(request: RunRequest, onLog?: (line: string) => void): Promise<RunRecord>;
  close(): Promise<void>;
}

/** The cluster of one run, after the test's objects have been installed. */
export interface TestCluster {
  readonly clock: Clock;
  /** An administrator's client. */
  readonly api: ApiClient;
  /**
   * Reports every existing object to `observer`, and then everything that happens. It starts the controller, and
   * starts it again whenever it has exited.
   */
  attach(observer: RunObserver): void;
  /** Makes the API server call the webhooks of the started controller. Resolves with a notice if it cannot. */
  connectWebhooks(): Promise<string | undefined>;
  /** Returns a file of a mount that the controller has looked for, and has not found yet. */
  missedFile?(): string | undefined;
  /** Resolves when the observer has received every change that was committed before the call. */
  sync(): Promise<void>;
  /** Sends SIGKILL to the controller, which then starts again. This exit is not reported to the observer. */
  killController(): void;
  /** Describes work that a built-in component has left undone, and that can explain one of the symptoms. */
  findStalledWork?(symptoms: readonly Symptom[]): string | undefined;
  /** Injects a fault of a host, and resolves when it has ended, with whether it found a host. */
  disrupt?(disruption: Disruption, millis: number): Promise<boolean>;
}

export interface RunObserver {
  /** Called in the order of revisions. Events may be left out. For a removal, `object` is the last version. */
  objectChanged(object: ApiObject, isRemoval: boolean, revision: number): void;
  /**
   * Handles a request of the controller. `send` passes a request to the API server with the controller's
   * credentials. If the result rejects, the controller's connection is reset. It never settles for a write at
   * which the controller is killed.
   */
  intercept(
    request: HttpRequest,
    send: (request: HttpRequest) => Promise<HttpResponse>,
  ): Promise<HttpResponse>;
  /** Called for each line of the controller's standard output and standard error. */
  logged(line: string): void;
  /** Reports a panic that the output may not show. */
  panicked(message: string): void;
  /** Reports something that differs from a real cluster, as a sentence. There are few distinct ones. */
  noticed(text: string, call?: UnscriptedCall): void;
  /** Reports a call that would also fail on a real cluster, as a sentence. */
  failedCall(text: string): void;
  /** The controller has exited by itself. */
  exited(code: number): void;
}
