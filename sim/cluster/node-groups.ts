import type { Taint } from '../../src/api/types/node.ts';

export const zoneLabel = 'topology.kubernetes.io/zone';

/** What distinguishes one simulated node from another. A node group gives all its nodes the same template. */
export interface NodeTemplate {
  /** Includes `topology.kubernetes.io/zone` if the group has a zone. */
  readonly labels: Readonly<Record<string, string>>;
  readonly taints: readonly Taint[];
  /** Quantities by resource name. They override or extend the default capacity. */
  readonly capacity: Readonly<Record<string, string>>;
  /** False if the node waits for a `join` step. */
  readonly joined?: boolean;
}
