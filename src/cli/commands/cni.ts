import type { Command } from 'commander';

import { installCni, type CniOptions } from '../../host/cni-install.ts';

/** Adds `drydock cni`, which configures a container runtime to use drydock's pod network. */
export function addCniCommand(program: Command): void {
  program
    .command('cni')
    .description(
      'write the CNI plugins and the configuration with which containerd uses the pod network of drydock',
    )
    .requiredOption('--pod-cidr <blocks...>', 'the node’s addresses for pods: one block of each family')
    .option('--bin-dir <dir>', 'where the container runtime looks for plugins', '/opt/cni/bin')
    .option('--conf-dir <dir>', 'where it looks for their configuration', '/etc/cni/net.d')
    .addHelpText(
      'after',
      `
Examples:
  Nothing but containerd and runc is needed then:
    drydock cni --pod-cidr 10.244.1.0/24`,
    )
    .action((options: CniOptions) => {
      for (const path of installCni(options)) process.stdout.write(`${path}\n`);
    });
}
