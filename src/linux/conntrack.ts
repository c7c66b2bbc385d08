import { ProcessError } from '../platform/errors.ts';
import { cmd, type CommandValue } from './command-text.ts';
import { NetworkCommandError, type NetworkCommands } from './network-commands.ts';

/**
 * Deletes the flows that match any of `searches`, so that the kernel translates their next packets by the current
 * rules. Returns the error message if conntrack cannot be run.
 */
export async function deleteFlows(
  commands: NetworkCommands,
  searches: readonly (readonly CommandValue[])[],
  protocol = cmd`udp`,
): Promise<string | undefined> {
  for (const search of searches) {
    try {
      await commands.run(['conntrack', cmd`--delete`, cmd`--proto`, protocol, ...search]);
    } catch (error) {
      if (error instanceof ProcessError) return error.message;
      // conntrack also exits with an error if no flow matched.
      if (!(error instanceof NetworkCommandError)) throw error;
    }
  }
  return undefined;
}
