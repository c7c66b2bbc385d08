/**
 * Enforces NetworkPolicies on one node: a selected pod can send and receive only the traffic that one of its
 * policies allows.
 *
 * The enforcer reads NetworkPolicies, Pods and Namespaces through client/, and writes the nftables table
 * `network-policy`.
 *
 * Invariants:
 * - E1: The table is a function of the caches (`policyObjects`), not of events.
 * - E2: Nothing is written until all caches have synced, so a restart never allows traffic that was blocked.
 * - E3: The node can always reach its pods, so policies do not affect the kubelet's probes. Replies to
 *   allowed traffic are allowed.
 * - E4: A pod's policies apply from the time that its address appears in the API.
 * - E5: An invalid peer or port allows nothing, and its policy still isolates the selected pods.
 */

import type { ApiObject } from '../api/types/meta.ts';
import type { ApiClient } from '../client/api-client.ts';
import { namespaces, networkPolicies, pods } from '../client/resources.ts';
import { runTogether } from '../client/run-together.ts';
import { Informers } from '../client/shared-informer.ts';
import { cmd, joinLines, joinScripts } from '../linux/command-text.ts';
import type { CommandText } from '../linux/command-text.ts';
import type { NetworkCommands } from '../linux/network-commands.ts';
import { nftFamilies } from '../linux/nft-family.ts';
import { noObjects, ScriptLines } from '../linux/nft-objects.ts';
import type { NftObjects } from '../linux/nft-objects.ts';
import { NftWriter } from '../linux/nft-writer.ts';
import { SkippedValueLog } from '../linux/skipped-values.ts';
import type { SkippedValue } from '../linux/skipped-values.ts';
import type { Platform } from '../platform/platform.ts';
import { policyObjects, tableName } from './policy-rules.ts';

/** Changes within this interval are batched into one sync. */
const minSyncMillis = 100;
/** The delay before a sync that threw is retried. The previous rules stay in force. */
const retryMillis = 5_000;

export interface PolicyEnforcerOptions {
  readonly client: ApiClient;
  readonly nodeName: string;
  readonly commands: NetworkCommands;
}

export class PolicyEnforcer {
  readonly #platform: Platform;
  readonly #options: PolicyEnforcerOptions;

  constructor(platform: Platform, options: PolicyEnforcerOptions) {
    this.#platform = platform;
    this.#options = options;
  }

  /**
   * Runs until `signal` aborts. The table stays in place, so policies are still enforced while the agent
   * restarts.
   */
  async run(signal: AbortSignal): Promise<void> {
    const informers = new Informers(this.#options.client, this.#platform);
    const [policyInformer, podInformer, namespaceInformer] = [
      informers.get(networkPolicies),
      informers.get(pods),
      informers.get(namespaces),
    ];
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
    const sync = async (taskSignal: AbortSignal): Promise<void> => {
      taskSignal.addEventListener('abort', () => wake(), { once: true });
      if (!(await informers.waitForSync(taskSignal))) return;
      const table = new PolicyTable(this.#platform, this.#options.commands);
      const skippedLog = new SkippedValueLog(this.#platform.logger);
      while (!taskSignal.aborted) {
        if (isDirty) {
          isDirty = false;
          const inputs = {
            policies: policyInformer.lister.list(),
            pods: podInformer.lister.list(),
            namespaces: namespaceInformer.lister.list(),
          };
          try {
            const skipped: SkippedValue[] = [];
            await table.apply(policyObjects(inputs, this.#options.nodeName, skipped));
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
      await table.close();
    };
    await runTogether([(taskSignal) => informers.run(taskSignal), sync], signal);
  }
}

/** Tracks the last written table and applies changes to it incrementally. */
export class PolicyTable {
  readonly #writer: NftWriter;
  #objects: NftObjects = noObjects;

  constructor(platform: Platform, commands: NetworkCommands) {
    const fullScript = (): CommandText => {
      const lines = new ScriptLines();
      lines.change(noObjects, this.#objects);
      return joinScripts([
        ...nftFamilies.map(({ table, address }) => baseTableScript(table, address)),
        lines.text(),
      ]);
    };
    this.#writer = new NftWriter(platform, { commands, subject: 'NetworkPolicies', fullScript });
  }

  async apply(objects: NftObjects): Promise<void> {
    const lines = new ScriptLines();
    const abandoned = lines.change(this.#objects, objects);
    const script = lines.text();
    this.#objects = objects;
    await this.#writer.write(script);
    // Use a separate transaction, because older kernels cannot delete a chain until its references are gone.
    await this.#writer.write(joinLines(abandoned.map((chain) => cmd`delete chain ${chain}`)));
  }

  async close(): Promise<void> {
    await this.#writer.close();
  }
}

/**
 * Returns the table without policies. Pod-to-pod traffic must pass both egress and ingress, so each has its
 * own base chain: an accept ends only the current one.
 */
function baseTableScript(table: CommandText, address: CommandText): CommandText {
  return cmd`add table ${table} ${tableName}
delete table ${table} ${tableName}
table ${table} ${tableName} {
  comment "NetworkPolicies, written by drydock";
  map ingress-pods { type ${address} : verdict; }
  map egress-pods { type ${address} : verdict; }
  chain forward-egress {
    type filter hook forward priority 10;
    ct state established,related accept
    ${table} saddr vmap @egress-pods
  }
  chain forward-ingress {
    type filter hook forward priority 20;
    ct state established,related accept
    ${table} daddr vmap @ingress-pods
  }
  chain input-egress {
    type filter hook input priority 10;
    ct state established,related accept
    meta l4proto { icmp, ipv6-icmp } accept
    # Always allow the node's DNS server. Otherwise a policy that allows DNS would have to list every node.
    th dport 53 accept
    ${table} saddr vmap @egress-pods
  }
}
`;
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
