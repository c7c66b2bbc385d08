/** Selects the allow list of redaction for each field of a scenario or an object. */

import { isMap, type JsonMap } from '../../src/api/formats/json.ts';
import { isKnownGroupVersion } from '../../src/api/schema/library.ts';
import { Kinds } from './kinds.ts';
import { addressName, choiceName, type WordRule } from './plain-words.ts';

export interface Place {
  readonly isOfSecret?: boolean;
  /** The allow list for the texts here. Without one, they are names and typed fields. */
  readonly rule?: WordRule | undefined;
  /** Whether the texts here are a schema or a container's behaviour, which describe settings instead of having them. */
  readonly isDescription?: boolean;
  /** Whether the keys here are the user's own, so that none of them has a meaning. */
  readonly hasFreeKeys?: boolean;
  readonly isArguments?: boolean;
  readonly isWorkload?: boolean;
}

/** The fields that name other objects. They must stay equal to the names of those. */
const nameKey = /^(?:apiVersion|kind|uid|names?|namespaces?|image|finalizers)$|[a-z]Names?$/;
/** The fields that select or refer to other objects. */
const selectorKey = /^(?:labels|selector|matchLabels|matchExpressions)$|[a-z](?:Ref|Selector)s?$/;
/** The keys of a scenario's workloads that are commands. */
const workloadCommands = new Set(['add', 'write', 'read', 'setup']);
/** The maps and lists of built-in kinds and scenarios whose contents only a driver, a chart or a program defines. */
const freeFields = new Set(
  'annotations volumeAttributes options parameters mountOptions httpGet values set'.split(' '),
);
const patchKeys = new Set(['merge', 'strategic', 'json']);
/** The annotations that instruct Kubernetes, drydock or a deployment tool. */
const controlAnnotation = new RegExp(
  `^(?:${String.raw`(?:meta\.)?helm\.sh argocd\.argoproj\.io \w+\.toolkit\.fluxcd\.io (?:\w+\.)?drydock\.dev
  (?:pv|volume|scheduler|container\.apparmor\.security)(?:\.alpha|\.beta)?\.kubernetes\.io`.replaceAll(
    /\s+/g,
    '|',
  )})/`,
);
const builtinKinds = new Kinds();

/** A patch of a file's object may have a kind without an `apiVersion`. */
export function placeOfObject({ apiVersion, kind, metadata }: JsonMap): Place {
  if (kind === 'CustomResourceDefinition') return { isDescription: true };
  if (typeof kind !== 'string') return {};
  const isCustom =
    typeof apiVersion === 'string'
      ? !isKnownGroupVersion(apiVersion)
      : metadata !== undefined && builtinKinds.named(kind) === undefined;
  return isCustom ? { rule: 'value' } : {};
}

export function placeOfField(key: string, field: unknown, parent: JsonMap, place: Place): Place {
  const { rule, hasFreeKeys = false, isWorkload = false } = place;
  if (place.isDescription === true || (hasFreeKeys && rule === 'setting')) return place;
  // The list `exec` of a behaviour has patterns of commands.
  if (key === 'exec' && Array.isArray(field) && field.every(isMap)) return { isDescription: true };
  if ((key === 'command' || key === 'args') && !isMap(field))
    return { rule: 'command', isArguments: key === 'args' };
  if (isWorkload && workloadCommands.has(key) && typeof field === 'string') return { rule: 'command' };
  if (key === 'env' || key === 'httpHeaders') return { rule: 'setting', hasFreeKeys: isMap(field) };
  if (key === 'data' && isMap(field)) return { rule: 'setting', hasFreeKeys: true };
  const isText = [field].flat().every((item) => typeof item === 'string');
  if (key === 'valueFrom' || (!hasFreeKeys && (selectorKey.test(key) || (isText && nameKey.test(key)))))
    return {};
  if (rule === 'value' && isText && [choiceName, addressName, controlAnnotation].some((one) => one.test(key)))
    return { rule: 'name' };
  // The list `values` has file names, or the label values of a selector.
  if (key === 'values' && Array.isArray(field)) return place;
  if (isWorkload || typeof field !== 'object') return place;
  if (patchKeys.has(key) && rule === undefined)
    return { ...place, rule: patchesBuiltinKind(parent) ? 'name' : 'value' };
  if (freeFields.has(key))
    return { ...place, rule: 'value', hasFreeKeys: hasFreeKeys || key === 'annotations' };
  return key === 'workload' ? { ...place, isWorkload: true } : place;
}

/** A step names its object as in `patch: {deployment: web, namespace: shop, merge: {...}}`. */
function patchesBuiltinKind(step: JsonMap): boolean {
  return Object.keys(step).every(
    (key) => patchKeys.has(key) || key === 'subresource' || builtinKinds.named(key) !== undefined,
  );
}
