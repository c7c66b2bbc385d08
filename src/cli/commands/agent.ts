import type { Command } from 'commander';

import { openAgent } from '../../host/agent/open-agent.ts';
import { runAgent } from '../../host/agent/run-agent.ts';
import { runUntilSignal } from '../../host/component.ts';
import { defaultDataDirectory } from '../../host/machine-address.ts';
import { writeUnit } from '../../host/systemd.ts';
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
  const flags = agentTable.addTo(command);
  command.action(async ({ systemd }: { readonly systemd?: boolean }) => {
    const settings = await agentTable.load(flags());
    const unitArguments = systemd === true ? agentTable.unitArguments(flags()) : undefined;
    const directory = settings.dataDir ?? defaultDataDirectory('agent');
    const config = await openAgent(directory, settings);
    if (unitArguments !== undefined) {
      writeUnit('agent', directory, unitArguments);
      return;
    }
    await runUntilSignal((signal) => runAgent(directory, config, settings, signal));
  });
}
