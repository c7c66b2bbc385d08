import type { RequestedCertificate } from '../../api/certificates/request.ts';

/**
 * The validation rule of one of the four Kubernetes signers. It returns the reason for rejecting a request,
 * or undefined if the request is valid.
 */
export type SignerRule = (requested: RequestedCertificate, usages: ReadonlySet<string>) => string | undefined;

export const clientSigner = 'kubernetes.io/kube-apiserver-client';
export const kubeletClientSigner = 'kubernetes.io/kube-apiserver-client-kubelet';
export const kubeletServingSigner = 'kubernetes.io/kubelet-serving';

/** Accepts only a node's client certificate. */
export const kubeletClientRule: SignerRule = (requested, usages) => {
  if (!isInNodesGroup(requested)) return notInNodesGroup;
  if (requested.dnsNames.length > 0) return 'DNS subjectAltNames are not allowed';
  if (requested.emailAddresses.length > 0) return noEmails;
  if (requested.ipAddresses.length > 0) return 'IP subjectAltNames are not allowed';
  if (requested.uris.length > 0) return noUris;
  if (!requested.commonName.startsWith(nodePrefix)) return notANode;
  return validateUsages(usages, 'client auth');
};

/** Accepts a kubelet serving certificate. The approver must verify that the node owns the requested names. */
const kubeletServingRule: SignerRule = (requested, usages) => {
  if (!isInNodesGroup(requested)) return notInNodesGroup;
  if (requested.dnsNames.length + requested.ipAddresses.length === 0)
    return 'DNS or IP subjectAltName is required';
  if (requested.emailAddresses.length > 0) return noEmails;
  if (requested.uris.length > 0) return noUris;
  return (
    validateUsages(usages, 'server auth') ??
    (requested.commonName.startsWith(nodePrefix) ? undefined : notANode)
  );
};

/**
 * Accepts the kube-proxy client certificate that nodes use for Services and NetworkPolicies. It has a fixed
 * name and no other subject fields.
 */
export const proxyClientRule: SignerRule = (requested, usages) => {
  const { commonName, organizations, dnsNames, emailAddresses, ipAddresses, uris } = requested;
  if (commonName !== 'system:kube-proxy') return 'subject common name is not system:kube-proxy';
  if (organizations.length > 0) return 'subject organizations are not allowed';
  if ([dnsNames, emailAddresses, ipAddresses, uris].some((names) => names.length > 0))
    return 'subjectAltNames are not allowed';
  return validateUsages(usages, 'client auth');
};

/** Accepts any client certificate. The API server's admission prevents requests for system:masters. */
const clientRule: SignerRule = (_requested, usages) => {
  for (const usage of usages) {
    if (!['digital signature', 'key encipherment', 'client auth'].includes(usage))
      return `invalid usage for client certificate: ${usage}`;
  }
  return usages.has('client auth') ? undefined : 'missing required usage for client certificate: client auth';
};

export const signerRules: ReadonlyMap<string, SignerRule> = new Map([
  [clientSigner, clientRule],
  [kubeletClientSigner, kubeletClientRule],
  [kubeletServingSigner, kubeletServingRule],
  // The signer from before signers had names. It has no rules, and certificates.k8s.io/v1 does not allow
  // requesting it.
  ['kubernetes.io/legacy-unknown', () => undefined],
]);

export const nodePrefix = 'system:node:';
const notANode = 'subject common name does not begin with system:node:';
const notInNodesGroup = 'subject organization is not system:nodes';
const noEmails = 'Email subjectAltNames are not allowed';
const noUris = 'URI subjectAltNames are not allowed';

function isInNodesGroup({ organizations }: RequestedCertificate): boolean {
  return organizations.length === 1 && organizations[0] === 'system:nodes';
}

/**
 * Validates the key usages. `key encipherment` is optional: it applies only to RSA keys, and newer kubelets
 * omit it.
 */
function validateUsages(usages: ReadonlySet<string>, purpose: string): string | undefined {
  const needed = ['digital signature', purpose];
  const allowed = ['digital signature', 'key encipherment', purpose];
  const isValid =
    needed.every((usage) => usages.has(usage)) && [...usages].every((usage) => allowed.includes(usage));
  return isValid ? undefined : `usages did not match [${allowed.toSorted().join(' ')}]`;
}
