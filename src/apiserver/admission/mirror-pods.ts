import { notFound } from '../../api/meta/errors.ts';
import { listOf, mapOf, textOf } from '../../api/formats/json.ts';
import type { JsonMap } from '../../api/formats/json.ts';
import { isMirror, mirrorAnnotation } from '../../api/pods/annotations.ts';
import type { Pod } from '../../api/types/pod.ts';
import { namedObjects } from '../authorization/node/pod-references.ts';
import type { CachedObjects } from './cached-objects.ts';

const nodes = { group: '', version: 'v1', resource: 'nodes' } as const;

/** The volume and projection types that reference API objects, with the wording for errors. */
const referencingSources: ReadonlyMap<string, string> = new Map([
  ['csi', 'csidrivers (via CSI volumes)'],
  ['glusterfs', 'endpoints (via glusterFS volumes)'],
  ['persistentVolumeClaim', 'persistentvolumeclaims'],
  ['ephemeral', 'persistentvolumeclaims (via ephemeral volumes)'],
  ['serviceAccountToken', 'serviceaccounts (via projected volumes)'],
  ['clusterTrustBundle', 'clustertrustbundles'],
  ['podCertificate', 'podcertificates'],
]);

/**
 * Returns why a node may not create this mirror pod. It must belong to the node and reference no API objects,
 * which would extend the node's access. Rejects with ApiError.
 */
export async function mirrorProblem(
  pod: Pod,
  node: string,
  objects: CachedObjects,
): Promise<string | undefined> {
  const name = `node "${node}"`;
  if (!isMirror(pod))
    return `pod does not have "${mirrorAnnotation}" annotation, ${name} can only create mirror pods`;
  if (pod.spec.nodeName !== node) return `${name} can only create pods with spec.nodeName set to itself`;
  const [owner, ...others] = pod.metadata.ownerReferences ?? [];
  if (others.length > 0) return `${name} can only create pods with a single owner reference set to itself`;
  if (owner?.apiVersion !== 'v1' || owner.kind !== 'Node' || owner.name !== node)
    return `${name} can only create pods with an owner reference set to itself`;
  if (owner.controller !== true)
    return `${name} can only create pods with a controller owner reference set to itself`;
  if (owner.blockOwnerDeletion === true)
    return `${name} must not set blockOwnerDeletion on an owner reference`;
  const uid = (await objects.find(nodes, undefined, node))?.metadata.uid;
  if (uid === undefined) throw notFound({ group: '', resource: 'node' }, node);
  if (uid !== owner.uid) return `node ${node} UID mismatch: expected ${owner.uid} got ${uid}`;
  const needed = firstReferencedResource(pod);
  return needed && `${name} can not create pods that reference ${needed}`;
}

function firstReferencedResource(pod: Pod): string | undefined {
  const { serviceAccountName, resourceClaims, volumes } = mapOf(pod.spec);
  if (textOf(serviceAccountName) !== '') return 'serviceaccounts';
  const named = new Set(namedObjects(pod).map(({ resource }) => resource));
  if (named.has('secrets')) return 'secrets';
  if (named.has('configmaps')) return 'configmaps';
  if (listOf(resourceClaims).length > 0) return 'resourceclaims';
  const sources = listOf(volumes)
    .map(mapOf)
    .flatMap((volume): JsonMap[] => [volume, ...listOf(mapOf(volume['projected'])['sources']).map(mapOf)]);
  return sources.flatMap((source) =>
    Object.keys(source).flatMap((type) => referencingSources.get(type) ?? []),
  )[0];
}
