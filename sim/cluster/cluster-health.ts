/** Whether a cluster is able to work, according to the World and not to any component. */
export interface ClusterHealth {
  /** An active fault that can keep the cluster from converging. Hosts may be down while a quorum is up. */
  readonly fault: string | undefined;
  /** Whether a fault is active, or a server has started or stopped since the last sample. */
  readonly hasOutage: boolean;
  /** Whether the scenario perturbs requests at any time. */
  readonly isPerturbed: boolean;
  /** When a fault was last active, or a host last started or stopped. */
  readonly disturbedAtMillis: number | undefined;
  /** The time until which a perturbation has delayed, or will delay, the events of an informer. */
  readonly informersLagUntilMillis: number;
  /** The agents whose main process is running. */
  readonly upAgents: ReadonlySet<string>;
  /** The most by which faults have changed the difference between two timestamps. */
  readonly clockErrorMillis: number;
}
