/** Parses and applies the objects of one file in `manifests`. */

import { resourceOf } from '../../api/custom/custom-resource.ts';
import { withoutNulls } from '../../api/custom/nulls.ts';
import { mapOf } from '../../api/formats/json.ts';
import { parseManifests } from '../../api/manifests/manifest.ts';
import { apiVersionOf } from '../../api/meta/resource.ts';
import { ApiError } from '../../api/meta/status.ts';
import { unusedK3sObject } from '../../api/support/k3s-objects.ts';
import type { ApiObject, NewObject } from '../../api/types/meta.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { discoverResources } from '../../client/discovery.ts';
import { getIfExists } from '../../client/get-if-exists.ts';

const fieldManager = 'drydock-manifests';
const definitionsPath = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
/** The error for a null that the schema of a custom resource does not allow. */
const invalidNull = /must be of type \S+: "null"/;
const withheld =
  'the message may quote a Secret, so get it with `kubectl apply --server-side --dry-run=server`';

export class ManifestError extends Error {
  override readonly name = 'ManifestError';
}

/** @throws ManifestError, which never quotes a Secret */
export function parseObjects(text: string, path: string): readonly NewObject<ApiObject>[] {
  const objects = parseManifests(text, path);
  if (!objects.ok) {
    const location = /^.*?:\d+/.exec(objects.error)?.[0] ?? path;
    throw new ManifestError(/\bSecret\b/.test(text) ? `${location} is invalid; ${withheld}` : objects.error);
  }
  return objects.value;
}

/** Applies the objects of the file at `path` in order. Rejects with ManifestError, ApiError or NetworkError. */
export async function applyObjects(
  client: ApiClient,
  path: string,
  objects: readonly NewObject<ApiObject>[],
  { keepsExisting }: { readonly keepsExisting: boolean },
): Promise<void> {
  // Discovery is repeated for an unknown kind, because an earlier object may have defined it.
  let { served } = await discoverResources(client);
  for (const object of objects) {
    const find = () =>
      served.find(
        (candidate) => candidate.kind === object.kind && apiVersionOf(candidate) === object.apiVersion,
      );
    if (find() === undefined) ({ served } = await discoverResources(client));
    const resource = find();
    if (resource === undefined) {
      const unused = unusedK3sObject(object.apiVersion.split('/')[0]!, object.kind, object.metadata);
      if (unused)
        throw new ManifestError(
          `${path}: the ${object.kind} is unused, because ${unused.cause}: ${unused.remedy}`,
        );
      throw new ManifestError(
        `${path}: unknown kind ${object.kind} in ${object.apiVersion}: correct it, or define the kind first`,
      );
    }
    const { name, namespace = 'default' } = object.metadata;
    if (name === undefined)
      throw new ManifestError(
        `${path}: the ${object.kind} has no metadata.name, which is required to apply it`,
      );
    const scope = resource.namespaced ? namespace : undefined;
    if (keepsExisting && (await getIfExists(client.resource(resource), name, scope)) !== undefined) continue;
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
}
