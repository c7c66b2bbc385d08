import { generateKeyPair } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { promisify } from 'node:util';

import type { KeyRing } from '../../platform/credentials.ts';
import { openKeyRing } from '../../platform/os/crypto/key-ring.ts';
import { diskError } from '../../platform/os/system-errors.ts';
import { writeFileAtomically } from '../files/atomic-file.ts';
import { UserError } from '../../base/user-error.ts';

/**
 * Returns the PEM private key that signs service account tokens, generating it if `path` does not exist.
 *
 * @throws UserError, DiskError
 */
export async function ensureTokenKey(path: string): Promise<string> {
  if (!existsSync(path)) writeFileAtomically(path, await generateRsaKey());
  return requireTokenKey(path);
}

/** Returns the key of an existing cluster. A new one would invalidate the tokens of all pods. @throws UserError, DiskError */
export function requireTokenKey(path: string): string {
  if (!existsSync(path)) {
    throw new UserError(
      `${path}, which signs service account tokens, is missing: copy it from another server, or use \`drydock snapshot restore\` with the server token`,
    );
  }
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    throw diskError(error, 'read', path);
  }
}

/** Generates a private key, as PEM. */
export async function generateRsaKey(): Promise<string> {
  const { privateKey } = await promisify(generateKeyPair)('rsa', { modulusLength: 2048 });
  return privateKey.export({ type: 'pkcs8', format: 'pem' }) as string;
}

/** Opens the key ring for service account tokens. @throws UserError naming `path`, the private key's file */
export async function openTokenKeyRing(
  path: string,
  privatePem: string,
  publicPems: readonly string[] = [],
): Promise<KeyRing> {
  try {
    return await openKeyRing(publicPems, privatePem);
  } catch (error) {
    const reason = (error as Error).message;
    throw new UserError(`${path} does not contain a valid token signing key (${reason})`, { cause: error });
  }
}
