import { isApiError } from '../../../src/api/meta/status.ts';
import { secrets } from '../../../src/client/resources.ts';
import type { JoinToken } from '../../../src/cluster/join/join-token.ts';
import { joinTokenSecret } from '../../../src/cluster/join/token-secret.ts';
import { joinTokenFor } from '../../cluster/credentials/join-command.ts';
import { must } from '../../../src/base/assert.ts';
import type { OperatorContext, SimulatedAction } from './action.ts';
import { retry } from '../../cluster/admin/retry.ts';
import { serverCommand } from './footprint.ts';

/**
 * `join: agent-4` creates a token and starts `drydock agent` or `drydock server --join` with it on the host. The
 * step does not wait for the join, so that later steps can disturb it. validate-joins.ts checks the host.
 */
export const join: SimulatedAction<string> = {
  name: 'join',
  ...serverCommand,
  schema: {
    type: 'string',
    pattern: '^(agent|server)-[1-9][0-9]*$',
    description: 'an agent of a group with `joined: false` such as agent-4, or a spare such as server-4',
  },
  isOperation: true,
  roles: () => [],
  async perform(value, context) {
    const host = context.world.host(value);
    const ca = context.store.hosts.find(({ isUp }) => isUp)?.commands.readCa?.();
    must(host.commands.join)(await createJoinToken(host.name, context, ca));
    return { hosts: [host], effect: true, faults: [] };
  },
};

/** Creates the token for the host `name`, unless it exists. */
export async function createJoinToken(
  name: string,
  context: OperatorContext,
  ca?: string,
): Promise<JoinToken> {
  const token = joinTokenFor(name, ca);
  const secret = joinTokenSecret(token, name.startsWith('server-') ? 'server' : 'agent');
  await retry(`creating the join token of ${name}`, context, async () => {
    try {
      await context.api.resource(secrets).create(secret);
    } catch (error) {
      // An earlier attempt may have succeeded although its response was lost.
      if (!isApiError(error, 'AlreadyExists')) throw error;
    }
  });
  return token;
}
