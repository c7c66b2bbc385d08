import { isForKubelets } from '../../api/meta/kubelet-labels.ts';
import { readRequest, requestBytes } from '../../api/certificates/request.ts';
import { notFound } from '../../api/meta/errors.ts';
import { equalJson, listOf, mapOf, textOf } from '../../api/formats/json.ts';
import type { JsonMap } from '../../api/formats/json.ts';
import type { Pod } from '../../api/types/pod.ts';
import { emptyBytes } from '../../base/bytes.ts';
import type { User } from '../authentication/user.ts';
import type { AdmissionContext, AdmissionPlugin } from './plugin.ts';
import type { AdmissionRequest } from './attributes.ts';
import { mirrorProblem } from './mirror-pods.ts';
import { tokenProblem } from './node-tokens.ts';
import { forbiddenRequest, specOf } from './requests.ts';

const pods = { group: '', version: 'v1', resource: 'pods' } as const;
const userPrefix = 'system:node:';
const leaseNamespace = 'kube-node-lease';
const kubeletSigners: ReadonlySet<unknown> = new Set([
  'kubernetes.io/kubelet-serving',
  'kubernetes.io/kube-apiserver-client-kubelet',
]);

/**
 * Limits a kubelet to writing its own node, its lease and its pods, so that a compromised node cannot affect
 * others.
 */
export function nodeRestriction(context: AdmissionContext): AdmissionPlugin {
  return {
    handles: ({ user }) => isNode(user),
    // Check it during mutation, because the field is dropped before validation.
    mutate(request) {
      const { resource, object, old, name, user } = request;
      const source = specOf(object)['configSource'];
      const isOwn = resource.group === '' && resource.resource === 'nodes' && user.name === userPrefix + name;
      if (!isOwn || source === undefined || equalJson(source, specOf(old)['configSource'])) return object;
      // This copies Kubernetes' message, which really says "pods".
      const what = old === undefined ? 'create pods with a' : 'update configSource to a new';
      throw forbiddenRequest(request, `node "${name}" is not allowed to ${what} non-nil configSource`);
    },
    async validate(request) {
      const node = request.user.name.slice(userPrefix.length);
      if (node === '')
        throw forbiddenRequest(
          request,
          `could not determine node from user ${JSON.stringify(request.user.name)}`,
        );
      const { group, resource } = request.resource;
      const isEviction = resource === 'pods' && request.subresource === 'eviction';
      // The rule receives the evicted pod as `old`.
      const old = isEviction
        ? await context.objects.find(pods, request.namespace, request.name)
        : request.old;
      // kube-apiserver uses the singular here.
      if (isEviction && old === undefined) throw notFound({ group: '', resource: 'pod' }, request.name);
      const rule = rules[group === '' ? resource : `${resource}.${group}`];
      const problem = await rule?.({ ...request, old }, node, context);
      if (problem !== undefined) throw forbiddenRequest(request, problem);
    },
  };
}

function statusOf(object: unknown): JsonMap {
  return mapOf(mapOf(object)['status']);
}

function isNode({ name, groups }: User): boolean {
  return name.startsWith(userPrefix) && groups.includes('system:nodes');
}

/** The reason for denying the request, or undefined if it is allowed. */
type Problem = string | undefined;
type Rule = (
  request: AdmissionRequest,
  node: string,
  context: AdmissionContext,
) => Problem | Promise<Problem>;

const rules: Readonly<Record<string, Rule | undefined>> = {
  pods: podProblem,
  nodes: nodeProblem,
  serviceaccounts: tokenProblem,
  'certificatesigningrequests.certificates.k8s.io': certificateProblem,
  'resourceslices.resource.k8s.io': ({ operation, object, old }, node) =>
    specOf(object ?? old)['nodeName'] === node
      ? undefined
      : `can only ${operation.toLowerCase()} ResourceSlice with the same NodeName as the requesting node`,
  persistentvolumeclaims: claimProblem,
  'leases.coordination.k8s.io'({ namespace, name }, node) {
    if (namespace !== leaseNamespace)
      return `can only access leases in the "${leaseNamespace}" system namespace`;
    return name === node ? undefined : 'can only access node lease with the same name as the requesting node';
  },
  'csinodes.storage.k8s.io': ({ name }, node) =>
    name === node ? undefined : 'can only access CSINode with the same name as the requesting node',
};

/** The status fields that a kubelet writes when it expands a volume. */
const growthFields: ReadonlySet<string> = new Set([
  'capacity',
  'conditions',
  'allocatedResources',
  'allocatedResourceStatuses',
]);

function claimProblem({ subresource, object, old }: AdmissionRequest, node: string): Problem {
  if (subresource !== 'status') return 'may only update PVC status';
  const rest = (claim: unknown): JsonMap => {
    const { managedFields: _fields, ...metadata } = mapOf(mapOf(claim)['metadata']);
    const status = Object.entries(statusOf(claim)).filter(([field]) => !growthFields.has(field));
    return { metadata, status: Object.fromEntries(status) };
  };
  if (equalJson(rest(object), rest(old))) return undefined;
  return `node "${node}" is not allowed to update fields other than status.quantity and status.conditions`;
}

function certificateProblem({ operation, object }: AdmissionRequest, node: string): string | undefined {
  const { signerName, request } = specOf(object);
  if (operation !== 'CREATE' || !kubeletSigners.has(signerName)) return undefined;
  const own = userPrefix + node;
  const requested = readRequest(requestBytes(textOf(request)) ?? emptyBytes);
  return requested?.commonName === own ? undefined : `can only create a node CSR with CN=${own}`;
}

function podProblem(
  request: AdmissionRequest,
  node: string,
  { objects }: AdmissionContext,
): Problem | Promise<Problem> {
  const { operation, subresource, object, old } = request;
  const nodeOf = (pod: unknown): unknown => specOf(pod)['nodeName'];
  const only = `node "${node}" can only`;
  switch (subresource) {
    case '':
      if (operation === 'CREATE') return mirrorProblem(object as Pod, node, objects);
      if (operation === 'DELETE')
        return nodeOf(old) === node ? undefined : `${only} delete pods with spec.nodeName set to itself`;
      return `unexpected operation "${operation}", ${only} create and delete mirror pods`;
    case 'status':
      if (nodeOf(old) !== node) return `${only} update pod status for pods with spec.nodeName set to itself`;
      return podStatusProblem(request, node);
    case 'eviction':
      return nodeOf(old) === node ? undefined : `${only} evict pods with spec.nodeName set to itself`;
    default:
      return `unexpected pod subresource "${subresource}", only 'status' and 'eviction' are allowed`;
  }
}

/**
 * Labels attract service traffic, and the node may read any claim that the status names. It may change
 * neither.
 */
function podStatusProblem({ object, old }: AdmissionRequest, node: string): Problem {
  const cannot = `node "${node}" cannot update`;
  if (!equalJson(object?.metadata.labels ?? {}, old?.metadata.labels ?? {}))
    return `${cannot} labels through pod status`;
  const changes = (field: string): boolean => !equalJson(statusOf(object)[field], statusOf(old)[field]);
  // The typo is in Kubernetes' message.
  if (changes('resourceClaimStatuses')) return `${cannot} resource claim statues`;
  return changes('extendedResourceClaimStatus') ? `${cannot} extended resource claim status` : undefined;
}

/** Restricts changes of labels and taints, so that a node cannot attract pods to itself. */
function nodeProblem({ operation, object, old, name }: AdmissionRequest, node: string): string | undefined {
  if (name !== node) return `node "${node}" is not allowed to modify node "${name}"`;
  if (object === undefined) return undefined;
  const [labels, before] = [object.metadata.labels ?? {}, old?.metadata.labels ?? {}];
  const forbidden = [...new Set([...Object.keys(labels), ...Object.keys(before)])]
    .filter((label) => labels[label] !== before[label] && !isForKubelets(label))
    .toSorted()
    .join(', ');
  const isNew = operation === 'CREATE';
  if (forbidden !== '') {
    return isNew
      ? `node "${node}" is not allowed to set the following labels: ${forbidden}`
      : `is not allowed to modify labels: ${forbidden}`;
  }
  if (isNew) return undefined;
  const taintsOf = (one: unknown): readonly unknown[] => listOf(specOf(one)['taints']);
  if (!equalJson(taintsOf(object), taintsOf(old))) return `node "${node}" is not allowed to modify taints`;
  return equalJson(object.metadata.ownerReferences ?? [], old?.metadata.ownerReferences ?? [])
    ? undefined
    : `node "${node}" is not allowed to modify ownerReferences`;
}
