import type { Command } from 'commander';

import { UserError } from '../../base/user-error.ts';
import { forceHelp } from '../../cluster/guard/guard.ts';
import {
  foreignPaths,
  installedPaths,
  uninstall,
  volumePaths,
  type UninstallOptions,
} from '../../host/admin/uninstall.ts';

/** Adds `drydock uninstall`, which removes the server and the agent from this host. */
export function addUninstallCommand(program: Command): void {
  program
    .command('uninstall')
    .description('remove the server and the agent from this host, but keep snapshots and volumes')
    .option(
      '--container-runtime-endpoint <socket>',
      'containerd socket, if the agent uses containerd at a non-default path',
    )
    .option('--keep-program', 'keep the program that install.sh installed, for example to join again')
    .option('--yes', 'perform the removal; without this flag, only list what would be removed')
    .option('--force', forceHelp)
    .addHelpText(
      'after',
      `
A server first removes itself from its cluster, and erases nothing until
another server has confirmed that. Uninstalling the only server deletes the
cluster. Afterwards, delete the host's Node on another server:
  kubectl delete node NAME
The program is removed too if install.sh installed it. Snapshots, the server
tokens that unlock them, volumes and /etc/drydock are kept, and so is a
directory that was given with --data-dir. From the data-dir of the
configuration file, only drydock's own files are removed.`,
    )
    .action(async (options: UninstallOptions & { readonly yes?: boolean }) => {
      const paths = installedPaths(options);
      if (paths.length === 0) {
        process.stdout.write('nothing to uninstall on this host\n');
        return;
      }
      const kept = [...new Set([...foreignPaths(), ...volumePaths()])];
      if (options.yes !== true) {
        const keeping = kept.length === 0 ? '' : `, and keep ${kept.join(', ')}`;
        throw new UserError(
          `this would permanently remove ${paths.join(', ')}${keeping}: pass --yes to confirm`,
        );
      }
      await uninstall(options, (name) =>
        process.stdout.write(
          `removed server ${name} from the cluster; if it ran pods, run \`kubectl delete node ${name}\` on another server\n`,
        ),
      );
      process.stdout.write(`removed ${paths.join(', ')}\n`);
      if (kept.length > 0) process.stdout.write(`kept ${kept.join(', ')}\n`);
    });
}
