import { nodeScoreMax, type Plugin, type PolicySource } from '../../../src/scheduler/framework.ts';
import { kubeDefault } from '../../../src/scheduler/policies/kube-default.ts';
import type { NodeView } from '../../../src/scheduler/state/node-view.ts';
import { isSpot } from '../../cluster/cloud/spot.ts';
import { zoneLabel } from '../../cluster/node-groups.ts';

/**
 * Prefers, in this order: a node that does not have the pod's disk, spot capacity, the zone and the node of the
 * pod's replicas, and a node with other pods. It uses only its arguments, so that its source is a policy file too.
 */
const worstPlacement = (zoneKey: string, isSpotNode: typeof isSpot): Plugin => ({
  name: 'WorstPlacement',
  preScore({ shape, claims }, _feasible, { nodes }) {
    const podsOn = ({ pods }: NodeView) =>
      [...pods.values()].filter(
        (pod) => pod.shape.namespace === shape.namespace && pod.shape.owner?.kind !== 'DaemonSet',
      );
    const withReplicas = nodes.filter((node) =>
      podsOn(node).some((pod) => !pod.terminating && pod.shape.owner?.name === shape.owner?.name),
    );
    return {
      score: (node) =>
        [
          !podsOn(node).some((pod) => pod.claims.some((claim) => claims.includes(claim))),
          isSpotNode(node.labels),
          withReplicas.some(({ labels }) => labels[zoneKey] === node.labels[zoneKey]),
          withReplicas.some(({ name }) => name === node.name),
          podsOn(node).length > 0,
        ].reduce((score, holds) => 2 * score + Number(holds), 0),
    };
  },
});

/** Returns a policy file with the plugin, for real servers. */
export function worstPlacementSource(): string {
  return `export const policy = (${String(worstPlacement)})(${JSON.stringify(zoneLabel)}, ${String(isSpot)});\n`;
}

/** Returns a policy that keeps every hard constraint, but overrides all preferences. */
export function withWorstPlacement(source: PolicySource | undefined): PolicySource {
  return {
    name: (source ?? kubeDefault).name,
    create() {
      const profile = source?.create() ?? kubeDefault;
      // One point of this plugin outweighs the scores of all others.
      const weight =
        nodeScoreMax *
        Math.max(
          1000,
          profile.plugins.reduce((sum, each) => sum + each.weight, 1),
        );
      return {
        ...profile,
        plugins: [...profile.plugins, { plugin: worstPlacement(zoneLabel, isSpot), weight }],
      };
    },
  };
}
