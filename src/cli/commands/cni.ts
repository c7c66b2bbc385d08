import type { Command } from 'commander';

import { installCni, type CniOptions } from '../../host/cni-install.ts';

/** Adds `drydock cni`, which configures a container runtime to use drydock's pod network. */
export function addCniCommand(program: Command): void {
  program
    .command('cni')
    .description("install the CNI plugins and configuration that make containerd use drydock's pod network")
    .requiredOption('--pod-cidr <cidrs...>', 'pod CIDR of this node; give one per IP family for dual stack')
    .option(
      '--bin-dir <dir>',
      'directory in which the container runtime looks for CNI plugins',
      '/opt/cni/bin',
    )
    .option(
      '--conf-dir <dir>',
      'directory in which the container runtime looks for CNI configuration',
      '/etc/cni/net.d',
    )
    .addHelpText(
      'after',
      `
Examples:
  Set up pod networking on a node that has only containerd and runc:
    drydock cni --pod-cidr 10.244.1.0/24`,
    )
    .action((options: CniOptions) => {
      for (const path of installCni(options)) process.stdout.write(`${path}\n`);
    });
}
