/** References to objects in steps, which are written as `KIND: NAME` with an optional `namespace`. */

import type { Resource } from '../../../src/api/meta/resource.ts';
import { suggestion } from '../../../src/base/nearest.ts';
import { err, ok, type Result } from '../../../src/base/result.ts';
import type { Schema } from '../input/schema.ts';
import { namespaceOf, type Manifest } from '../../manifests/manifest.ts';
import { validateRole, validateSelector, type ScenarioScope } from '../input/scenario-scope.ts';
import type { ObjectRef } from './requests.ts';

export type NamedObject = ObjectRef & { readonly resource: Resource };

/** Built-in kinds that only a manifest creates. Controllers or the API server can create the others. */
const userKinds = new Set(
  'Deployment StatefulSet DaemonSet ReplicationController CronJob PodDisruptionBudget HorizontalPodAutoscaler Ingress NetworkPolicy ResourceQuota LimitRange'.split(
    ' ',
  ),
);

/** Returns the schema of a reference with further properties. `readReference` checks the kind. */
export function referenceSchema(
  description: string,
  properties: Schema,
  required: readonly string[] = [],
): Schema {
  return {
    type: 'object',
    description,
    properties: { namespace: { type: 'string' }, ...properties },
    required,
  };
}

/** Resolves the key of `value` that is not a property of `schema`. Errors have the format of `Action.check`. */
export function readReference(
  written: object,
  schema: Schema,
  scope: ScenarioScope,
): Result<NamedObject, string> {
  const { kinds, isComplete } = scope.catalog;
  const options = Object.keys(schema['properties'] as object);
  // On its own, `namespace: shop` names the Namespace.
  const { namespace: alone, ...rest } = written as { readonly namespace?: string };
  const namesNamespace = alone !== undefined && Object.keys(rest).every((key) => options.includes(key));
  const value = namesNamespace ? { ...rest, namespaces: alone } : written;
  const entries = Object.entries(value).filter(([key]) => !options.includes(key));
  const unknown = entries.find(([key]) => kinds.named(key) === undefined)?.[0];
  if (unknown !== undefined) {
    const near = suggestion(unknown, [...options, ...kinds.singularNames]);
    return err(
      `has the unknown key ${unknown}; expected a kind such as deployment, or one of ${options.join(', ')}${near}`,
    );
  }
  const [entry, second] = entries;
  if (entry === undefined || second !== undefined) {
    return err(`names ${entries.length} objects; name exactly one, as in ${String(schema['description'])}`);
  }
  const [word, name] = entry as [string, unknown];
  if (typeof name !== 'string' || name === '')
    return err(`has no name after ${word}; write \`${word}: NAME\``);
  const resource = kinds.named(word)!;
  const { namespace } = value as { readonly namespace?: string };
  if (namespace !== undefined && !resource.namespaced) {
    return err(`sets a namespace, but a ${resource.kind} has none; remove it`);
  }
  const ref = { resource, name, namespace: resource.namespaced ? (namespace ?? 'default') : undefined };
  const problem = isComplete ? findMissing(ref, scope) : undefined;
  return problem === undefined ? ok(ref) : err(problem);
}

/** Returns the latest version of the object in the scenario, if a manifest defines it. */
export function manifestOf(ref: NamedObject, scope: ScenarioScope): Manifest | undefined {
  return ofKind(ref, scope).findLast(
    (manifest) => manifest.object.metadata.name === ref.name && namespaceOf(manifest) === ref.namespace,
  );
}

function ofKind({ resource: { group, kind } }: NamedObject, { catalog }: ScenarioScope): readonly Manifest[] {
  return catalog.versions.filter(({ resource }) => resource.kind === kind && resource.group === group);
}

function findMissing(ref: NamedObject, scope: ScenarioScope): string | undefined {
  if (manifestOf(ref, scope) !== undefined) return undefined;
  const { resource, name, namespace } = ref;
  const { kind, isCustom = false } = resource;
  if (!isCustom && !userKinds.has(kind)) {
    const problem =
      kind === 'Pod'
        ? validateSelector({ pod: name, namespace: namespace ?? 'default' }, scope)
        : kind === 'Node'
          ? validateRole(name, scope)
          : undefined;
    return problem && `names ${name}, but ${problem}`;
  }
  const all = ofKind(ref, scope);
  const names = [
    ...new Set(
      all.flatMap((one) => (namespaceOf(one) === namespace ? (one.object.metadata.name ?? []) : [])),
    ),
  ];
  const elsewhere = all.find(({ object }) => object.metadata.name === name);
  const remedy =
    elsewhere !== undefined
      ? `set \`namespace: ${namespaceOf(elsewhere)}\``
      : names.length === 0
        ? 'add it there'
        : `it has ${names.join(', ')}${suggestion(name, names)}`;
  const place = namespace === undefined ? '' : ` in namespace ${namespace}`;
  return `names ${name}, but \`objects\` has no such ${kind}${place}; ${remedy}`;
}
