/** Obtains a node's certificates through CertificateSigningRequests. */

import { decodeBase64 } from '../../base/base64.ts';
import { must } from '../../base/assert.ts';
import { decodeUtf8, encodeUtf8 } from '../../base/bytes.ts';
import { UserError } from '../../base/user-error.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { certificateSigningRequests } from '../../client/resources.ts';
import type { Clock } from '../../platform/clock.ts';
import { proxyComponent } from '../settings.ts';

/**
 * The certificates of a node. `serving` authenticates the kubelet to its clients, and `client` to the API servers.
 * `proxy` authenticates the service proxy and the NetworkPolicy enforcer, which read more than a node may.
 */
const kinds = {
  // First, because an agent of `drydock up` serves with its client certificate until it has this one.
  serving: { signerName: 'kubernetes.io/kubelet-serving', usages: ['digital signature', 'server auth'] },
  client: {
    signerName: 'kubernetes.io/kube-apiserver-client-kubelet',
    usages: ['digital signature', 'client auth'],
  },
  proxy: { signerName: 'kubernetes.io/kube-apiserver-client', usages: ['digital signature', 'client auth'] },
} as const;

export type NodeCertificate = keyof typeof kinds;
export const nodeCertificates = Object.keys(kinds) as readonly NodeCertificate[];

const signingTimeoutMillis = 60_000;
const pollMillis = 50;

/** Generates keys, and stores and inspects a node's certificates. All keys and certificates are PEM. */
export interface NodeCertificateStore {
  /** Generates a private key and a PKCS #10 request for it. */
  createRequest(subject: {
    readonly commonName: string;
    readonly organizations: readonly string[];
    readonly hosts: readonly string[];
  }): Promise<{ readonly request: string; readonly key: string }>;
  save(kind: NodeCertificate, issued: { readonly cert: string; readonly key: string }): void;
  /** Reports whether the certificate is missing, or due for renewal at the given wall-clock time. */
  isDue(kind: NodeCertificate, nowMillis: number): boolean;
  /** Returns when the certificate expires, or undefined if it is missing. */
  expiryMillis(kind: NodeCertificate): number | undefined;
  /** Reports whether the serving certificate is valid for the address. */
  serves(address: string): boolean;
  /** Reports whether clients of the cluster CA accept it as a server certificate, as before the kubelet serving CA. */
  isLegacy(kind: NodeCertificate): boolean;
}

export interface CertificateRequester {
  readonly clock: Clock;
  /** The identity that submits the request. */
  readonly client: ApiClient;
  readonly store: NodeCertificateStore;
  readonly nodeName: string;
  /** The node's InternalIP. */
  readonly address: string;
  /** Returns the annotations of the CertificateSigningRequest for the PEM of its request. */
  readonly annotationsFor?: (request: string) => Record<string, string>;
}

/**
 * Requests a certificate, waits until it is signed and saves it with its key. Returns without a certificate if `signal`
 * aborts. The cluster eventually deletes a request whose certificate was never fetched.
 *
 * @throws UserError if the request is denied or not signed in time. Rejects with ApiError or NetworkError
 */
export async function obtainCertificate(
  { clock, client, store, nodeName, address, annotationsFor }: CertificateRequester,
  kind: NodeCertificate,
  signal?: AbortSignal,
): Promise<void> {
  const { request, key } = await store.createRequest({
    ...(kind === 'proxy'
      ? { commonName: `system:${proxyComponent}`, organizations: [] }
      : { commonName: `system:node:${nodeName}`, organizations: ['system:nodes'] }),
    hosts: kind === 'serving' ? [nodeName, address] : [],
  });
  const requests = client.resource(certificateSigningRequests);
  const { metadata } = await requests.create({
    apiVersion: 'certificates.k8s.io/v1',
    kind: 'CertificateSigningRequest',
    metadata: { generateName: 'node-csr-', ...(annotationsFor && { annotations: annotationsFor(request) }) },
    spec: { request: encodeUtf8(request).toBase64(), ...kinds[kind] },
  });
  const deadlineMillis = clock.monotonicMillis() + signingTimeoutMillis;
  for (;;) {
    if (signal?.aborted === true) return;
    const { status } = await requests.get(metadata.name);
    if (status?.certificate !== undefined) {
      const cert = must(decodeBase64(status.certificate), 'the API server validates base64');
      return store.save(kind, { cert: decodeUtf8(cert), key });
    }
    const denial = status?.conditions?.find(({ type }) => type === 'Denied' || type === 'Failed');
    if (denial !== undefined) {
      throw new UserError(
        `the cluster denied the ${kind} certificate request of ${nodeName}: ${denial.message ?? denial.reason ?? denial.type}`,
      );
    }
    if (clock.monotonicMillis() > deadlineMillis) {
      throw new UserError(
        `the ${kind} certificate of ${nodeName} was not signed within ${signingTimeoutMillis / 1000} s: see \`kubectl describe csr ${metadata.name}\`, and approve it with \`kubectl certificate approve ${metadata.name}\` if it is correct`,
      );
    }
    await clock.sleep(pollMillis);
  }
}
