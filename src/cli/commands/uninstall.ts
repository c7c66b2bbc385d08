import { execFileSync } from 'node:child_process';
import { existsSync, rmSync } from 'node:fs';

import type { Command } from 'commander';

import { UserError } from '../../base/user-error.ts';
import { endNode } from '../../host/runtime/end-node.ts';
import { defaultDataDirectory } from '../../host/machine-address.ts';
import { readAgentConfig } from '../../host/agent/open-agent.ts';
import { refuseRunning } from '../../host/server/server-files.ts';
import { unitFolder, unitName } from '../../host/systemd.ts';

/** `drydock uninstall`: this host as it was before. */
export function addUninstallCommand(program: Command): void {
  program
    .command('uninstall')
    .description('remove from this host all that `drydock server` and `drydock agent` have made on it')
    .option(
      '--container-runtime-endpoint <socket>',
      "where containerd listens, if the agent's pods are there and it is at no usual place",
    )
    .option('--yes', 'do it; without it only what would be removed is shown')
    .addHelpText(
      'after',
      `
First take the host out of its cluster, from another server:
  kubectl delete node NAME
  drydock server remove NAME
The program itself stays; so does a --data-dir that was named: remove that yourself.`,
    )
    .action(async (options: { readonly yes?: boolean; readonly containerRuntimeEndpoint?: string }) => {
      const parts = (['agent', 'server'] as const).map((command) => ({
        command,
        unit: `${unitFolder}/${unitName(command)}`,
        directory: defaultDataDirectory(command),
      }));
      const found = parts
        .flatMap(({ unit, directory }) => [unit, directory])
        .filter((path) => existsSync(path));
      if (found.length === 0) {
        process.stdout.write('nothing of drydock is on this host\n');
        return;
      }
      if (options.yes !== true) {
        throw new UserError(`would remove ${found.join(', ')} for good: say --yes to do it`);
      }
      for (const { command, unit, directory } of parts) {
        if (existsSync(unit)) stopUnit(unitName(command));
        await refuseRunning(directory, command);
        const agent = command === 'agent' ? readAgentConfig(directory) : undefined;
        if (agent !== undefined) await endNode(directory, agent, options.containerRuntimeEndpoint);
        rmSync(unit, { force: true });
        rmSync(directory, { recursive: true, force: true });
      }
      process.stdout.write(`removed ${found.join(', ')}\n`);
    });
}

function stopUnit(unit: string): void {
  // A host may have units and another first process than systemd.
  if (!existsSync('/run/systemd/system')) return;
  try {
    execFileSync('systemctl', ['disable', '--now', unit], { stdio: ['ignore', 'ignore', 'pipe'] });
  } catch (error) {
    throw new UserError(`systemd does not stop ${unit}: ${(error as Error).message}`, { cause: error });
  }
}
