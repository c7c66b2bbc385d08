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
    .description('run one worker host: kubelet (runs pods) and proxy (routes Services)')
    .option('--server <url>', 'any server of the cluster: https://HOST:6443; needed once, as the token is')
    .option('--token <token>', 'what `drydock token create` has printed')
    .option(
      '--data-dir <dir>',
      'its data (default /var/lib/drydock/agent as root, a folder in the home otherwise)',
    )
    .option('--name <name>', 'of the node (default: that of this machine)')
    .option('--advertise-address <ip>', 'where API servers reach it (default: the address of this machine)')
    .option('--port <port>', "of the kubelet's API", '10250')
    .addOption(
      new Option(
        '--runtime <name>',
        'what runs its containers: containerd, or the agent itself, as far apart as the host allows (embedded) or as this says; auto: containerd where one answers (default: embedded)',
      ).choices(runtimeChoices),
    )
    .option(
      '--container-runtime-endpoint <socket>',
      'where containerd listens (default: $CONTAINER_RUNTIME_ENDPOINT, then the usual places)',
    )
    .addOption(
      new Option(
        '--proxy <mode>',
        'who routes Services; auto: the kernel where pods have addresses of their own and nftables may be used, else the agent',
      )
        .choices(proxyModes)
        .default('auto'),
    )
    .option('--systemd', 'write a unit that runs it with the host, instead of running it now')
    .addHelpText(
      'after',
      `
Examples:
  A new node; \`drydock token create\` on a server prints this line:
    drydock agent --server https://10.0.0.1:6443 --token abcdef.0123456789abcdef.5f3a…
  Again after a restart (who it is, it knows):
    drydock agent
  Restart an agent of \`drydock up\` that was stopped:
    drydock agent --data-dir .drydock/agent-1
  Run its pods with containerd:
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
