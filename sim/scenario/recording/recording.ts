import type { ModuleGraph, PolicyBundle } from '../../../src/scheduler/loading/bundle.ts';
import type { Violation } from '../../cluster/observations.ts';
import type { SimulationReport } from '../report.ts';
import type { ReadFile } from '../../manifests/read-files.ts';
import type { StepNeeds } from './step-needs.ts';
import type { PartHealth } from '../chain/health-log.ts';

/**
 * A recorded run as plain JSON data, in time order. Times are virtual milliseconds. Hosts are indexes into
 * `hosts`, and message kinds are indexes into `kinds`.
 */
export interface Recording {
  readonly version: 1;
  /** The text of the scenario file. */
  readonly scenario: string;
  readonly report: SimulationReport;
  readonly violations: readonly Violation[];
  readonly endMillis: number;
  readonly hosts: readonly RecordedHost[];
  readonly kinds: readonly string[];
  readonly roles: readonly RecordedRole[];
  readonly power: readonly RecordedPower[];
  readonly health: readonly PartHealth[];
  readonly progress: readonly RecordedProgress[];
  readonly logs: readonly RecordedLog[];
  readonly messages: readonly RecordedMessage[];
  readonly calls: readonly RecordedCall[];
  readonly watches: readonly RecordedWatch[];
  readonly steps: readonly RecordedStep[];
  readonly pods: readonly RecordedPod[];
  readonly objects: readonly RecordedObject[];
  readonly caches: readonly RecordedCache[];
  /** The events, and then each container's log. Only a real run has them. */
  readonly outputs?: readonly RecordedOutput[];
  /** Notes about data that was omitted because the run was too long. */
  readonly left: readonly string[];
}

/** The data embedded in the page that `drydock sim view` writes. */
export interface PageData {
  readonly recording: Recording;
  /** The manifests that the scenario references, by `readKeyOf`. */
  readonly files: Readonly<Record<string, ReturnType<ReadFile>>>;
  /** Set if the scenario or its files have placeholders instead of values, so that a run in the page can differ. */
  readonly hasPlaceholders?: boolean;
  /** The files of the scenario's policy, if it names one. */
  readonly policy: PolicyBundle | undefined;
  /** The compiled files of the scenario's extensions, by the path that it names. */
  readonly extensions: Readonly<Record<string, ModuleGraph>>;
  /** One line of text per timeline step. */
  readonly steps: readonly string[];
  /** Absent in a real run, which the page cannot repeat. */
  readonly needs?: StepNeeds;
  /** The simulator, bundled as a Web Worker script. */
  readonly worker: string;
  /** Set for a scenario with a remedy. The fields above describe the run without it. */
  readonly pair?: {
    readonly outcome: string;
    readonly reason: string;
    readonly changes: readonly string[];
    readonly remedy: Omit<PageData, 'worker' | 'pair'>;
  };
}

/** The file in the directory of a real run that has its `PageData`, without `worker`. */
export const recordingFile = 'recording.json';

export interface RecordedOutput {
  readonly title: string;
  /** Its path in the run's directory. That file also has the `omitted` first lines. */
  readonly file: string;
  readonly omitted: number;
  /** The lines from before the timeline have negative times. */
  readonly lines: readonly { readonly at: number; readonly text: string }[];
}

export interface RecordedHost {
  readonly name: string;
  readonly kind: 'server' | 'agent' | 'client';
}

export interface RecordedRole {
  readonly at: number;
  readonly host: number;
  readonly role: string;
  readonly term: number;
  /** The host that this member follows, or -1 if there is none. */
  readonly leader: number;
}

/** A host going down, coming up or being paused. */
export interface RecordedPower {
  readonly at: number;
  readonly host: number;
  readonly up: boolean;
  readonly pausedUntil?: number;
}

/** A member's progress: its last durable log index, commit index, applied index and store revision. */
export interface RecordedProgress {
  readonly at: number;
  readonly host: number;
  readonly last: number;
  readonly committed: number;
  readonly applied: number;
  readonly revision: number;
}

/** The terms of the entries in a member's durable log, from index `first` on. */
export interface RecordedLog {
  readonly at: number;
  readonly host: number;
  readonly first: number;
  readonly terms: readonly number[];
  /** The index of the snapshot that precedes the log, if the log was reset. */
  readonly snapshot?: number;
}

export interface RecordedMessage {
  readonly at: number;
  readonly from: number;
  readonly to: number;
  readonly kind: number;
  /** The arrival time, or -1 if the message never arrived. */
  readonly arrived: number;
  readonly detail?: string;
}

/** A client operation. `returned` is -1 if the client received no response. */
export interface RecordedCall {
  readonly client: string;
  readonly called: number;
  readonly returned: number;
  readonly operation: string;
  readonly key: string;
  readonly outcome: string;
  readonly revision: number;
}

export interface RecordedWatch {
  readonly watch: string;
  readonly at: number;
  readonly what: 'started' | 'events' | 'progress' | 'ended';
  readonly revision: number;
  readonly events?: number;
}

export interface RecordedStep {
  readonly at: number;
  readonly action: string;
  /** The position in the timeline. A part of a step has none. */
  readonly index?: number;
  readonly hosts: readonly number[];
  /** The actions that end the faults of the step. */
  readonly endedBy?: readonly string[];
}

/**
 * A pod's placement and phase. `node` is empty if the pod is unbound, and `phase` is empty if it was deleted.
 */
export interface RecordedPod {
  readonly at: number;
  readonly pod: string;
  readonly node: string;
  readonly phase: string;
}

/** A change of an object's summary. */
export interface RecordedObject {
  readonly at: number;
  /** As `objectLabel` names it. */
  readonly object: string;
  readonly state: string;
  readonly health: 'healthy' | 'waiting' | 'failed' | 'idle' | 'deleted';
  /** The sender of the request that made the change, if a request did. */
  readonly actor?: string;
}

/** A component's cache reaching `version`, when the store's newest version was `newest`. */
export interface RecordedCache {
  readonly at: number;
  readonly cache: string;
  readonly version: number;
  readonly newest: number;
}
