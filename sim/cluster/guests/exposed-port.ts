import { emptyBytes, encodeUtf8 } from '../../../src/base/bytes.ts';
import type { HttpResponse } from '../../../src/platform/http.ts';
import type { Address } from '../../../src/platform/network.ts';
import type { Platform } from '../../../src/platform/platform.ts';
import type { GuestProcess } from './guest.ts';

/** A port that no component of a node uses. */
const hostPort = 19_443;
const notListening: HttpResponse = {
  status: 503,
  headers: {},
  body: encodeUtf8('the controller does not listen yet'),
};

export async function listensOn(guest: GuestProcess, port: number): Promise<boolean> {
  const probe = { method: 'GET', path: '/', headers: {}, body: emptyBytes };
  return (await guest.serve?.(port, probe)) !== undefined;
}

/**
 * Passes the requests for a port of a guest's host to the guest's server on `port`, until the process ends. Unlike
 * the address of a pod, this one outlives a crash of the node.
 */
export async function exposePort(
  { network }: Platform,
  host: string,
  guest: GuestProcess,
  port: number,
): Promise<Address> {
  const listener = await network.http.serve(
    { host, port: hostPort },
    async (request) => (await guest.serve?.(port, request)) ?? notListening,
    { tls: 'mutual' },
  );
  return listener.address;
}
