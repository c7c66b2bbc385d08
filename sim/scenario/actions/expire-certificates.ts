import { ScenarioError } from '../../cluster/input/scenario-error.ts';
import { either, objectSchema } from '../../cluster/input/schema.ts';
import type { TargetHost } from '../../engine/fault-target.ts';
import {
  hostsOf,
  operation,
  rolesOf,
  rolesSchema,
  selectorTest,
  type OperatorContext,
  type PortableAction,
  type Roles,
} from './action.ts';
import { createJoinToken } from './join.ts';
import { internalFault } from './footprint.ts';

interface Expiry {
  readonly host: Roles;
  readonly repair?: boolean;
}

const notJoined = 'no selected host had joined the cluster';

/**
 * `expire-certificates: {host: agents, repair: false}` makes the certificates of hosts expire, until `rejoin` replaces
 * those of an agent, or `renew` those of a server. Without `repair: false`, an agent rejoins at once.
 */
export const expireCertificates: PortableAction<Expiry | Roles> = {
  ...operation,
  name: 'expire-certificates',
  ...internalFault,
  schema: either(
    { type: 'object', not: selectorTest },
    {
      ...objectSchema({ host: rolesSchema, repair: { type: 'boolean' } }, ['host']),
      description: '{host: agents, repair: false}',
    },
    rolesSchema,
  ),
  roles: (value) => rolesOf(expiryOf(value).host),
  real: {
    problem: (value, deployment) =>
      expiryOf(value).repair === false
        ? 'sets `repair: false`, which is not supported on real processes; remove it'
        : operation.real.problem(value, deployment),
  },
  async perform(value, context) {
    const { host, repair } = expiryOf(value);
    const hosts = hostsOf(host, context);
    if (repair === false) {
      const expired = hosts.filter(({ commands }) => commands?.leaveCertificatesExpired?.());
      return { hosts, effect: expired.length > 0 || notJoined, faults: [] };
    }
    if (repair === undefined)
      context.notice(
        'also repaired the certificates at once; to see an outage, write {host: HOSTS, repair: false}',
      );
    return { hosts, effect: (await startRejoin(hosts, context)) || notJoined, faults: [] };
  },
};

/**
 * `rejoin: agent-1` restarts an agent with a new join token, with which it replaces its certificates. The step does
 * not wait for the agent to rejoin, so that later steps can disturb it.
 */
export const rejoin: PortableAction<Roles> = {
  ...operation,
  name: 'rejoin',
  ...internalFault,
  schema: rolesSchema,
  roles: rolesOf,
  async perform(value, context) {
    const hosts = hostsOf(value, context);
    return { hosts, effect: (await startRejoin(hosts, context)) || notJoined, faults: [] };
  },
};

/** Reports whether any of the agents has started to rejoin. */
async function startRejoin(hosts: readonly TargetHost[], context: OperatorContext): Promise<boolean> {
  let hasStarted = false;
  for (const { name, commands } of hosts) {
    if (commands?.expireCertificates === undefined)
      throw new ScenarioError(
        `cannot rejoin ${name}: it is not an agent; for a server, use \`expire-certificates\` with \`repair: false\`, and then \`renew\``,
      );
    if (commands.expireCertificates(await createJoinToken(name, context)) !== false) hasStarted = true;
  }
  return hasStarted;
}

function expiryOf(value: Expiry | Roles): Expiry {
  return typeof value === 'object' && 'host' in value ? value : { host: value };
}
