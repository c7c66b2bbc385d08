import type { FieldError } from '../validation/field-error.ts';
import type { JsonMap } from '../formats/json.ts';
import type { Struct } from '../schema/schema.ts';
import type { ApiObject } from '../types/meta.ts';
import type { Sliced } from '../../base/sliced.ts';

/**
 * src/api is the Kubernetes API machinery: how each kind is decoded, defaulted, validated, selected, patched,
 * printed as a table and described. This file defines what a served resource is.
 *
 * Everything here is a synchronous function over plain JSON and imports only `base`. It does not depend on
 * HTTP or the store. Callers pass in the current time and any randomness.
 *
 * Invariants:
 * - Objects are immutable. A function that changes an object returns a new one.
 * - A kind is one file in kinds/ and one line in resources.ts. Discovery, OpenAPI, tables, decoding and
 *   selectors are derived from that line and the schema, so they cannot disagree with what is served.
 * - Only what works end to end is listed. A resource or verb that is not served is absent everywhere.
 * - `applyDefaults` is idempotent, and `prepareForUpdate` returns an unchanged object as it is.
 */

export type Verb = 'create' | 'delete' | 'deletecollection' | 'get' | 'list' | 'patch' | 'update' | 'watch';

/** A resource as discovery and OpenAPI describe it: its group, version, names and verbs. */
export interface ServedResource {
  /** Empty for the core group. */
  readonly group: string;
  readonly version: string;
  /** The plural name, as used in URL paths. */
  readonly resource: string;
  readonly singular: string;
  readonly kind: string;
  readonly namespaced: boolean;
  readonly shortNames: readonly string[];
  readonly categories: readonly string[];
  readonly verbs: readonly Verb[];
  readonly subresources: readonly Subresource[];
  /** The prefix of its keys in the store. Undefined for virtual resources, which are never stored. */
  readonly storagePrefix: string | undefined;
  /**
   * Pure, lossless conversions to and from the storage version, if that is a different one (autoscaling/v1 is
   * stored as v2).
   */
  readonly storedAs?: {
    toStored(object: ApiObject): ApiObject;
    fromStored(object: ApiObject): ApiObject;
  };
  /** The storage version of a custom resource, which need not be served. */
  readonly storageVersion?: string;
  /** Returns a version of a custom resource that its definition has but does not serve. */
  findUnservedVersion?(apiVersion: string): Resource | undefined;
  /** True for a custom resource. It has no protobuf encoding, and its list items include their kind. */
  readonly isCustom?: boolean;
  /** The kind of its lists. Defaults to the kind followed by `List`. */
  readonly listKind?: string;
  /** The schema that the definition of a custom resource publishes. If absent, any content is allowed. */
  readonly publishedSchema?: JsonMap;
  /** The selectable fields of a custom resource, which OpenAPI publishes. */
  readonly selectableFields?: readonly string[];
}

export function listKindOf({
  kind,
  listKind = `${kind}List`,
}: Pick<ServedResource, 'kind' | 'listKind'>): string {
  return listKind;
}

/** A served resource whose objects are stored, together with its behavior. */
export interface Resource extends ServedResource {
  /** Keys are `prefix/namespace/name` or `prefix/name`. The prefix has no trailing slash. */
  readonly storagePrefix: string;
  /** The schema type of its objects. */
  readonly schema: Struct;
  /** The conversion webhook. Absent if versions are converted without one. */
  readonly conversion?: Conversion;
  /** The fields behind the `scale` subresource. Absent if there is no such subresource. */
  readonly scaling?: Scaling;
  /** A deprecation warning for every request to the resource. */
  readonly deprecation?: string;
  readonly columns: readonly Column[];
  /** Field selector labels in addition to metadata.name and, for namespaced kinds, metadata.namespace. */
  readonly selectableFields: readonly string[];
  /**
   * Returns a reader for a selectable field, including metadata.*, or undefined if the field is not
   * selectable. The reader returns '' for an absent field.
   */
  fieldReader(label: string): ((object: ApiObject) => string) | undefined;
  /** Returns the cells of one table row in the order of `columns`. Ages are relative to `nowMillis`. */
  cellsOf(object: ApiObject, nowMillis: number): readonly unknown[];
  readonly rowConditionsOf?: (object: ApiObject) => readonly RowCondition[] | undefined;
  readonly strategy: Strategy;
}

/** A table row condition, which marks the object as completed. */
export interface RowCondition {
  readonly type: 'Completed';
  readonly status: 'True';
  readonly reason: string;
  readonly message: string;
}

export interface Conversion {
  /** The apiVersion in which objects are stored, such as `example.com/v1`. */
  readonly storedVersion: string;
  /** The `spec.conversion.webhook` of the definition. */
  readonly webhook: JsonMap;
}

/** A subresource such as `pods/status` or `replicationcontrollers/scale`. */
export interface Subresource {
  readonly name: string;
  /**
   * The kind of the body. `group` and `version` belong to this kind and can differ from those of the parent.
   */
  readonly kind: string;
  readonly group: string;
  readonly version: string;
  readonly verbs: readonly Verb[];
}

/** Locates the desired and current replica counts of a kind. */
export interface Scaling {
  /** The field paths of the two counts. */
  readonly specReplicas: readonly string[];
  readonly statusReplicas: readonly string[];
  /** Returns the label selector for the replicas as text, such as `app=web`. */
  selectorOf(object: ApiObject): string;
}

/** A column of a Table. Priority 0 is always shown, 1 only in wide output. */
export interface Column {
  readonly name: string;
  readonly type: 'string' | 'integer' | 'boolean' | 'date';
  readonly format: string;
  readonly description: string;
  readonly priority: number;
}

/** Receives the text of a `Warning` header. */
export type Warn = (message: string) => void;

/** The context of a write request. */
export interface WriteContext {
  readonly nowMillis: number;
  /** The requesting user. Absent if the object is only validated, outside any request. */
  readonly user?: {
    readonly name: string;
    readonly uid: string;
    readonly groups: readonly string[];
    readonly extra: Readonly<Record<string, readonly string[]>>;
  };
}

/**
 * The behavior of a kind, like the strategies in Kubernetes' registry/rest. A create calls applyDefaults,
 * prepareForCreate and validate. An update calls applyDefaults, prepareForUpdate (or prepareForStatusUpdate)
 * and validateUpdate.
 *
 * The registry owns the rest of the metadata: name, namespace, uid, creationTimestamp, resourceVersion and
 * the deletion fields.
 */
export interface Strategy {
  /** Whether a PUT creates the object if it does not exist. */
  readonly allowCreateOnUpdate: boolean;
  /** Whether an update without a resourceVersion is accepted. */
  readonly allowUnconditionalUpdate: boolean;
  /**
   * Returns the grace period of a DELETE in seconds, where 0 removes the object immediately.
   * `requestedSeconds` is the client's value. Absent if the kind does not support graceful deletion.
   */
  gracefulDeletion?(object: ApiObject, requestedSeconds: number | undefined): number;
  /**
   * What happens to dependents if a DELETE sets no propagation policy (DefaultGarbageCollectionPolicy). If
   * absent, they are deleted in the background. With `none`, the kind is not garbage collected, whatever the
   * request specifies.
   */
  readonly dependents?: 'orphan' | 'none';
  /** A warning for a DELETE without a propagation policy, for kinds whose default is surprising. */
  readonly dependentsWarning?: string;
  /**
   * Updates an object on its first DELETE, for example with the finalizers of its kind or a terminating
   * status.
   */
  prepareForDelete?(object: ApiObject, nowMillis: number): ApiObject;
  /**
   * Clears the fields that a client may not set (status), and sets generation 1 if the kind tracks
   * generations.
   */
  prepareForCreate(object: ApiObject, context: WriteContext): ApiObject;
  /** Keeps the old status, and increments the generation if the spec changed. */
  prepareForUpdate(object: ApiObject, old: ApiObject): ApiObject;
  /** Keeps everything from `old` except the status and the metadata that status writers may set. */
  prepareForStatusUpdate?(object: ApiObject, old: ApiObject, context: WriteContext): ApiObject;
  /**
   * Applies a write to a subresource that updates part of the object. Returns the result and its validation
   * errors.
   */
  updatePart?(
    subresource: string,
    object: ApiObject,
    old: ApiObject,
    context: WriteContext,
  ): { readonly object: ApiObject; readonly problems: readonly FieldError[] };
  validate(object: ApiObject): readonly FieldError[];
  validateUpdate(object: ApiObject, old: ApiObject): readonly FieldError[];
  validateStatusUpdate?(object: ApiObject, old: ApiObject): readonly FieldError[];
  /**
   * Runs CEL rules after one of the methods above has returned `errors`, and returns all errors. `warn` receives
   * those that are tolerated because the old object already had them (ratcheting).
   */
  validateRules?(
    errors: readonly FieldError[],
    object: ApiObject,
    old?: ApiObject,
    warn?: Warn,
  ): Sliced<readonly FieldError[]>;
  /**
   * Applies the documented Kubernetes defaults. Idempotent. `complete` is an earlier result of this function,
   * so the parts that `object` shares with it can be skipped. `isApplied` is true for the result of a
   * server-side apply, in which a custom resource keeps its invalid nulls, so that validation rejects them.
   */
  applyDefaults(object: ApiObject, complete?: ApiObject, isApplied?: boolean): ApiObject;
  /** Returns the `Warning` header texts for a create or update. On update, `old` is the previous object. */
  warningsOf?(object: ApiObject, old?: ApiObject): readonly string[];
}

/** Returns the apiVersion of the resource's objects, such as `v1` or `apps/v1`. */
export function apiVersionOf(resource: Pick<Resource, 'group' | 'version'>): string {
  return resource.group === '' ? resource.version : `${resource.group}/${resource.version}`;
}

/** Splits an apiVersion. The group of `v1` is ''. */
export function splitGroupVersion(groupVersion: string): {
  readonly group: string;
  readonly version: string;
} {
  const slash = groupVersion.indexOf('/');
  return { group: groupVersion.slice(0, Math.max(slash, 0)), version: groupVersion.slice(slash + 1) };
}

/** Returns the key of an object in the store. */
export function storageKey(resource: Resource, namespace: string, name: string): string {
  return resource.namespaced
    ? `${resource.storagePrefix}/${namespace}/${name}`
    : `${resource.storagePrefix}/${name}`;
}
