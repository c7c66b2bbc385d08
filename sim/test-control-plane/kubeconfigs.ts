import { serviceAccounts } from '../../src/client/resources.ts';
import { httpsUrl } from '../../src/cluster/address.ts';
import type { Address, Identity } from '../../src/platform/network.ts';
import type { TestControlPlane } from './control-plane.ts';

/** Longer than any test. */
const tokenSeconds = 7 * 24 * 60 * 60;

export interface Credentials {
  /** The fields of a kubeconfig's user. */
  readonly user: Readonly<Record<string, string>>;
  readonly namespace: string;
}

export function issueUserCredentials({ authority }: TestControlPlane, subject: Identity): Credentials {
  const { cert, key } = authority.issueClient(subject);
  return {
    user: { 'client-certificate-data': base64(cert), 'client-key-data': base64(key) },
    namespace: 'default',
  };
}

/** Rejects with an ApiError if the account does not exist. */
export async function issueAccountCredentials(
  { client }: TestControlPlane,
  { namespace, name }: { readonly namespace: string; readonly name: string },
): Promise<Credentials> {
  const body = {
    apiVersion: 'authentication.k8s.io/v1',
    kind: 'TokenRequest',
    spec: { expirationSeconds: tokenSeconds },
  };
  const { status } = await client
    .resource(serviceAccounts)
    .subresource<{ status: { token: string } }>('POST', name, 'token', { namespace, body });
  return { user: { token: status.token }, namespace };
}

/** Returns a kubeconfig for `address` that refers to no other file. */
export function kubeconfigText(
  { authority }: TestControlPlane,
  address: Address,
  { user, namespace }: Credentials,
): string {
  const name = 'drydock-test';
  const cluster = {
    server: httpsUrl(address),
    'certificate-authority-data': base64(authority.certificatePem),
  };
  const config = {
    apiVersion: 'v1',
    kind: 'Config',
    'current-context': name,
    clusters: [{ name, cluster }],
    users: [{ name, user }],
    contexts: [{ name, context: { cluster: name, user: name, namespace } }],
  };
  return `${JSON.stringify(config, null, 2)}\n`;
}

function base64(text: string): string {
  return Buffer.from(text).toString('base64');
}
