import { packageCommit, packageVersion } from '../host/program.ts';
import { commandTable } from './command-table.ts';

export const rootDescription =
  'A Kubernetes-compatible cluster that runs as real processes or in a deterministic simulation.';

export function versionText(): string {
  return `${packageVersion()} (commit ${packageCommit()})`;
}

/** Returns the text of `drydock --help` without loading any command. */
export function rootHelp(): string {
  const commands = Object.entries(commandTable).map(
    ([name, { summary }]) => `  ${name.padEnd(20)}${summary}`,
  );
  return `Usage: drydock [options] [command]

${rootDescription}

Options:
  -V, --version       print the version and commit
  -h, --help          print this help

Commands:
${commands.join('\n')}
  help [command]      print the help for a command

Examples:
  drydock up                          run a cluster on this machine
  drydock sim leader-crash --seed 7   simulate the loss of the Raft leader
  drydock bench compare               compare two scheduling policies
`;
}
