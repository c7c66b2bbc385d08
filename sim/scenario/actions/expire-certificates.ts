import { ScenarioError } from '../../cluster/input/scenario-error.ts';
import { hostsOf, operation, rolesOf, rolesSchema, type PortableAction } from './action.ts';
import { createJoinToken } from './join.ts';

/**
 * `expire-certificates: agent-1` stops an agent, makes its certificates expire, and starts it with a new join token.
 * The step does not wait for the agent to rejoin, so that later steps can disturb it.
 */
export const expireCertificates: PortableAction = {
  ...operation,
  name: 'expire-certificates',
  schema: rolesSchema,
  roles: rolesOf,
  async perform(value, context) {
    const hosts = hostsOf(value, context);
    for (const { name, commands } of hosts) {
      if (commands?.expireCertificates === undefined)
        throw new ScenarioError(`cannot expire the certificates of ${name}: it is not an agent`);
      commands.expireCertificates(await createJoinToken(name, context));
    }
    return hosts;
  },
};
