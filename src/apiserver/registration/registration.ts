import { defineLimit } from '../../base/limits.ts';
import { legacyIpProblems } from '../../api/formats/ip.ts';
import { ApiError } from '../../api/meta/status.ts';
import { EtcdError } from '../../etcd/errors.ts';
import type { Address } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';
import type { Wakeup } from '../../platform/wakeup.ts';
import { apiService, ensureObject } from '../bootstrap/bootstrap-objects.ts';
import type { Registries } from '../registry/registries.ts';
import type { EndpointAddresses } from './endpoint-addresses.ts';
import { EndpointReconciler } from './endpoint-reconciler.ts';
import { IdentityLease } from './identity-lease.ts';

export interface RegistrationOptions {
  /** Whether the server maintains its identity Lease and the `kubernetes` service. Defaults to true. */
  readonly announces?: boolean;
  /**
   * How the endpoints of the `kubernetes` service are reconciled. `leased` (the default) lists the servers
   * that renew a key in the store, a number lists that many of the most recent servers, and `none` leaves
   * them alone.
   */
  readonly serviceEndpoints?: 'leased' | 'none' | number;
  /** The node port of the `kubernetes` service. If unset, it has none. */
  readonly serviceNodePort?: number | undefined;
}

const intervalMillis = defineLimit('apiserver.registration-millis', 10_000, [1000, 10_000]);

/**
 * Periodically renews this server's identity Lease and reconciles the `kubernetes` service and its endpoints,
 * until `signal` aborts.
 */
export async function maintainRegistration(
  platform: Platform,
  options: {
    readonly registries: Registries;
    readonly advertise: Address;
    /** The cluster IP of the `kubernetes` service. */
    readonly serviceAddress: string;
    readonly serviceNodePort: number | undefined;
    /** If undefined, the service's endpoints are managed externally. */
    readonly endpointAddresses: EndpointAddresses | undefined;
    /** Whether pods share this server's loopback interface. */
    readonly isOnOneMachine?: boolean | undefined;
    /** Notified when this server is missing from the endpoints. */
    readonly missing?: Wakeup | undefined;
  },
  signal: AbortSignal,
): Promise<void> {
  const { registries, advertise, serviceAddress, serviceNodePort, endpointAddresses } = options;
  const { clock, logger } = platform;
  const lease = new IdentityLease(platform, registries);
  const endpoints =
    endpointAddresses !== undefined && (options.isOnOneMachine === true || isReachable(advertise.host))
      ? new EndpointReconciler(endpointAddresses, registries, advertise)
      : undefined;
  const missing = endpoints && options.missing;
  while (!signal.aborted) {
    try {
      registries.quota?.report();
      await lease.renew();
      if (registries.quota !== undefined)
        registries.quota.peerMemoryBytes = await lease.findPeerMemoryBytes();
      await ensureObject(registries, apiService(serviceAddress, advertise.port, serviceNodePort));
      await endpoints?.reconcile();
      platform.lastingErrors?.clear('apiserver', 'registration');
    } catch (error) {
      if (!(error instanceof ApiError || error instanceof EtcdError)) throw error;
      platform.lastingErrors?.publish({
        component: 'apiserver',
        object: 'registration',
        cause: error.message,
      });
      logger.warn('failed to register API server, retrying', { error: error.message });
    }
    await (missing?.wait(intervalMillis.value, signal) ?? clock.sleep(intervalMillis.value, signal));
  }
  platform.lastingErrors?.clear('apiserver', 'registration');
}

/** Reports whether `host` can be an endpoint for other machines. Loopback addresses and DNS names cannot. */
function isReachable(host: string): boolean {
  return legacyIpProblems(host).length === 0 && !host.startsWith('127.') && host !== '::1';
}
