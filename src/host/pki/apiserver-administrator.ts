import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import type { Address } from '../../platform/network.ts';
import { writeFileAtomically } from '../files/atomic-file.ts';
import { kubeconfig } from '../files/kubeconfig.ts';
import { httpsUrl } from '../../cluster/address.ts';
import { nextSuffix } from '../../platform/os/net/tls.ts';
import { finishRenewals } from './certificates.ts';

/** File name of the administrator's kubeconfig in --cert-dir. */
export const administratorFile = 'admin.kubeconfig';

/**
 * Provides access to an API server that has no --client-ca-file. Creates a CA in `directory` and an
 * administrator kubeconfig with mode 0600 next to it, or reuses existing ones.
 *
 * Returns the CA certificate. `servingCert` is the certificate of the server at `address`.
 */
export async function ensureAdministrator(
  directory: string,
  address: Address,
  servingCert: string,
): Promise<string> {
  const [caPath, configPath] = [join(directory, 'ca.crt'), join(directory, administratorFile)];
  // If the address has changed, write a new kubeconfig with the same CA.
  if (!existsSync(configPath) || !readFileSync(configPath, 'utf8').includes(httpsUrl(address))) {
    // Import lazily: loading the certificate library takes longer than starting a server.
    const { createAuthority, issueCertificate, loadAuthority } =
      await import('../../platform/os/crypto/pki.ts');
    if (existsSync(caPath + nextSuffix)) finishRenewals(directory);
    const ca = existsSync(caPath)
      ? await loadAuthority(directory)
      : await createAuthority(directory, 'drydock-apiserver-ca');
    const admin = { commonName: 'admin', organizations: ['system:masters'], hosts: [] };
    const { cert, key } = await issueCertificate(ca, admin);
    const server = { name: 'apiserver', apiListen: address };
    writeFileAtomically(configPath, kubeconfig([server], { ca: servingCert, cert, key }));
  }
  return readFileSync(caPath, 'utf8');
}
