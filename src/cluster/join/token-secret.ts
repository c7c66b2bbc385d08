import { formatTime } from '../../api/formats/time.ts';
import {
  bootstrapTokenNamespace,
  bootstrapTokenPrefix,
  bootstrapTokenType,
} from '../../api/tokens/bootstrap-token.ts';
import type { Secret } from '../../api/types/core.ts';
import type { NewObject } from '../../api/types/meta.ts';
import { encodeUtf8 } from '../../base/bytes.ts';
import { serverJoinersGroup, type JoinToken } from './join-token.ts';

/** The role that a token allows a host to join as. */
export type JoinRole = 'agent' | 'server';

/** Returns the Secret that makes a token valid, until the wall-clock time `expiryMillis` if there is one. */
export function joinTokenSecret(
  token: JoinToken,
  joiner: JoinRole,
  expiryMillis?: number,
): NewObject<Secret> {
  const fields = {
    description: `lets ${joiner}s join`,
    'token-id': token.id,
    'token-secret': token.secret,
    'usage-bootstrap-authentication': 'true',
    'usage-bootstrap-signing': 'true',
    ...(joiner === 'server' && { 'auth-extra-groups': serverJoinersGroup }),
    ...(expiryMillis !== undefined && { expiration: formatTime(expiryMillis) }),
  };
  return {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: bootstrapTokenPrefix + token.id, namespace: bootstrapTokenNamespace },
    type: bootstrapTokenType,
    data: Object.fromEntries(
      Object.entries(fields).map(([key, value]) => [key, encodeUtf8(value).toBase64()]),
    ),
  };
}
