/**
 * Powers off lost hosts with the operator's command, marks their nodes out of service, and removes that mark after a
 * reboot. docs/guides/storage.md describes it.
 *
 * Invariants:
 * - F1: Only the store's leader acts, and it runs the command only after a read from a quorum.
 * - F2: A node is marked only if the command has succeeded, and the node has not returned since it started.
 * - F3: The command comes from this server's configuration. Its only input from the API is the node's name.
 */

import { ApiError, isApiError } from '../../api/meta/status.ts';
import { outOfServiceKey, outOfServiceTaint } from '../../api/nodes/node-state.ts';
import { isPlannedStop } from '../../api/nodes/planned-stop.ts';
import type { Node } from '../../api/types/node.ts';
import type { CachedObjects } from '../../apiserver/admission/cached-objects.ts';
import { defineLimit } from '../../base/limits.ts';
import { inParallel } from '../../base/parallel.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { EventRecorder } from '../../client/event-recorder.ts';
import { leases, nodes, pods } from '../../client/resources.ts';
import { runTogether } from '../../client/run-together.ts';
import { heartbeatNamespace } from '../../controllers/nodes/node-health.ts';
import { EtcdError } from '../../etcd/errors.ts';
import { NetworkError } from '../../platform/errors.ts';
import { retriedRemedy } from '../../platform/lasting-errors.ts';
import type { Platform } from '../../platform/platform.ts';
import type { StoreMembership } from '../server/store.ts';
import type { ServerSettings } from '../settings.ts';
import { lostServers } from '../suspicion/decision.ts';
import {
  awaitsFence,
  bootOf,
  findObstacle,
  hasOldPod,
  hasRebooted,
  markedBootAnnotation,
  markedBootOf,
  type Hosts,
} from './decision.ts';
import { StoppedHosts } from './stopped-hosts.ts';

const component = 'fencing';
const passMillis = 1000;
/** The pause after a command that has failed. */
const retryMillis = 30_000;
/** A problem is reported again at each pass, so this only bridges a slow one. */
const reportMillis = 10_000;
const obstacleRemedy =
  'start the agent if its host runs; otherwise the host is fenced once that cause has ended';
const concurrentCommandsMax = defineLimit('cluster.concurrent-fence-commands', 8, [1, 2]);
/** Other controllers write a lost node at about the same time. After these attempts, the command runs again. */
const markAttemptsMax = defineLimit('cluster.fence-mark-attempts', 5, [1, 2]);

/** Powers off a node's host. Resolves with undefined once it is off, and otherwise with the cause. */
export type Fence = (nodeName: string, signal: AbortSignal) => Promise<string | undefined>;

export interface FencerOptions {
  readonly settings: Pick<ServerSettings, 'name' | 'apiListen'>;
  readonly membership: Pick<StoreMembership, 'contacts'>;
  readonly client: ApiClient;
  readonly objects: Pick<CachedObjects, 'list'>;
  /** Without it, only the operator marks nodes. */
  readonly fence: Fence | undefined;
}

export class Fencer {
  readonly #platform: Platform;
  readonly #options: FencerOptions;
  readonly #recorder: EventRecorder;
  readonly #stopped: StoppedHosts;
  /** The lost nodes whose agents were stopped on purpose, as this server last read them while it led. */
  #stoppedNodes: readonly Node[] = [];
  /** The last failure of the command, by the UID of each node that still awaits it. */
  readonly #failures = new Map<string, { readonly cause: string; readonly atMillis: number }>();

  constructor(platform: Platform, options: FencerOptions) {
    this.#platform = platform;
    this.#options = options;
    this.#recorder = new EventRecorder(platform, options.client, { component });
    this.#stopped = new StoppedHosts(platform);
  }

  run(signal: AbortSignal): Promise<void> {
    const { fence } = this.#options;
    const tasks = [
      (each: AbortSignal) => this.#recorder.run(each),
      (each: AbortSignal) => this.#repeat((all) => this.#followMarks(all), each),
    ];
    if (fence !== undefined)
      tasks.push(
        (each) => this.#repeat((all) => this.#fenceLost(all, fence, each), each),
        (each) => this.#repeat(() => this.#stopped.probe(this.#stoppedNodes), each),
      );
    return runTogether(tasks, signal);
  }

  async #repeat(pass: (cached: readonly Node[]) => Promise<void>, signal: AbortSignal): Promise<void> {
    while (await this.#platform.clock.sleep(passMillis, signal)) {
      try {
        await pass(await this.#options.objects.list<Node>(nodes));
      } catch (error) {
        if (!(error instanceof ApiError || error instanceof NetworkError || error instanceof EtcdError))
          throw error;
        this.#report('nodes', error.message);
      }
    }
  }

  async #fenceLost(cached: readonly Node[], fence: Fence, signal: AbortSignal): Promise<void> {
    const lost = cached.filter(awaitsFence);
    for (const uid of this.#failures.keys())
      if (!lost.some(({ metadata }) => metadata.uid === uid)) this.#failures.delete(uid);
    const hosts = lost.length === 0 ? undefined : await this.#readHosts();
    this.#stoppedNodes =
      hosts?.nodes.filter((node) => awaitsFence(node) && hosts.stoppedSilenceMillisOf(node) !== undefined) ??
      [];
    if (hosts === undefined) return;
    const due = hosts.nodes.filter((node) => awaitsFence(node) && this.#isDue(node, hosts));
    // The others get new evidence in the next pass, because a command can take long.
    await inParallel(due.slice(0, concurrentCommandsMax.value), Infinity, async (node) => {
      const { name, uid } = node.metadata;
      this.#platform.logger.info('running the fence command', { node: name });
      const cause = await fence(name, signal);
      if (cause === undefined) return await this.#mark(node);
      this.#failures.set(uid, { cause, atMillis: this.#platform.clock.monotonicMillis() });
      this.#platform.logger.warn('fence command failed, retrying', { node: name, cause });
      this.#recorder.record(
        node,
        'Warning',
        'FenceFailed',
        'the fence command did not confirm that the host is off',
      );
    });
  }

  /** Returns undefined unless this server leads the store (F1). */
  async #readHosts(): Promise<Hosts | undefined> {
    const { settings, membership, client } = this.#options;
    const { isLeader, peers } = await membership.contacts();
    if (!isLeader) return undefined;
    const heartbeats = (await client.resource(leases).list({ namespace: heartbeatNamespace })).items;
    const silent = new Set(lostServers(peers).filter(({ isStalled }) => isStalled !== true));
    return {
      nodes: (await client.resource(nodes).list()).items,
      servers: [
        { name: settings.name, host: settings.apiListen.host, responds: true },
        ...peers.map((peer) => ({ ...peer, responds: !silent.has(peer) })),
      ],
      stoppedSilenceMillisOf: (node) =>
        isPlannedStop(heartbeats.find(({ metadata }) => metadata.name === node.metadata.name))
          ? this.#stopped.silentMillisOf(node)
          : undefined,
    };
  }

  /** Reports the cause if the command does not run now. */
  #isDue(node: Node, hosts: Hosts): boolean {
    const object = `Node ${node.metadata.name}`;
    const obstacle = findObstacle(node, hosts);
    const failure = this.#failures.get(node.metadata.uid);
    if (obstacle !== undefined)
      this.#report(object, `its host is not fenced, because ${obstacle}`, obstacleRemedy);
    else if (failure !== undefined) this.#report(object, `the fence command failed: ${failure.cause}`);
    const sinceMillis = this.#platform.clock.monotonicMillis() - (failure?.atMillis ?? -Infinity);
    return obstacle === undefined && sinceMillis >= retryMillis;
  }

  async #mark(fenced: Node): Promise<void> {
    for (let attempt = 0; attempt < markAttemptsMax.value; attempt++) {
      const node = await this.#options.client.resource(nodes).get(fenced.metadata.name);
      if (node.metadata.uid !== fenced.metadata.uid || bootOf(node) !== bootOf(fenced) || !awaitsFence(node))
        return;
      if (await this.#patch(node, bootOf(node), [...(node.spec.taints ?? []), outOfServiceTaint]))
        return this.#announce(node, 'Warning', 'Fenced', 'host is off, marking its node out of service');
    }
  }

  async #followMarks(cached: readonly Node[]): Promise<void> {
    const { membership, client } = this.#options;
    const changed = cached.filter(
      (node) => hasRebooted(node) || markedBootOf(node) !== node.metadata.annotations?.[markedBootAnnotation],
    );
    if (changed.length === 0 || !(await membership.contacts()).isLeader) return;
    for (const node of changed) {
      if (!hasRebooted(node)) {
        await this.#patch(node, markedBootOf(node), node.spec.taints);
        continue;
      }
      const own = await client.resource(pods).list({ fieldSelector: `spec.nodeName=${node.metadata.name}` });
      const taints = node.spec.taints?.filter(({ key }) => key !== outOfServiceKey);
      if (!hasOldPod(node, own.items) && (await this.#patch(node, undefined, taints)))
        this.#announce(
          node,
          'Normal',
          'BackInService',
          'host has booted again, returning its node to service',
        );
    }
  }

  /** Returns false if the node has changed since it was read. */
  async #patch(
    { metadata }: Node,
    boot: string | undefined,
    taints: Node['spec']['taints'],
  ): Promise<boolean> {
    const { name, uid, resourceVersion } = metadata;
    const annotations = { [markedBootAnnotation]: boot ?? null };
    try {
      await this.#options.client
        .resource(nodes)
        .patch(
          name,
          { metadata: { uid, resourceVersion, annotations }, spec: { taints } },
          { type: 'merge' },
        );
      return true;
    } catch (error) {
      if (isApiError(error, 'Conflict') || isApiError(error, 'NotFound')) return false;
      throw error;
    }
  }

  #announce(node: Node, type: 'Normal' | 'Warning', reason: string, message: string): void {
    this.#platform.logger.info(message, { node: node.metadata.name });
    this.#recorder.record(node, type, reason, message);
  }

  #report(object: string, cause: string, remedy = retriedRemedy): void {
    this.#platform.lastingErrors?.publish({ component, object, cause, remedy, lifetimeMillis: reportMillis });
  }
}
