import type { Command } from 'commander';

import { openAgent } from '../../host/agent/open-agent.ts';
import { runAgent } from '../../host/agent/run-agent.ts';
import { runUntilSignal } from '../../host/component.ts';
import { writeUnit } from '../../host/systemd.ts';
import { configureHostCommand } from '../settings/host-command.ts';
import { agentTable } from '../settings/tables.ts';

/** Adds `drydock agent`, which runs a worker node: the kubelet and the service proxy. */
export function addAgentCommand(program: Command): void {
  const command = program
    .command('agent')
    .description('run a worker node: the kubelet (runs pods) and the proxy (routes Services)')
    .option('--systemd', 'write a systemd unit that starts the agent at boot, instead of running it now')
    .addHelpText(
      'after',
      `
Examples:
  Join a cluster (\`drydock token create\` on a server prints this command):
    drydock agent --server https://10.0.0.1:6443 --token abcdef.0123456789abcdef.5f3a…
  Restart an agent that has already joined:
    drydock agent
  Restart an agent of \`drydock up\` that was stopped:
    drydock agent --data-dir .drydock/agent-1
  Run pods with containerd:
    drydock agent --runtime containerd`,
    );
  configureHostCommand(command, agentTable, async (settings, { unitArguments }) => {
    const directory = settings.dataDir;
    const config = await openAgent(directory, settings);
    if (unitArguments !== undefined) {
      writeUnit('agent', directory, unitArguments);
      return;
    }
    await runUntilSignal((signal) => runAgent(directory, config, settings, signal));
  });
}
