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

/** Subdirectory of a server's data directory whose files are applied whenever they change. */
export const manifestsDirectory = 'manifests';

const fieldManager = 'drydock-manifests';
const pollMillis = 5_000;

/**
 * Applies `addonFiles`, and then the YAML and JSON files of a directory in name order. Reapplies a file after it
 * changes or fails. Objects are never deleted, because a server with an empty directory must not remove what another
 * server applied.
 */
export async function runManifestLoop(
  { clock, containment, logger }: Platform,
  client: ApiClient,
  directory: string,
  signal: AbortSignal,
  addonFiles: readonly string[] = [],
): Promise<void> {
  const applied = new Map<string, number>();
  let lastWarning = '';
  while (!signal.aborted) {
    for (const path of [
      ...addonFiles,
      ...listManifestFiles(directory).map((name) => join(directory, name)),
    ]) {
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
          // A failure in one file must not block the later ones.
          containment.contain('background-task', error, { task: 'manifests', path });
          continue;
        }
        // Suppress repeats: a server that is still starting rejects requests for a while.
        if (`${path} ${error.message}` !== lastWarning)
          logger.warn('failed to apply manifest, retrying', { path, problem: error.message });
        lastWarning = `${path} ${error.message}`;
      }
    }
    await clock.sleep(pollMillis, signal);
  }
}

class ManifestError extends Error {
  override readonly name = 'ManifestError';
}

async function apply(client: ApiClient, path: string): Promise<number> {
  const text = readTextIfExists(path);
  if (text === undefined) throw new ManifestError(`failed to read ${path}: it does not exist`);
  const objects = parseManifests(text, path);
  if (!objects.ok) throw new ManifestError(objects.error);
  // Discovery is repeated for an unknown kind, because an earlier object may have defined it.
  let { served } = await discoverResources(client);
  for (const object of objects.value) {
    const find = () =>
      served.find(
        (candidate) => candidate.kind === object.kind && apiVersionOf(candidate) === object.apiVersion,
      );
    if (find() === undefined) ({ served } = await discoverResources(client));
    const resource = find();
    if (resource === undefined) {
      throw new ManifestError(
        `${path}: unknown kind ${object.kind} in ${object.apiVersion}: correct it, or define the kind first`,
      );
    }
    const { name, namespace = 'default' } = object.metadata;
    if (name === undefined)
      throw new ManifestError(
        `${path}: the ${object.kind} has no metadata.name, which is required to apply it`,
      );
    await client
      .resource(resource)
      .patch(name, object, { type: 'apply', fieldManager, ...(resource.namespaced && { namespace }) });
  }
  return objects.value.length;
}

function listManifestFiles(directory: string): readonly string[] {
  if (statSync(directory, { throwIfNoEntry: false })?.isDirectory() !== true) return [];
  return readdirSync(directory)
    .filter((name) => /\.(ya?ml|json)$/.test(name))
    .toSorted(compareStrings);
}
