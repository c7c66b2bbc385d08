import type { ApiClient } from '../../../src/client/api-client.ts';
import { connectEtcd } from '../../../src/etcd/client/link-client.ts';
import { GrpcEtcdClient } from '../../../src/etcd/client/grpc-client.ts';
import type { Address } from '../../../src/platform/network.ts';
import type { Platform } from '../../../src/platform/platform.ts';
import type { ObservationBus } from '../../cluster/observations.ts';
import type { MembershipControl } from '../../cluster/store-hosts.ts';
import type { World } from '../../engine/world.ts';
import { workloads, type Workloads } from './registry.ts';
import {
  grpcTimeouts,
  type Actor,
  type StoreConnection,
  type Workload,
  type WorkloadContext,
} from './workload.ts';

/** The endpoints through which workload clients reach a cluster. */
export interface StoreEndpoints {
  /** The members' link addresses, in member order. */
  readonly linkAddresses: () => readonly Address[];
  /** The members' gRPC addresses. Empty if they do not serve gRPC. */
  readonly grpcAddresses: () => readonly Address[];
  readonly apiAddresses?: () => readonly Address[];
  readonly membership: MembershipControl | undefined;
  /**
   * Creates a client of all API servers that starts with the one at index `first`. Undefined if there are
   * none.
   */
  readonly apiClient: ((platform: Platform, first: number) => ApiClient) | undefined;
}

export interface WorkloadOptions {
  readonly world: World;
  readonly bus: ObservationBus;
  readonly endpoints: StoreEndpoints;
  /** Time after which clients start no new operations. */
  readonly durationMillis: number;
  /** Wraps each store connection. Tests use it to inject bugs. */
  readonly storeClient: (etcd: StoreConnection) => StoreConnection;
  readonly extensionWorkloads?: readonly Workload[];
  readonly access?: WorkloadContext['access'];
}

/** Adds and boots a host for every actor of the chosen workloads. */
export function bootWorkloads(chosen: Workloads, options: WorkloadOptions): void {
  for (const { name, actors } of [...workloads, ...(options.extensionWorkloads ?? [])]) {
    const value = chosen[name as keyof Workloads];
    if (value === undefined) continue;
    for (const [i, actor] of actors(value).entries()) boot(actor, i, options);
  }
}

/**
 * Boots one actor. Each starts at a different member, so that all members serve clients, and then moves
 * round-robin.
 */
function boot({ name, groups = [], run }: Actor, index: number, options: WorkloadOptions): void {
  const { world, bus, endpoints, durationMillis, storeClient } = options;
  const host = world.addHost(name, { identity: { user: name, groups } });
  let next = index;
  host.boot((platform) => {
    const context: WorkloadContext = {
      bus,
      access: options.access,
      connect: async (kind, credentials) => {
        const addresses = kind === 'link' ? endpoints.linkAddresses() : endpoints.grpcAddresses();
        const address = addresses[next++ % addresses.length]!;
        const etcd =
          kind === 'link'
            ? await connectEtcd(platform.network.links, address)
            : connectForWorkload(platform, address, credentials);
        return storeClient(withNode(etcd, address.host));
      },
      get grpcAddresses() {
        return endpoints.grpcAddresses();
      },
      stopped: () => world.now >= durationMillis,
      membership: endpoints.membership,
      agents: world.hosts.filter(({ identity }) => identity?.groups.includes('system:nodes')),
      apiClient: endpoints.apiClient?.(platform, index),
      apiAddresses: endpoints.apiAddresses,
      connectApi: endpoints.apiClient?.bind(undefined, platform),
    };
    return run(platform, context);
  });
}

/** Creates a gRPC client of one member, with the timeouts that workloads use. */
export function connectForWorkload(
  platform: Platform,
  address: Address,
  credentials: Parameters<WorkloadContext['connect']>[1],
): GrpcEtcdClient & { readonly closed: Promise<string> } {
  const etcd = new GrpcEtcdClient(platform, {
    endpoints: [address],
    ...grpcTimeouts,
    ...(credentials === undefined ? {} : { credentials }),
  });
  // `closed` never resolves, because the client reconnects automatically.
  return Object.assign(etcd, { closed: new Promise<string>(() => {}) });
}

function withNode<T extends StoreConnection>(etcd: T, node: string): T {
  return Object.assign(etcd, { node });
}
