/**
 * Keeps the token that the operator chose for a new cluster until the API server has stored it. With `--systemd`, or
 * after a crash, that happens at a later start, which may not have `--token`.
 */

import { join } from 'node:path';

import { isApiError } from '../../api/meta/status.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { secrets } from '../../client/resources.ts';
import { bearerOf, parseJoinToken, type JoinToken } from '../../cluster/join/join-token.ts';
import { joinTokenSecret } from '../../cluster/join/token-secret.ts';
import { removeDurably, writeFileAtomically } from '../files/atomic-file.ts';
import { readTextIfExists } from '../files/config-file.ts';
import { pinOf } from '../pki/ca-pin.ts';
import { resolveToken } from '../pki/shared-secret.ts';

const chosenTokenFile = 'chosen-token';

/** Saves the bootstrap token of a shared secret. Without a secret, removes any that an earlier attempt has saved. */
export function saveChosenToken(directory: string, secret: string | undefined): void {
  const path = join(directory, chosenTokenFile);
  if (secret === undefined) removeDurably(path);
  else writeFileAtomically(path, `${bearerOf(resolveToken(secret))}\n`);
}

/** Makes the saved token, if there is one, a server token that never expires. Rejects with ApiError or NetworkError. */
export async function createChosenToken(
  client: ApiClient,
  directory: string,
  ca: string,
): Promise<JoinToken | undefined> {
  const bearer = readTextIfExists(join(directory, chosenTokenFile))?.trim();
  if (bearer === undefined) return undefined;
  const token = parseJoinToken(`${bearer}.${pinOf(ca)}`);
  try {
    await client.resource(secrets).create(joinTokenSecret(token, 'server'));
  } catch (error) {
    if (!isApiError(error, 'AlreadyExists')) throw error;
  }
  return token;
}
