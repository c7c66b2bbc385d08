import { GrpcServer } from '../grpc/server.ts';
import type { Http } from '../platform/http.ts';
import type { Platform } from '../platform/platform.ts';

/** Requests at a time on one connection, as the real API server allows. */
export const http2StreamsMax = 250;

/** Whatever is served by HTTP/1.1 is served by HTTP/2, too, to clients that prefer it: a browser has six connections to a server, and no more watches. */
export function withHttp2(platform: Platform, streamsMax = http2StreamsMax): Platform {
  const { network } = platform;
  const http: Http = {
    request: (...given) => network.http.request(...given),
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
