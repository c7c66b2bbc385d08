import { createPrivateKey } from 'node:crypto';
import { join } from 'node:path';

import type { SignCertificate } from '../platform/credentials.ts';
import { authorityKeyFile } from '../platform/os/tls.ts';
import { CliError } from './cli-error.ts';
import { readTextIfThere } from './config-file.ts';

/**
 * Signs with the authority's key in `pkiDirectory`; undefined where there is none. What makes certificates is much to load, and a server
 * may never be asked for one: it is loaded then.
 *
 * @throws CliError when the key is damaged
 */
export function openSigner(pkiDirectory: string, certificatePem: string): SignCertificate | undefined {
  const path = join(pkiDirectory, authorityKeyFile);
  const keyPem = readTextIfThere(path);
  if (keyPem === undefined) return undefined;
  try {
    createPrivateKey(keyPem);
  } catch (cause) {
    throw new CliError(`${path} holds no private key: copy that of another server there`, { cause });
  }
  return async (request, terms) => {
    const { authorityOf } = await import('../platform/os/pki.ts');
    const { certificateSignerOf } = await import('../platform/os/os-certificate-signer.ts');
    return certificateSignerOf(await authorityOf(certificatePem, keyPem))(request, terms);
  };
}
