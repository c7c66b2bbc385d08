import { generateKeyPairSync } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';

import type { KeyRing } from '../../platform/credentials.ts';
import { openKeyRing } from '../../platform/os/os-key-ring.ts';
import { diskError } from '../../platform/os/system-errors.ts';
import { writeFileAtomically } from '../files/atomic-file.ts';
import { UserError } from '../../base/user-error.ts';

/** The private key in `path` that signs service accounts' tokens, as PEM; made when there is none. @throws UserError, DiskError */
export function keepTokenKey(path: string): string {
  if (!existsSync(path)) {
    const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
    writeFileAtomically(path, privateKey.export({ type: 'pkcs8', format: 'pem' }) as string);
  }
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    throw diskError(error, 'read', path);
  }
}

/** @throws UserError that names the file of the private key */
export async function keyRingOf(
  path: string,
  privatePem: string,
  publicPems: readonly string[] = [],
): Promise<KeyRing> {
  try {
    return await openKeyRing(publicPems, privatePem);
  } catch (error) {
    const why = (error as Error).message;
    throw new UserError(`${path} holds no key that could sign tokens (${why})`, { cause: error });
  }
}
