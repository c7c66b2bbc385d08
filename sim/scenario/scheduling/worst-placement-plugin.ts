/** The build also bundles this module as a policy file, which real servers load. */

import type { Plugin } from '../../../src/scheduler/framework.ts';
import type { NodeView } from '../../../src/scheduler/state/node-view.ts';
import { isSpot } from '../../cluster/cloud/spot.ts';
import { zoneLabel } from '../../cluster/node-groups.ts';

/**
 * Prefers, in this order: a node that does not have the pod's disk, spot capacity, the zone and the node of the
 * pod's replicas, and a node with other pods.
 */
export const policy: Plugin = {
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
          isSpot(node.labels),
          withReplicas.some(({ labels }) => labels[zoneLabel] === node.labels[zoneLabel]),
          withReplicas.some(({ name }) => name === node.name),
          podsOn(node).length > 0,
        ].reduce((score, holds) => 2 * score + Number(holds), 0),
    };
  },
};
