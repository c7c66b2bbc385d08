/** What the actions have in common that send a signal to the main process of hosts. */

import { either, objectSchema } from '../../cluster/input/schema.ts';
import { roleText } from '../../cluster/roles.ts';
import type { TargetHost } from '../../engine/fault-target.ts';
import {
  hostsOf,
  processEffect,
  rolesOf,
  rolesSchema,
  selectorTest,
  supportedEverywhere,
  type PortableAction,
  type Roles,
} from './action.ts';
import { hostFault } from './footprint.ts';
import { hostsDown } from './fault.ts';

type SignalTarget = Roles | { readonly host: Roles };

/**
 * A selector of pods needs the key `host`, because the signal reaches the agent of their node and leaves the pods
 * running. `podStep` names the step that sends the same signal to pods.
 */
export function signalAction(
  name: string,
  podStep: string,
  send: (host: TargetHost) => void,
): PortableAction<SignalTarget> {
  return {
    name,
    ...hostFault,
    schema: either(
      { type: 'object', not: selectorTest },
      { ...objectSchema({ host: rolesSchema }, ['host']), description: '{host: {pod: db-0}}' },
      rolesSchema,
    ),
    roles: (value) => rolesOf(targetOf(value)),
    check(value) {
      if (hasHostKey(value)) return undefined;
      const ofPods = rolesOf(value).find((role) => typeof role === 'object' && (role.pod ?? role.pods));
      return (
        ofPods &&
        `would leave the pods running, and stop the agent of their node; write \`${podStep}: ${roleText(ofPods)}\` for the pods, or \`${name}: {host: ${roleText(ofPods)}}\` for the agent`
      );
    },
    real: supportedEverywhere,
    perform(value, context) {
      const hosts = hostsOf(targetOf(value), context);
      const effect = processEffect(hosts);
      for (const host of hosts) send(host);
      return { hosts, effect, faults: [hostsDown(hosts)] };
    },
  };
}

function hasHostKey(value: SignalTarget): value is { readonly host: Roles } {
  return typeof value === 'object' && 'host' in value;
}

function targetOf(value: SignalTarget): Roles {
  return hasHostKey(value) ? value.host : value;
}
