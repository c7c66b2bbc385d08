import { mapOf } from '../api/formats/json.ts';
import type { JsonMap } from '../api/formats/json.ts';
import { encodeUtf8 } from '../base/bytes.ts';
import { NetworkError } from '../platform/errors.ts';
import type { HttpRequest, HttpRequestOptions } from '../platform/http.ts';
import type { Platform } from '../platform/platform.ts';
import { readResponseText, httpsTarget, webhookPath } from './outbound-http.ts';

/** The connection settings of an authentication, authorization or audit webhook, from a kubeconfig. */
export interface Webhook {
  /** `https://HOST:PORT/PATH`. */
  readonly url: string;
  /** Returns the settings of the next request. Rejects with NetworkError if the credentials are unavailable. */
  readonly connection: () => Promise<WebhookConnection>;
}

/** How this server reaches a webhook, and the credentials that it presents. */
type WebhookConnection = Pick<HttpRequestOptions, 'tls' | 'proxy'> &
  Pick<HttpRequest, 'headers' | 'repeated'>;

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
  { url, connection }: Webhook,
  json: string,
): Promise<string> {
  const target = httpsTarget(url);
  if (target === undefined) throw new NetworkError('EOTHER', `${url} is not an https URL`);
  const { headers: credentials, repeated = {}, ...options } = await connection();
  const headers = { 'content-type': 'application/json', accept: 'application/json', ...credentials };
  const response = await network.http.request(
    target.address,
    { method: 'POST', path: webhookPath(target.path), headers, repeated, body: encodeUtf8(json) },
    { ...options, timeoutMillis },
  );
  const text = await readResponseText(response.body);
  if (response.status < 200 || response.status >= 300) {
    throw new NetworkError('EOTHER', `${url} returned status ${response.status}`);
  }
  return text;
}
