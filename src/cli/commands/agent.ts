import { resolve } from 'node:path';

import { Option, type Command } from 'commander';

import { proxyModes } from '../../cluster/agent/network.ts';
import { openAgent, type AgentOptions } from '../../host/agent/open-agent.ts';
import { runAgent, type AgentStartOptions } from '../../host/agent/run-agent.ts';
import { runUntilSignal } from '../../host/component.ts';
import { defaultDataDirectory } from '../../host/machine-address.ts';
import { runtimeChoices } from '../../host/runtime/runtime-name.ts';
import { writeUnit } from '../../host/systemd.ts';

/** Adds `drydock agent`, which runs a worker node: the kubelet and the service proxy. */
export function addAgentCommand(program: Command): void {
  program
    .command('agent')
    .description('run a worker node: the kubelet (runs pods) and the proxy (routes Services)')
    .option('--server <url>', 'URL of any server of the cluster, https://HOST:6443; needed only to join')
    .option('--token <token>', 'join token from `drydock token create`; needed only to join')
    .option(
      '--data-dir <dir>',
      'data directory (default: /var/lib/drydock/agent for root, otherwise ~/.local/share/drydock/agent)',
    )
    .option('--name <name>', 'node name (default: the host name)')
    .option(
      '--advertise-address <ip>',
      "IP address at which API servers reach this node (default: the host's primary address)",
    )
    .option('--port <port>', 'port of the kubelet API', '10250')
    .addOption(
      new Option(
        '--runtime <name>',
        'container runtime: containerd; embedded, with the strongest isolation that the host allows; an isolation level, for the embedded runtime at that level; or auto, which prefers containerd if it is running (default: embedded)',
      ).choices(runtimeChoices),
    )
    .option(
      '--container-runtime-endpoint <socket>',
      'containerd socket (default: $CONTAINER_RUNTIME_ENDPOINT, otherwise the standard paths)',
    )
    .addOption(
      new Option(
        '--proxy <mode>',
        'how Services are routed; auto uses nftables if it is usable and pods have their own addresses, and otherwise the userspace proxy',
      )
        .choices(proxyModes)
        .default('auto'),
    )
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
    )
    .action(
      async (
        options: AgentOptions & AgentStartOptions & { readonly dataDir?: string; readonly systemd?: boolean },
      ) => {
        const directory = resolve(options.dataDir ?? defaultDataDirectory('agent'));
        const config = await openAgent(directory, options);
        if (options.systemd === true) {
          writeUnit('agent', directory, flagsOf(options));
          return;
        }
        await runUntilSignal((signal) => runAgent(directory, config, options, signal));
      },
    );
}

/** Returns the flags that agent.json does not persist, for the systemd unit. */
function flagsOf({ runtime, containerRuntimeEndpoint, proxy }: AgentStartOptions): readonly string[] {
  const flags = {
    '--runtime': runtime,
    '--container-runtime-endpoint': containerRuntimeEndpoint,
    '--proxy': proxy,
  };
  return Object.entries(flags).flatMap(([flag, value]) => (value === undefined ? [] : [flag, value]));
}
