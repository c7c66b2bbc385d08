/** Runs the commands that configure virtual IPs, and reports their failures. */

import type { CommandText } from '../../../linux/command-text.ts';
import { NetworkCommandError, NetworkCommands } from '../../../linux/network-commands.ts';
import { ProcessError } from '../../../platform/errors.ts';
import type { Platform } from '../../../platform/platform.ts';

/** How long a failed command is reported. This server does not try again while another one has the address. */
const reportedMillis = 5 * 60_000;

/** Runs a command. Resolves with false if it has failed. */
type Run<Input> = (input: Input) => Promise<boolean>;
export type RunIp = Run<readonly CommandText[]>;

export function addressCommandsOf(platform: Platform): {
  readonly runIp: RunIp;
  readonly applyFilter: Run<CommandText>;
} {
  const commands = new NetworkCommands(platform);
  return {
    runIp: (lines) => attempt(platform, `ip ${lines[0]!.split(' ', 2).join(' ')}`, commands.ip(lines)),
    applyFilter: (script) => attempt(platform, 'port filter', commands.nft(script)),
  };
}

async function attempt(
  { lastingErrors, logger }: Platform,
  object: string,
  command: Promise<void>,
): Promise<boolean> {
  try {
    await command;
    lastingErrors?.clear('virtual-ip', object);
    return true;
  } catch (error) {
    if (!(error instanceof NetworkCommandError || error instanceof ProcessError)) throw error;
    const cause = error.message;
    lastingErrors?.publish({
      component: 'virtual-ip',
      object,
      cause,
      isImmediate: true,
      lifetimeMillis: reportedMillis,
    });
    logger.warn('failed to configure the virtual IP', { problem: cause });
    return false;
  }
}
