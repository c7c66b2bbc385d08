import type { HttpGetAction } from '../../api/types/pod.ts';
import { decodeUtf8, emptyBytes, readAllBytes } from '../../base/bytes.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Address } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';

const redirectStatuses: ReadonlySet<number> = new Set([301, 302, 303, 307, 308]);
const requestsMax = 10;
const bodyBytesMax = 512;
/** Without a reason, each abort would capture a stack trace. */
const abortReason = new Error('the probe has ended');

export interface HttpGetResult {
  readonly status: number;
  /** The start of the body, if the response is a redirect that was not followed. */
  readonly redirectBody?: string;
}

interface Target extends Address {
  readonly scheme: string;
  readonly path: string;
}

/**
 * Sends the GET of a probe or hook, and follows redirects to the same host. `checkListener` precedes each request.
 * Rejects with a NetworkError.
 */
export async function sendHttpGet(
  { network, clock }: Platform,
  address: Address,
  { path = '/', scheme = 'HTTP', httpHeaders = [] }: HttpGetAction,
  timeoutMillis: number,
  checkListener?: (address: Address) => Promise<void>,
): Promise<HttpGetResult> {
  const headers = {
    'user-agent': 'kube-probe/drydock',
    accept: '*/*',
    connection: 'close',
    ...Object.fromEntries(httpHeaders.map(({ name, value }) => [name.toLowerCase(), value] as const)),
  };
  const deadlineMillis = clock.monotonicMillis() + timeoutMillis;
  const remainingMillis = (): number => Math.max(1, Math.round(deadlineMillis - clock.monotonicMillis()));
  const controller = new AbortController();
  let target: Target = { ...address, scheme, path: path.startsWith('/') ? path : `/${path}` };
  try {
    for (let sent = 0; sent < requestsMax; sent++) {
      const { host, port } = target;
      if (checkListener !== undefined) await checkListener({ host, port });
      const request = { method: 'GET', path: target.path, headers, body: emptyBytes };
      const response = await network.http.request({ host, port }, request, {
        // As in Kubernetes, probes do not verify the server certificate.
        tls: target.scheme === 'HTTPS' ? { ca: '', serverName: host, isUnchecked: true } : 'none',
        timeoutMillis: remainingMillis(),
        signal: controller.signal,
      });
      const { status } = response;
      if (status < 300 || status >= 400) return { status };
      const next = redirectStatuses.has(status)
        ? resolveRedirect(target, response.headers['location'])
        : undefined;
      if (next === undefined) {
        const timer = clock.setTimer(remainingMillis(), () => controller.abort());
        const body = await readAllBytes(response.body, bodyBytesMax).finally(() => timer.cancel());
        return { status, redirectBody: decodeUtf8(body.subarray(0, bodyBytesMax)) };
      }
      target = next;
    }
    throw new NetworkError('EOTHER', `stopped after ${requestsMax} redirects`);
  } finally {
    // Otherwise a streaming body would keep its connection open.
    controller.abort(abortReason);
  }
}

/** Returns the target of a redirect, or undefined if it has none or names another host. */
function resolveRedirect({ scheme, host, port, path }: Target, location = ''): Target | undefined {
  if (location === '') return undefined;
  const base = `${scheme}://${host.includes(':') ? `[${host}]` : host}:${port}${path}`;
  const invalid = `invalid redirect to ${JSON.stringify(location)}: expected an HTTP or HTTPS URL`;
  if (!URL.canParse(location, base)) throw new NetworkError('EOTHER', invalid);
  const url = new URL(location, base);
  if (url.hostname !== new URL(base).hostname) return undefined;
  const isSecure = url.protocol === 'https:';
  if (!isSecure && url.protocol !== 'http:') throw new NetworkError('EOTHER', invalid);
  return {
    scheme: isSecure ? 'HTTPS' : 'HTTP',
    host,
    port: Number(url.port || (isSecure ? 443 : 80)),
    path: url.pathname + url.search,
  };
}
