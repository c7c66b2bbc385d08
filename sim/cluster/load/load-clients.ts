import { ApiError } from '../../../src/api/meta/status.ts';
import { matchesLabelSelector, type Labels } from '../../../src/api/meta/selector.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import {
  nodeOf,
  serviceAccountGroups,
  serviceAccountOf,
  serviceAccountUser,
} from '../../../src/apiserver/authentication/well-known-users.ts';
import type { ApiClient } from '../../../src/client/api-client.ts';
import { createApiClient } from '../../../src/client/http-api-client.ts';
import { pods } from '../../../src/client/resources.ts';
import { NetworkError } from '../../../src/platform/errors.ts';
import type { Identity } from '../../../src/platform/network.ts';
import type { Host } from '../../engine/host.ts';
import type { World } from '../../engine/world.ts';
import type { ClusterState } from '../cluster-state.ts';
import { ScenarioError } from '../input/scenario-error.ts';
import { apiAddressesFrom } from '../server-host.ts';
import type { StoreHosts } from '../store-hosts.ts';
import { loadAgentPrefix, type LoadTally } from './load-tally.ts';

export interface LoadOptions {
  /** The number of clients, or the labels of the pods that each run one. */
  readonly clients: number | Labels;
  /** Defaults to the pod's service account, or else to the administrator. */
  readonly user: string | undefined;
  readonly groups: readonly string[];
  /** The time between two requests of one client. */
  readonly everyMillis: number;
  readonly timeoutMillis: number;
  /** About how much each request adds to the store. */
  readonly writtenBytes: number;
  readonly send: (api: ApiClient, place: RequestPlace) => Promise<unknown>;
}

interface RequestPlace {
  readonly host: string;
  /** The numbers of the client and of the request, each unique in the step. */
  readonly client: number;
  readonly request: number;
}

interface LoadContext {
  readonly world: World;
  readonly state: ClusterState;
  readonly store: StoreHosts;
}

const podPollMillis = 250;
/** These bound the time and the memory that one step can take. */
const requestsMax = 200_000;
const writtenMibMax = 128;

/** The clients of an `api-load` step. Each sends at its rate whether or not it gets responses, and never retries. */
export class LoadClients {
  /** The number of clients that have started. */
  started = 0;
  readonly #options: LoadOptions;
  readonly #tally: LoadTally;
  readonly #context: LoadContext;
  /** By pod UID, whether the pod's client still runs. */
  readonly #podClients = new Map<string, () => boolean>();

  constructor(options: LoadOptions, tally: LoadTally, context: LoadContext) {
    this.#options = options;
    this.#tally = tally;
    this.#context = context;
  }

  start(): void {
    const { clients } = this.#options;
    if (typeof clients !== 'number') return this.#followPods(clients);
    for (let i = 0; i < clients; i++) this.#startClient(this.#context.world.host('operator'));
  }

  #followPods(matchLabels: Labels): void {
    const { world, state } = this.#context;
    if (world.now >= this.#tally.untilMillis) return;
    for (const [uid, isRunning] of this.#podClients) if (!isRunning()) this.#podClients.delete(uid);
    for (const pod of state.list(pods)) {
      const { uid, labels } = pod.metadata;
      if (this.#podClients.has(uid) || !matchesLabelSelector({ matchLabels }, labels)) continue;
      const [container] = state.containers(uid);
      const host = container && world.host(container.node);
      if (host?.isUp === true) this.#podClients.set(uid, this.#startClient(host, pod));
    }
    world.schedule(podPollMillis, 'api-load', () => this.#followPods(matchLabels));
  }

  /** Returns a function that reports whether the client still runs. */
  #startClient(host: Host, pod?: Pod): () => boolean {
    const { world, state, store } = this.#context;
    const { everyMillis, timeoutMillis } = this.#options;
    const { name, untilMillis } = this.#tally;
    const { incarnation } = host;
    const client = this.started++;
    const platform = host.platformAs(this.#identityOf(pod));
    const api = createApiClient(platform, {
      servers: () => apiAddressesFrom(store.hosts, client % store.hosts.length),
      tls: 'mutual',
      userAgent: loadAgentPrefix + name,
      requestTimeoutMillis: timeoutMillis,
    });
    let hasEnded = false;
    const isRunning = (): boolean => {
      hasEnded ||=
        !incarnation.alive || (pod !== undefined && state.containers(pod.metadata.uid).length === 0);
      return !hasEnded;
    };
    host.runTask('api-load', async () => {
      // A client sends soon after its start, as a real agent does, but not in step with the others.
      const delayMillisMax = Math.min(everyMillis, podPollMillis);
      await platform.clock.sleep(world.random.stream(loadAgentPrefix + name).between(0, delayMillisMax));
      while (world.now < untilMillis && isRunning()) {
        incarnation.guard(this.#send(api, host, client));
        await platform.clock.sleep(everyMillis);
      }
    });
    return isRunning;
  }

  #identityOf(pod: Pod | undefined): Identity {
    const { user = pod && accountOf(pod), groups } = this.#options;
    return identityOfUser(user, groups);
  }

  async #send(api: ApiClient, { name: host, incarnation }: Host, client: number): Promise<void> {
    const { world } = this.#context;
    const tally = this.#tally;
    const pending = { sentAtMillis: world.now, isAwaited: () => incarnation.alive };
    tally.sent(pending);
    this.#checkLimits();
    try {
      await this.#options.send(api, { host, client, request: tally.counts.requests });
      tally.ended(pending, 'succeeded', world.now);
    } catch (error) {
      if (!(error instanceof ApiError || error instanceof NetworkError)) throw error;
      const code = error instanceof ApiError ? error.status.code : error.code;
      tally.ended(pending, code === 429 ? 'rejected' : 'failed', world.now);
      tally.hasTimedOut ||= code === 'ETIMEDOUT' || code === 504;
      tally.wasReset ||= code === 'ECONNRESET';
      tally.lastError = error.message;
    }
  }

  #checkLimits(): void {
    const { name, counts } = this.#tally;
    if (counts.requests > requestsMax)
      throw new ScenarioError(
        `api-load ${name} has sent more than ${requestsMax} requests; lower its rate, and raise the costs in cluster.api-server`,
      );
    const writes = counts.requests - counts.rejected - counts.failed;
    if (writes * this.#options.writtenBytes > writtenMibMax * 1024 ** 2)
      throw new ScenarioError(
        `api-load ${name} has written more than ${writtenMibMax} MiB; lower its rate or size, and cluster.quota-bytes`,
      );
  }
}

function accountOf({ metadata: { namespace = 'default' }, spec }: Pod): string {
  return serviceAccountUser({ namespace, name: spec.serviceAccountName ?? 'default' });
}

/** Adds the groups that the name of a node or a service account implies. The default is an administrator. */
export function identityOfUser(user: string | undefined, groups: readonly string[] = []): Identity {
  if (user === undefined) return { user: 'kubernetes-admin', groups: ['system:masters'] };
  if (nodeOf(user) !== undefined) return { user, groups: ['system:nodes', ...groups] };
  const account = serviceAccountOf(user);
  return { user, groups: [...(account ? serviceAccountGroups(account.namespace) : []), ...groups] };
}
