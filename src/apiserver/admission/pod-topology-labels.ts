import type { ApiObject } from '../../api/types/meta.ts';
import type { Binding, Pod } from '../../api/types/pod.ts';
import type { AdmissionContext, AdmissionPlugin } from './plugin.ts';

const nodes = { group: '', version: 'v1', resource: 'nodes' } as const;
const topologyLabels = ['topology.kubernetes.io/zone', 'topology.kubernetes.io/region'] as const;

/**
 * Copies a node's topology labels to a pod that is bound to it, so that the pod can read them through the
 * downward API.
 */
export function podTopologyLabels({ objects }: AdmissionContext): AdmissionPlugin {
  return {
    handles: ({ operation, resource, subresource }) =>
      operation === 'CREATE' &&
      resource.group === '' &&
      resource.resource === 'pods' &&
      (subresource === '' || subresource === 'binding'),
    async mutate({ object, subresource }) {
      // The labels of a Binding are copied to the pod.
      const nodeName =
        subresource === 'binding'
          ? (object as unknown as Binding).target?.name
          : (object as Pod).spec.nodeName;
      if (nodeName === undefined || nodeName === '') return object;
      const node = await objects.get(nodes, undefined, nodeName);
      const given = topologyLabels.flatMap((label) => {
        const value = node?.metadata.labels?.[label];
        return value === undefined ? [] : [[label, value] as const];
      });
      if (given.length === 0) return object;
      const labels = { ...object.metadata.labels, ...Object.fromEntries(given) };
      return { ...object, metadata: { ...object.metadata, labels } } as ApiObject;
    },
  };
}
