import { createApiClient } from '../../src/client/http-api-client.ts';
import { FakeApiServer } from '../client/fake-api-server.ts';
import { createFakePlatform } from '../client/fake-platform.ts';

/** Returns a fake API server and a client for it. */
export function fakeCluster() {
  const platform = createFakePlatform();
  const server = new FakeApiServer();
  platform.network.http.handlers.set(1, server.handle);
  const client = createApiClient(platform, {
    servers: [{ host: 's', port: 1 }],
    tls: 'none',
    userAgent: 'test',
  });
  return { platform, server, client };
}
