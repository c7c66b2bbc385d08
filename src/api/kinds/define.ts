import { must } from '../../base/assert.ts';
import { withoutDisabledFields } from './disabled-fields.ts';
import { withoutIgnoredValues } from './gated-fields.ts';
import type { FieldError } from '../validation/field-error.ts';
import { equalJson, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { isJsonNumber } from '../formats/large-integers.ts';
import { isEmptyValue } from '../managed/shape.ts';
import { validateGenerateName, validateObjectMeta, validateObjectMetaUpdate } from '../meta/object-meta.ts';
import { selectorText } from '../meta/label-selector.ts';
import type { Resource, Scaling, Strategy, WriteContext } from '../meta/resource.ts';
import { canonicalizeAgain, withoutEmptyLists } from '../schema/canonical.ts';
import { withDefaults } from '../schema/defaults.ts';
import { structNamed } from '../schema/library.ts';
import { resourceInfo } from '../schema/resource-info.ts';
import type { ResourceInfo } from '../schema/resource-info.ts';
import { typeName } from '../schema/schema.ts';
import type { Struct } from '../schema/schema.ts';
import type { ApiObject } from '../types/meta.ts';

/**
 * The behavior of a built-in kind, which each file in this directory defines. Names, verbs, columns,
 * selectable fields and storage keys come from the generated schema. Omitted properties get the common
 * behavior.
 */
export interface KindDefinition {
  /** The subresources that drydock serves, out of those that Kubernetes has. */
  readonly subresources?: readonly string[];
  /** A warning for every request to the kind, such as `v1 Endpoints is deprecated …`. */
  readonly deprecation?: string;
  /** Returns a table row. If absent, the table has only the name and the creation time. */
  cells?(object: JsonMap, nowMillis: number): readonly unknown[];
  readonly rowConditionsOf?: Resource['rowConditionsOf'];
  /** Readers for the selectable fields whose value is not simply the text at the path in their label. */
  readonly fields?: Readonly<Record<string, (object: JsonMap) => string>>;
  nameProblems(name: string): string[];
  readonly plainFinalizers?: boolean;
  /** Returns the selector for the `scale` subresource. Defaults to the label selector at spec.selector. */
  selectorText?(object: JsonMap): string;

  readonly allowCreateOnUpdate?: boolean;
  readonly allowUnconditionalUpdate?: boolean;
  readonly gracefulDeletion?: Strategy['gracefulDeletion'];
  readonly dependents?: Strategy['dependents'];
  readonly dependentsWarning?: string;
  /**
   * If set, metadata.generation increases with each change outside metadata and status. `annotations` and
   * `labels` also count changes to those. With `first`, it is always 1.
   */
  readonly countsGenerations?: boolean | 'annotations' | 'labels' | 'first';
  readonly prepareForDelete?: Strategy['prepareForDelete'];
  /**
   * Applies defaults. Parts that need none should be returned as the same value, so that later passes can
   * skip them.
   */
  defaults?(object: JsonMap): JsonMap;
  /**
   * Returns the status of a new object. If absent, clients can set it on create, or the kind has no status.
   */
  newStatus?(object: JsonMap, context: WriteContext): JsonMap;
  /** True if the kind has a status that updates to the main resource preserve. */
  readonly hasStatus?: boolean;
  /** Adds server-set fields to a new object, which already has its name and UID. */
  prepareForCreate?(object: JsonMap, context: WriteContext): JsonMap;
  prepareForUpdate?(object: JsonMap, old: JsonMap): JsonMap;
  prepareForStatusUpdate?(object: JsonMap, old: JsonMap, context: WriteContext): JsonMap;
  validate?(object: JsonMap): readonly FieldError[];
  /** Validation that applies only on create. */
  validateCreate?(object: JsonMap): readonly FieldError[];
  validateUpdate?(object: JsonMap, old: JsonMap): readonly FieldError[];
  validateStatusUpdate?(object: JsonMap, old: JsonMap): readonly FieldError[];
  /** Subresources that update part of the object, by name. */
  readonly parts?: Readonly<Record<string, KindPart>>;
  /** On update, `old` is the previous object. */
  warnings?(object: JsonMap, old: JsonMap | undefined): readonly string[];
}

/** A subresource that returns the whole object but updates only part of it. */
export interface KindPart {
  /** Returns the old object with this part, and the applicable metadata, taken from the new one. */
  take(object: JsonMap, old: JsonMap, context: WriteContext): JsonMap;
  /**
   * Returns a reason if the subresource cannot be used on this object at all. No other errors are then
   * reported.
   */
  forbiddenReason?(old: JsonMap): string | undefined;
  /** Validates the change. The general validation of the kind runs as well. */
  problems(object: JsonMap, old: JsonMap): readonly FieldError[];
}

/** How the objects of a kind are printed and selected, whether or not they are stored. */
export interface View
  extends
    ResourceInfo,
    Pick<Resource, 'deprecation' | 'fieldReader' | 'cellsOf' | 'isCustom' | 'publishedSchema'> {}

type ViewDefinition = Pick<KindDefinition, 'deprecation' | 'fields' | 'cells'>;

/** Defines the view of a read-only kind that is never stored. `define` also builds on it. */
export function defineView(groupVersion: string, resource: string, definition: ViewDefinition): View {
  return viewOf(resourceInfo(groupVersion, resource), definition);
}

/** Like `defineView`, for a kind that is not in the generated schema. */
export function viewOf(
  info: ResourceInfo & Pick<Resource, 'isCustom' | 'publishedSchema'>,
  { deprecation, fields, cells }: ViewDefinition,
): View {
  return {
    ...info,
    ...(deprecation === undefined ? {} : { deprecation }),
    fieldReader(label) {
      if (label === 'metadata.name') return ({ metadata }) => metadata.name;
      // As in Kubernetes, kinds without selectable fields of their own accept metadata.namespace even if they
      // are cluster-scoped.
      if (label === 'metadata.namespace' && (info.namespaced || info.selectableFields.length === 0))
        return ({ metadata }) => metadata.namespace ?? '';
      const own = fields !== undefined && Object.hasOwn(fields, label) ? fields[label] : undefined;
      const read = own ?? (info.selectableFields.includes(label) ? textReader(label) : undefined);
      return read && ((object) => read(object as unknown as JsonMap));
    },
    cellsOf: (object, nowMillis) =>
      cells?.(object as unknown as JsonMap, nowMillis) ?? [
        object.metadata.name,
        object.metadata.creationTimestamp,
      ],
  };
}

/** Defines a built-in resource, such as `pods` in `v1`, with the behavior in `definition`. */
export function define(groupVersion: string, resource: string, definition: KindDefinition): Resource {
  const view = defineView(groupVersion, resource, definition);
  const { group, version, kind } = view;
  const served = definition.subresources ?? [];
  const schema = structNamed(typeName(group, version, kind));
  return {
    ...view,
    schema,
    storagePrefix: must(view.storagePrefix, () => `resource ${resource} has no storage prefix`),
    subresources: view.subresources.filter(({ name }) => served.includes(name)),
    ...(served.includes('scale') ? { scaling: scalingOf(definition) } : {}),
    ...(definition.rowConditionsOf && { rowConditionsOf: definition.rowConditionsOf }),
    strategy: strategyOf(definition, view, schema),
  };
}

function scalingOf(definition: KindDefinition): Scaling {
  const textOfSelector =
    definition.selectorText ?? ((object: JsonMap) => selectorText(mapOf(object['spec'])['selector']));
  return {
    specReplicas: ['spec', 'replicas'],
    statusReplicas: ['status', 'replicas'],
    selectorOf: (object) => textOfSelector(object as unknown as JsonMap),
  };
}

/** Returns the text at a dotted path, or ''. Booleans and numbers are converted to strings. */
export function textAt(object: JsonMap, path: string): string {
  return textReader(path)(object);
}

/** Like `textAt`, but parses the path once for use on many objects. */
function textReader(path: string): (object: JsonMap) => string {
  const steps = path.split('.');
  return (object) => {
    let value: unknown = object;
    for (const step of steps) value = mapOf(value)[step];
    return isJsonNumber(value) || typeof value === 'boolean' ? String(value) : textOf(value);
  };
}

/** Returns `object` with some top-level fields replaced. */
export function withParts(object: JsonMap, parts: JsonMap): JsonMap {
  return { ...object, ...parts };
}

/** The kinds for which kube-apiserver applies the rules for names to `generateName` only on create. */
const kindsWithFreeGenerateName: ReadonlySet<string> = new Set(
  `CSIDriver CronJob CustomResourceDefinition DaemonSet Deployment Event HorizontalPodAutoscaler Lease NetworkPolicy
  PodDisruptionBudget PodTemplate PriorityClass ReplicaSet ReplicationController ResourceQuota ResourceSlice Service
  ServiceCIDR StatefulSet`.split(/\s+/),
);

function strategyOf(definition: KindDefinition, view: View, struct: Struct): Strategy {
  const { kind, namespaced } = view;
  const inner = (object: ApiObject): JsonMap => object as unknown as JsonMap;
  const outer = (object: JsonMap): ApiObject => object as unknown as ApiObject;
  const canonical = (object: JsonMap, known?: JsonMap): JsonMap => {
    const result = canonicalizeAgain(object, struct, known);
    return must(result.ok ? result.value.value : undefined, () => (result.ok ? '' : result.error));
  };
  const withoutIgnored = (object: ApiObject, old?: ApiObject): JsonMap => {
    const kept = withoutIgnoredValues(view, inner(object), old && inner(old));
    return kept === inner(object) ? kept : canonical(kept, inner(object));
  };
  /** An empty list is stored as null, so a client that sends it again has not changed an immutable field. */
  const validateChange = (object: JsonMap, old: JsonMap): readonly FieldError[] => {
    const errors = definition.validateUpdate?.(object, old) ?? [];
    if (errors.length === 0) return errors;
    const stored = withoutEmptyLists(object, struct.name);
    if (stored === object || definition.validateUpdate?.(stored, old).length !== 0) return errors;
    // An empty list that a create rejects is not equivalent to a missing one.
    return equalJson(definition.validateCreate?.(object), definition.validateCreate?.(stored)) ? [] : errors;
  };
  const { countsGenerations = false } = definition;
  const { nameProblems, plainFinalizers = false } = definition;
  const metaRules = { namespaced, nameProblems, plainFinalizers };
  const keepsStatus = definition.hasStatus === true || definition.newStatus !== undefined;
  const keepStatus = (object: JsonMap, old: JsonMap): JsonMap => {
    if (!keepsStatus) return object;
    const { status: _, ...rest } = object;
    return old['status'] === undefined ? rest : { ...rest, status: old['status'] };
  };
  const withGeneration = (object: JsonMap, old: JsonMap): JsonMap => {
    if (!countsGenerations || countsGenerations === 'first') return object;
    const metadata = mapOf(object['metadata']);
    const oldMetadata = mapOf(old['metadata']);
    const before = Number(oldMetadata['generation'] ?? 0);
    const changed =
      !equalJson(countedPart(object), countedPart(old)) ||
      (countsGenerations !== true &&
        !equalJson(mapOf(metadata[countsGenerations]), mapOf(oldMetadata[countsGenerations])));
    return withParts(object, { metadata: { ...metadata, generation: changed ? before + 1 : before } });
  };
  return {
    allowCreateOnUpdate: definition.allowCreateOnUpdate ?? false,
    allowUnconditionalUpdate: definition.allowUnconditionalUpdate ?? true,
    ...(definition.gracefulDeletion === undefined ? {} : { gracefulDeletion: definition.gracefulDeletion }),
    ...(definition.dependents === undefined ? {} : { dependents: definition.dependents }),
    ...(definition.dependentsWarning === undefined
      ? {}
      : { dependentsWarning: definition.dependentsWarning }),
    ...(definition.prepareForDelete === undefined ? {} : { prepareForDelete: definition.prepareForDelete }),
    applyDefaults(object, complete) {
      const known = complete && inner(complete);
      const declared = withDefaults(inner(object), struct, known);
      return outer(canonical(definition.defaults?.(declared) ?? declared, known));
    },
    prepareForCreate(object, context) {
      const given = withoutDisabledFields(withoutIgnored(object), struct);
      let result = definition.prepareForCreate?.(given, context) ?? given;
      if (definition.newStatus !== undefined)
        result = withParts(result, { status: definition.newStatus(result, context) });
      if (countsGenerations) {
        result = withParts(result, { metadata: { ...mapOf(result['metadata']), generation: 1 } });
      }
      return outer(canonical(result, inner(object)));
    },
    prepareForUpdate(object, old) {
      const kept = keepStatus(
        withoutDisabledFields(withoutIgnored(object, old), struct, inner(old)),
        inner(old),
      );
      // The result of applyDefaults is already canonical, so only changes by the kind need another pass.
      const prepared =
        definition.prepareForUpdate && canonical(definition.prepareForUpdate(kept, inner(old)), kept);
      return outer(withGeneration(prepared ?? kept, inner(old)));
    },
    ...(keepsStatus
      ? {
          prepareForStatusUpdate(object: ApiObject, old: ApiObject, context: WriteContext) {
            const { status } = withoutDisabledFields(inner(object), struct, inner(old));
            const oldMeta = mapOf(inner(old)['metadata']);
            const kept: JsonMap = {
              ...inner(old),
              metadata: { ...mapOf(inner(object)['metadata']), generation: oldMeta['generation'] },
              status,
            };
            const prepared = definition.prepareForStatusUpdate?.(kept, inner(old), context) ?? kept;
            // kube-apiserver applies defaults on read, and some kinds default their labels from their
            // template.
            const lostLabels =
              oldMeta['labels'] !== undefined && isEmptyValue(mapOf(prepared['metadata'])['labels']);
            return outer(canonical((lostLabels && definition.defaults?.(prepared)) || prepared, inner(old)));
          },
        }
      : {}),
    updatePart(name, object, old, context) {
      const part = must(definition.parts?.[name], () => `the kind has no subresource ${name}`);
      const detail = part.forbiddenReason?.(inner(old));
      // kube-apiserver prints an empty field path as `[]`.
      if (detail !== undefined)
        return { object: old, problems: [{ type: 'Forbidden', field: '[]', detail }] };
      const taken = part.take(withoutIgnored(object, old), inner(old), context);
      const next = withGeneration(canonical(taken), inner(old));
      return {
        object: outer(next),
        problems: [
          ...validateObjectMetaUpdate(next, inner(old), metaRules),
          ...(definition.validate?.(next) ?? []),
          ...part.problems(next, inner(old)),
        ],
      };
    },
    validate(object) {
      return [
        ...validateObjectMeta(inner(object), metaRules),
        ...(definition.validate?.(inner(object)) ?? []),
        ...(definition.validateCreate?.(inner(object)) ?? []),
      ];
    },
    validateUpdate(object, old) {
      const checksGenerateName =
        object.metadata.generateName !== old.metadata.generateName && !kindsWithFreeGenerateName.has(kind);
      return [
        ...validateObjectMetaUpdate(inner(object), inner(old), metaRules),
        ...(checksGenerateName ? validateGenerateName(inner(object), metaRules) : []),
        ...(definition.validate?.(inner(object)) ?? []),
        ...validateChange(inner(object), inner(old)),
      ];
    },
    validateStatusUpdate(object, old) {
      return [
        ...validateObjectMetaUpdate(inner(object), inner(old), metaRules),
        ...(definition.validateStatusUpdate?.(inner(object), inner(old)) ?? []),
      ];
    },
    warningsOf: (object, old) => definition.warnings?.(inner(object), old && inner(old)) ?? [],
  };
}

/**
 * Returns the part of an object whose changes increment the generation: everything except type, metadata and
 * status.
 */
function countedPart(object: JsonMap): JsonMap {
  const { metadata: _metadata, status: _status, kind: _kind, apiVersion: _apiVersion, ...rest } = object;
  return rest;
}
