import type { Command } from 'commander';

import { fakeNodesDefault, fakeNodesMax } from '../../../sim/test-control-plane/fake-nodes.ts';
import { writeAssets } from '../../../sim/envtest/assets.ts';
import { createServerWithComponents } from '../../../sim/envtest/server-with-components.ts';
import { integerOption, usageError } from '../../host/options.ts';
import { containUnhandledRejections } from '../../platform/os/os-containment.ts';
import { addApiServerCommand } from './apiserver.ts';

interface EnvtestOptions {
  readonly dir?: string;
  readonly controllers?: boolean;
  readonly nodes?: string;
}

/** Adds `drydock envtest`. */
export function addEnvtestCommand(program: Command): void {
  const command = program
    .command('envtest')
    .description(
      "write the etcd and kube-apiserver executables for controller-runtime's envtest, and print their directory",
    )
    .option('--controllers', 'also run the controllers, the scheduler and fake nodes with the API server')
    .option('--nodes <n>', `number of fake nodes; implies --controllers (default: ${fakeNodesDefault})`)
    .option('--dir <directory>', 'where to write the executables (default: below ~/.cache/drydock/envtest)')
    .enablePositionalOptions()
    .helpCommand(false)
    .addHelpText(
      'after',
      `
Examples:
  KUBEBUILDER_ASSETS="$(drydock envtest)" go test ./...
  With garbage collection, and pods that become ready:
    KUBEBUILDER_ASSETS="$(drydock envtest --controllers)" go test ./...`,
    )
    .action((options: EnvtestOptions) => {
      if (options.dir === '') throw usageError('invalid --dir "": expected the path of a directory');
      const hasControllers = options.controllers === true || options.nodes !== undefined;
      const nodes = hasControllers ? nodeCountOf(options) : undefined;
      process.stdout.write(`${writeAssets({ directory: options.dir, nodes })}\n`);
    });
  // The kube-apiserver of --controllers. It exists only when it is called, so that help and completion omit it.
  if (!process.argv.includes('apiserver')) return;
  command.hook('preSubcommand', containUnhandledRejections);
  addApiServerCommand(command, (platform, options) =>
    createServerWithComponents(platform, options, nodeCountOf(command.opts())),
  );
}

function nodeCountOf({ nodes = String(fakeNodesDefault) }: EnvtestOptions): number {
  return integerOption('--nodes', nodes, 0, fakeNodesMax);
}
