import type { Command } from 'commander';

/** Adds `--kubeconfig`, which selects the cluster for an administrative command. */
export function addAdministratorOption(command: Command): Command {
  return command.option(
    '--kubeconfig <file>',
    "which cluster, and as whom (default: $KUBECONFIG, else that of this host's server)",
  );
}
