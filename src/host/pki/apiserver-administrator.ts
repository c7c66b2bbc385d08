import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import type { Address } from '../../platform/network.ts';
import { writeFileAtomically } from '../files/atomic-file.ts';
import { kubeconfig } from '../files/kubeconfig.ts';
import { httpsUrl } from '../../cluster/address.ts';

/** In --cert-dir. */
export const administratorFile = 'admin.kubeconfig';

/**
 * Lets somebody in where no --client-ca-file says who: an authority of the server's own in `directory`, and beside it the
 * kubeconfig of one administrator, for this user's eyes alone. What was made once is used again.
 *
 * Resolves with the authority's certificate. `servingCert` is what the server at `address` shows.
 */
export async function keepAdministrator(
  directory: string,
  address: Address,
  servingCert: string,
): Promise<string> {
  const [authorityPath, configPath] = [join(directory, 'ca.crt'), join(directory, administratorFile)];
  // Another address needs another kubeconfig, from the same authority.
  if (!existsSync(configPath) || !readFileSync(configPath, 'utf8').includes(httpsUrl(address))) {
    // What makes certificates takes longer to load than a server to start.
    const { createAuthority, issueCertificate, loadAuthority } = await import('../../platform/os/pki.ts');
    const authority = existsSync(authorityPath)
      ? await loadAuthority(directory)
      : await createAuthority(directory, 'drydock-apiserver-ca');
    const admin = { commonName: 'admin', organizations: ['system:masters'], hosts: [] };
    const { cert, key } = await issueCertificate(authority, admin);
    const server = { name: 'apiserver', apiListen: address };
    writeFileAtomically(configPath, kubeconfig([server], { ca: servingCert, cert, key }));
  }
  return readFileSync(authorityPath, 'utf8');
}
