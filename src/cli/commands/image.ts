import { existsSync } from 'node:fs';
import { resolve } from 'node:path';

import { Option, type Command } from 'commander';

import { collect } from '../../host/options.ts';
import { defaultPath } from '../../kubelet/runtime/images/manifest.ts';
import { UserError } from '../../base/user-error.ts';
import { parseCommand, withBuiltLayout } from '../../host/runtime/image-build.ts';
import { architecture } from '../../host/machine.ts';
import {
  withAgentImageStores,
  withUserErrors,
  withLayout,
  exportLayout,
  type AgentImageStores,
  type AgentSelection,
} from '../../host/admin/agent-images.ts';
import { checkOutputs } from '../../host/files/output-path.ts';
import { recordInput } from '../../host/files/recorded-inputs.ts';
import { isWithin, realPathOf } from '../../host/files/confined-file.ts';

/** Adds `drydock image`, which manages the images of this host's agents without a registry. */
export function addImageCommand(program: Command): void {
  const image = program
    .command('image')
    .description('manage the images of the agents on this host, so that pods can use them without a registry')
    .addHelpText(
      'after',
      `
Examples:
  drydock image build site/ --tag site:1 --entrypoint '/bin/httpd -f -p 80'
  drydock image build site/ --tag site:1 --output site.tar
  drydock image import app.tar --name app:1
  docker save app:1 db:2 | drydock image import -
  drydock image list
  drydock image remove app:1`,
    );
  const withDataDirOption = (command: Command): Command =>
    command
      .option(
        '--data-dir <dir>',
        'data directory of an agent, or a parent directory to select all agents in it (default: the local cluster of $KUBECONFIG, otherwise that in .drydock, the agent of this host, the local cluster of ~/.kube/config, or that named default)',
      )
      .addOption(
        new Option('--cluster <name>', 'select the agents of this cluster of `drydock local`').conflicts(
          'dataDir',
        ),
      );
  withDataDirOption(image.command('build <dir>'))
    .description('build an image with a directory as its root file system, without downloading anything')
    .requiredOption('--tag <name>', 'image name that pods refer to')
    .option(
      '--output <path>',
      'write an OCI layout here instead of importing into the agents: a tar archive if the path ends in .tar, otherwise a directory',
    )
    .option('--entrypoint <command>', 'entrypoint, as space-separated words or a JSON array', parseCommand)
    .option('--cmd <args>', 'default arguments, in the same form as --entrypoint', parseCommand)
    .option('--env <name=value>', 'environment variable; repeatable', collect)
    .option('--user <user>', 'user name or UID to run as, optionally followed by :GROUP (default: root)')
    .option('--workdir <path>', 'working directory (default: /)')
    .option('--stop-signal <signal>', 'signal that stops the container (default: SIGTERM)')
    .action(async (directory: string, options: BuildOptions) => {
      const { tag, output, entrypoint, cmd, env = [], user, workdir, stopSignal } = options;
      const malformed = env.find((variable) => !/^[^=]+=/.test(variable));
      if (malformed !== undefined) throw new UserError(`invalid --env "${malformed}": expected NAME=VALUE`);
      const config = {
        // Without a PATH, the runtime cannot find programs by name.
        Env: [
          ...(env.some((variable) => variable.startsWith('PATH=')) ? [] : [`PATH=${defaultPath}`]),
          ...env,
        ],
        ...(entrypoint !== undefined && { Entrypoint: entrypoint }),
        ...(cmd !== undefined && { Cmd: cmd }),
        ...(user !== undefined && { User: user }),
        ...(workdir !== undefined && { WorkingDir: workdir }),
        ...(stopSignal !== undefined && { StopSignal: stopSignal }),
      };
      const build = { directory, name: tag, architecture, config };
      if (output === undefined) {
        return await withAgentImageStores(options, (stores) =>
          withBuiltLayout(build, (layout) => importInto(stores, layout, undefined)),
        );
      }
      // The image has every file of the directory, including an earlier archive in it.
      if (isWithin(realPathOf(directory), realPathOf(output))) recordInput(output);
      if (!output.endsWith('.tar') && existsSync(output))
        throw new UserError(`${resolve(output)} already exists: remove it first`);
      checkOutputs({ flag: '--output', path: resolve(output), createsDirectory: !output.endsWith('.tar') });
      await withBuiltLayout(build, async (layout) => exportLayout(layout, resolve(output)));
      process.stdout.write(`${resolve(output)}\n`);
    });
  withDataDirOption(image.command('import <path>'))
    .description(
      'import the images that docker, podman, buildah, skopeo or ctr has saved, from a directory, a tar archive that may be compressed, or standard input (-)',
    )
    .option(
      '--name <name>',
      'image name that pods refer to; among several images, it selects the one with that name or tag (default: the saved names)',
    )
    .action((path: string, options: AgentSelection & { name?: string }) =>
      withAgentImageStores(options, (stores) =>
        withLayout(path, (layout) => importInto(stores, layout, options.name)),
      ),
    );
  withDataDirOption(image.command('list'))
    .description('list the images of each agent')
    .action((options: AgentSelection) =>
      withAgentImageStores(options, async (stores) => {
        for (const [agent, images] of stores) {
          for (const { id, tags, sizeBytes } of images.list()) {
            const size = `${(sizeBytes / 1e6).toFixed(1)} MB`;
            process.stdout.write(`${agent}  ${tags.join(', ') || '<none>'}  ${id.slice(7, 19)}  ${size}\n`);
          }
        }
      }),
    );
  withDataDirOption(image.command('remove <name>'))
    .description('remove an image by name or ID')
    .action((name: string, options: AgentSelection) =>
      withAgentImageStores(options, async (stores) => {
        for (const [, images] of stores) await images.remove(name, { keepsLeftovers: true });
      }),
    );
}

interface BuildOptions extends AgentSelection {
  readonly tag: string;
  readonly output?: string;
  readonly entrypoint?: readonly string[];
  readonly cmd?: readonly string[];
  readonly env?: readonly string[];
  readonly user?: string;
  readonly workdir?: string;
  readonly stopSignal?: string;
}

async function importInto(stores: AgentImageStores, layout: string, name: string | undefined): Promise<void> {
  for (const [agent, images] of stores) {
    const names = await withUserErrors(images.importLayout(layout, name));
    for (const each of names) process.stdout.write(`${agent}: ${each}\n`);
  }
}
