import type { Node } from '../../../src/api/types/node.ts';
import type { Pod } from '../../../src/api/types/pod.ts';

/**
 * What comes to a cluster, and when: read from the log of a real one (bench/traces), or made. Every policy gets the same, so that
 * they are compared on common random numbers.
 */
export interface Trace {
  /** As its source was named. */
  readonly name: string;
  readonly nodes: readonly Node[];
  /** In the order in which they are submitted. */
  readonly jobs: readonly Job[];
  /** SHA-256 of what it was read from; absent: it was made. */
  readonly sha256?: string;
}

/** Pods of one kind that begin together: all of them have a node, or none. */
export interface Job {
  readonly name: string;
  /** Whose it is, for fairness. */
  readonly tenant: string;
  readonly submitMillis: number;
  readonly podCount: number;
  /** What each pod is like. */
  readonly pod: Pod;
  /** How long it runs from its start on. Infinity: until it leaves. */
  readonly runMillis: number;
  /** When it leaves, started or not: who asked for a service does not wait for ever. */
  readonly leavesAtMillis?: number;
}
