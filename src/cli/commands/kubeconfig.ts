import { resolve } from 'node:path';

import type { Command } from 'commander';

import { UserError } from '../../base/user-error.ts';
import { httpsUrl } from '../../cluster/address.ts';
import { parseServerUrl } from '../../cluster/join/discovery.ts';
import { defaultDataDirectory } from '../../host/machine-address.ts';
import { readApiAccess } from '../../host/server/api-access/api-access.ts';
import { isServedName, renderServerKubeconfig } from '../../host/server/server-files.ts';
import { readServerConfig } from '../../host/server/server-config.ts';

/** Adds `drydock kubeconfig`, which prints an administrator's kubeconfig for use on another machine. */
export function addKubeconfigCommand(program: Command): void {
  program
    .command('kubeconfig')
    .description("print an administrator's kubeconfig for use on another machine; run it on a server's host")
    .option(
      '--server <url>',
      "URL of the default context (default: the --virtual-ip, a --tls-san name that fronts the servers, or this server's address)",
    )
    .option('--data-dir <dir>', 'data directory of the server, if it is not the default')
    .addHelpText(
      'after',
      `
The output contains a private key that gives full access to the cluster.

Examples:
  (umask 077; ssh root@10.0.0.1 drydock kubeconfig > ~/.kube/config)
  drydock kubeconfig --server https://api.example.com:443`,
    )
    .action(async (options: { readonly server?: string; readonly dataDir?: string }) => {
      const requested = options.server === undefined ? undefined : parseServerUrl('--server', options.server);
      const directory = resolve(options.dataDir ?? defaultDataDirectory('server'));
      const config = readServerConfig(directory);
      // Only the servers of `drydock up` have no `bindHost`.
      if (config?.bindHost === undefined) {
        throw new UserError(
          `${directory} is not the data directory of a \`drydock server\`: run this on a server's host, as the user who runs the server`,
        );
      }
      if (requested !== undefined && !isServedName(config, requested.host)) {
        throw new UserError(
          `the server's certificate is not valid for ${requested.host}: restart a server with --tls-san ${requested.host}`,
        );
      }
      const access = readApiAccess(directory, config);
      process.stdout.write(await renderServerKubeconfig(config, access, requested));
      if (requested === undefined && access.front === undefined && access.members.length > 1) {
        process.stderr.write(
          `warning: kubectl will depend on ${httpsUrl(config.apiListen)}. If that server is lost, select another with \`kubectl config use-context NAME\`. To avoid this, start a server with --virtual-ip or --tls-san.\n`,
        );
      }
    });
}
