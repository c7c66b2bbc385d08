import type { Command } from 'commander';

/** Adds `--kubeconfig` and `--context`, which select the cluster of a command. */
export function addAdministratorOption(
  command: Command,
  help = "administrator kubeconfig of the cluster (default: $KUBECONFIG, otherwise that of this host's server, otherwise ~/.kube/config)",
): Command {
  return command
    .option('--kubeconfig <file>', help)
    .option('--context <name>', 'kubeconfig context to use (default: its current-context)');
}

/** The default of `--kubeconfig` for the commands that also work with the cluster of `drydock up`. */
export const localKubeconfigHelp =
  "(default: that of the local cluster in .drydock, otherwise $KUBECONFIG, that of this host's server, or ~/.kube/config)";
