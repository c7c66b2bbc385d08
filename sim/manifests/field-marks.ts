/** The marks with which a schema declares that a field can have a credential, and the search for them. */

import { isMap, mapOf, type JsonMap } from '../../src/api/formats/json.ts';
import { freeTextFields, type FreeText } from '../../src/api/schema/free-text-fields.ts';
import { isKnownGroupVersion } from '../../src/api/schema/library.ts';
import { Kinds } from './kinds.ts';
import { addressName, choiceName, type WordRule } from './plain-words.ts';

/**
 * - `patch`: a patch of the object that the field's siblings name.
 * - `patterns`: describes commands or settings instead of having them.
 * - `parent`: a patch of the value that has the field.
 */
export type Mark = FreeText | 'patch' | 'patterns' | 'parent';

/** A JSON Schema. Validators and JSON.stringify ignore the mark, because its key is a symbol. */
export type MarkedSchema = JsonMap & { readonly [markKey]?: Mark };

const markKey = Symbol('mark');

/** Marks the schema of a scenario's field. An unmarked field is a name, a path or a typed value. */
export function marked<const S extends JsonMap>(mark: Mark, schema: S): S {
  return { ...schema, [markKey]: mark };
}

export interface Place {
  /** The alternative schemas of the value. There are none within a Kubernetes object. */
  readonly schemas?: readonly MarkedSchema[];
  readonly isOfSecret?: boolean;
  /** The allow list for the texts here. Without one, they are names and typed fields. */
  readonly rule?: WordRule | undefined;
  /** Whether the texts here are a schema or a container's behaviour, which describe settings instead of having them. */
  readonly isDescription?: boolean;
  /** Whether the keys here are the user's own, so that none of them has a meaning. */
  readonly hasFreeKeys?: boolean;
  readonly isArguments?: boolean;
}

/** Patches and custom resources embed built-in types without naming them, so a mark applies to each field of its name. */
const objectMarks = new Map(Object.values(freeTextFields).flatMap((fields) => Object.entries(fields)));
/** By the API's conventions, these fields name other objects. They must stay equal to the names of those. */
export const nameKey = /^(?:apiVersion|kind|uid|names?|namespaces?|image|finalizers)$|[a-z]Names?$/;
/** By the same conventions, these fields select or refer to other objects. */
const selectorKey = /^(?:labels|selector|matchLabels|matchExpressions)$|[a-z](?:Ref|Selector)s?$/;
/** The annotations that instruct Kubernetes, drydock or a deployment tool. */
const controlAnnotation = new RegExp(
  `^(?:${String.raw`(?:meta\.)?helm\.sh argocd\.argoproj\.io \w+\.toolkit\.fluxcd\.io (?:\w+\.)?drydock\.dev
  (?:pv|volume|scheduler|container\.apparmor\.security)(?:\.alpha|\.beta)?\.kubernetes\.io`.replaceAll(
    /\s+/g,
    '|',
  )})/`,
);
const builtinKinds = new Kinds();

export function placeOfSchema(schema: MarkedSchema | undefined): Place {
  return { schemas: alternativesOf([schema]) };
}

/** A patch of a file's object may have a kind without an `apiVersion`. */
export function placeOfObject({ apiVersion, kind, metadata, spec }: JsonMap): Place {
  if (kind === 'CustomResourceDefinition') return { isDescription: true };
  if (typeof kind !== 'string') return {};
  if (/^Secret(?:List)?$/.test(kind)) return { isOfSecret: true };
  const isCustom =
    typeof apiVersion === 'string'
      ? !isKnownGroupVersion(apiVersion)
      : (metadata ?? spec) !== undefined && builtinKinds.named(kind) === undefined;
  return isCustom ? { rule: 'value' } : {};
}

export function placeOfField(key: string, field: unknown, parent: JsonMap, outer: Place): Place {
  const { rule, hasFreeKeys = false } = outer;
  // A remedy's `$match` has a part of the item that it selects.
  if (outer.isDescription === true || (hasFreeKeys && rule === 'setting') || key === '$match') return outer;
  const schemas = schemasOfField(key, outer);
  const place = { ...outer, schemas };
  const mark = schemas.length > 0 ? markOf(schemas) : objectMarkOf(key, field);
  if (mark === 'parent') return outer;
  if (mark === 'patterns') return { isDescription: true };
  if (mark === 'command' || mark === 'arguments')
    return { rule: 'command', isArguments: mark === 'arguments' };
  if (mark === 'settings') return { rule: 'setting', hasFreeKeys: isMap(field) };
  if (mark === 'patch') return placeOfPatch(parent, outer);
  if (mark !== undefined)
    return { ...place, rule: 'value', hasFreeKeys: hasFreeKeys || mark === 'annotations' };
  const isText = [field].flat().every((item) => typeof item === 'string');
  if (key === 'valueFrom' || (!hasFreeKeys && (selectorKey.test(key) || (isText && nameKey.test(key)))))
    return {};
  if (rule === 'value' && isText && [choiceName, addressName, controlAnnotation].some((one) => one.test(key)))
    return { rule: 'name' };
  return place;
}

/** Returns no mark for a field that only shares the name of a marked one, such as the map `args` of a chart. */
function objectMarkOf(key: string, field: unknown): Mark | undefined {
  const mark = objectMarks.get(key);
  if (mark === 'command' || mark === 'arguments') return isMap(field) ? undefined : mark;
  if (key === 'data') return isMap(field) ? mark : undefined;
  return mark === 'settings' || typeof field === 'object' ? mark : undefined;
}

/** A step names its object as in `patch: {deployment: web, namespace: shop, merge: {...}}`. */
function placeOfPatch(step: JsonMap, place: Place): Place {
  const kinds = new Set(
    Object.keys(step)
      .filter((key) => schemasOfField(key, place).length === 0)
      .map((key) => builtinKinds.named(key)?.kind),
  );
  return { rule: kinds.has(undefined) ? 'value' : 'name', isOfSecret: kinds.has('Secret') };
}

function schemasOfField(key: string, { schemas = [] }: Place): readonly MarkedSchema[] {
  return alternativesOf(
    schemas.map(({ properties, additionalProperties }) => mapOf(properties)[key] ?? additionalProperties),
  );
}

function markOf(schemas: readonly MarkedSchema[]): Mark | undefined {
  return schemas.find((schema) => markKey in schema)?.[markKey];
}

/** A list has the schemas of its items too, because a scenario may write a single item without the list. */
function alternativesOf(schemas: readonly unknown[]): readonly MarkedSchema[] {
  return schemas
    .filter(isMap)
    .flatMap((one) => [
      one,
      ...alternativesOf(['allOf', 'anyOf', 'then', 'else', 'items'].flatMap((key) => one[key])),
    ]);
}
