import { decodeBase64 } from '../../base/base64.ts';
import { decodeUtf8, emptyBytes } from '../../base/bytes.ts';
import { mapOf, textOf } from '../formats/json.ts';
import { parseTime } from '../formats/time.ts';

export const bootstrapTokenType = 'bootstrap.kubernetes.io/token';
export const bootstrapTokenNamespace = 'kube-system';
export const bootstrapTokenPrefix = 'bootstrap-token-';

/** A token of the form `ID.SECRET` with which nodes join the cluster. */
export interface BootstrapToken {
  /** The public part: six letters and digits. */
  readonly id: string;
  /** The secret part: sixteen letters and digits. */
  readonly secret: string;
  /**
   * The wall-clock expiration time, or undefined if the token never expires. An unparsable time counts as
   * expired.
   */
  readonly expiryMillis: number | undefined;
  /** Whether the token can be used as a bearer token. */
  readonly authenticates: boolean;
  /** Whether the token can sign the public cluster-info ConfigMap. */
  readonly signs: boolean;
  /** Groups in addition to `system:bootstrappers`. */
  readonly groups: readonly string[];
}

/**
 * Reads the token from a Secret named `bootstrap-token-ID`. Returns undefined if the Secret has no token or
 * its name does not match the ID.
 */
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
