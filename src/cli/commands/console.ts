import type { Command } from 'commander';

import { ApiError } from '../../api/meta/status.ts';
import { NetworkError } from '../../platform/errors.ts';
import { connectCommand } from '../../host/api-connection.ts';
import { UserError } from '../../base/user-error.ts';
import { consolePath } from '../../host/console-files.ts';
import { addAdministratorOption } from '../flags/administrator-option.ts';
import { timeOption } from '../../host/options.ts';
import { consoleAccount, createConsoleToken } from '../../host/admin/console-token.ts';
import { selectKubeconfig, type ClusterFlags } from '../../host/kubeconfig/select-cluster.ts';

/** Adds `drydock console`, which prints the URL of the web console and a token for it. */
export function addConsoleCommand(program: Command): void {
  const { name, namespace } = consoleAccount;
  addAdministratorOption(program.command('console'))
    .description('print the URL of the web console and a read-only token for it')
    .option('--data-dir <dir>', 'data directory of a local cluster')
    .option('--hours <time>', 'token lifetime in hours', '12')
    .addHelpText(
      'after',
      `
The token belongs to the service account ${namespace}/${name}, which is created if it does not exist.
The console also accepts any other token, and shows what that token is authorized to read.

Examples:
  drydock console
  kubectl delete serviceaccount ${name} -n ${namespace}     revoke all console tokens`,
    )
    .action(async (options: ClusterFlags & { dataDir?: string; hours: string }) => {
      const seconds = Math.round(timeOption('--hours', options.hours, 'hours', 0.25, 8760) * 3600);
      const { client, serverUrl } = connectCommand(selectKubeconfig(options), 'drydock-console');
      try {
        const token = await createConsoleToken(client, seconds);
        process.stdout.write(`${serverUrl()}${consolePath}\n${token}\n`);
      } catch (error) {
        if (!(error instanceof ApiError) && !(error instanceof NetworkError)) throw error;
        throw new UserError(error.message, { cause: error });
      }
    });
}
