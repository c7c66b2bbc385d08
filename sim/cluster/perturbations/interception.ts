/**
 * What an API fault does to a client's request. A trigger decides when: perturbation steps start at a time, and
 * the faults of a controller test at a change of an object.
 */

import type { Status, StatusReason } from '../../../src/api/meta/status.ts';
import type { ResourceRequest } from '../../../src/apiserver/requests/request-info.ts';
import { encodeUtf8 } from '../../../src/base/bytes.ts';
import type { Clock } from '../../../src/platform/clock.ts';
import { NetworkError } from '../../../src/platform/errors.ts';
import type { HttpRequest, HttpResponse } from '../../../src/platform/http.ts';

export type Send = (request: HttpRequest) => Promise<HttpResponse>;

/** An API server whose cache has stopped at `revision`. */
export interface StaleServer {
  readonly revision: number;
  /** Called when it has served a stale list. */
  onList(): void;
  /** Waits before it rejects a request. */
  delay?(): Promise<unknown>;
}

/** The faults that are due for one request. */
interface Trigger {
  staleServer(): StaleServer | undefined;
  watch(): Promise<HttpResponse>;
  write(): Promise<HttpResponse>;
}

export function interceptRequest(
  request: HttpRequest,
  info: ResourceRequest,
  send: Send,
  trigger: Trigger,
): Promise<HttpResponse> {
  if (info.verb === 'get') return send(request);
  if (info.verb === 'list') return list(request, info, send, trigger.staleServer());
  if (info.verb !== 'watch') return trigger.write();
  const stale = info.query.get('sendInitialEvents') === 'true' ? trigger.staleServer() : undefined;
  return stale === undefined ? trigger.watch() : rejectStreamingList(stale);
}

async function list(
  request: HttpRequest,
  { path, query }: ResourceRequest,
  send: Send,
  stale: StaleServer | undefined,
): Promise<HttpResponse> {
  // A list without a resourceVersion is linearizable, so a stale server cannot respond to it.
  const atLeast = query.get('resourceVersion') ?? '';
  const isExact = query.has('continue') || query.get('resourceVersionMatch') === 'Exact';
  if (stale === undefined || atLeast === '' || isExact || Number(atLeast) > stale.revision)
    return send(request);
  const exact = new URLSearchParams(query);
  exact.set('resourceVersion', String(stale.revision));
  exact.set('resourceVersionMatch', 'Exact');
  exact.delete('limit');
  const response = await send({ ...request, path: `${path}?${exact.toString()}` });
  // The revision may have been compacted.
  if (response.status !== 200) return send(request);
  stale.onList();
  return response;
}

/** A streaming list is always consistent. A stale server does not support them, so the client lists instead. */
async function rejectStreamingList(stale: StaleServer): Promise<HttpResponse> {
  await stale.delay?.();
  const message = 'sendInitialEvents is forbidden for watch unless the WatchList feature gate is enabled';
  return failureResponse(422, 'Invalid', message);
}

export async function internalError(clock: Clock): Promise<HttpResponse> {
  await clock.sleep(1);
  return failureResponse(500, 'InternalError', 'Internal error occurred: injected by reject-write');
}

export function lostResponseError(): NetworkError {
  return new NetworkError('ECONNRESET', 'the connection was reset before the response arrived');
}

function failureStatus(code: number, reason: StatusReason, message: string): Status {
  return { apiVersion: 'v1', kind: 'Status', metadata: {}, status: 'Failure', message, reason, code };
}

export function failureResponse(code: number, reason: StatusReason, message: string): HttpResponse {
  const body = encodeUtf8(JSON.stringify(failureStatus(code, reason, message)));
  return { status: code, headers: { 'content-type': 'application/json' }, body };
}

export const expiredEvent = encodeUtf8(
  `${JSON.stringify({ type: 'ERROR', object: failureStatus(410, 'Expired', 'too old resource version') })}\n`,
);
