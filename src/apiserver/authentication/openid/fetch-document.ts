import { emptyBytes } from '../../../base/bytes.ts';
import { NetworkError } from '../../../platform/errors.ts';
import type { Platform } from '../../../platform/platform.ts';
import { httpsTarget, readResponseText } from '../../outbound-http.ts';

/** The limit of Go's HTTP client, which kube-apiserver uses. */
const redirectsMax = 10;
const redirectStatuses = new Set([301, 302, 303, 307, 308]);
/** Covers the redirects and the body, so that a stalled response cannot prevent later fetches. */
const fetchMillisMax = 15_000;

interface DocumentRequest {
  readonly url: string;
  /** The PEM CA bundle. If empty, the system's roots are used. */
  readonly ca: string;
  /** A bearer token, which is sent only to the host and port of `url`. */
  readonly token?: string;
}

/** Fetches a document of an OIDC provider, following redirects to https URLs. Rejects with NetworkError. */
export async function fetchDocument(platform: Platform, request: DocumentRequest): Promise<string> {
  const finished = new AbortController();
  try {
    const result = await Promise.race([
      follow(platform, request, finished.signal),
      platform.clock.sleep(fetchMillisMax, finished.signal),
    ]);
    if (typeof result === 'string') return result;
    throw new NetworkError('ETIMEDOUT', `${request.url} did not respond within ${fetchMillisMax / 1000} s`);
  } finally {
    finished.abort();
  }
}

async function follow({ network }: Platform, request: DocumentRequest, signal: AbortSignal): Promise<string> {
  const { ca, token = '' } = request;
  let { url } = request;
  for (let redirects = 0; redirects <= redirectsMax; redirects++) {
    const target = httpsTarget(url);
    if (target === undefined) throw new NetworkError('EOTHER', `"${url}" is not an https URL`);
    const host = hostOf(url);
    const credentials = token !== '' && host === hostOf(request.url) && { authorization: `Bearer ${token}` };
    const { status, headers, body } = await network.http.request(
      target.address,
      {
        method: 'GET',
        path: target.path,
        headers: { accept: 'application/json, */*', host, ...credentials },
        body: emptyBytes,
      },
      { tls: { ca, serverName: target.address.host }, proxy: 'environment', signal },
    );
    const text = await readResponseText(body);
    if (status === 200) return text;
    const [location] = headers['location']?.split('#') ?? [];
    if (!redirectStatuses.has(status) || location === undefined || !URL.canParse(location, url))
      throw new NetworkError('EOTHER', `${url} returned status ${status}`);
    url = new URL(location, url).href;
  }
  throw new NetworkError('EOTHER', `${request.url} redirected more than ${redirectsMax} times`);
}

function hostOf(url: string): string {
  return /^https:\/\/([^/?#]+)/.exec(url)?.[1] ?? '';
}
