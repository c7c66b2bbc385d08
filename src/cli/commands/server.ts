import { resolve } from 'node:path';

import { Option, type Command } from 'commander';

import { runUntilSignal } from '../../host/component.ts';
import { defaultDataDirectory } from '../../host/machine-address.ts';
import { openServer, type ServerOptions } from '../../host/server/open-server.ts';
import { runServer } from '../../host/server/run-server.ts';
import { writeUnit } from '../../host/systemd.ts';
import { addServerRemoveCommand } from './server-remove.ts';

/**
 * Adds `drydock server`, which runs a control plane host: store member, API server, scheduler and
 * controllers.
 */
export function addServerCommand(program: Command): void {
  const command = program
    .command('server')
    .description('run one control-plane host: store member, API server, scheduler and controllers')
    .option('--join <url>', 'be one more server of the cluster of this one: https://HOST:6443')
    .option('--token <token>', 'what `drydock token create --server` has printed; needed once')
    .option(
      '--data-dir <dir>',
      'its data (default /var/lib/drydock/server as root, a folder in the home otherwise)',
    )
    .option('--name <name>', 'its name in the cluster (default: that of this machine)')
    .option('--advertise-address <ip>', 'where others reach it (default: the address of this machine)')
    .option('--bind-address <ip>', 'where it listens (default: everywhere)')
    .option('--port <port>', 'of the API', '6443')
    .option('--peer-port <port>', "of the store's members among themselves", '2380')
    .option(
      '--service-cidr <block>',
      'the addresses of Services (default 10.96.0.0/16); for the first server',
    )
    .option('--cluster-cidr <block>', 'the addresses of pods (default 10.244.0.0/16); for the first server')
    .addOption(
      new Option(
        '--failover <profile>',
        'how soon the cluster gives up what is silent: as Kubernetes does (pods of a dead host move after about six minutes), or fast (within 20 s); for the first server',
      ).choices(['default', 'fast']),
    )
    .option(
      '--etcd-socket <path>',
      'serve its store to etcdctl and other clients of etcd there, too: a Unix socket, for its owner alone',
    )
    .option('--systemd', 'write a unit that runs it with the host, instead of running it now')
    .addHelpText(
      'after',
      `
Examples:
  The first server of a cluster; it prints how others join:
    drydock server
  Two more, each on a host of its own, so that the loss of any one is borne:
    drydock server --join https://10.0.0.1:6443 --token abcdef.0123456789abcdef.5f3a…
  Again after a restart, on each of them (who it is, it knows):
    drydock server
  So that \`etcdctl --endpoints unix:///run/etcd.sock\` works on this host:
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
  command.enablePositionalOptions();
  addServerRemoveCommand(command);
}
