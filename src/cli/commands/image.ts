import { existsSync } from 'node:fs';
import { relative, resolve } from 'node:path';

import { Option, type Command } from 'commander';

import { collect } from '../../host/options.ts';
import { UserError } from '../../base/user-error.ts';
import { sharedImagesDirectory } from '../../host/data-directory.ts';
import { findBase, isSavedImage, withExportableBase } from '../../host/images/base-image.ts';
import { BuildContext } from '../../host/images/build-context.ts';
import { checkBuild, parseCommand, withBuiltLayout, type ImageBuild } from '../../host/images/image-build.ts';
import { readBuildRegistries, type ImageTarget } from '../../host/images/image-targets.ts';
import { pruneStore } from '../../host/images/prune-store.ts';
import { withUserErrors } from '../../host/images/user-errors.ts';
import type { ImageBase } from '../../kubelet/runtime/images/image-store.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import { architecture } from '../../host/machine.ts';
import {
  withAgentImageStores,
  withLayout,
  runAgainWith,
  exportLayout,
  type AgentSelection,
} from '../../host/admin/agent-images.ts';
import { checkOutputs } from '../../host/files/output-path.ts';
import { recordInput } from '../../host/files/recorded-inputs.ts';
import { isWithin, realPathOf } from '../../host/files/confined-file.ts';

const platform = createOsPlatform({ hostname: 'drydock-image' });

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
  drydock image build app/ --from node:22 --tag app:1 --cmd 'node /app.js'
  drydock image import app.tar --name app:1
  docker save app:1 db:2 | drydock image import -
  drydock image list
  drydock image remove app:1
  drydock image prune`,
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
    .description(
      'build an image with a directory as its root file system, or as a layer on top of a base image',
    )
    .requiredOption('--tag <name>', 'image name that pods refer to')
    .option(
      '--from <base>',
      'base image, whose layers and settings the image inherits: a saved image as for import, an image of the agents or of another local cluster, or else one in a registry',
    )
    .option(
      '--private-registry <file>',
      "mirrors, CAs and credentials for pulling the base, as in `drydock agent` (default: those of a local cluster's nodes)",
    )
    .option(
      '--output <path>',
      'write an OCI layout here instead of importing into the agents: a tar archive if the path ends in .tar, otherwise a directory',
    )
    .option('--entrypoint <command>', 'entrypoint, as space-separated words or a JSON array', parseCommand)
    .option('--cmd <args>', 'default arguments, in the same form as --entrypoint', parseCommand)
    .option('--env <name=value>', 'environment variable; repeatable', collect)
    .option(
      '--user <user>',
      'user name or UID to run as, optionally followed by :GROUP (default: that of the base, or root)',
    )
    .option('--workdir <path>', 'working directory (default: that of the base, or /)')
    .option(
      '--stop-signal <signal>',
      'signal that stops the container (default: that of the base, or SIGTERM)',
    )
    .action(buildImage);
  withDataDirOption(image.command('import <path>'))
    .description(
      'import the images that docker, podman, buildah, skopeo or ctr has saved, from a directory, a tar archive that may be compressed, or standard input (-)',
    )
    .option(
      '--name <name>',
      'image name that pods refer to; among several images, it selects the one with that name or tag (default: the saved names)',
    )
    .action((path: string, options: AgentSelection & { name?: string }) =>
      withAgentImageStores(options, (targets) =>
        withLayout(path, async (layout) => {
          for (const target of targets) await importInto(target, layout, options.name);
        }),
      ),
    );
  withDataDirOption(image.command('list'))
    .description('list the images of each agent')
    .action((options: AgentSelection) =>
      withAgentImageStores(options, async (targets) => {
        for (const [agent, images] of targets.flatMap(({ nodes }) => [...nodes])) {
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
      withAgentImageStores(options, async (targets) => {
        for (const images of new Set(targets.flatMap(({ nodes, builder }) => [...nodes.values(), builder])))
          await withUserErrors(images.remove(name, { isByUser: true }));
      }),
    );
  image
    .command('prune')
    .description('free the space of the images that no local cluster uses, whether it is running or stopped')
    .option(
      '--missing',
      'also forget the clusters whose directories are gone, or have moved since their last start',
    )
    .action(prune);
}

interface BuildOptions extends AgentSelection {
  readonly tag: string;
  readonly from?: string;
  readonly privateRegistry?: string;
  readonly output?: string;
  readonly entrypoint?: readonly string[];
  readonly cmd?: readonly string[];
  readonly env?: readonly string[];
  readonly user?: string;
  readonly workdir?: string;
  readonly stopSignal?: string;
}

async function buildImage(directory: string, options: BuildOptions): Promise<void> {
  const {
    tag,
    from,
    privateRegistry,
    output,
    entrypoint,
    cmd,
    env = [],
    user,
    workdir,
    stopSignal,
  } = options;
  const malformed = env.find((variable) => !/^[^=]+=/.test(variable));
  if (malformed !== undefined) throw new UserError(`invalid --env "${malformed}": expected NAME=VALUE`);
  if (privateRegistry !== undefined && (from === undefined || isSavedImage(from)))
    throw new UserError('--private-registry applies only to a base in a registry: name one with --from');
  const config = {
    Env: env,
    ...(entrypoint !== undefined && { Entrypoint: entrypoint }),
    ...(cmd !== undefined && { Cmd: cmd }),
    ...(user !== undefined && { User: user }),
    ...(workdir !== undefined && { WorkingDir: workdir }),
    ...(stopSignal !== undefined && { StopSignal: stopSignal }),
  };
  const build = { ...checkBuild({ directory, name: tag }), architecture, config };
  if (output !== undefined) return await exportImage(build, output, options);
  const buildFor = async (targets: readonly ImageTarget[]): Promise<void> => {
    for (const target of targets) {
      const base = from === undefined ? undefined : await findBase(platform, from, target);
      await withBuiltLayout({ ...build, base }, (layout) => importInto(target, layout, undefined, base));
    }
  };
  await withAgentImageStores(options, buildFor, privateRegistry);
}

async function exportImage(
  build: ImageBuild,
  output: string,
  { from, privateRegistry }: BuildOptions,
): Promise<void> {
  // The image has an earlier archive in the directory too, unless that is ignored.
  const [root, target] = [realPathOf(build.directory), realPathOf(output)];
  if (isWithin(root, target) && !new BuildContext(root).ignores(relative(root, target))) recordInput(output);
  if (from !== undefined && from !== '-' && isSavedImage(from)) recordInput(from);
  if (!output.endsWith('.tar') && existsSync(output))
    throw new UserError(`${resolve(output)} already exists: move it away, or choose another path`);
  checkOutputs({ flag: '--output', path: resolve(output), createsDirectory: !output.endsWith('.tar') });
  const write = (base?: ImageBase, archives?: ImageBuild['archives']): Promise<void> =>
    withBuiltLayout({ ...build, base, archives }, async (layout) => exportLayout(layout, resolve(output)));
  if (from === undefined) await write();
  else await withExportableBase(platform, from, await readBuildRegistries(privateRegistry), write);
  process.stdout.write(`${resolve(output)}\n`);
}

async function importInto(
  { builder, nodes }: ImageTarget,
  layout: string,
  name: string | undefined,
  base?: ImageBase,
): Promise<void> {
  const names = await withUserErrors(builder.importLayout(layout, name, base));
  for (const agent of nodes.keys()) for (const each of names) process.stdout.write(`${agent}: ${each}\n`);
}

async function prune({ missing: forgetsMissing = false }: { readonly missing?: boolean }): Promise<void> {
  const store = sharedImagesDirectory();
  if (process.getuid?.() !== 0 && existsSync(store)) {
    // The files of images may belong to the user's subordinate IDs.
    const { ids } = await (await import('../../host/namespaces/support.ts')).probeNamespaces();
    if (ids !== undefined) return await runAgainWith(ids);
  }
  const { layers, missing } = await withUserErrors(pruneStore(platform, store, forgetsMissing));
  process.stdout.write(`removed ${layers} unused ${layers === 1 ? 'layer' : 'layers'} from ${store}\n`);
  for (const directory of missing)
    process.stdout.write(
      `kept the images of the missing cluster in ${directory}: pass --missing to remove them\n`,
    );
}
