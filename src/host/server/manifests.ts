import { statSync } from 'node:fs';
import { basename } from 'node:path';

import { resourceOf } from '../../api/custom/custom-resource.ts';
import { withoutNulls } from '../../api/custom/nulls.ts';
import { mapOf } from '../../api/formats/json.ts';
import { parseManifests } from '../../api/manifests/manifest.ts';
import { apiVersionOf } from '../../api/meta/resource.ts';
import { ApiError } from '../../api/meta/status.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { discoverResources } from '../../client/discovery.ts';
import { DiskError, NetworkError } from '../../platform/errors.ts';
import { causeOf } from '../../platform/lasting-errors.ts';
import type { Platform } from '../../platform/platform.ts';
import { readTextIfExists } from '../files/config-file.ts';
import { selectManifests, type ManifestFailure, type ManifestSelection } from './manifest-files.ts';

/** Subdirectory of a server's data directory whose files are applied whenever they change. */
export const manifestsDirectory = 'manifests';

const fieldManager = 'drydock-manifests';
const pollMillis = 5_000;
const definitionsPath = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
/** The error for a null that the schema of a custom resource does not allow. */
const invalidNull = /must be of type \S+: "null"/;
const withheld =
  'the message may quote a Secret, so get it with `kubectl apply --server-side --dry-run=server`';

/**
 * Applies the add-ons, and then the YAML and JSON files of a directory in name order. Reapplies a file after it
 * changes or fails. Objects are never deleted, because a server with an empty directory must not remove what another
 * server applied.
 */
export async function runManifestLoop(
  platform: Platform,
  client: ApiClient,
  directory: string,
  signal: AbortSignal,
  selection: ManifestSelection = {},
): Promise<void> {
  const { clock, lastingErrors, logger } = platform;
  const applied = new Map<string, number>();
  let logged: readonly ManifestFailure[] = [];
  while (!signal.aborted) {
    const selected = selectManifests(directory, selection);
    const failures = [...selected.failures];
    for (const path of selected.paths) {
      try {
        const changedMillis = statSync(path, { throwIfNoEntry: false })?.mtimeMs;
        if (changedMillis === undefined || applied.get(path) === changedMillis) continue;
        const count = await apply(client, path);
        applied.set(path, changedMillis);
        logger.info('applied a manifest', { path, objects: count });
      } catch (error) {
        // A failure in one file must not block the later ones.
        if (![ApiError, NetworkError, DiskError, ManifestError].some((type) => error instanceof type))
          platform.containment.contain('background-task', error, { task: 'manifests', path });
        const remedy = `the file's later objects are not applied either: correct it, or create ${basename(path)}.skip`;
        failures.push({ object: path, cause: causeOf(error), remedy });
      }
    }
    lastingErrors?.replace('manifests', failures);
    // Suppress repeats: a server that is still starting rejects requests for a while.
    for (const { object: path, cause: problem } of failures) {
      if (!logged.some(({ object, cause }) => object === path && cause === problem))
        logger.warn('failed to apply manifest, retrying', { path, problem });
    }
    logged = failures;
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
  if (!objects.ok) {
    const location = /^.*?:\d+/.exec(objects.error)?.[0] ?? path;
    throw new ManifestError(/\bSecret\b/.test(text) ? `${location} is invalid; ${withheld}` : objects.error);
  }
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
    const write = (body: object) =>
      client
        .resource(resource)
        .patch(name, body, { type: 'apply', fieldManager, ...(resource.namespaced && { namespace }) });
    try {
      await write(object).catch(async (error: unknown) => {
        // Files that were written for other tools can have nulls that only server-side apply rejects.
        if (!(error instanceof ApiError && invalidNull.test(error.message))) throw error;
        const definition = await client.read(`${definitionsPath}/${resource.resource}.${resource.group}`);
        const { publishedSchema = {} } = resourceOf(mapOf(definition), resource.version);
        await write(withoutNulls(mapOf(object), publishedSchema));
      });
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      const mayQuote = object.kind === 'Secret' && error.reason !== 'NotFound';
      const cause = mayQuote ? `it was rejected (${error.reason}); ${withheld}` : error.message;
      throw new ManifestError(`${object.kind} ${name}: ${cause}`, { cause: error });
    }
  }
  return objects.value.length;
}
