import { readRequest, requestBytes } from '../../api/certificates/request.ts';
import { agentIdAnnotation, nodeNameTakenMessage } from '../nodes/node-ownership.ts';
import { isApiError } from '../../api/meta/status.ts';
import type { CertificateSigningRequest } from '../../api/types/certificates.ts';
import { must } from '../../base/assert.ts';
import { emptyBytes } from '../../base/bytes.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { certificateSigningRequests, nodes, subjectAccessReviews } from '../../client/resources.ts';
import type { Controller } from '../controller.ts';
import { reconcilingController } from '../reconcile-loop.ts';
import { enqueueFrom } from '../triggers.ts';
import { previousUserOf, type VerifyRejoinProof } from './rejoin-proof.ts';
import { decisionOf } from './request-state.ts';
import {
  clientSigner,
  kubeletClientRule,
  kubeletClientSigner,
  nodePrefix,
  proxyClientRule,
} from './signers.ts';

const workers = 5;
/** Interval for rechecking an unauthorized request, because no event signals a change in permissions. */
const recheckMillis = 5_000;

/**
 * Approves client certificate requests from authorized requesters:
 *
 * - `selfnodeclient`: a kubelet that renews its own certificate.
 * - `nodeclient`: any joining node.
 * - `nodeproxyclient` (drydock only): a node that requests kube-proxy's certificate. Every Kubernetes node
 *   also holds those credentials, so this grants nothing extra.
 *
 * All other requests stay pending for an administrator.
 */
export const certificateApproving: Controller = reconcilingController(
  'certificatesigningrequest-approving-controller',
  workers,
  ({ client, informers, protectsNodeNames = false, verifyRejoinProof }, queue) => {
    const requests = enqueueFrom(informers.get(certificateSigningRequests), queue);
    return async (key) => {
      const request = requests.get(key);
      if (request === undefined || decisionOf(request) !== undefined) return;
      const options = approvalOptions(request);
      for (const { subresource, description } of options) {
        if (!(await mayCreate(client, request, subresource))) continue;
        const nameInUse =
          protectsNodeNames && subresource === 'nodeclient'
            ? await findNodeNameInUse(client, request, verifyRejoinProof)
            : undefined;
        if (nameInUse === undefined) return approve(client, request, description);
        return decide(client, request, {
          type: 'Denied',
          reason: 'NodeNameTaken',
          message: nodeNameTakenMessage(nameInUse),
        });
      }
      if (options.length > 0) queue.addAfter(key, recheckMillis);
    };
  },
  'certificate-controller',
);

/**
 * Returns the subresource permissions that would allow approval, each with a description. Empty if the
 * request is not one that this controller approves.
 */
function approvalOptions({
  spec,
}: CertificateSigningRequest): readonly { readonly subresource: string; readonly description: string }[] {
  const { signerName, username, groups = [] } = spec;
  const requested = readRequest(requestBytes(spec.request) ?? emptyBytes);
  if (requested === undefined) return [];
  const usages = new Set(spec.usages);
  if (signerName === kubeletClientSigner && kubeletClientRule(requested, usages) === undefined) {
    const anyNode = { subresource: 'nodeclient', description: 'kubelet client' };
    return username === requested.commonName
      ? [{ subresource: 'selfnodeclient', description: 'self kubelet client' }, anyNode]
      : [anyNode];
  }
  const isProxy = signerName === clientSigner && proxyClientRule(requested, usages) === undefined;
  return isProxy && groups.includes('system:nodes')
    ? [{ subresource: 'nodeproxyclient', description: 'kube-proxy client' }]
    : [];
}

/**
 * Returns the requested node name if another host already uses it. A Node that an administrator created in
 * advance does not count as in use, and neither does that of an agent that rejoins.
 */
async function findNodeNameInUse(
  client: ApiClient,
  request: CertificateSigningRequest,
  verifyRejoinProof: VerifyRejoinProof | undefined,
): Promise<string | undefined> {
  const { spec } = request;
  const { commonName } = must(readRequest(requestBytes(spec.request) ?? emptyBytes));
  if (spec.username === commonName) return undefined;
  const name = commonName.slice(nodePrefix.length);
  try {
    const { metadata, status } = await client.resource(nodes).get(name);
    const owner = metadata.annotations?.[agentIdAnnotation];
    // The Node may have been deleted, and its name given to another host, since the certificate was issued.
    const isSameAgent = owner === undefined || owner === request.metadata.annotations?.[agentIdAnnotation];
    if (isSameAgent && previousUserOf(request, verifyRejoinProof) === commonName) return undefined;
    const hasKubelet = (status?.nodeInfo?.['kubeletVersion'] ?? '') !== '';
    return hasKubelet || owner !== undefined ? name : undefined;
  } catch (error) {
    if (isApiError(error, 'NotFound')) return undefined;
    throw error;
  }
}

async function mayCreate(
  client: ApiClient,
  { spec }: CertificateSigningRequest,
  subresource: string,
): Promise<boolean> {
  const { username = '', uid = '', groups = [], extra = {} } = spec;
  const resourceAttributes = {
    group: 'certificates.k8s.io',
    resource: 'certificatesigningrequests',
    subresource,
    verb: 'create',
  };
  const { status } = await client.resource(subjectAccessReviews).create({
    apiVersion: 'authorization.k8s.io/v1',
    kind: 'SubjectAccessReview',
    metadata: {},
    spec: { user: username, uid, groups, extra, resourceAttributes },
  });
  return status?.allowed === true;
}

/** Approves a request. `description` names the certificate in the condition's message. */
export async function approve(
  client: ApiClient,
  request: CertificateSigningRequest,
  description: string,
): Promise<void> {
  await decide(client, request, {
    type: 'Approved',
    reason: 'AutoApproved',
    message: `Auto approving ${description} certificate after SubjectAccessReview.`,
  });
}

async function decide(
  client: ApiClient,
  request: CertificateSigningRequest,
  {
    type,
    reason,
    message,
  }: { readonly type: 'Approved' | 'Denied'; readonly reason: string; readonly message: string },
): Promise<void> {
  const { status = {}, metadata } = request;
  const decision = { type, status: 'True', reason, message };
  const body = { ...request, status: { ...status, conditions: [...(status.conditions ?? []), decision] } };
  await client.resource(certificateSigningRequests).subresource('PUT', metadata.name, 'approval', { body });
}
