/**
 * Stands in for the enforcer on a node without nftables, where a pod that a NetworkPolicy restricts must not run.
 *
 * Invariants:
 * - U1: No container of such a pod starts, and one that runs is stopped.
 * - U2: A container that was already restricted and running when the agent started is reported, but not stopped,
 *   because a restart or an upgrade of the agent stops no container.
 */

import { matchesLabelSelector } from '../../api/meta/selector.ts';
import type { NetworkPolicy } from '../../api/types/networking.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { EventRecorder } from '../../client/event-recorder.ts';
import type { Informer } from '../../client/informer.ts';
import { networkPolicies, pods } from '../../client/resources.ts';
import { runTogether } from '../../client/run-together.ts';
import { createInformer } from '../../client/shared-informer.ts';
import type { PodNetworkPolicies } from '../../kubelet/pod/network-policies.ts';
import { RuntimeError, type Runtime } from '../../kubelet/runtime/runtime.ts';
import type { Platform } from '../../platform/platform.ts';
import { restricts } from '../../network-policy/policy-rules.ts';

const component = 'network-policy';
const cause = 'this node runs without nftables';
const remedy = 'give the node nftables and a pod network, or delete the policy';
/** How long the start of a container waits for the first list of policies. */
const syncMillisMax = 5000;
/** Changes within this interval are handled together. */
const batchMillis = 100;
/** The longest time that a restricted container gets to exit. */
const graceSecondsMax = 10;
const retryMillis = 5000;

type StoppingRuntime = Pick<Runtime, 'listPodSandbox' | 'listContainers' | 'stopContainer'>;

export class UnenforcedPolicies implements PodNetworkPolicies {
  readonly #platform: Platform;
  readonly #policies: Informer<NetworkPolicy>;
  readonly #pods: Informer<Pod>;
  readonly #events: EventRecorder;
  /** The IDs of the containers of U2. Undefined until they are known. */
  #spared: ReadonlySet<string> | undefined;

  /** `client` may read Pods and NetworkPolicies, and create Events. */
  constructor(platform: Platform, client: ApiClient, nodeName: string) {
    this.#platform = platform;
    this.#policies = createInformer(client, platform, networkPolicies);
    this.#pods = createInformer(client, platform, pods, { fieldSelector: `spec.nodeName=${nodeName}` });
    this.#events = new EventRecorder(platform, client, { component, host: nodeName });
  }

  /** There are no rules, so addresses do not matter. */
  track(): void {}

  /** Returns why the containers of `pod` must not start, or undefined. */
  async enforce(pod: Pod): Promise<string | undefined> {
    const isKnown = this.#policies.synced || (await this.#waitForPolicies());
    // A static pod belongs to the host's administrator, and must start without the API.
    if (!isKnown && pod.metadata.annotations?.['kubernetes.io/config.source'] === undefined)
      return 'this node has not yet read the NetworkPolicies';
    return this.#problemOf(pod);
  }

  async run(runtime: StoppingRuntime, signal: AbortSignal): Promise<void> {
    const { clock, lastingErrors } = this.#platform;
    let changed = Promise.withResolvers<void>();
    const wake = (): void => changed.resolve();
    for (const informer of [this.#policies, this.#pods])
      informer.addHandler({ added: wake, updated: wake, deleted: wake });
    const follow = async (each: AbortSignal): Promise<void> => {
      each.addEventListener('abort', wake, { once: true });
      if (!(await this.#policies.waitForSync(each)) || !(await this.#pods.waitForSync(each))) return;
      do {
        changed = Promise.withResolvers();
        try {
          await this.#stopRestricted(runtime);
          await changed.promise;
        } catch (error) {
          if (!(error instanceof RuntimeError))
            this.#platform.containment.contain('background-task', error, { task: component });
          const object = 'failed to stop the pods that NetworkPolicies restrict';
          lastingErrors?.publish({ component, object, cause: (error as Error).message, remedy });
          await clock.sleep(retryMillis, each);
        }
      } while (await clock.sleep(batchMillis, each));
    };
    const tasks = [this.#policies, this.#pods, this.#events].map(
      (one) => (each: AbortSignal) => one.run(each),
    );
    await runTogether([...tasks, follow], signal);
    lastingErrors?.clear(component);
  }

  async #waitForPolicies(): Promise<boolean> {
    const timeout = new AbortController();
    const timer = this.#platform.clock.setTimer(syncMillisMax, () => timeout.abort());
    return await this.#policies.waitForSync(timeout.signal).finally(() => timer.cancel());
  }

  #problemOf(pod: Pod): string | undefined {
    const policy = findRestrictingPolicy(
      this.#policies.lister.inNamespace(pod.metadata.namespace ?? ''),
      pod,
    );
    return policy && `cannot enforce the NetworkPolicy ${policy.metadata.name}, because ${cause}: ${remedy}`;
  }

  async #stopRestricted(runtime: StoppingRuntime): Promise<void> {
    const running: { readonly id: string; readonly pod: Pod; readonly problem: string }[] = [];
    const restricted = this.#pods.lister.list().flatMap((pod) => {
      const problem = this.#problemOf(pod);
      return problem === undefined ? [] : [{ pod, problem }];
    });
    for (const { id: sandboxId, config } of restricted.length === 0 ? [] : await runtime.listPodSandbox()) {
      // A static pod and its mirror pod have different UIDs.
      const found = restricted.find(
        ({ pod: { metadata } }) => metadata.namespace === config.namespace && metadata.name === config.name,
      );
      if (found === undefined) continue;
      for (const { id, state } of await runtime.listContainers(sandboxId))
        if (state === 'Running') running.push({ id, ...found });
    }
    const isFirst = this.#spared === undefined;
    const spared = (this.#spared ??= new Set(running.map(({ id }) => id)));
    const stopped = running.filter(({ id }) => !spared.has(id));
    for (const { pod, problem } of isFirst ? running : stopped)
      this.#events.record(pod, 'Warning', 'NetworkPolicyNotEnforced', problem);
    await Promise.all(
      stopped.map(({ id, pod }) =>
        runtime.stopContainer(
          id,
          1000 * Math.min(pod.spec.terminationGracePeriodSeconds ?? Infinity, graceSecondsMax),
        ),
      ),
    );
    const { lastingErrors } = this.#platform;
    lastingErrors?.clear(component);
    if (stopped.length === running.length) return;
    const object = 'running pods are not restricted by their NetworkPolicies';
    lastingErrors?.publish({ component, object, cause, remedy, isImmediate: true });
  }
}

/** Returns a policy that selects `pod` in a direction in which none of its policies allows all traffic. */
function findRestrictingPolicy(policies: readonly NetworkPolicy[], pod: Pod): NetworkPolicy | undefined {
  if (pod.spec.hostNetwork === true) return undefined;
  const selecting = policies.filter(({ spec }) =>
    matchesLabelSelector(spec?.podSelector ?? {}, pod.metadata.labels ?? {}),
  );
  for (const direction of ['ingress', 'egress'] as const) {
    const own = selecting.filter((policy) => restricts(policy, direction));
    const allowsAll = own.some(({ spec }) =>
      spec?.[direction]?.some((rule) => Object.values(rule).every((list) => list.length === 0)),
    );
    if (own.length > 0 && !allowsAll) return own[0];
  }
  return undefined;
}
