import { once } from 'node:events';
import { createInterface } from 'node:readline';

import type { Command } from 'commander';

import { runUntilSignal } from '../../host/component.ts';
import type { KeeperSettings } from '../../host/server/address-keeper/keeper-supervisor.ts';
import { runKeeper } from '../../host/server/address-keeper/run-keeper.ts';
import { writeLines } from '../../platform/os/standard-streams.ts';

/** The hidden `drydock address-keeper` is started by a server, and outlives it (host/server/address-keeper/). */
export function addAddressKeeperCommand(program: Command): void {
  program.command('address-keeper <server-dir>', { hidden: true }).action(async (serverDirectory: string) => {
    const input = createInterface({ input: process.stdin });
    const closed = new AbortController();
    let settings: KeeperSettings;
    input.on('line', (line) => (settings = JSON.parse(line) as KeeperSettings));
    input.once('close', () => closed.abort());
    await once(input, 'line');
    // The open pipe must not keep the process alive after the keeper has stopped.
    process.stdin.unref();
    const server = {
      settings: () => settings,
      report: (line: string) => writeLines(process.stdout, line),
      closed: closed.signal,
    };
    await runUntilSignal((signal) => runKeeper(serverDirectory, server, signal));
  });
}
