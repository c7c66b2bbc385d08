import type { Command } from 'commander';

import { runUntilSignal } from '../../host/component.ts';
import { defaultDataDirectory } from '../../host/machine-address.ts';
import { openServer } from '../../host/server/open-server.ts';
import { runServer } from '../../host/server/run-server.ts';
import { writeUnit } from '../../host/systemd.ts';
import { serverTable } from '../settings/tables.ts';
import { addServerRemoveCommand } from './server-remove.ts';

/**
 * Adds `drydock server`, which runs a control plane host: store member, API server, scheduler and
 * controllers.
 */
export function addServerCommand(program: Command): void {
  const command = program
    .command('server')
    .description('run a control plane host: store member, API server, scheduler and controllers')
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
    );
  const flags = serverTable.addTo(command);
  command.action(async ({ systemd }: { readonly systemd?: boolean }) => {
    const settings = await serverTable.load(flags());
    const unitArguments = systemd === true ? serverTable.unitArguments(flags()) : undefined;
    const directory = settings.dataDir ?? defaultDataDirectory('server');
    const { config, isNew } = await openServer(directory, settings);
    if (unitArguments !== undefined) {
      writeUnit('server', directory, unitArguments);
      return;
    }
    const isFirstServer = isNew && config.hasJoined !== true;
    const printInstructions = isFirstServer ? (text: string) => void process.stdout.write(text) : undefined;
    await runUntilSignal((signal) =>
      runServer(directory, config, { ...settings, printInstructions }, signal),
    );
  });
  command.enablePositionalOptions();
  addServerRemoveCommand(command);
}
