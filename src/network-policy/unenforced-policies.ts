/** Reports the NetworkPolicies of a node that cannot enforce them, so that none is silently ignored. */

import type { ApiObject } from '../api/types/meta.ts';
import type { ApiClient } from '../client/api-client.ts';
import { EventRecorder } from '../client/event-recorder.ts';
import { networkPolicies } from '../client/resources.ts';
import { runTogether } from '../client/run-together.ts';
import { createInformer } from '../client/shared-informer.ts';
import type { Platform } from '../platform/platform.ts';

const component = 'network-policy';

interface UnenforcedPolicyOptions {
  readonly client: ApiClient;
  readonly nodeName: string;
  /** Why the node cannot use nftables. */
  readonly cause: string;
}

/** Gives each NetworkPolicy a Warning event, and publishes a lasting error while any exists. */
export async function reportUnenforcedPolicies(
  platform: Platform,
  { client, nodeName, cause }: UnenforcedPolicyOptions,
  signal: AbortSignal,
): Promise<void> {
  const { lastingErrors } = platform;
  const remedy = 'install nftables, and restart the node';
  const informer = createInformer(client, platform, networkPolicies);
  const recorder = new EventRecorder(platform, client, { component, host: nodeName });
  const added = (policy: ApiObject): void => {
    const message = `node ${nodeName} does not enforce this policy, because it cannot use nftables (${cause}): ${remedy}`;
    recorder.record(policy, 'Warning', 'NotEnforced', message);
    const object = 'NetworkPolicies are not enforced';
    lastingErrors?.publish({ component, object, cause, remedy, isImmediate: true });
  };
  const deleted = (): void => {
    if (informer.lister.list().length === 0) lastingErrors?.clear(component);
  };
  informer.addHandler({ added, deleted });
  await runTogether([(each) => informer.run(each), (each) => recorder.run(each)], signal);
  lastingErrors?.clear(component);
}
