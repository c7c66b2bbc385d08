import { resolveAmbiguities } from '../../../src/api/yaml/ambiguous-scalars.ts';
import type { YamlPath } from '../../../src/api/yaml/node.ts';
import { equalJson, isMap, mapOf, type JsonMap } from '../../../src/api/formats/json.ts';
import { validateObject } from '../../../src/api/manifests/manifest-check.ts';
import { apiVersionOf } from '../../../src/api/meta/resource.ts';
import { isApiError } from '../../../src/api/meta/status.ts';
import { tryOperations } from '../../../src/api/patch/json-patch.ts';
import { applyMergePatch } from '../../../src/api/patch/merge-patch.ts';
import { strategicMerge } from '../../../src/api/patch/strategic-merge-patch.ts';
import type { ApiObject, NewObject } from '../../../src/api/types/meta.ts';
import { err, ok, type Result } from '../../../src/base/result.ts';
import { ScenarioError } from '../../cluster/input/scenario-error.ts';
import { objectSchema } from '../../cluster/input/schema.ts';
import { mayCreatePod, podTemplateOf } from '../../manifests/pod-templates.ts';
import {
  manifestOf,
  readReference,
  referenceSchema,
  type NamedObject,
} from '../../cluster/admin/object-reference.ts';
import { patchObject, refText } from '../../cluster/admin/requests.ts';
import type { ScenarioScope } from '../../cluster/input/scenario-scope.ts';
import { operation, type PortableAction } from './action.ts';
import { pendingEffect } from '../effects.ts';
import { marked } from '../../manifests/field-marks.ts';

const types = ['merge', 'strategic', 'json'] as const;

interface Patch {
  readonly ref: NamedObject;
  readonly type: (typeof types)[number];
  readonly body: unknown;
  readonly subresource: string | undefined;
}

const jsonOperation = objectSchema(
  {
    op: { enum: ['add', 'remove', 'replace', 'move', 'copy', 'test'] },
    path: { type: 'string' },
    from: { type: 'string' },
    value: {},
  },
  ['op', 'path'],
);

const schema = referenceSchema('{deployment: web, merge: {spec: {paused: true}}}', {
  merge: marked('patch', { type: 'object' }),
  strategic: marked('patch', { type: 'object' }),
  json: marked('patch', { type: 'array', items: jsonOperation, minItems: 1 }),
  subresource: { const: 'status' },
});

/** `patch: {deployment: web, merge: {...}}` patches any object, like `kubectl patch --type`. */
export const patch: PortableAction<JsonMap, Patch> = {
  ...operation,
  name: 'patch',
  targets: ({ body }) => ({ writes: 'patch', patch: body }),
  schema,
  prepare(fields, scope, locate) {
    const ref = readReference(fields, schema, scope);
    if (!ref.ok) return ref;
    const [type, another] = types.filter((one) => one in fields);
    if (type === undefined || another !== undefined) return err(`needs exactly one of ${types.join(', ')}`);
    if (type === 'strategic' && ref.value.resource.isCustom === true) {
      return err('is strategic, which custom resources do not support; use merge or json');
    }
    const subresource = fields['subresource'] as string | undefined;
    const prepared: Patch = { ref: ref.value, type, body: fields[type], subresource };
    resolveAmbiguities(prepared.body, ref.value.resource.schema, (path) => fieldPathOf(prepared, path));
    const problem = recordResult(prepared, scope, locate([]));
    return problem === undefined ? ok(prepared) : err(problem);
  },
  async perform(prepared, context) {
    const { ref, type, body, subresource } = prepared;
    const options = subresource === undefined ? {} : { subresource };
    const { effect, occur } = pendingEffect(`${refText(ref)} already had these values, or ignores them`);
    const operator = { ...context, onChange: occur };
    if (type !== 'json') {
      await patchObject(ref, { ...options, type }, () => body as JsonMap, operator);
      return { hosts: [], effect, faults: [] };
    }
    // A JSON patch that appends to a list would append again in a retry. So it is converted to a merge patch,
    // which is computed again only as long as every attempt was rejected with a conflict.
    let difference: JsonMap | undefined;
    let mayHaveApplied = false;
    const patchFor = (current: ApiObject): JsonMap => {
      if (difference !== undefined && mayHaveApplied) return difference;
      const result = patched(prepared, mapOf(current));
      if (!result.ok) throw new ScenarioError(`cannot patch ${refText(ref)}: ${result.error}`);
      difference = mergePatchBetween(mapOf(current), result.value);
      return difference;
    };
    const onError = (error: unknown): void => {
      mayHaveApplied ||= !isApiError(error, 'Conflict');
    };
    await patchObject(ref, { ...options, type: 'merge', onError }, patchFor, operator);
    return { hosts: [], effect, faults: [] };
  },
};

/** Maps a path in the body of a patch to the path of the field that it sets. */
function fieldPathOf({ type, body }: Patch, path: YamlPath): YamlPath {
  if (type !== 'json') return path;
  const pointer = (body as readonly { readonly path: string }[])[Number(path[0])]!.path;
  return [...pointer.split('/').slice(1), ...path.slice(2)];
}

function patched({ ref, type, body }: Patch, object: JsonMap): Result<JsonMap, string> {
  if (type === 'merge') return ok(mapOf(applyMergePatch(object, body)));
  if (type === 'strategic') {
    const merged = strategicMerge(object, body as JsonMap, ref.resource.schema);
    return merged.ok ? merged : err(merged.error.message);
  }
  const result = tryOperations(object, body as readonly unknown[]);
  return result.ok
    ? ok(mapOf(result.value))
    : err(`the operation ${JSON.stringify(result.error)} does not apply`);
}

/** Returns the JSON merge patch (RFC 7386) that turns `before` into `after`. */
export function mergePatchBetween(before: JsonMap, after: JsonMap): JsonMap {
  const keys = [...new Set([...Object.keys(before), ...Object.keys(after)])];
  return Object.fromEntries(
    keys
      .filter((key) => !equalJson(before[key], after[key]))
      .map((key) => {
        const [old, value] = [before[key], after[key]];
        return [key, isMap(old) && isMap(value) ? mergePatchBetween(old, value) : (value ?? null)];
      }),
  );
}

/** Records the patched object, so that later steps can select its labels. Returns an error if it is invalid. */
function recordResult(prepared: Patch, scope: ScenarioScope, location: string): string | undefined {
  const { resource, name, namespace } = prepared.ref;
  const { catalog } = scope;
  const defined = manifestOf(prepared.ref, scope)?.object;
  const owner =
    resource.kind === 'Pod' ? catalog.versions.findLast((one) => mayCreatePod(one, name)) : undefined;
  const template = mapOf(owner && podTemplateOf(owner));
  const metadata = { labels: {}, annotations: {}, ...mapOf(template['metadata']), name, namespace };
  const before =
    defined === undefined
      ? { apiVersion: apiVersionOf(resource), kind: resource.kind, metadata }
      : resource.strategy.applyDefaults(defined as ApiObject);
  const result = patched(prepared, mapOf(before));
  // The patch may refer to fields that only the live object has.
  if (!result.ok) return undefined;
  const object = result.value as NewObject<ApiObject>;
  const after = { ...object, metadata: { ...object.metadata, name } };
  const isWhole = defined !== undefined && validateObject(defined, resource) === undefined;
  const error = isWhole ? validateObject(after, resource) : undefined;
  // Only errors in field names and types are certain, because other rules may depend on the live object.
  if (error !== undefined && /unknown field|; write /.test(error.message)) {
    return `gives an invalid ${error.message}`;
  }
  catalog.record({ object: after, resource, location });
  return undefined;
}
