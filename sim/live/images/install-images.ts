/** Makes the images of a real run available to all its nodes, from the first source that has each. */

import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

import type { Secret } from '../../../src/api/types/core.ts';
import { must } from '../../../src/base/assert.ts';
import { UserError } from '../../../src/base/user-error.ts';
import { withLayout } from '../../../src/host/admin/agent-images.ts';
import { withImageTargets, type ImageTarget } from '../../../src/host/images/image-targets.ts';
import { withUserErrors } from '../../../src/host/images/user-errors.ts';
import { keyringOf } from '../../../src/kubelet/container/pull-secrets.ts';
import { findImage } from '../../../src/kubelet/runtime/images/image-list.ts';
import type { RunImage } from './run-image.ts';

/** Each `place` is a file and a line, with which an error about that item starts. */
export interface ImageOrder {
  /** The directory of the cluster. */
  readonly directory: string;
  readonly archives: readonly { readonly path: string; readonly name?: string; readonly place: string }[];
  readonly images: readonly WantedImage[];
}

export interface WantedImage {
  readonly image: string;
  readonly place: string;
  readonly pullSecrets: readonly Secret[];
}

export interface InstalledImages {
  readonly images: readonly RunImage[];
  readonly notices: readonly string[];
}

/** It must run as root of the cluster's user namespace, if there is one. @throws UserError */
export async function installImages(order: ImageOrder): Promise<InstalledImages> {
  const agents = readdirSync(order.directory)
    .map((name) => join(order.directory, name))
    .filter((path) => existsSync(join(path, 'agent.json')));
  let installed: InstalledImages | undefined;
  await withImageTargets(agents, undefined, async (targets) => {
    for (const target of targets) installed = await installInto(target, order);
  });
  return must(installed);
}

async function installInto(target: ImageTarget, { archives, images }: ImageOrder): Promise<InstalledImages> {
  const { builder } = target;
  const imported: (readonly string[])[] = [];
  for (const { path, name, place } of archives)
    imported.push(
      await at(place, () => withLayout(path, (layout) => withUserErrors(builder.importLayout(layout, name)))),
    );
  const idOf = async (image: string): Promise<string | undefined> => (await builder.find(image))?.id;
  const fromArchives = await Promise.all(images.map(({ image }) => idOf(image)));
  const notices: string[] = [];
  for (const [i, { path, place }] of archives.entries()) {
    const ids = await Promise.all(imported[i]!.map(idOf));
    if (!ids.some((id) => id !== undefined && fromArchives.includes(id)))
      notices.push(`${place}: no manifest names an image of ${path}, which has ${imported[i]!.join(', ')}`);
  }
  const others = await target.listOthers();
  const install = async ({ image, pullSecrets }: WantedImage, i: number): Promise<RunImage> => {
    const digest = fromArchives[i];
    if (digest !== undefined) return { image, source: 'archive', digest };
    const stored = others.flatMap((one) => findImage([one], image) ?? []);
    if (new Set(stored.map(({ id }) => id)).size > 1)
      throw new UserError('your local clusters have different images of that name');
    if (stored[0] !== undefined && (await builder.adopt(image, stored[0])))
      return { image, source: 'store', digest: stored[0].id };
    const id = await withUserErrors(builder.pull(image, { keyring: keyringOf(pullSecrets) }));
    if (!(await builder.adopt(image))) throw new UserError('another process has removed it');
    return { image, source: 'registry', digest: id };
  };
  const saved = imported.flat();
  const remedy = `${saved.length === 0 ? '' : `; the archives have only ${saved.join(', ')}`}; add its archive to \`images\`, or`;
  const installing = images.map((wanted, i) =>
    at(
      `${wanted.place}: cannot get the image ${wanted.image}`,
      () => install(wanted, i),
      `${remedy} \`{stand-in: '${wanted.image}'}\``,
    ),
  );
  return { images: await Promise.all(installing), notices };
}

async function at<T>(place: string, work: () => Promise<T>, remedy = ''): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    throw new UserError(`${place}: ${error.message}${remedy}`, { cause: error });
  }
}
