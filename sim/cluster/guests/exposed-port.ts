import { encodeUtf8 } from '../../../src/base/bytes.ts';
import type { HttpResponse } from '../../../src/platform/http.ts';
import type { Address } from '../../../src/platform/network.ts';
import type { Platform } from '../../../src/platform/platform.ts';
import type { GuestServers } from './guest.ts';

/** A port that no component of a node uses. */
const hostPort = 19_443;
const unavailable: HttpResponse = {
  status: 503,
  headers: {},
  body: encodeUtf8('the controller does not listen, or has closed the connection'),
};

/**
 * Passes the requests for a port of a guest's host to the guest's server on `port`, until the process ends. Unlike
 * the address of a pod, this one outlives a crash of the node.
 */
export async function exposePort(
  { network }: Platform,
  host: string,
  servers: GuestServers | undefined,
  port: number,
): Promise<Address> {
  const listener = await network.http.serve(
    { host, port: hostPort },
    async (request) =>
      servers?.protocolOf(port) === 'http'
        ? servers.accept(port, request).result.catch(() => unavailable)
        : unavailable,
    { tls: 'mutual' },
  );
  return listener.address;
}
