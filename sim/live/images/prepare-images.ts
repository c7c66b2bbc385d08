/** Gets every image that a scenario's objects and steps name, in a process of its own, while the cluster starts. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { resolve } from 'node:path';
import { text } from 'node:stream/consumers';

import { listOf, mapOf, textOf } from '../../../src/api/formats/json.ts';
import type { Secret } from '../../../src/api/types/core.ts';
import { must } from '../../../src/base/assert.ts';
import { UserError } from '../../../src/base/user-error.ts';
import { readBuildRegistries } from '../../../src/host/images/image-targets.ts';
import { spawnInUserNamespace } from '../../../src/host/namespaces/user-namespace.ts';
import { scriptPath } from '../../../src/host/program.ts';
import { nodeCommand } from '../../../src/platform/os/process/signals.ts';
import { namespaceOf, type Manifest } from '../../manifests/manifest.ts';
import { podTemplateOf } from '../../manifests/pod-templates.ts';
import { imagesOf, isStandIn } from '../../scenario/images.ts';
import type { Scenario } from '../../scenario/scenario.ts';
import type { LocalHosts } from '../local-hosts.ts';
import type { ImageResult } from './image-process.ts';
import type { ImageOrder, InstalledImages, WantedImage } from './install-images.ts';

/** Rejects the files of `images` that are missing or invalid, before anything starts. @throws UserError */
export async function checkImageFiles({ images, file, lineAt }: Scenario): Promise<void> {
  for (const { path, index } of [...images.archives, ...images.registries])
    if (!existsSync(path))
      throw new UserError(
        `${file}:${lineAt(['images', index])}: ${path} does not exist; paths in \`images\` are relative to the scenario`,
        { exitCode: 2 },
      );
  await readBuildRegistries(images.registries[0]?.path);
}

/** @throws UserError with the cause, if an image is unavailable */
export async function prepareImages(scenario: Scenario, hosts: LocalHosts): Promise<InstalledImages> {
  const { images: sources, file, lineAt } = scenario;
  const wanted = Map.groupBy(wantedImages(scenario), ({ image }) => isStandIn(sources, image));
  const order: ImageOrder = {
    directory: hosts.directory,
    archives: sources.archives.map(({ index, path, ...rest }) => {
      return { ...rest, path: resolve(path), place: `${file}:${lineAt(['images', index])}` };
    }),
    images: wanted.get(false) ?? [],
  };
  const isNeeded = hosts.plan.agents.length > 0 && order.archives.length + order.images.length > 0;
  const { images, notices } = isNeeded ? await runImageProcess(order, hosts) : { images: [], notices: [] };
  const standIns = (wanted.get(true) ?? []).map(({ image }) => ({ image, source: 'stand-in' }) as const);
  return { images: [...images, ...standIns], notices };
}

function wantedImages({ versions }: Scenario): readonly WantedImage[] {
  const uses = versions.flatMap((manifest) => imagesOf(manifest).map((image) => ({ image, manifest })));
  return [...Map.groupBy(uses, ({ image }) => image)].map(([image, all]) => ({
    image,
    place: all[0]!.manifest.location,
    pullSecrets: [...new Set(all.map(({ manifest }) => manifest))].flatMap((one) =>
      pullSecretsOf(one, versions),
    ),
  }));
}

/** Returns the Secrets that the pods of an object name, or else their service account. */
function pullSecretsOf(manifest: Manifest, versions: readonly Manifest[]): readonly Secret[] {
  const find = (kind: string, name: string) =>
    versions.findLast(
      (one) =>
        one.object.kind === kind &&
        one.object.metadata.name === name &&
        namespaceOf(one) === namespaceOf(manifest),
    )?.object;
  const spec = mapOf(podTemplateOf(manifest)?.['spec']);
  const account = mapOf(find('ServiceAccount', textOf(spec['serviceAccountName']) || 'default'));
  return listOf(spec['imagePullSecrets'] ?? account['imagePullSecrets']).flatMap((reference) => {
    const secret = find('Secret', textOf(mapOf(reference)['name']));
    if (secret === undefined) return [];
    const { data, stringData } = mapOf(secret);
    const encoded = Object.entries(mapOf(stringData)).map(([key, value]) => [
      key,
      Buffer.from(textOf(value)).toString('base64'),
    ]);
    return { ...secret, data: { ...mapOf(data), ...Object.fromEntries(encoded) } } as Secret;
  });
}

async function runImageProcess(order: ImageOrder, hosts: LocalHosts): Promise<InstalledImages> {
  const args = [...nodeCommand.slice(1), scriptPath('image-process')];
  // The files of an image keep their owners. In the namespace, the home directory would be root's.
  const child =
    process.getuid!() === 0
      ? spawn(process.execPath, args, { detached: true })
      : await spawnInUserNamespace(must(hosts.plan.settings.namespaces).ids, [process.execPath, ...args], {
          detached: true,
          environment: { HOME: homedir() },
        });
  hosts.leftovers.recordProcess('images', child.pid!);
  child.stdin!.on('error', () => {}).write(`${JSON.stringify(order)}\n`);
  const [stdout, stderr] = await Promise.all([text(child.stdout!), text(child.stderr!), once(child, 'exit')]);
  if (child.exitCode !== 0)
    throw new UserError(
      `failed to get the images: ${stderr.trim() || String(child.signalCode ?? child.exitCode)}`,
    );
  const result = JSON.parse(stdout) as ImageResult;
  if ('error' in result) throw new UserError(result.error, { exitCode: 2 });
  return result;
}
