import type { Command } from 'commander';

import { forceHelp } from '../../cluster/guard/guard.ts';
import { listenAddressesOf } from '../../cluster/server/server.ts';
import type { NodeNetworkOptions } from '../../host/agent/node-network-check.ts';
import { runUntilSignal } from '../../host/component.ts';
import { agentDirectoryOf, holds } from '../../host/data-directory.ts';
import { guardUpgrade } from '../../host/guard/upgrade.ts';
import { recordRunsAgent, runsAgent, runWithAgent } from '../../host/server/agent-process.ts';
import { readProcessRecord } from '../../host/process-record.ts';
import { Handover } from '../../host/server/handover.ts';
import { lacksInitialTokens } from '../../host/server/join-instructions.ts';
import { checkServerFiles, runServer } from '../../host/server/run-server.ts';
import { extendStopTimeout, isUnitActive, notifyWhenListening } from '../../host/service.ts';
import { explainingMissingData, forgetMissingAgent, recordSetup } from '../../host/setup-record.ts';
import { shutdownMillisOf } from '../../kubelet/kubelet-options.ts';
import { writeLines } from '../../platform/os/standard-streams.ts';
import { configureHostCommand } from '../settings/host-command.ts';
import type { GivenSettings } from '../settings/setting.ts';
import { nodeOnlySettings, serverTable } from '../settings/server-table.ts';
import { nodeTable } from '../settings/tables.ts';
import { addServerRecoverCommand } from './server-recover.ts';
import { addServerRemoveCommand } from './server-remove.ts';
import {
  checkNewClusterRanges,
  checkNewServerPorts,
  checkServerOptions,
  openServer,
  type ServerOptions,
} from '../../host/server/open-server.ts';
import { readServerConfig } from '../../host/server/server-config.ts';

/**
 * Adds `drydock server`, which runs a control plane host: store member, API server, scheduler and
 * controllers.
 */
export function addServerCommand(program: Command): void {
  const command = program
    .command('server')
    .description('run a control plane host: store member, API server, scheduler and controllers')
    .addHelpText(
      'after',
      `
Examples:
  Start a new cluster (this prints the commands for joining it):
    drydock server
  Add two more servers on other hosts, to tolerate the loss of any one:
    drydock server --join https://10.0.0.1:6443 --token-file server-token
  Run pods on the servers too, so that three hosts are a whole cluster (add --agent on each):
    drydock server --agent
  Validate /etc/drydock/config.yaml, whose keys are the names of these flags:
    drydock server --check-config
  Restart a server that is already part of a cluster:
    drydock server
  Allow \`etcdctl --endpoints unix:///run/etcd.sock\` on this host:
    drydock server --etcd-socket /run/etcd.sock
  Restart a server of \`drydock up\` that was killed:
    drydock server --data-dir .drydock/server-2`,
    );
  configureHostCommand(
    command,
    serverTable,
    async (settings, { given, privatePaths, unit, willListen }) => {
      const directory = settings.dataDir;
      await guardUpgrade('server', directory);
      const hasAgent = runsAgent(directory, settings.agent);
      const force = command.opts<{ force?: boolean }>().force === true;
      if (!holds('server', directory)) await checkNewServerPorts(directory, settings);
      else if (unit?.starts === true && (await isUnitActive('server'))) {
        const { guardStop } = await import('../../host/guard/stop-risk.ts');
        await guardStop('restart the server', directory, force);
      }
      const { config, isNew } = await explainingMissingData('server', directory, () =>
        openServer(directory, { ...settings, force, node: hasAgent ? settings : undefined }),
      );
      if (isNew) forgetMissingAgent(directory);
      recordSetup('server', directory, config.name, privatePaths);
      recordRunsAgent(directory, hasAgent);
      if (unit !== undefined) {
        const { installServerService } = await import('../../host/server/server-service.ts');
        process.stdout.write(
          await installServerService(unit, directory, config, settings.token !== undefined),
        );
        return;
      }
      const printInstructions = lacksInitialTokens(directory, config)
        ? (text: string) => writeLines(process.stdout, text)
        : undefined;
      const handover = new Handover();
      const run = (signal: AbortSignal): Promise<void> =>
        runServer(directory, config, { ...settings, printInstructions, handover }, signal);
      const ofAgent = JSON.stringify([...given].filter(([name]) => nodeTable.settings.has(name)));
      // Only a service manager starts the server again, and only a joined agent knows the other servers.
      const outlivesFailure = (): boolean =>
        'NOTIFY_SOCKET' in process.env &&
        readProcessRecord('server')?.failure !== undefined &&
        holds('agent', agentDirectoryOf(directory));
      willListen(listenAddressesOf(config).api);
      await runUntilSignal(async (signal, extendShutdown) => {
        const graceMillis = hasAgent ? shutdownMillisOf(settings.shutdownGrace) : 0;
        extendShutdown(graceMillis);
        extendStopTimeout(graceMillis, signal);
        await notifyWhenListening(listenAddressesOf(config).api, signal);
        const stop = handover.delay(signal);
        const agent = { directory, settings: ofAgent, graceMillis, outlivesFailure };
        await (hasAgent ? runWithAgent(agent, run, stop) : run(stop));
      });
    },
    async (settings, given, warn, startsNow) => {
      await checkHost(settings, given, warn, startsNow);
      // A start checks these files itself, after it has completed the changes that a crash interrupted.
      const stored = command.getOptionValue('checkConfig') === true && readServerConfig(settings.dataDir);
      if (stored) await checkServerFiles(settings.dataDir, stored, settings);
    },
  );
  command.option('--force', forceHelp);
  command.enablePositionalOptions();
  addServerRemoveCommand(command);
  addServerRecoverCommand(command);
}

async function checkHost(
  settings: ServerOptions & NodeNetworkOptions & { readonly dataDir: string; readonly agent?: boolean },
  given: GivenSettings,
  warn: (warning: string) => void,
  startsNow: boolean,
): Promise<void> {
  const { dataDir, agent } = settings;
  const agentDirectory = agentDirectoryOf(dataDir);
  const hasAgent = runsAgent(dataDir, agent);
  checkServerOptions(dataDir, { ...settings, node: hasAgent ? settings : undefined });
  if (!holds('server', dataDir) && settings.join === undefined)
    await checkNewClusterRanges(dataDir, settings);
  if (hasAgent) {
    const { checkServerAgent } = await import('../../host/agent/server-agent.ts');
    await checkServerAgent(agentDirectory, readServerConfig(dataDir), settings);
    const { checkNodeIsolation } = await import('../../host/agent/node-isolation.ts');
    await checkNodeIsolation(agentDirectory, {
      ...settings,
      network: readServerConfig(dataDir)?.network ?? settings,
      startsNow,
    });
    return;
  }
  const unused = nodeOnlySettings.filter((name) => given.has(name));
  // In k3s, a server is a node by default.
  if (unused.length > 0 && !holds('agent', agentDirectory))
    warn(
      `this server runs no agent, so it ignores ${unused.join(', ')}: add --agent, or \`agent: true\` to the file`,
    );
}
