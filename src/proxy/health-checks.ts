import { isSuspectEndpoint } from '../api/services/suspect-addresses.ts';
import type { EndpointSlice, Service } from '../api/types/service.ts';
import { groupByService } from '../api/services/endpoint-slices.ts';
import { encodeUtf8 } from '../base/bytes.ts';
import { NetworkError } from '../platform/errors.ts';
import type { Listener } from '../platform/network.ts';
import type { Platform } from '../platform/platform.ts';

/** The data for a load balancer's health check of a Service with externalTrafficPolicy Local. */
export interface HealthCheck {
  readonly namespace: string;
  readonly name: string;
  readonly localEndpoints: number;
}

/** Returns the health checks to serve, by healthCheckNodePort. */
export function healthChecksOf(
  services: readonly Service[],
  slices: readonly EndpointSlice[],
  nodeName: string,
): ReadonlyMap<number, HealthCheck> {
  const checked = services.filter(({ spec }) => (spec.healthCheckNodePort ?? 0) !== 0);
  if (checked.length === 0) return new Map();
  const slicesByService = groupByService(slices);
  return new Map(
    checked.map(({ metadata: { namespace = '', name }, spec }) => {
      const local = (slicesByService.get(`${namespace}/${name}`) ?? [])
        .flatMap((slice) =>
          (slice.endpoints ?? []).filter(
            (endpoint) => endpoint.conditions?.ready !== false || isSuspectEndpoint(slice, endpoint),
          ),
        )
        .filter((endpoint) => endpoint.nodeName === nodeName);
      const localEndpoints = new Set(local.map(({ addresses }) => addresses[0])).size;
      return [spec.healthCheckNodePort!, { namespace, name, localEndpoints }];
    }),
  );
}

/**
 * Runs an HTTP server on each health check's port. It returns 200 if the Service has endpoints on this node,
 * and 503 otherwise.
 */
export class HealthCheckServers {
  readonly #platform: Platform;
  readonly #host: string;
  readonly #listeners = new Map<number, Listener>();
  #checks: ReadonlyMap<number, HealthCheck> = new Map();
  /** Ports that could not be bound, so that each failure is logged once. */
  readonly #failedPorts = new Set<number>();

  constructor(platform: Platform, host: string) {
    this.#platform = platform;
    this.#host = host;
  }

  get hasUnboundPorts(): boolean {
    return this.#listeners.size < this.#checks.size;
  }

  /** Starts and stops servers to match `checks`. A port that cannot be bound is retried on the next call. */
  async apply(checks: ReadonlyMap<number, HealthCheck>): Promise<void> {
    this.#checks = checks;
    for (const [port, listener] of this.#listeners) {
      if (checks.has(port)) continue;
      this.#listeners.delete(port);
      await listener.close();
    }
    for (const [port, { namespace, name }] of checks) {
      if (this.#listeners.has(port)) continue;
      try {
        this.#listeners.set(port, await this.#listen(port));
      } catch (error) {
        if (!(error instanceof NetworkError)) throw error;
        if (this.#failedPorts.has(port)) continue;
        this.#failedPorts.add(port);
        this.#platform.logger.warn('failed to bind health check node port', {
          service: `${namespace}/${name}`,
          problem: error.message,
        });
      }
    }
  }

  async close(): Promise<void> {
    await this.apply(new Map());
  }

  #listen(port: number): Promise<Listener> {
    return this.#platform.network.http.serve(
      { host: this.#host, port },
      () => {
        const { namespace = '', name = '', localEndpoints = 0 } = this.#checks.get(port) ?? {};
        const status = { service: { namespace, name }, localEndpoints, serviceProxyHealthy: true };
        return Promise.resolve({
          status: localEndpoints > 0 ? 200 : 503,
          headers: {
            'content-type': 'application/json',
            'x-content-type-options': 'nosniff',
            'x-load-balancing-endpoint-weight': String(localEndpoints),
          },
          body: encodeUtf8(JSON.stringify(status)),
        });
      },
      { tls: 'none' },
    );
  }
}
