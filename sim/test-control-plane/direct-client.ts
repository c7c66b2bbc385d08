import type { ApiClient } from '../../src/client/api-client.ts';
import { createApiClient } from '../../src/client/http-api-client.ts';
import type { Http, HttpHandler } from '../../src/platform/http.ts';
import { InProcessServer } from '../../src/platform/in-process-server.ts';
import type { Platform } from '../../src/platform/platform.ts';

/**
 * Returns an administrator's client that calls the handler of an API server in the same thread. It needs no
 * certificate, which matters under envtest, because only the test holds the key of the client CA.
 */
export function createDirectClient(platform: Platform, handle: HttpHandler, user: string): ApiClient {
  const identity = { user, groups: ['system:masters'] };
  const server = new InProcessServer(platform.clock, handle);
  const http: Http = {
    serve: (...args) => platform.network.http.serve(...args),
    request: (_address, request, options) =>
      server.request({ ...request, identity, remoteHost: '127.0.0.1' }, options),
  };
  return createApiClient(
    { ...platform, metrics: undefined, network: { ...platform.network, http } },
    { servers: [{ host: 'in-process', port: 0 }], tls: 'mutual', userAgent: user.replace(/^system:/, '') },
  );
}
