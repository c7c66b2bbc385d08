import type { Node } from '../../../src/api/types/node.ts';
import type { Pod } from '../../../src/api/types/pod.ts';

/**
 * A cluster's nodes and the jobs submitted to it, either read from a recorded trace (see ../traces) or
 * generated. Every policy gets the same trace, so that they are compared on common random numbers.
 */
export interface Trace {
  /** The source, as the user specified it. */
  readonly name: string;
  readonly nodes: readonly Node[];
  /** In order of submission. */
  readonly jobs: readonly Job[];
  /** The SHA-256 hash of the trace's files. Absent for a generated trace. */
  readonly sha256?: string;
}

/** A gang of identical pods: either all of them are scheduled or none is. */
export interface Job {
  readonly name: string;
  /** The owner, for the fairness metric. */
  readonly tenant: string;
  readonly submitMillis: number;
  readonly podCount: number;
  /** The template of the job's pods. */
  readonly pod: Pod;
  /** The run time after the start. Infinity means that the job runs until `leavesAtMillis`. */
  readonly runMillis: number;
  /** The run time that the user stated, if the trace records one. */
  readonly estimateMillis?: number;
  /** Other facts about the job, such as `model`. Queue policies see them as labels. */
  readonly labels?: Readonly<Record<string, string>>;
  /** The time at which the job is deleted, whether or not it has started. */
  readonly leavesAtMillis?: number;
}
