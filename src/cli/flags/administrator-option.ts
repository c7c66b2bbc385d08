import type { Command } from 'commander';

/** The flag by which commands for a cluster's administrator find it. */
export function addAdministratorOption(command: Command): Command {
  return command.option(
    '--kubeconfig <file>',
    "which cluster, and as whom (default: $KUBECONFIG, else that of this host's server)",
  );
}
