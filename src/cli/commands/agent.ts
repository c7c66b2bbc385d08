import type { Command } from 'commander';

import { checkNodeIsolation } from '../../host/agent/node-isolation.ts';
import { checkNodeNetwork } from '../../host/agent/node-network-check.ts';
import { openAgent, readAgentConfig } from '../../host/agent/open-agent.ts';
import { runAgent } from '../../host/agent/run-agent.ts';
import { runUntilSignal } from '../../host/component.ts';
import { guardUpgrade } from '../../host/guard/upgrade.ts';
import { extendStopTimeout, installService, notifyWhenListening } from '../../host/service.ts';
import { explainingMissingData, recordSetup, rejectMissingData } from '../../host/setup-record.ts';
import { shutdownMillisOf } from '../../kubelet/kubelet-options.ts';
import { configureHostCommand } from '../settings/host-command.ts';
import { agentTable } from '../settings/tables.ts';

/** Adds `drydock agent`, which runs a worker node: the kubelet and the service proxy. */
export function addAgentCommand(program: Command): void {
  const command = program
    .command('agent')
    .description('run a worker node: the kubelet (runs pods) and the proxy (routes Services)')
    .addHelpText(
      'after',
      `
Examples:
  Join a cluster (\`drydock token create\` on a server prints this command):
    drydock agent --server https://10.0.0.1:6443 --token-file agent-token
  Restart an agent that has already joined:
    drydock agent
  Restart an agent of \`drydock up\` that was stopped:
    drydock agent --data-dir .drydock/agent-1
  Run pods with containerd:
    drydock agent --runtime containerd`,
    );
  configureHostCommand(
    command,
    agentTable,
    async (settings, { given, privatePaths, unit, willListen }) => {
      const directory = settings.dataDir;
      await guardUpgrade('agent', directory);
      // A token in the configuration file is there at every boot, so it does not show the intent to join again.
      const hasTokenFlag = ['token', 'token-file'].some((name) =>
        given.get(name)?.some(({ location }) => location === undefined),
      );
      if (!hasTokenFlag && unit === undefined) rejectMissingData('agent', directory);
      const config = await explainingMissingData('agent', directory, () => openAgent(directory, settings));
      recordSetup('agent', directory, config.nodeName, privatePaths);
      if (unit !== undefined) {
        process.stdout.write(await installService(unit, directory));
        return;
      }
      willListen(config.kubeletListen);
      await runUntilSignal(async (signal, extendShutdown) => {
        extendShutdown(shutdownMillisOf(settings.shutdownGrace));
        extendStopTimeout(shutdownMillisOf(settings.shutdownGrace), signal);
        await notifyWhenListening(config.kubeletListen, signal);
        await runAgent(directory, config, settings, signal);
      });
    },
    async (settings, _given, _warn, startsNow) => {
      const stored = readAgentConfig(settings.dataDir);
      checkNodeNetwork(stored?.network, settings);
      // A start that has nothing to join fails for that reason.
      if (
        stored === undefined &&
        startsNow &&
        (settings.server === undefined || settings.token === undefined)
      )
        return;
      await checkNodeIsolation(settings.dataDir, { ...settings, startsNow });
    },
  );
}
