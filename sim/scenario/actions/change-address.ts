import { ScenarioError } from '../../cluster/input/scenario-error.ts';
import {
  hostsOf,
  rolesOf,
  rolesSchema,
  supportedOnHosts,
  type PortableAction,
  type Roles,
} from './action.ts';
import { internalFault } from './footprint.ts';

/**
 * `change-address: agent-1` replaces the address of a host, as DHCP does. An agent has to notice it. A server is
 * restarted with `--advertise-address`. A host that is down boots with the new address.
 */
export const changeAddress: PortableAction<Roles> = {
  name: 'change-address',
  ...internalFault,
  schema: rolesSchema,
  roles: rolesOf,
  real: supportedOnHosts,
  perform(value, context) {
    const hosts = hostsOf(value, context);
    for (const { name, commands } of hosts) {
      if (commands?.changeAddress === undefined)
        throw new ScenarioError(`cannot change the address of ${name}: it is neither a server nor an agent`);
      commands.changeAddress();
    }
    return {
      hosts,
      effect:
        hosts.some(({ isUp }) => isUp) || (() => hosts.some(({ isUp }) => isUp) || 'the host stayed down'),
      faults: [],
    };
  },
};
