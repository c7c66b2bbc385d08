import { resolve } from 'node:path';

import type { Command } from 'commander';

import { defaultPath } from '../../kubelet/runtime/images/manifest.ts';
import { UserError } from '../../base/user-error.ts';
import { parseWords, withBuiltLayout } from '../../host/runtime/image-build.ts';
import { architecture } from '../../host/machine.ts';
import { imagesBelow, told, withLayout, writeOutput } from '../../host/admin/agent-images.ts';

/** Adds `drydock image`, which manages the images of this host's agents without a registry. */
export function addImageCommand(program: Command): void {
  const image = program
    .command('image')
    .description('images of the agents on this machine: pods find them without a registry')
    .addHelpText(
      'after',
      `
Examples:
  drydock image build site/ --tag site:1 --entrypoint '/bin/httpd -f -p 80'
  drydock image build site/ --tag site:1 --output site.tar
  drydock image import app.tar --name app:1
  drydock image list
  drydock image remove app:1`,
    );
  const withAgents = (command: Command): Command =>
    command.option(
      '--data-dir <dir>',
      "an agent's data, or the folder above several: then all of them",
      '.drydock',
    );
  withAgents(image.command('build <folder>'))
    .description('make an image whose root is a folder: for the agents, or as a file; nothing is downloaded')
    .requiredOption('--tag <name>', 'what pods call it')
    .option(
      '--output <path>',
      'write an OCI layout there, not to the agents: a tar if it ends so, else a folder',
    )
    .option('--entrypoint <words>', 'its program: words, or a JSON list of them', parseWords)
    .option('--cmd <words>', 'arguments for when a pod gives none, in the same form', parseWords)
    .option('--env <name=value>', 'a variable; again for more', collect, [])
    .option('--user <user>', 'who runs it: a name or number, with :GROUP if you like; default: root')
    .option('--workdir <path>', 'where it starts; default: /')
    .option('--stop-signal <signal>', 'what asks it to end; default: SIGTERM')
    .action(async (folder: string, options: BuildOptions) => {
      const { tag, output, entrypoint, cmd, env, user, workdir, stopSignal } = options;
      const unnamed = env.find((variable) => !/^[^=]+=/.test(variable));
      if (unnamed !== undefined) throw new UserError(`--env ${unnamed} has no value: write NAME=VALUE`);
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
      await withBuiltLayout({ directory: folder, name: tag, architecture, config }, async (layout) => {
        if (output === undefined) return await importInto(options.dataDir, layout, undefined);
        writeOutput(layout, resolve(output));
        process.stdout.write(`${resolve(output)}\n`);
      });
    });
  withAgents(image.command('import <path>'))
    .description('take an image from an OCI layout: a folder, or a tar of one (docker save, skopeo, buildah)')
    .option('--name <name>', 'what pods call it, instead of the name that it says itself')
    .action(async (path: string, options: { dataDir: string; name?: string }) => {
      await withLayout(resolve(path), (layout) => importInto(options.dataDir, layout, options.name));
    });
  withAgents(image.command('list'))
    .description('what is there')
    .action(async ({ dataDir }: { dataDir: string }) => {
      for (const [agent, images] of await imagesBelow(dataDir)) {
        for (const { id, tags, sizeBytes } of images.list()) {
          const size = `${(sizeBytes / 1e6).toFixed(1)} MB`;
          process.stdout.write(`${agent}  ${tags.join(', ') || '<none>'}  ${id.slice(7, 19)}  ${size}\n`);
        }
      }
    });
  withAgents(image.command('remove <name>'))
    .description('remove an image, by name or id')
    .action(async (name: string, { dataDir }: { dataDir: string }) => {
      for (const [, images] of await imagesBelow(dataDir)) await images.remove(name);
    });
}

interface BuildOptions {
  readonly dataDir: string;
  readonly tag: string;
  readonly output?: string;
  readonly entrypoint?: readonly string[];
  readonly cmd?: readonly string[];
  readonly env: readonly string[];
  readonly user?: string;
  readonly workdir?: string;
  readonly stopSignal?: string;
}

function collect(value: string, before: readonly string[]): readonly string[] {
  return [...before, value];
}

async function importInto(dataDir: string, layout: string, name: string | undefined): Promise<void> {
  for (const [agent, images] of await imagesBelow(dataDir)) {
    const names = await told(images.importLayout(layout, name));
    for (const each of names) process.stdout.write(`${agent}: ${each}\n`);
  }
}
