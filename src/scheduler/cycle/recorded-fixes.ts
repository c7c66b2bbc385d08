/**
 * The corrections that a replay of an older recording leaves out, so that it repeats the recorded decisions.
 *
 * This table is closed. A later correction applies to every recording, whose replay then reports where today's
 * scheduler decides otherwise.
 */

/** The first version of recordings that has each correction. */
const firstVersions = {
  /** A gang that does not fit may preempt. */
  gangPreemption: 2,
  /** A pod is retried after an event that may only let it preempt, and after a nomination is released. */
  preemptionRetries: 3,
  /** Every observed binding, a deleted node, the first node and claims wake the pods and gangs that wait for them. */
  wakeups: 4,
  /** A whole gang backs off after a failed binding. */
  gangBackoff: 4,
  /** A gang may preempt on nodes that the extenders have not received, and an attempt whose pods change is repeated. */
  extenderAttempts: 4,
  /** An attempt with an error ends the pod's nomination. */
  nominationEndsOnError: 5,
  /** The extenders also receive the nodes for which a pod's gang is nominated, and respond for each member. */
  extenderNominations: 7,
} as const;

export interface FixOptions {
  /** The version of the recording that is replayed. By default, all corrections apply. */
  readonly recordedVersion?: number;
}

export function hasFix({ recordedVersion = Infinity }: FixOptions, fix: keyof typeof firstVersions): boolean {
  return recordedVersion >= firstVersions[fix];
}
