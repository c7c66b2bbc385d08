import { isBound } from '../../api/storage/binding.ts';
import { unresolvable, type Plugin } from '../framework.ts';

const zoneConflict = unresolvable('node(s) had no available volume zone');

/** Zone and region labels, including the deprecated ones that some volumes still have. */
const topologyLabels = [
  'topology.kubernetes.io/zone',
  'topology.kubernetes.io/region',
  'failure-domain.beta.kubernetes.io/zone',
  'failure-domain.beta.kubernetes.io/region',
];

/** Rejects nodes outside the zones and regions of the pod's bound volumes (volume_zone.go). */
export const volumeZone: Plugin = {
  name: 'VolumeZone',
  uses: ['claims', 'volumes'],
  preFilter({ claims, shape }, { objects }) {
    const topologies: { readonly label: string; readonly values: readonly string[] }[] = [];
    for (const name of claims) {
      const claim = objects.claims.get(`${shape.namespace}/${name}`);
      if (claim === undefined || !isBound(claim)) continue;
      const { labels = {} } = objects.volumes.get(claim.spec.volumeName ?? '')?.metadata ?? {};
      for (const label of topologyLabels) {
        // A multi-zone volume lists all its zones in one label.
        if (labels[label] !== undefined) topologies.push({ label, values: labels[label].split('__') });
      }
    }
    if (topologies.length === 0) return undefined;
    return {
      filter({ labels }) {
        // A node without any topology label passes.
        if (topologyLabels.every((label) => labels[label] === undefined)) return undefined;
        // A volume's deprecated label also matches the node's current one.
        const matches = topologies.every(({ label, values }) =>
          values.includes(labels[label] ?? labels[label.replace('failure-domain.beta', 'topology')] ?? ''),
        );
        return matches ? undefined : zoneConflict;
      },
    };
  },
  helps: ({ type }) => type === 'node-changed' || type === 'object-changed',
};
