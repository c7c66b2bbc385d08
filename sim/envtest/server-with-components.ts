import { ApiServer, type ApiServerOptions } from '../../src/apiserver/api-server.ts';
import type { ServerTls } from '../../src/platform/http.ts';
import type { Platform } from '../../src/platform/platform.ts';
import {
  componentServerOptions,
  startComponents,
  type Components,
} from '../test-control-plane/components.ts';
import { rejectingFakeAddresses } from '../test-control-plane/fake-nodes.ts';

/** Returns an API server that also runs controllers, a scheduler and fake nodes. It is healthy once they are ready. */
export function createServerWithComponents(
  host: Platform,
  options: ApiServerOptions & { readonly tls: ServerTls },
  nodeCount: number,
): Pick<ApiServer, 'start' | 'retire' | 'stop'> {
  const platform = rejectingFakeAddresses(host);
  let components: Components | undefined;
  let isReady = false;
  let isStopping = false;
  const server: ApiServer = new ApiServer(platform, {
    ...options,
    ...componentServerOptions,
    disabledGroupVersions: new Set([
      ...(options.disabledGroupVersions ?? []),
      ...componentServerOptions.disabledGroupVersions,
    ]),
    startHooks: { 'start-fake-nodes': () => isReady },
    onBootstrapped() {
      options.onBootstrapped?.();
      if (isStopping) return;
      components = startComponents(platform, {
        handle: (request) => server.handle(request),
        nodes: { count: nodeCount },
        // envtest does not pass on the CA of the serving certificate.
        rootCa: options.tls.cert,
        tokenKeys: options.serviceAccounts.keys,
      });
      void components.ready.then(() => (isReady = true));
    },
  });
  return {
    start: () => server.start(),
    retire: () => server.retire(),
    async stop() {
      isStopping = true;
      // Requests that wait for an unavailable store end only when the server stops.
      await Promise.all([components?.stop(), server.stop()]);
    },
  };
}
