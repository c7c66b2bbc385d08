import type { Hindsight } from '../checkers/offline/offline-checker.ts';
import { compactionAsked } from '../checkers/offline/offline-checker.ts';
import { connectForWorkload } from '../workloads/boot-workloads.ts';
import { workloads, type Workloads } from '../workloads/registry.ts';
import type { Actor, StoreConnection, WorkloadStage } from '../workloads/workload.ts';
import { withOverrides } from '../../src/etcd/client/client.ts';
import { NetworkError } from '../../src/platform/errors.ts';
import { ConsoleLogger } from '../../src/platform/os/console-logger.ts';
import { createOsPlatform } from '../../src/platform/os/os-platform.ts';
import type { Platform } from '../../src/platform/platform.ts';
import type { RealSite } from './live-cluster.ts';

export interface RealActorsOptions {
  /** How long clients keep starting new operations. */
  readonly durationMillis: number;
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
  readonly #ground: RealSite;
  readonly #hindsight: Hindsight;
  readonly #options: RealActorsOptions;
  readonly #connections = new Set<StoreConnection>();
  #closed = false;

  constructor(ground: RealSite, hindsight: Hindsight, options: RealActorsOptions) {
    this.#ground = ground;
    this.#hindsight = hindsight;
    this.#options = options;
  }

  /** Starts all actors. Rejects if one of them throws, and never resolves. */
  boot(chosen: Workloads): Promise<never> {
    return new Promise((_resolve, reject) => {
      for (const { name, actors } of workloads) {
        const value = chosen[name as keyof Workloads];
        if (value === undefined) continue;
        for (const [i, actor] of actors(value).entries()) {
          this.#live(actor, i).catch((error: unknown) => {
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

  async #live({ name, run }: Actor, index: number): Promise<void> {
    const ground = this.#ground;
    const addresses = await ground.addActor(name);
    const platform: Platform = {
      ...createOsPlatform({ hostname: name, logger: new ConsoleLogger({ level: 'error', write: () => {} }) }),
      random: ground.random.stream(`app/${name}`),
    };
    let next = index;
    const apiClient = ground.apiClient(index);
    const stage: WorkloadStage = {
      bus: this.#hindsight,
      connect: async (_kind, credentials) => {
        const at = next++ % addresses.length;
        const { name: node, isUp } = ground.members[at]!;
        if (!isUp || this.#closed) throw new NetworkError('ECONNREFUSED', `${node} is not running`);
        const etcd = connectForWorkload(platform, addresses[at]!, credentials);
        this.#connections.add(etcd);
        return this.#options.storeClient(this.#noting(etcd, node));
      },
      grpcAddresses: addresses,
      stopped: () => this.#closed || ground.now >= this.#options.durationMillis,
      membership: undefined,
      ...(apiClient !== undefined && { apiClient }),
    };
    await run(platform, stage);
  }

  /** Wraps a client so that the revision of every response is recorded as observed. */
  #noting(etcd: StoreConnection, node: string): StoreConnection {
    const hindsight = this.#hindsight;
    const noted = async <T extends { readonly header: { readonly revision: number } }>(
      answer: Promise<T>,
    ): Promise<T> => {
      const told = await answer;
      hindsight.know(told.header.revision);
      return told;
    };
    const client = withOverrides(etcd, {
      range: (request) => noted(etcd.range(request)),
      put: (request) => noted(etcd.put(request)),
      deleteRange: (request) => noted(etcd.deleteRange(request)),
      txn: (request) => noted(etcd.txn(request)),
      compact: (revision) => {
        hindsight.emit(compactionAsked(revision));
        return noted(etcd.compact(revision));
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
