import type { Command } from 'commander';

/** Adds `--kubeconfig`, which selects the cluster for an administrative command. */
export function addAdministratorOption(command: Command): Command {
  return command.option(
    '--kubeconfig <file>',
    "administrator kubeconfig of the cluster (default: $KUBECONFIG, otherwise that of this host's server)",
  );
}
