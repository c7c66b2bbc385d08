import {
  bootstrapTokenNamespace,
  bootstrapTokenPrefix,
  bootstrapTokenType,
  readBootstrapToken,
} from '../../api/tokens/bootstrap-token.ts';
import { isApiError } from '../../api/meta/status.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { secrets } from '../../client/resources.ts';
import { serverJoinersGroup, type JoinToken } from '../../cluster/join/join-token.ts';
import { joinTokenSecret, type JoinRole } from '../../cluster/join/token-secret.ts';
import { newJoinToken } from '../pki/ca-pin.ts';

export const tokenHoursDefault = 24;

export interface ListedToken {
  readonly id: string;
  readonly joiner: JoinRole;
  /** Expiry as wall-clock time. Undefined if the token never expires. */
  readonly expiryMillis: number | undefined;
}

/**
 * Creates a token that is valid for `hours`, or indefinitely for 0. Rejects with ApiError or NetworkError.
 */
export async function createJoinToken(
  client: ApiClient,
  { ca, joiner, hours }: { readonly ca: string; readonly joiner: JoinRole; readonly hours: number },
): Promise<JoinToken> {
  const token = newJoinToken(ca);
  const expiryMillis = hours === 0 ? undefined : Date.now() + hours * 3_600_000;
  await client.resource(secrets).create(joinTokenSecret(token, joiner, expiryMillis));
  return token;
}

/** Lists the bootstrap tokens, without their secrets. Rejects with ApiError or NetworkError. */
export async function listJoinTokens(client: ApiClient): Promise<readonly ListedToken[]> {
  const { items } = await client
    .resource(secrets)
    .list({ namespace: bootstrapTokenNamespace, fieldSelector: `type=${bootstrapTokenType}` });
  return items.flatMap((secret) => {
    const token = readBootstrapToken(secret);
    if (token === undefined) return [];
    const joiner = token.groups.includes(serverJoinersGroup) ? 'server' : 'agent';
    return [{ id: token.id, joiner, expiryMillis: token.expiryMillis }];
  });
}

/** Deletes a token and reports whether it existed. Rejects with ApiError or NetworkError. */
export async function deleteJoinToken(client: ApiClient, id: string): Promise<boolean> {
  try {
    await client.resource(secrets).delete(bootstrapTokenPrefix + id, { namespace: bootstrapTokenNamespace });
    return true;
  } catch (error) {
    if (!isApiError(error, 'NotFound')) throw error;
    return false;
  }
}
