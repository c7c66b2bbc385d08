import type { Node } from '../../../src/api/types/node.ts';
import { nodes, pods } from '../../../src/client/resources.ts';
import { controllers } from '../../../src/controllers/registry.ts';
import { isKind, objectLabel } from '../../cluster/cluster-state.ts';
import { isFrom, type Write } from '../checkers/workloads/workload-checker.ts';
import { defineWriteRule } from './write-rule.ts';

/** The accounts whose reason for a deletion an update can remove. */
const versionedDeleters = [
  'generic-garbage-collector',
  'ttl-after-finished-controller',
  'token-cleaner',
  'endpointslice-controller',
  'endpointslicemirroring-controller',
];

export const writesWhatItRead = defineWriteRule({
  name: 'writes-what-it-read',
  requires:
    'A controller changes only an object that it has received, and only the received version if its decision depends on that.',
  of: controllers.map(({ name }) => name),
  check(write) {
    const { previous, request, view } = write;
    // A scale is read through its subresource, so the controller never receives the object.
    if (!previous || previous.metadata.name !== request.name || request.subresource === 'scale')
      return undefined;
    const field = dependsOnVersion(write) ? 'resourceVersion' : 'uid';
    if (view.firstSeenMillis(request, previous, field) <= request.sentAtMillis) return undefined;
    return `changed ${objectLabel(previous)}, whose ${field} it had not received`;
  },
});

function dependsOnVersion({ object, previous, request, isDeletion, isRemoval }: Write): boolean {
  if (request.verb === 'delete')
    return (
      isDeletion && !request.deletion?.preconditions?.resourceVersion && isFrom(request, ...versionedDeleters)
    );
  // In a cluster, a removal can be attributed to any of several concurrent updates.
  if (isRemoval && request.knowledge === undefined) return false;
  if (request.verb !== 'patch') return true;
  // These patches set a field that has no other writer, or mark a pod whose deletion is decided.
  if (isKind(object, nodes))
    return !isFrom(request, 'ttl-controller') && object.spec.podCIDR === (previous as Node).spec.podCIDR;
  if (isFrom(request, 'pod-garbage-collector', 'resource-claim-controller')) return !isKind(object, pods);
  const isMarked =
    isKind(object, pods) && object.status?.conditions?.some(({ type }) => type === 'DisruptionTarget');
  return !(isMarked && isFrom(request, 'node-controller'));
}
