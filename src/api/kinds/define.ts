import { must } from '../../base/assert.ts';
import { withoutDisabledFields } from './disabled-fields.ts';
import type { FieldError } from '../validation/field-error.ts';
import { equalJson, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { isJsonNumber } from '../formats/large-integers.ts';
import { isEmptyValue } from '../managed/shape.ts';
import { validateObjectMeta, validateObjectMetaUpdate } from '../meta/object-meta.ts';
import { selectorText } from '../meta/label-selector.ts';
import type { Resource, Scaling, Strategy, WriteContext } from '../meta/resource.ts';
import { canonicalize } from '../schema/canonical.ts';
import { withDefaults } from '../schema/defaults.ts';
import { structNamed } from '../schema/library.ts';
import { resourceInfo } from '../schema/resource-info.ts';
import type { ResourceInfo } from '../schema/resource-info.ts';
import { typeName } from '../schema/schema.ts';
import type { Struct } from '../schema/schema.ts';
import type { ApiObject } from '../types/meta.ts';

/**
 * What a file in kinds/ says about its kind, beyond the facts that Kubernetes publishes of it (names, verbs, columns,
 * selectable fields, keys); everything not said is the common behaviour.
 */
export interface KindDefinition {
  /** Of the subresources that there are, those that are served. */
  readonly subresources?: readonly string[];
  /** What everybody hears who uses the kind, whatever he does with it: `v1 Endpoints is deprecated …`. */
  readonly deprecation?: string;
  /** A row of the kind's table; absent = it has no columns of its own, and shows its name and when it was made. */
  cells?(object: JsonMap, nowMillis: number): readonly unknown[];
  readonly rowConditionsOf?: Resource['rowConditionsOf'];
  /** The values of selectable fields that are not simply the text at the path that is their label. */
  readonly fields?: Readonly<Record<string, (object: JsonMap) => string>>;
  nameProblems(name: string): string[];
  readonly plainFinalizers?: boolean;
  /** What `scale` shows of the selector; absent = a label selector at spec.selector. */
  selectorText?(object: JsonMap): string;

  readonly allowCreateOnUpdate?: boolean;
  readonly allowUnconditionalUpdate?: boolean;
  readonly gracefulDeletion?: Strategy['gracefulDeletion'];
  readonly dependents?: Strategy['dependents'];
  readonly dependentsWarning?: string;
  /**
   * metadata.generation counts changes outside metadata and status; `annotations`, `labels`: and changes of those;
   * `first`: it stays at 1 for ever.
   */
  readonly countsGenerations?: boolean | 'annotations' | 'labels' | 'first';
  readonly prepareForDelete?: Strategy['prepareForDelete'];
  /** What lacks nothing should stay the very same value: then nobody looks through it again. */
  defaults?(object: JsonMap): JsonMap;
  /** The status of a new object; absent = clients may set it, or the kind has none. */
  newStatus?(object: JsonMap, context: WriteContext): JsonMap;
  /** Has a status that updates of the object leave alone. */
  readonly hasStatus?: boolean;
  /** What the server adds to new objects, which have their name and uid by then. */
  prepareForCreate?(object: JsonMap, context: WriteContext): JsonMap;
  prepareForUpdate?(object: JsonMap, old: JsonMap): JsonMap;
  prepareForStatusUpdate?(object: JsonMap, old: JsonMap, context: WriteContext): JsonMap;
  validate?(object: JsonMap): readonly FieldError[];
  /** Rules for new objects only. */
  validateCreate?(object: JsonMap): readonly FieldError[];
  validateUpdate?(object: JsonMap, old: JsonMap): readonly FieldError[];
  validateStatusUpdate?(object: JsonMap, old: JsonMap): readonly FieldError[];
  /** By the name of the subresource. */
  readonly parts?: Readonly<Record<string, KindPart>>;
  /** `old` is what an update changed. */
  warnings?(object: JsonMap, old: JsonMap | undefined): readonly string[];
}

/** A subresource that shows the whole object, and writes a part of it. */
export interface KindPart {
  /** The old object with that part of the new one, and as much of the new metadata as goes with it. */
  take(object: JsonMap, old: JsonMap, context: WriteContext): JsonMap;
  /** Why this object cannot be written so at all; then nothing else is told. */
  refusal?(old: JsonMap): string | undefined;
  /** What is wrong with the change; the rules for all objects of the kind are checked besides. */
  problems(object: JsonMap, old: JsonMap): readonly FieldError[];
}

/** How the objects of a kind are shown and selected, whether they are stored or not. */
export interface View
  extends
    ResourceInfo,
    Pick<Resource, 'deprecation' | 'fieldReader' | 'cellsOf' | 'isCustom' | 'publishedSchema'> {}

type ViewDefinition = Pick<KindDefinition, 'deprecation' | 'fields' | 'cells'>;

/** The view of a kind that is read and never stored, and what `define` begins with. */
export function defineView(groupVersion: string, resource: string, definition: ViewDefinition): View {
  return viewOf(resourceInfo(groupVersion, resource), definition);
}

/** The same of a kind that Kubernetes' own server does not have. */
export function viewOf(
  facts: ResourceInfo & Pick<Resource, 'isCustom' | 'publishedSchema'>,
  { deprecation, fields, cells }: ViewDefinition,
): View {
  return {
    ...facts,
    ...(deprecation === undefined ? {} : { deprecation }),
    fieldReader(label) {
      if (label === 'metadata.name') return ({ metadata }) => metadata.name;
      // Kinds without fields of their own share one rule, which does not ask whether they have namespaces.
      if (label === 'metadata.namespace' && (facts.namespaced || facts.selectableFields.length === 0))
        return ({ metadata }) => metadata.namespace ?? '';
      const own = fields !== undefined && Object.hasOwn(fields, label) ? fields[label] : undefined;
      const read = own ?? (facts.selectableFields.includes(label) ? textReader(label) : undefined);
      return read && ((object) => read(object as unknown as JsonMap));
    },
    cellsOf: (object, nowMillis) =>
      cells?.(object as unknown as JsonMap, nowMillis) ?? [
        object.metadata.name,
        object.metadata.creationTimestamp,
      ],
  };
}

/** The resource `pods` of `v1`, `leases` of `coordination.k8s.io/v1`, behaving as `definition` says. */
export function define(groupVersion: string, resource: string, definition: KindDefinition): Resource {
  const view = defineView(groupVersion, resource, definition);
  const { group, version, kind, namespaced } = view;
  const served = definition.subresources ?? [];
  const schema = structNamed(typeName(group, version, kind));
  return {
    ...view,
    schema,
    storagePrefix: must(view.storagePrefix, () => `${resource} are not stored`),
    subresources: view.subresources.filter(({ name }) => served.includes(name)),
    ...(served.includes('scale') ? { scaling: scalingOf(definition) } : {}),
    ...(definition.rowConditionsOf && { rowConditionsOf: definition.rowConditionsOf }),
    strategy: strategyOf(definition, namespaced, schema),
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

/** The text at a path of maps, or ''. Booleans and numbers become text. */
export function textAt(object: JsonMap, path: string): string {
  return textReader(path)(object);
}

/** The same for many objects. */
function textReader(path: string): (object: JsonMap) => string {
  const steps = path.split('.');
  return (object) => {
    let value: unknown = object;
    for (const step of steps) value = mapOf(value)[step];
    return isJsonNumber(value) || typeof value === 'boolean' ? String(value) : textOf(value);
  };
}

/** `object` with some top-level parts replaced. */
export function withParts(object: JsonMap, parts: JsonMap): JsonMap {
  return { ...object, ...parts };
}

function strategyOf(definition: KindDefinition, namespaced: boolean, struct: Struct): Strategy {
  const inner = (object: ApiObject): JsonMap => object as unknown as JsonMap;
  const outer = (object: JsonMap): ApiObject => object as unknown as ApiObject;
  const canonical = (object: JsonMap, known?: JsonMap): JsonMap => {
    const result = canonicalize(object, struct, known);
    return must(result.ok ? result.value.value : undefined, () => (result.ok ? '' : result.error));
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
      const given = withoutDisabledFields(inner(object), struct);
      let result = definition.prepareForCreate?.(given, context) ?? given;
      if (definition.newStatus !== undefined)
        result = withParts(result, { status: definition.newStatus(result, context) });
      if (countsGenerations) {
        result = withParts(result, { metadata: { ...mapOf(result['metadata']), generation: 1 } });
      }
      return outer(canonical(result, inner(object)));
    },
    prepareForUpdate(object, old) {
      const kept = keepStatus(withoutDisabledFields(inner(object), struct, inner(old)), inner(old));
      // What applyDefaults made is canonical already; only a kind's own changes can undo that.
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
            // The real server gives defaults to what it reads, and some kinds have their templates' labels for want of others.
            const lostLabels =
              oldMeta['labels'] !== undefined && isEmptyValue(mapOf(prepared['metadata'])['labels']);
            return outer(canonical((lostLabels && definition.defaults?.(prepared)) || prepared, inner(old)));
          },
        }
      : {}),
    updatePart(name, object, old, context) {
      const part = must(definition.parts?.[name], () => `${name} is no part of its kind`);
      const detail = part.refusal?.(inner(old));
      // So the real server prints a path of no fields.
      if (detail !== undefined)
        return { object: old, problems: [{ type: 'Forbidden', field: '[]', detail }] };
      const next = withGeneration(canonical(part.take(inner(object), inner(old), context)), inner(old));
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
      return [
        ...validateObjectMetaUpdate(inner(object), inner(old), metaRules),
        ...(definition.validate?.(inner(object)) ?? []),
        ...(definition.validateUpdate?.(inner(object), inner(old)) ?? []),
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

/** What generation counts: everything but who the object is and how it is doing. */
function countedPart(object: JsonMap): JsonMap {
  const { metadata: _metadata, status: _status, kind: _kind, apiVersion: _apiVersion, ...rest } = object;
  return rest;
}
