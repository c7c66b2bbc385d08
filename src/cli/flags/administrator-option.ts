import { Option, type Command } from 'commander';

/** The sources of the rule in src/host/kubeconfig/select-cluster.ts. */
export const clusterDefaultHelp =
  "(default: $KUBECONFIG, otherwise the local cluster in .drydock, this host's server, ~/.kube/config, or the local cluster named default)";

/** Adds `--kubeconfig` and `--context`. */
export function addKubeconfigOptions(command: Command, help: string): Command {
  return command
    .option('--kubeconfig <file>', help)
    .option('--context <name>', 'kubeconfig context to use (default: its current-context)');
}

/** Adds the flags that select the cluster of a command. */
export function addAdministratorOption(
  command: Command,
  help = 'administrator kubeconfig of the cluster',
): Command {
  return addKubeconfigOptions(command, `${help} ${clusterDefaultHelp}`).addOption(
    new Option('--cluster <name>', 'select this cluster of `drydock local`').conflicts('kubeconfig'),
  );
}
