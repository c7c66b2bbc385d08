import { applyConflict, badRequest, conflict, unclassified } from '../../api/meta/errors.ts';
import { isMap, mapOf, textOf } from '../../api/formats/json.ts';
import type { JsonMap } from '../../api/formats/json.ts';
import { applyConfiguration } from '../../api/managed/apply.ts';
import type { Writer } from '../../api/managed/tracking.ts';
import { typedProblemOf } from '../../api/managed/typed-validation.ts';
import type { ResourceName } from '../../api/meta/errors.ts';
import { splitGroupVersion, apiVersionOf } from '../../api/meta/resource.ts';
import type { Resource } from '../../api/meta/resource.ts';
import { canonicalizeAs } from '../../api/schema/custom-object.ts';
import { structNamed } from '../../api/schema/library.ts';
import type { TypeReference } from '../../api/schema/schema.ts';
import { readYaml } from '../../api/yaml/request-body.ts';
import { decodeUtf8 } from '../../base/bytes.ts';
import type { HttpRequest } from '../../platform/http.ts';
import { cannotUnmarshal } from './patch-body.ts';
import type { WriteParameters } from './write-options.ts';
import type { Sliced } from '../../base/sliced.ts';
import type { Patcher } from './patch-body.ts';

export const applyPatchType = 'application/apply-patch+yaml';

/** The target of a server-side apply. */
interface Target {
  readonly kind: Pick<Resource, 'group' | 'version' | 'kind'>;
  readonly type: TypeReference;
  /** The resource named in errors. */
  readonly resource: ResourceName;
  readonly name: string;
}

/**
 * Parses an apply patch. Returns a function that applies it to the current object and updates managedFields.
 * Throws ApiError.
 */
export function* applyPatchOf(
  request: HttpRequest,
  { kind, type, resource, name }: Target,
  writer: Writer,
  { force, fieldValidation }: WriteParameters,
): Sliced<Patcher> {
  const schema = typeof type === 'string' ? structNamed(type) : type;
  const read = readYaml(decodeUtf8(request.body));
  if (!read.ok) throw badRequest(`error decoding YAML: error converting YAML to JSON: ${read.error}`);
  const { duplicates } = read.value;
  const applied = read.value.value ?? {};
  if (!isMap(applied)) {
    const cause = cannotUnmarshal(applied, 'map[string]interface {}');
    throw badRequest(`error decoding YAML: error unmarshaling JSON: while decoding JSON: ${cause}`);
  }
  const given = kindText(textOf(applied['apiVersion']), textOf(applied['kind']));
  if (given !== kindText(apiVersionOf(kind), kind.kind)) throw badRequest(`invalid object type: ${given}`);
  const metadata = mapOf(applied['metadata']);
  if ((metadata['managedFields'] ?? null) !== null) throw badRequest('metadata.managedFields must be nil');
  const place = `${textOf(metadata['namespace'])}/${textOf(metadata['name'])}; ${given}`;
  yield;
  const problem = typedProblemOf(applied, schema);
  if (problem !== undefined) throw unclassified(`failed to create typed patch object (${place}): ${problem}`);
  const strictly = fieldValidation === 'Strict' && duplicates.length > 0;
  return function* (current) {
    const live = current as unknown as JsonMap | undefined;
    if (live !== undefined && typeof type !== 'string') {
      // The schema of a custom resource can have changed since the object was stored.
      const mismatch = typedProblemOf(live, schema, { allowsDuplicates: true });
      if (mismatch !== undefined)
        throw unclassified(`failed to create typed live object (${place}): ${mismatch}`);
      yield;
    }
    const result = yield* applyConfiguration(live, applied, schema, writer, force);
    yield;
    if (!result.ok) throw applyConflict(result.error);
    if (strictly) {
      const lines = duplicates.map((one) => `\n  ${one}`).join('');
      throw badRequest(
        `error strict decoding YAML: error converting YAML to JSON: yaml: unmarshal errors:${lines}`,
      );
    }
    const uid = textOf(metadata['uid']);
    if (current === undefined && uid !== '') {
      const cause = `uid mismatch: the provided object specified uid ${uid}, and no existing object was found`;
      throw conflict(resource, name, cause);
    }
    const object = canonicalizeAs(result.value, type);
    if (!object.ok) {
      throw unclassified(`failed to convert new object (${place}) to proper version: ${object.error}`);
    }
    return { object: object.value.value, warnings: fieldValidation === 'Warn' ? duplicates : [] };
  };
}

/** Formats a kind as `apps/v1, Kind=Deployment`. The slash stays even for the empty core group. */
function kindText(apiVersion: string, kind: string): string {
  const { group, version } = splitGroupVersion(apiVersion);
  return `${group}/${version}, Kind=${kind}`;
}
