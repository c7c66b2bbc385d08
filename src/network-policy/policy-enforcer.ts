/**
 * Enforces NetworkPolicies on one node: a selected pod can send and receive only the traffic that one of its
 * policies allows.
 *
 * The enforcer reads NetworkPolicies, Pods and Namespaces through client/, and writes the nftables table
 * `network-policy`. It watches Pods and Namespaces only from the first policy on, because every node then receives
 * the events of every pod.
 *
 * Invariants:
 * - E1: The table is a function of the caches and of the addresses of the node's sandboxes, not of events.
 * - E2: Nothing is written until the caches in use have synced, so a restart never allows traffic that was blocked.
 * - E3: The node can always reach its pods, so policies do not affect the kubelet's probes. Replies to
 *   allowed traffic are allowed.
 * - E4: No container starts before the rules for its sandbox's address are in force (`enforce`). That needs no write
 *   to the API, so it also holds on a node that is cut off.
 * - E5: An invalid peer or port allows nothing, and its policy still isolates the selected pods.
 * - E6: While another program has removed the table, pods open and accept no new connections (FlushBarrier). One that
 *   was opened while it had changed the rules ends when they are restored.
 */

import { ApiError } from '../api/meta/status.ts';
import type { ApiObject } from '../api/types/meta.ts';
import type { NetworkPolicy } from '../api/types/networking.ts';
import type { Pod } from '../api/types/pod.ts';
import type { ApiClient } from '../client/api-client.ts';
import { keyOf, type Informer } from '../client/informer.ts';
import { namespaces, networkPolicies, pods } from '../client/resources.ts';
import { runTogether } from '../client/run-together.ts';
import { createInformer, Informers } from '../client/shared-informer.ts';
import type { NetworkCommands } from '../linux/network-commands.ts';
import { SavedState } from '../linux/saved-state.ts';
import { SkippedValueLog } from '../linux/skipped-values.ts';
import type { SkippedValue } from '../linux/skipped-values.ts';
import { NetworkError } from '../platform/errors.ts';
import type { Platform } from '../platform/platform.ts';
import { policyObjects, replyObjects } from './policy-rules.ts';
import { PolicyTable, type PolicyTableOptions } from './policy-table.ts';
import { SandboxAddresses } from './sandbox-addresses.ts';

/** Changes within this interval are batched into one sync. */
const minSyncMillis = 100;
/** The delay before a sync that threw is retried. The previous rules stay in force. */
const retryMillis = 5_000;
/** How long a container's start waits for the rules before the kubelet reports that, and how often it checks. */
const enforceMillisMax = 5_000;
const enforcePollMillis = 10;
/** A node whose API server does not respond within this time starts a new pod under the policies that it knows. */
const listMillisMax = 2_000;

export interface PolicyEnforcerOptions extends PolicyTableOptions {
  readonly client: ApiClient;
  readonly nodeName: string;
  readonly commands: NetworkCommands;
  /** Whether pods have outlived the previous agent process. */
  readonly hasRunningPods?: boolean;
}

export class PolicyEnforcer {
  readonly #platform: Platform;
  readonly #options: PolicyEnforcerOptions;
  readonly #peers: Informers;
  readonly #policies: Informer<NetworkPolicy>;
  readonly #addresses: SandboxAddresses;
  /** Whether the cluster had policies, for static pods that start before the API has responded. */
  readonly #hadPolicies: SavedState | undefined;
  /** Counts the changes of the inputs. `#written` is its value when the last completed sync began. */
  #version = 1;
  #written = 0;
  #table: PolicyTable | undefined;
  #wake = (): void => {};

  constructor(platform: Platform, options: PolicyEnforcerOptions) {
    this.#platform = platform;
    this.#options = options;
    this.#peers = new Informers(options.client, platform);
    this.#policies = createInformer(options.client, platform, networkPolicies);
    this.#addresses = new SandboxAddresses(options.nodeName);
    const { stateDirectory } = options;
    this.#hadPolicies =
      stateDirectory === undefined ? undefined : new SavedState(platform, stateDirectory, 'has-policies');
  }

  /** Records the addresses of a pod's sandbox. They are empty once it has none. */
  track(pod: Pod, ips: readonly string[]): void {
    if (this.#addresses.set(pod, ips) && this.#hasPolicies()) this.#changed();
  }

  /**
   * Waits until the policies of a tracked pod are in force. Returns why they are not, or undefined. For a new pod, that
   * includes the policies that the API has, because their watch can be behind that of the pods.
   */
  async enforce({ metadata }: Pod, isNew: boolean): Promise<string | undefined> {
    const policies = this.#policies;
    const stored = isNew ? await this.#listStored(metadata.namespace ?? '') : [];
    if (!policies.synced && stored.length === 0 && (await this.#hadPolicies?.load()) === 'false')
      return undefined;
    const isCached = (policy: NetworkPolicy): boolean =>
      Number(policies.lister.get(keyOf(policy))?.metadata.resourceVersion) >=
      Number(policy.metadata.resourceVersion);
    const { clock } = this.#platform;
    const deadlineMillis = clock.monotonicMillis() + enforceMillisMax;
    const until = async (isDone: () => boolean): Promise<boolean> => {
      while (!isDone() && clock.monotonicMillis() < deadlineMillis) await clock.sleep(enforcePollMillis);
      return isDone();
    };
    if (!(await until(() => policies.synced && stored.every(isCached))))
      return 'the node has not received them from the API';
    const version = this.#version;
    if (
      await until(() => !this.#hasPolicies() || (this.#written >= version && this.#table?.isInForce === true))
    )
      return undefined;
    return this.pods.synced
      ? 'nftables has not accepted their rules'
      : 'the node has not received the pods from the API';
  }

  /** The informer of all pods, which `run` starts at the first policy. */
  get pods(): Informer<Pod> {
    return this.#peers.get(pods);
  }

  /**
   * Runs until `signal` aborts. The table stays in place, so policies are still enforced while the agent
   * restarts. `sandboxes` are those that have outlived the previous process.
   */
  async run(
    signal: AbortSignal,
    sandboxes: readonly { readonly uid: string; readonly ip: string }[] = [],
  ): Promise<void> {
    for (const { uid, ip } of sandboxes) this.#addresses.adopt(uid, [ip]);
    const policyInformer = this.#policies;
    const peers = this.#peers;
    const [podInformer, namespaceInformer] = [this.pods, peers.get(namespaces)];
    const firstPolicy = Promise.withResolvers<void>();
    policyInformer.addHandler({ added: () => firstPolicy.resolve() });
    const watchPeers = async (taskSignal: AbortSignal): Promise<void> => {
      taskSignal.addEventListener('abort', () => firstPolicy.resolve(), { once: true });
      if (!taskSignal.aborted) await firstPolicy.promise;
      await peers.run(taskSignal);
    };
    const changed = (): void => this.#changed();
    const handler = { added: changed, deleted: changed };
    policyInformer.addHandler({ ...handler, updated: changed });
    namespaceInformer.addHandler({ ...handler, updated: ifDifferent(labelsOf, changed) });
    podInformer.addHandler({ ...handler, updated: ifDifferent(policyFieldsOf, changed) });
    const { commands, nodeName, hasRunningPods = false } = this.#options;
    const table = new PolicyTable(this.#platform, commands, this.#options);
    this.#table = table;
    let recorded: boolean | undefined;
    const sync = async (taskSignal: AbortSignal): Promise<void> => {
      taskSignal.addEventListener('abort', () => this.#wake(), { once: true });
      if (!(await policyInformer.waitForSync(taskSignal))) return;
      if (this.#hasPolicies() && !(await peers.waitForSync(taskSignal))) return;
      if (hasRunningPods) await table.resume();
      const skippedLog = new SkippedValueLog(this.#platform.logger);
      while (!taskSignal.aborted) {
        if (this.#written < this.#version) {
          const hasPolicies = this.#hasPolicies();
          if (hasPolicies !== recorded) this.#hadPolicies?.save(() => String(hasPolicies));
          recorded = hasPolicies;
          if (hasPolicies && !(await peers.waitForSync(taskSignal))) return;
          const version = this.#version;
          const inputs = {
            policies: policyInformer.lister.list(),
            pods: this.#addresses.applyTo(podInformer.lister.list()),
            namespaces: namespaceInformer.lister.list(),
          };
          try {
            const skipped: SkippedValue[] = [];
            await table.apply(policyObjects(inputs, nodeName, skipped), () => replyObjects(inputs, nodeName));
            skippedLog.update(skipped);
            this.#written = version;
          } catch (error) {
            this.#platform.containment.contain('background-task', error, {
              task: 'network-policy',
              retryMillis,
            });
            await this.#platform.clock.sleep(retryMillis, taskSignal);
          }
        } else {
          await new Promise<void>((resolve) => {
            this.#wake = resolve;
          });
        }
        await this.#platform.clock.sleep(minSyncMillis, taskSignal);
      }
    };
    try {
      await runTogether([(taskSignal) => policyInformer.run(taskSignal), watchPeers, sync], signal);
    } finally {
      await table.close();
      await this.#hadPolicies?.close();
    }
  }

  #hasPolicies(): boolean {
    return this.#policies.lister.list().length > 0;
  }

  #changed(): void {
    this.#version++;
    this.#wake();
  }

  /** Returns the policies of a namespace, or none if the API does not respond. */
  async #listStored(namespace: string): Promise<readonly NetworkPolicy[]> {
    const { client } = this.#options;
    try {
      return (
        await (client.withTimeout?.(listMillisMax) ?? client).resource(networkPolicies).list({ namespace })
      ).items;
    } catch (error) {
      if (error instanceof ApiError || error instanceof NetworkError) return [];
      throw error;
    }
  }
}

function ifDifferent<T extends ApiObject>(
  what: (object: T) => unknown,
  changed: () => void,
): (before: T, after: T) => void {
  return (before, after) => {
    if (JSON.stringify(what(before)) !== JSON.stringify(what(after))) changed();
  };
}

function labelsOf({ metadata }: ApiObject): unknown {
  return metadata.labels;
}

/** Returns the pod fields that affect policies, so that other status updates do not trigger a sync. */
function policyFieldsOf(
  pod: Parameters<typeof labelsOf>[0] & { readonly spec?: unknown; readonly status?: PodNetworkStatus },
): unknown {
  return [labelsOf(pod), pod.status?.podIP, pod.status?.podIPs, pod.status?.phase];
}

interface PodNetworkStatus {
  readonly podIP?: string;
  readonly podIPs?: unknown;
  readonly phase?: string;
}
