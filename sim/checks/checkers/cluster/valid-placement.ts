import type { ClusterState } from '../../../cluster/cluster-state.ts';
import { isForeignClaim } from '../workloads/objects.ts';
import { BindingChecker, type Decision, type Misplacement } from './binding-checker.ts';
import { claimObjectsOf, volumeOf } from './placement.ts';
import {
  hostPortConflict,
  nodeProblem,
  topologyConflict,
  volumeProblem,
  zoneProblem,
} from './scheduling-rules.ts';

/**
 * Checks that the scheduler respects node selectors, required node and pod affinity and anti-affinity, topology
 * spread with DoNotSchedule, taints, cordons, host ports, the node affinity of volumes and the owners of
 * ephemeral claims.
 */
export class ValidPlacement extends BindingChecker {
  readonly name = 'valid-placement';

  protected check(decision: Decision, state: ClusterState): Misplacement | undefined {
    const { pod, node, nodeVersions, neighbours, knewTopology, knewClaims } = decision;
    this.exercised = true;
    const stored = knewClaims ? claimObjectsOf(state, pod) : [];
    const foreign = stored.find((claim) => isForeignClaim(pod, claim));
    if (foreign !== undefined)
      return { detail: `but it does not own the ephemeral claim ${foreign.metadata.name}`, others: [] };
    const volumes = stored.flatMap((claim) => volumeOf(state, claim) ?? []);
    const problems = nodeVersions.map(
      (version) =>
        nodeProblem(pod, version) ??
        volumes.map((volume) => volumeProblem(volume, version) ?? zoneProblem(volume, version)).find(Boolean),
    );
    if (!problems.includes(undefined)) return { detail: `but ${problems.at(-1)}`, others: [] };
    const conflict =
      hostPortConflict(pod, node, neighbours.certain) ??
      (knewTopology ? topologyConflict(pod, nodeVersions.at(-1)!, neighbours) : undefined);
    return (
      conflict && {
        detail: `but ${conflict.problem}`,
        others: conflict.other === undefined ? [] : [conflict.other],
      }
    );
  }
}
