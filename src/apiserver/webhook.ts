import { mapOf } from '../api/formats/json.ts';
import type { JsonMap } from '../api/formats/json.ts';
import { encodeUtf8 } from '../base/bytes.ts';
import { NetworkError } from '../platform/errors.ts';
import type { ForeignTls } from '../platform/http.ts';
import type { Platform } from '../platform/platform.ts';
import { readResponseText, httpsTarget } from './outbound-http.ts';

/** Somebody else who judges reviews or hears of events, as a kubeconfig says where he is. */
export interface Webhook {
  /** `https://HOST:PORT/PATH`. */
  readonly url: string;
  /** Who signs its certificate, as PEM; empty: those whom the system trusts. */
  readonly ca: string;
  /** By which this server shows who it is; empty: not by a token. */
  readonly token: string;
  /** The certificate by which it does. */
  readonly client?: NonNullable<ForeignTls['client']>;
}

const timeoutMillis = 10_000;

/** The status that the webhook gives to a review. Rejects with NetworkError when there is no answer that could be read. */
export async function askWebhook(
  platform: Platform,
  webhook: Webhook,
  review: { readonly kind: string; readonly apiVersion: string; readonly spec: JsonMap },
): Promise<JsonMap> {
  const text = await postToWebhook(platform, webhook, JSON.stringify({ ...review, metadata: {} }));
  try {
    return mapOf(mapOf(JSON.parse(text))['status']);
  } catch (error) {
    throw new NetworkError('EOTHER', `${webhook.url} answered no JSON`, { cause: error });
  }
}

/** What the webhook answers to `json`. Rejects with NetworkError when it does not take it. */
export async function postToWebhook(
  { network }: Platform,
  { url, ca, token, client }: Webhook,
  json: string,
): Promise<string> {
  const target = httpsTarget(url);
  if (target === undefined) throw new NetworkError('EOTHER', `${url} is no https URL`);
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
    throw new NetworkError('EOTHER', `${url} answered ${response.status}`);
  }
  return text;
}
