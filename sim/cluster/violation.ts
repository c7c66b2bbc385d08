import type { Diagnosis } from './service-report.ts';
import type { InvolvedOperation } from './involved-operation.ts';

/** A violated guarantee and its evidence. */
export interface Violation {
  readonly checker: string;
  /** The host, client or Raft member ID where it was observed, if there is a single one. */
  readonly where?: string;
  readonly atMillis: number;
  readonly message: string;
  /** The sentence that states what a built-in rule requires. */
  readonly requirement?: string;
  /** Set if a step waited in vain for a condition. */
  readonly isTimeout?: boolean;
  /** The API objects involved, as `objectLabel` names them. */
  readonly objects?: readonly string[];
  /** Set if the application's manifests caused the violation, and not the cluster. */
  readonly diagnosis?: Diagnosis;
  /** The operations that led to the violation, oldest first. */
  readonly operations?: readonly InvolvedOperation[];
}
