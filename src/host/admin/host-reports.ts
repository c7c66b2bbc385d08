/** Reads the clock, the metrics and the lasting errors of a server or an agent. */

import { textOf } from '../../api/formats/json.ts';
import {
  kubeletErrorsPath,
  parseErrors,
  serverErrorsPath,
  type HostErrors,
} from '../../api/meta/host-errors.ts';
import type { Node } from '../../api/types/node.ts';
import { decodeUtf8, emptyBytes, readAllBytes } from '../../base/bytes.ts';
import { parseObject } from '../../cluster/revocation/revocation-list.ts';
import { isValidityFailure, NetworkError } from '../../platform/errors.ts';
import type { Http, HttpRequestOptions } from '../../platform/http.ts';
import type { Address } from '../../platform/network.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';

const responseBytesMax = 16 * 1024 * 1024;
const failureLengthMax = 300;
/** The Date header has whole seconds. */
const dateResolutionMillis = 1000;

/** The bounds of how far a clock is ahead of this host's. A slow response widens them, but does not move them. */
export interface ClockOffset {
  readonly minMillis: number;
  readonly maxMillis: number;
}

export interface HostReport extends HostErrors {
  readonly clock?: ClockOffset | undefined;
  /** In the Prometheus text format. */
  readonly metrics?: string;
  /** Why the metrics are unavailable. */
  readonly failure?: string;
}

interface Page {
  /** 0 after a network error. */
  readonly status: number;
  /** The body, or the cause of the failure. */
  readonly text: string;
  readonly clock?: ClockOffset;
}

export async function queryServerReport(
  http: Http,
  host: string,
  server: Address,
  signal: AbortSignal,
): Promise<HostReport> {
  // This comes first, because it needs neither the store nor the disk.
  const errors = await fetchPage(http, server, serverErrorsPath, { tls: 'mutual', signal });
  const page = await fetchPage(http, server, '/metrics', { tls: 'mutual', signal });
  const clock = await measureClock(async () =>
    isUntimely(page)
      ? readUnverifiedClock(server, signal)
      : (await fetchPage(http, server, '/version', { tls: 'mutual', signal })).clock,
  );
  return { role: 'server', host, clock, ...parseErrors(errors.status, errors.text), ...resultOf(page) };
}

/** Queries a kubelet through the proxy of `server`, which also reaches the kubelets that need a tunnel. */
export async function queryNodeReport(
  http: Http,
  { metadata: { name: host }, status }: Node,
  server: Address,
  signal: AbortSignal,
): Promise<HostReport> {
  const address = status?.addresses?.find(({ type }) => type === 'InternalIP')?.address;
  const port = status?.daemonEndpoints?.kubeletEndpoint?.Port;
  const get = (path: string): Promise<Page> =>
    fetchPage(http, server, `/api/v1/nodes/${host}/proxy${path}`, { tls: 'mutual', signal });
  const clock = await measureClock(async () => {
    const page = await get('/healthz');
    if (isUntimely(page) && address !== undefined && port !== undefined)
      return readUnverifiedClock({ host: address, port }, signal);
    // An error of the proxy has the server's date.
    return page.status === 200 ? page.clock : undefined;
  });
  const errors = await get(kubeletErrorsPath);
  return {
    role: 'node',
    host,
    clock,
    ...parseErrors(errors.status, errors.text),
    ...resultOf(await get('/metrics')),
  };
}

function isUntimely({ status, text }: Page): boolean {
  return status !== 200 && isValidityFailure(text);
}

/** A wrong clock can make a host's certificate invalid. This request has no credentials, and only its date is used. */
async function readUnverifiedClock(address: Address, signal: AbortSignal): Promise<ClockOffset | undefined> {
  const { http } = createOsPlatform({ hostname: 'drydock-status' }).network;
  const tls = { ca: '', serverName: '', isUnchecked: true };
  return (await fetchPage(http, address, '/version', { tls, signal })).clock;
}

function resultOf({ status, text }: Page): Pick<HostReport, 'metrics' | 'failure'> {
  return status === 200 ? { metrics: text } : { failure: text };
}

/** Node.js caches the Date header, so the first response of a process that was blocked can have an old date. */
async function measureClock(read: () => Promise<ClockOffset | undefined>): Promise<ClockOffset | undefined> {
  const first = await read();
  if (first === undefined || first.maxMillis >= 0) return first;
  const second = await read();
  return second && (second.maxMillis > first.maxMillis ? second : first);
}

async function fetchPage(
  http: Http,
  server: Address,
  path: string,
  options: HttpRequestOptions & { readonly signal: AbortSignal },
): Promise<Page> {
  try {
    const sentMillis = Date.now();
    const request = { method: 'GET', path, headers: {}, body: emptyBytes };
    const { status, headers, body } = await http.request(server, request, options);
    const dateMillis = Date.parse(headers['date'] ?? '');
    const clock = {
      minMillis: dateMillis - Date.now(),
      maxMillis: dateMillis + dateResolutionMillis - sentMillis,
    };
    const bytes = await readAllBytes(body, responseBytesMax);
    const text = status === 200 ? decodeUtf8(bytes) : `status ${status}: ${errorMessageOf(bytes)}`;
    return { status, text, ...(!Number.isNaN(dateMillis) && { clock }) };
  } catch (error) {
    if (!(error instanceof NetworkError)) throw error;
    return { status: 0, text: options.signal.aborted ? 'no response in time' : error.message };
  }
}

function errorMessageOf(body: Uint8Array): string {
  return (textOf(parseObject(body)['message']) || decodeUtf8(body).trim()).slice(0, failureLengthMax);
}
