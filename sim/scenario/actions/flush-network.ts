import { objectSchema } from '../../cluster/input/schema.ts';
import {
  hostsOf,
  rolesOf,
  rolesSchema,
  supportedOnHosts,
  type PortableAction,
  type Roles,
} from './action.ts';
import { networkParts, type NetworkPart } from '../../engine/fault-target.ts';
import { onlyOnRealHosts } from '../effects.ts';
import { internalFault } from './footprint.ts';

interface Flush {
  readonly host: Roles;
  readonly what: NetworkPart;
}

/**
 * `flush-network: {host: agent-1, what: nftables}` removes kernel state of an agent, as another program on its host
 * might. The run fails unless the agent restores it within 10 s. Simulated hosts have no kernel, so there the step only
 * adds a notice.
 */
export const flushNetwork: PortableAction<Flush> = {
  name: 'flush-network',
  ...internalFault,
  schema: {
    ...objectSchema({ host: rolesSchema, what: { enum: networkParts } }, ['host', 'what']),
    description: '{host: agent-1, what: nftables}',
  },
  roles: (value) => rolesOf(value.host),
  real: { ...supportedOnHosts, needs: () => ['nftables'] },
  perform({ host, what }, context) {
    const hosts = hostsOf(host, context);
    for (const { name, commands } of hosts) {
      if (commands?.flushNetwork !== undefined) commands.flushNetwork(what);
      else
        context.notice(`flush-network has no effect on ${name}, because it has no pod network in a kernel`);
    }
    return {
      hosts,
      effect: hosts.some(({ commands }) => commands?.flushNetwork !== undefined) || onlyOnRealHosts,
      faults: [],
    };
  },
};
