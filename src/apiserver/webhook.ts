import { mapOf } from '../api/formats/json.ts';
import type { JsonMap } from '../api/formats/json.ts';
import { encodeUtf8 } from '../base/bytes.ts';
import { NetworkError } from '../platform/errors.ts';
import type { ExternalTls } from '../platform/http.ts';
import type { Platform } from '../platform/platform.ts';
import { readResponseText, httpsTarget } from './outbound-http.ts';

/** The connection settings of an authentication, authorization or audit webhook, from a kubeconfig. */
export interface Webhook {
  /** `https://HOST:PORT/PATH`. */
  readonly url: string;
  /** The PEM CA bundle for its serving certificate. If empty, the system's roots are used. */
  readonly ca: string;
  /** The bearer token that this server presents, or '' for none. */
  readonly token: string;
  /** The client certificate that this server presents. */
  readonly client?: NonNullable<ExternalTls['client']>;
}

const timeoutMillis = 10_000;

/**
 * Sends a review and returns the status in the response. Rejects with NetworkError if there is no valid
 * response.
 */
export async function postReview(
  platform: Platform,
  webhook: Webhook,
  review: { readonly kind: string; readonly apiVersion: string; readonly spec: JsonMap },
): Promise<JsonMap> {
  const text = await postToWebhook(platform, webhook, JSON.stringify({ ...review, metadata: {} }));
  try {
    return mapOf(mapOf(JSON.parse(text))['status']);
  } catch (error) {
    throw new NetworkError('EOTHER', `${webhook.url} returned invalid JSON`, { cause: error });
  }
}

/** Posts `json` and returns the response body. Rejects with NetworkError unless the status is 2xx. */
export async function postToWebhook(
  { network }: Platform,
  { url, ca, token, client }: Webhook,
  json: string,
): Promise<string> {
  const target = httpsTarget(url);
  if (target === undefined) throw new NetworkError('EOTHER', `${url} is not an https URL`);
  const headers = {
    'content-type': 'application/json',
    accept: 'application/json',
    ...(token !== '' && { authorization: `Bearer ${token}` }),
  };
  const tls = { ca, serverName: target.address.host, ...(client !== undefined && { client }) };
  const response = await network.http.request(
    target.address,
    { method: 'POST', path: target.path, headers, body: encodeUtf8(json) },
    { tls, timeoutMillis },
  );
  const text = await readResponseText(response.body);
  if (response.status < 200 || response.status >= 300) {
    throw new NetworkError('EOTHER', `${url} returned status ${response.status}`);
  }
  return text;
}
