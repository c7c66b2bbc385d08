import { readRequest, requestBytes } from '../../api/certificates/request.ts';
import type { RequestedCertificate } from '../../api/certificates/request.ts';
import type { Node } from '../../api/types/node.ts';
import { emptyBytes } from '../../base/bytes.ts';
import { keyOf } from '../../client/informer.ts';
import { certificateSigningRequests, nodes } from '../../client/resources.ts';
import type { Controller } from '../controller.ts';
import { reconcilingController } from '../reconcile-loop.ts';
import { approve } from './approving.ts';
import { decisionOf } from './request-state.ts';
import { kubeletServingSigner, nodePrefix, signerRules } from './signers.ts';

const workers = 1;

/**
 * Approves kubelet serving certificates, which Kubernetes leaves to administrators or third-party
 * controllers. The node must request its own name and only addresses that no other node has, so that it
 * cannot impersonate another node to the API server.
 */
export const servingApproving: Controller = reconcilingController(
  'kubelet-serving-approving-controller',
  workers,
  ({ client, informers, logger }, queue) => {
    const requests = informers.get(certificateSigningRequests);
    const knownNodes = informers.get(nodes);
    requests.addHandler({ added: (request) => queue.add(keyOf(request)) });
    return async (key) => {
      const request = requests.lister.get(key);
      if (request === undefined || decisionOf(request) !== undefined) return;
      const { signerName, usages, username } = request.spec;
      if (signerName !== kubeletServingSigner) return;
      const requested = readRequest(requestBytes(request.spec.request) ?? emptyBytes);
      // Do not approve a request that the signer would reject.
      if (requested === undefined || signerRules.get(signerName)?.(requested, new Set(usages)) !== undefined)
        return;
      const problem = validateServingRequest(requested, username, knownNodes.lister.list());
      if (problem === undefined) await approve(client, request, 'kubelet serving');
      else logger.warn('serving certificate request needs manual approval', { request: key, problem });
    };
  },
  'kubelet-serving-approver',
);

/** Returns why `username` must not get the requested serving certificate, or undefined if it may. */
export function validateServingRequest(
  requested: RequestedCertificate,
  username: string | undefined,
  knownNodes: readonly Node[],
): string | undefined {
  const { commonName, dnsNames, ipAddresses } = requested;
  if (username !== commonName) return `${username} requested a certificate for ${commonName}`;
  const nodeName = commonName.slice(nodePrefix.length);
  if (/^kubernetes(\.default(\.|$)|$)/.test(nodeName)) return `${nodeName} is a name of the API server`;
  const foreign = dnsNames.find((name) => name !== nodeName);
  if (foreign !== undefined) return `${foreign} is not the node's name`;
  // The nodes of `drydock up` share one loopback address, which reaches no other machine.
  const routable = new Set(ipAddresses.filter((address) => !address.startsWith('127.')));
  for (const { metadata, status } of knownNodes) {
    if (metadata.name === nodeName) continue;
    const conflicting = (status?.addresses ?? []).find(({ address }) => routable.has(address));
    if (conflicting !== undefined) return `${conflicting.address} is the address of ${metadata.name}`;
  }
  return undefined;
}
