import { packageCommit, packageVersion } from '../host/program.ts';
import { commandGroups } from './command-table.ts';

export const rootDescription =
  'A Kubernetes-compatible cluster that runs as real processes or in a deterministic simulation.';

export function versionText(): string {
  return `${packageVersion()} (commit ${packageCommit()})`;
}

/** Returns the text of `drydock --help` without loading any command. */
export function rootHelp(): string {
  const groups = Object.entries(commandGroups).map(([heading, commands]) => {
    const lines = Object.entries(commands)
      .filter(([, { isUnlisted }]) => isUnlisted !== true)
      .map(([name, { summary }]) => `  ${name.padEnd(20)}${summary}`);
    return `${heading}:\n${lines.join('\n')}`;
  });
  return `Usage: drydock [options] [command]

${rootDescription}

Options:
  -V, --version       print the version and commit
  -h, --help          print this help

${groups.join('\n\n')}
  help [command]      print the help for a command

Examples:
  drydock local create                run a cluster on this machine
  drydock sim test ./manifests        find the outages of an application
  drydock sim leader-crash --seed 7   simulate the loss of the Raft leader
  drydock bench plan cluster.json     show the cost and risk of a cluster
  drydock bench compare               compare two scheduling policies
`;
}
