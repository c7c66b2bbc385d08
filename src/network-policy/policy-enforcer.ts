/**
 * Enforces NetworkPolicies on one node: a selected pod can send and receive only the traffic that one of its
 * policies allows.
 *
 * The enforcer reads NetworkPolicies, Pods and Namespaces through client/, and writes the nftables table
 * `network-policy`. It watches Pods and Namespaces only from the first policy on, because every node then receives
 * the events of every pod.
 *
 * Invariants:
 * - E1: The table is a function of the caches (`policyObjects`), not of events.
 * - E2: Nothing is written until the caches in use have synced, so a restart never allows traffic that was blocked.
 * - E3: The node can always reach its pods, so policies do not affect the kubelet's probes. Replies to
 *   allowed traffic are allowed.
 * - E4: A pod's policies apply from the time that its address appears in the API.
 * - E5: An invalid peer or port allows nothing, and its policy still isolates the selected pods.
 * - E6: A connection that was opened while another program had removed the rules ends when they are restored.
 */

import type { ApiObject } from '../api/types/meta.ts';
import type { Pod } from '../api/types/pod.ts';
import { deferred } from '../base/deferred.ts';
import type { ApiClient } from '../client/api-client.ts';
import type { Informer } from '../client/informer.ts';
import { namespaces, networkPolicies, pods } from '../client/resources.ts';
import { runTogether } from '../client/run-together.ts';
import { createInformer, Informers } from '../client/shared-informer.ts';
import type { NetworkCommands } from '../linux/network-commands.ts';
import { SkippedValueLog } from '../linux/skipped-values.ts';
import type { SkippedValue } from '../linux/skipped-values.ts';
import type { Platform } from '../platform/platform.ts';
import { policyObjects, replyObjects } from './policy-rules.ts';
import { PolicyTable, type PolicyTableOptions } from './policy-table.ts';

/** Changes within this interval are batched into one sync. */
const minSyncMillis = 100;
/** The delay before a sync that threw is retried. The previous rules stay in force. */
const retryMillis = 5_000;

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

  constructor(platform: Platform, options: PolicyEnforcerOptions) {
    this.#platform = platform;
    this.#options = options;
    this.#peers = new Informers(options.client, platform);
  }

  /** The informer of all pods, which `run` starts at the first policy. */
  get pods(): Informer<Pod> {
    return this.#peers.get(pods);
  }

  /**
   * Runs until `signal` aborts. The table stays in place, so policies are still enforced while the agent
   * restarts.
   */
  async run(signal: AbortSignal): Promise<void> {
    const policyInformer = createInformer(this.#options.client, this.#platform, networkPolicies);
    const peers = this.#peers;
    const [podInformer, namespaceInformer] = [this.pods, peers.get(namespaces)];
    const hasPolicies = (): boolean => policyInformer.lister.list().length > 0;
    const firstPolicy = deferred<void>();
    policyInformer.addHandler({ added: () => firstPolicy.resolve() });
    const watchPeers = async (taskSignal: AbortSignal): Promise<void> => {
      taskSignal.addEventListener('abort', () => firstPolicy.resolve(), { once: true });
      if (!taskSignal.aborted) await firstPolicy.promise;
      await peers.run(taskSignal);
    };
    let isDirty = true;
    let wake = (): void => {};
    const changed = (): void => {
      isDirty = true;
      wake();
    };
    const handler = { added: changed, deleted: changed };
    policyInformer.addHandler({ ...handler, updated: changed });
    namespaceInformer.addHandler({ ...handler, updated: ifDifferent(labelsOf, changed) });
    podInformer.addHandler({ ...handler, updated: ifDifferent(policyFieldsOf, changed) });
    const { commands, nodeName, hasRunningPods = false } = this.#options;
    const table = new PolicyTable(this.#platform, commands, this.#options);
    const sync = async (taskSignal: AbortSignal): Promise<void> => {
      taskSignal.addEventListener('abort', () => wake(), { once: true });
      if (!(await policyInformer.waitForSync(taskSignal))) return;
      if (hasPolicies() && !(await peers.waitForSync(taskSignal))) return;
      if (hasRunningPods) await table.resume();
      const skippedLog = new SkippedValueLog(this.#platform.logger);
      while (!taskSignal.aborted) {
        if (isDirty) {
          if (hasPolicies() && !(await peers.waitForSync(taskSignal))) return;
          isDirty = false;
          const inputs = {
            policies: policyInformer.lister.list(),
            pods: podInformer.lister.list(),
            namespaces: namespaceInformer.lister.list(),
          };
          try {
            const skipped: SkippedValue[] = [];
            await table.apply(policyObjects(inputs, nodeName, skipped), () => replyObjects(inputs, nodeName));
            skippedLog.update(skipped);
          } catch (error) {
            this.#platform.containment.contain('background-task', error, {
              task: 'network-policy',
              retryMillis,
            });
            isDirty = true;
            await this.#platform.clock.sleep(retryMillis, taskSignal);
          }
        } else {
          await new Promise<void>((resolve) => {
            wake = resolve;
          });
        }
        await this.#platform.clock.sleep(minSyncMillis, taskSignal);
      }
    };
    try {
      await runTogether([(taskSignal) => policyInformer.run(taskSignal), watchPeers, sync], signal);
    } finally {
      await table.close();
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
