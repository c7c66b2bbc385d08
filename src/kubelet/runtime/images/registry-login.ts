/** Responds to a registry's WWW-Authenticate challenge (the token authentication of Docker's registry). */
import { mapOf, textOf } from '../../../api/formats/json.ts';
import { decodeUtf8, encodeUtf8 } from '../../../base/bytes.ts';
import type { RegistryCredentials } from '../runtime.ts';
import { isLoopbackRegistry } from './registries.ts';
import { describeFailure, httpUrl, readDocument, RegistryError } from './registry-http.ts';
import type { RegistryHttp, RegistryResponse } from './registry-http.ts';

/**
 * Returns the Authorization header for the host that sent `rejection`, or undefined if it needs a password and
 * `credentials` has none. Rejects with NetworkError or RegistryError.
 */
export async function logIn(
  http: RegistryHttp,
  rejection: Pick<RegistryResponse, 'url' | 'headers'>,
  repository: string,
  { username, password = '', identityToken, registryToken }: RegistryCredentials,
): Promise<string | undefined> {
  if (registryToken !== undefined) return `Bearer ${registryToken}`;
  const basic =
    username === undefined ? undefined : `Basic ${encodeUtf8(`${username}:${password}`).toBase64()}`;
  const challenge = bearerChallenge(rejection.headers['www-authenticate'] ?? '');
  const realm = challenge.get('realm');
  if (realm === undefined) return basic;
  const url = httpUrl(realm, rejection.url);
  if ((basic ?? identityToken) !== undefined && isDowngrade(rejection.url, url))
    throw new RegistryError(`the token service ${url.origin} has no TLS, so the credentials were not sent`);
  const service = challenge.get('service');
  const scope = challenge.get('scope') ?? `repository:${repository}:pull`;
  let response: RegistryResponse;
  if (identityToken === undefined) {
    if (service !== undefined) url.searchParams.set('service', service);
    for (const each of scope.split(' ')) url.searchParams.append('scope', each);
    response = await http.get(url, {}, new Map(basic === undefined ? [] : [[url.origin, basic]]));
  } else {
    const form = new URLSearchParams();
    const fields = { grant_type: 'refresh_token', refresh_token: identityToken, client_id: 'drydock', scope };
    for (const [name, value] of Object.entries({ ...fields, service: service ?? '' })) form.set(name, value);
    const headers = { 'content-type': 'application/x-www-form-urlencoded' };
    response = await http.send('POST', url, headers, encodeUtf8(form.toString()));
  }
  if (response.status !== 200)
    throw new RegistryError(`token request to ${url.host} failed with ${await describeFailure(response)}`);
  const token = tokenIn(decodeUtf8(await readDocument(response)));
  if (token === '') throw new RegistryError(`the token service ${url.host} returned no token`);
  return `Bearer ${token}`;
}

/** Reports whether following `from` to `to` would expose credentials that TLS was meant to protect. */
export function isDowngrade(from: URL, to: URL): boolean {
  return from.protocol === 'https:' && to.protocol === 'http:' && !isLoopbackRegistry(to.host);
}

/** Returns the parameters of the Bearer challenge in a header that may have several (RFC 9110 §11.6.1). */
function bearerChallenge(header: string): ReadonlyMap<string, string> {
  const parameters = new Map<string, string>();
  let scheme = '';
  for (const [, name = '', quoted, bare] of header.matchAll(
    /([\w-]+)(?:\s*=\s*(?:"((?:[^"\\]|\\.)*)"|([^\s,]*)))?/g,
  )) {
    const value = quoted?.replaceAll(/\\(.)/g, '$1') ?? bare;
    if (value === undefined) scheme = name.toLowerCase();
    else if (scheme === 'bearer') parameters.set(name.toLowerCase(), value);
  }
  return parameters;
}

function tokenIn(text: string): string {
  try {
    const { token, access_token: accessToken } = mapOf(JSON.parse(text));
    return textOf(token) || textOf(accessToken);
  } catch (error) {
    if (error instanceof SyntaxError) return '';
    throw error;
  }
}
