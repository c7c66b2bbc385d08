import { readFileSync } from 'node:fs';

import { Argument, type Command } from 'commander';

import { addonManifestPath, addonNames, type AddonName } from '../../host/server/addons.ts';

/** Adds `drydock addon`, which prints a manifest of the package. */
export function addAddonCommand(program: Command): void {
  program
    .command('addon')
    .description('print the manifest of an add-on, which `drydock server --enable` would apply')
    .addArgument(new Argument('<name>', 'the add-on').choices(addonNames))
    .addHelpText(
      'after',
      `
Examples:
  Install the Traefik Ingress controller in a running cluster:
    drydock addon traefik | kubectl apply -f -`,
    )
    .action((name: AddonName) => {
      process.stdout.write(readFileSync(addonManifestPath(name), 'utf8'));
    });
}
