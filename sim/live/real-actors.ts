import type { OfflineChecker } from '../checks/checkers/offline/offline-checker.ts';
import { compactionRequested } from '../checks/checkers/offline/offline-checker.ts';
import { connectForWorkload } from '../scenario/workloads/boot-workloads.ts';
import { workloads, type Workloads } from '../scenario/workloads/registry.ts';
import type { Actor, StoreConnection, WorkloadContext } from '../scenario/workloads/workload.ts';
import { withOverrides } from '../../src/etcd/client/client.ts';
import { NetworkError } from '../../src/platform/errors.ts';
import { ConsoleLogger } from '../../src/platform/os/console-logger.ts';
import { createOsPlatform } from '../../src/platform/os/os-platform.ts';
import type { Platform } from '../../src/platform/platform.ts';
import type { LiveCluster } from './live-cluster.ts';

export interface RealActorsOptions {
  /** Reports whether clients should start no more operations. */
  readonly isOver: () => boolean;
  /** Resolves when a revision may be compacted, because the run has read it for the checkers. */
  readonly awaitRead: (revision: number) => Promise<void>;
  /** Wraps the clients' connections to the store. */
  readonly storeClient: (etcd: StoreConnection) => StoreConnection;
}

/** An unexpected exception in a workload actor. */
export class ActorError extends Error {
  override readonly name = 'ActorError';
  readonly actor: string;

  constructor(actor: string, cause: unknown) {
    super(`${actor} failed`, { cause });
    this.actor = actor;
  }
}

/**
 * Runs the simulator's workload actors unchanged against real members. All use gRPC, each through its own
 * relays.
 */
export class RealActors {
  readonly #cluster: LiveCluster;
  readonly #offlineChecker: OfflineChecker;
  readonly #options: RealActorsOptions;
  readonly #connections = new Set<StoreConnection>();
  #closed = false;

  constructor(cluster: LiveCluster, offlineChecker: OfflineChecker, options: RealActorsOptions) {
    this.#cluster = cluster;
    this.#offlineChecker = offlineChecker;
    this.#options = options;
  }

  /** Starts all actors. Rejects if one of them throws, and never resolves. */
  boot(chosen: Workloads): Promise<never> {
    return new Promise((_resolve, reject) => {
      for (const { name, actors } of workloads) {
        const value = chosen[name as keyof Workloads];
        if (value === undefined) continue;
        for (const [i, actor] of actors(value).entries()) {
          this.#runActor(actor, i).catch((error: unknown) => {
            // Ignore errors during shutdown.
            if (!this.#closed) reject(new ActorError(actor.name, error));
          });
        }
      }
    });
  }

  close(): void {
    this.#closed = true;
    for (const connection of this.#connections) connection.close?.();
  }

  async #runActor({ name, run }: Actor, index: number): Promise<void> {
    const cluster = this.#cluster;
    const addresses = await cluster.addActor(name);
    const platform: Platform = {
      ...createOsPlatform({ hostname: name, logger: new ConsoleLogger({ level: 'error', write: () => {} }) }),
      random: cluster.random.stream(`app/${name}`),
    };
    let next = index;
    const apiClient = cluster.apiClient(index);
    const stage: WorkloadContext = {
      bus: this.#offlineChecker,
      connect: async (_kind, credentials) => {
        const at = next++ % addresses.length;
        const { name: node, isUp } = cluster.members[at]!;
        if (!isUp || this.#closed) throw new NetworkError('ECONNREFUSED', `${node} is not running`);
        const etcd = connectForWorkload(platform, addresses[at]!, credentials);
        this.#connections.add(etcd);
        return this.#options.storeClient(this.#recordingRevisions(etcd, node));
      },
      grpcAddresses: addresses,
      stopped: () => this.#closed || this.#options.isOver(),
      membership: undefined,
      ...(apiClient !== undefined && { apiClient }),
    };
    await run(platform, stage);
  }

  /** Wraps a client so that the revision of every response is recorded as observed. */
  #recordingRevisions(etcd: StoreConnection, node: string): StoreConnection {
    const offlineChecker = this.#offlineChecker;
    const recorded = async <T extends { readonly header: { readonly revision: number } }>(
      pending: Promise<T>,
    ): Promise<T> => {
      const response = await pending;
      offlineChecker.noteRevision(response.header.revision);
      return response;
    };
    const client = withOverrides(etcd, {
      range: (request) => recorded(etcd.range(request)),
      put: (request) => recorded(etcd.put(request)),
      deleteRange: (request) => recorded(etcd.deleteRange(request)),
      txn: (request) => recorded(etcd.txn(request)),
      compact: async (revision) => {
        await this.#options.awaitRead(revision);
        offlineChecker.emit(compactionRequested(revision));
        return recorded(etcd.compact(revision));
      },
    });
    return {
      ...client,
      node,
      closed: etcd.closed,
      close: () => {
        this.#connections.delete(etcd);
        etcd.close?.();
      },
    };
  }
}
