import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';

import { parseManifests } from '../../api/manifests/manifest.ts';
import { apiVersionOf } from '../../api/meta/resource.ts';
import { ApiError } from '../../api/meta/status.ts';
import { compareStrings } from '../../base/order.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { discoverResources } from '../../client/discovery.ts';
import { DiskError, NetworkError } from '../../platform/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import { readTextIfExists } from '../files/config-file.ts';

/** In a server's data directory: what is in it is applied when it changes. */
export const manifestsFolder = 'manifests';

const fieldManager = 'drydock-manifests';
const lookAgainMillis = 5_000;

/**
 * Applies the YAML and JSON files of a folder, in the order of their names, and each again when it has changed or was refused. What a file
 * no longer names stays as it is: a server whose folder is empty must not take away what another one's has made.
 */
export async function keepManifests(
  { clock, containment, logger }: Platform,
  client: ApiClient,
  folder: string,
  signal: AbortSignal,
): Promise<void> {
  const applied = new Map<string, number>();
  let told = '';
  while (!signal.aborted) {
    for (const name of filesIn(folder)) {
      const path = join(folder, name);
      try {
        const changedMillis = statSync(path, { throwIfNoEntry: false })?.mtimeMs;
        if (changedMillis === undefined || applied.get(path) === changedMillis) continue;
        const count = await apply(client, path);
        applied.set(path, changedMillis);
        logger.info('applied a manifest', { path, objects: count });
      } catch (error) {
        if (
          !(
            error instanceof ApiError ||
            error instanceof NetworkError ||
            error instanceof DiskError ||
            error instanceof ManifestError
          )
        ) {
          // One file must not keep the later ones from being applied.
          containment.contain('background-task', error, { task: 'manifests', path });
          continue;
        }
        // A server that is about to serve refuses for a while.
        if (`${path} ${error.message}` !== told)
          logger.warn('a manifest is not applied', { path, problem: error.message });
        told = `${path} ${error.message}`;
      }
    }
    await clock.sleep(lookAgainMillis, signal);
  }
}

class ManifestError extends Error {
  override readonly name = 'ManifestError';
}

async function apply(client: ApiClient, path: string): Promise<number> {
  const text = readTextIfExists(path);
  if (text === undefined) throw new ManifestError(`cannot read ${path}: it does not exist`);
  const objects = parseManifests(text, path);
  if (!objects.ok) throw new ManifestError(objects.error);
  // Of kinds that an object before it defines, too.
  let { served } = await discoverResources(client);
  for (const object of objects.value) {
    const find = () =>
      served.find((one) => one.kind === object.kind && apiVersionOf(one) === object.apiVersion);
    if (find() === undefined) ({ served } = await discoverResources(client));
    const resource = find();
    if (resource === undefined) {
      throw new ManifestError(
        `${path}: the cluster has no ${object.kind} of ${object.apiVersion}: correct it, or define the kind first`,
      );
    }
    const { name, namespace = 'default' } = object.metadata;
    if (name === undefined)
      throw new ManifestError(
        `${path}: the ${object.kind} has no metadata.name: only what has one can be applied again`,
      );
    await client
      .resource(resource)
      .patch(name, object, { type: 'apply', fieldManager, ...(resource.namespaced && { namespace }) });
  }
  return objects.value.length;
}

function filesIn(folder: string): readonly string[] {
  if (statSync(folder, { throwIfNoEntry: false })?.isDirectory() !== true) return [];
  return readdirSync(folder)
    .filter((name) => /\.(ya?ml|json)$/.test(name))
    .toSorted(compareStrings);
}
