import type { Command } from 'commander';

import { UserError } from '../../base/user-error.ts';
import { installedPaths, uninstall } from '../../host/admin/uninstall.ts';

/** Adds `drydock uninstall`, which removes the server and the agent from this host. */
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
      const found = installedPaths();
      if (found.length === 0) {
        process.stdout.write('nothing of drydock is on this host\n');
        return;
      }
      if (options.yes !== true) {
        throw new UserError(`would remove ${found.join(', ')} for good: say --yes to do it`);
      }
      await uninstall(options.containerRuntimeEndpoint);
      process.stdout.write(`removed ${found.join(', ')}\n`);
    });
}
