import { GrpcServer } from '../grpc/server.ts';
import type { Http } from '../platform/http.ts';
import type { Platform } from '../platform/platform.ts';

/** The limit of concurrent streams per connection, as in kube-apiserver. */
export const http2StreamsMax = 250;

/**
 * Returns a Platform whose HTTP servers also accept HTTP/2. Browsers need it, because with HTTP/1.1 they open
 * at most six connections, and so six watches, per server.
 */
export function withHttp2(platform: Platform, streamsMax = http2StreamsMax): Platform {
  const { network } = platform;
  const http: Http = {
    request: (...args) => network.http.request(...args),
    serve(address, handle, options) {
      const { reportsLargeBodies } = options;
      const server = new GrpcServer(platform, {
        methods: new Map(),
        http: handle,
        reportsLargeBodies,
        streamsMax,
      });
      return network.http.serve(address, handle, { ...options, http2: server.accept });
    },
  };
  return { ...platform, network: { ...network, http } };
}
