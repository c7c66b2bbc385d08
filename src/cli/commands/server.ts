import { resolve } from 'node:path';

import { Option, type Command } from 'commander';

import { runUntilSignal } from '../../host/component.ts';
import { defaultDataDirectory } from '../../host/machine-address.ts';
import { openServer, type ServerOptions } from '../../host/server/open-server.ts';
import { runServer } from '../../host/server/run-server.ts';
import { writeUnit } from '../../host/systemd.ts';
import { addStoredPolicyOption } from '../flags/policy-option.ts';
import { addServerRemoveCommand } from './server-remove.ts';

/**
 * Adds `drydock server`, which runs a control plane host: store member, API server, scheduler and
 * controllers.
 */
export function addServerCommand(program: Command): void {
  const command = program
    .command('server')
    .description('run a control plane host: store member, API server, scheduler and controllers')
    .option('--join <url>', 'join the cluster of the server at this URL, https://HOST:6443')
    .option('--token <token>', 'join token from `drydock token create --server`; needed only to join')
    .option(
      '--data-dir <dir>',
      'data directory (default: /var/lib/drydock/server for root, otherwise ~/.local/share/drydock/server)',
    )
    .option('--name <name>', 'name of this server in the cluster (default: the host name)')
    .option(
      '--advertise-address <ip>',
      "IP address at which other hosts reach this server (default: the host's primary address)",
    )
    .option('--bind-address <ip>', 'IP address to listen on (default: all addresses)')
    .option('--port <port>', 'port of the Kubernetes API', '6443')
    .option('--peer-port <port>', 'port for traffic between store members', '2380')
    .option('--service-cidr <cidr>', 'CIDR of Service addresses; first server only (default: 10.96.0.0/16)')
    .option('--cluster-cidr <cidr>', 'CIDR of pod addresses; first server only (default: 10.244.0.0/16)')
    .addOption(
      new Option(
        '--failover <profile>',
        'failure detection timing: with default, pods leave a dead host after about six minutes, as in Kubernetes; with fast, within 20 s; first server only',
      ).choices(['default', 'fast']),
    )
    .option(
      '--etcd-socket <path>',
      'also serve the store to etcdctl and other etcd clients on this Unix socket, which only its owner can access',
    )
    .option('--systemd', 'write a systemd unit that starts the server at boot, instead of running it now')
    .addHelpText(
      'after',
      `
Examples:
  Start a new cluster (this prints the commands for joining it):
    drydock server
  Add two more servers on other hosts, to tolerate the loss of any one:
    drydock server --join https://10.0.0.1:6443 --token abcdef.0123456789abcdef.5f3a…
  Restart a server that is already part of a cluster:
    drydock server
  Allow \`etcdctl --endpoints unix:///run/etcd.sock\` on this host:
    drydock server --etcd-socket /run/etcd.sock
  Restart a server of \`drydock up\` that was killed:
    drydock server --data-dir .drydock/server-2`,
    )
    .action(
      async (
        options: ServerOptions & {
          readonly dataDir?: string;
          readonly etcdSocket?: string;
          readonly systemd?: boolean;
        },
      ) => {
        const directory = resolve(options.dataDir ?? defaultDataDirectory('server'));
        const { config, isNew } = await openServer(directory, options);
        if (options.systemd === true) {
          writeUnit(
            'server',
            directory,
            options.etcdSocket === undefined ? [] : ['--etcd-socket', resolve(options.etcdSocket)],
          );
          return;
        }
        const isFirstServer = isNew && config.hasJoined !== true;
        const printInstructions = isFirstServer
          ? (text: string) => void process.stdout.write(text)
          : undefined;
        const startOptions = { etcdSocket: options.etcdSocket, printInstructions };
        await runUntilSignal((signal) => runServer(directory, config, startOptions, signal));
      },
    );
  addStoredPolicyOption(command);
  command.enablePositionalOptions();
  addServerRemoveCommand(command);
}
