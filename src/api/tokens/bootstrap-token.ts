import { decodeBase64 } from '../../base/base64.ts';
import { decodeUtf8, emptyBytes } from '../../base/bytes.ts';
import { mapOf, textOf } from '../formats/json.ts';
import { parseTime } from '../formats/time.ts';

export const bootstrapTokenType = 'bootstrap.kubernetes.io/token';
export const bootstrapTokenNamespace = 'kube-system';
export const bootstrapTokenPrefix = 'bootstrap-token-';

/** By which machines join: `ID.SECRET`. */
export interface BootstrapToken {
  /** Six letters and digits, known to all. */
  readonly id: string;
  /** Sixteen, known to few. */
  readonly secret: string;
  /** Until when it counts, by the wall clock; absent = for ever. What is no time is long over. */
  readonly expiryMillis: number | undefined;
  /** Whether it counts as a user's. */
  readonly authenticates: boolean;
  /** Whether it signs what the cluster tells strangers. */
  readonly signs: boolean;
  /** Besides `system:bootstrappers`. */
  readonly groups: readonly string[];
}

/** The token in a secret `bootstrap-token-ID`; undefined when there is none, or one of another name. */
export function readBootstrapToken(object: unknown): BootstrapToken | undefined {
  const { type, data, metadata } = mapOf(object);
  const of = (key: string): string => decodeUtf8(decodeBase64(textOf(mapOf(data)[key])) ?? emptyBytes);
  const [id, secret, expiration] = [of('token-id'), of('token-secret'), of('expiration')];
  if (type !== bootstrapTokenType || id === '' || secret === '') return undefined;
  if (mapOf(metadata)['name'] !== bootstrapTokenPrefix + id) return undefined;
  return {
    id,
    secret,
    expiryMillis: expiration === '' ? undefined : (parseTime(expiration) ?? 0),
    authenticates: of('usage-bootstrap-authentication') === 'true',
    signs: of('usage-bootstrap-signing') === 'true',
    groups: of('auth-extra-groups').split(',').filter(Boolean),
  };
}
