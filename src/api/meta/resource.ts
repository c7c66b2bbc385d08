import type { FieldError } from '../validation/field-error.ts';
import type { JsonMap } from '../formats/json.ts';
import type { Struct } from '../schema/schema.ts';
import type { ApiObject } from '../types/meta.ts';

/**
 * api/: Kubernetes' API machinery, pure. What a kind is, how its bytes are read, what it defaults to, which
 * objects are valid, how it is selected, patched, tabulated and described.
 *
 * Boundary: synchronous functions over plain JSON; sees only `base`. It knows neither HTTP nor the store,
 * tells no time and draws no randomness: whoever needs those passes them in.
 *
 * Invariants
 *   K1  Objects are never changed in place; every function that changes something returns another object.
 *   K2  A kind is one file in kinds/ and one line in resources.ts. Discovery, OpenAPI, tables, decoding and
 *       selectors are derived from that line and the schema, so they cannot disagree with what is served.
 *   K3  Only what works end to end is listed: a resource or verb that is not served is absent everywhere.
 *   K4  applyDefaults is idempotent, and prepareForUpdate of an unchanged object is that object.
 */

export type Verb = 'create' | 'delete' | 'deletecollection' | 'get' | 'list' | 'patch' | 'update' | 'watch';

/** A served kind as documents tell of it: where it is, what it is called, and what can be done. */
export interface ServedResource {
  /** Empty for the core group. */
  readonly group: string;
  readonly version: string;
  /** Plural, as in the path. */
  readonly resource: string;
  readonly singular: string;
  readonly kind: string;
  readonly namespaced: boolean;
  readonly shortNames: readonly string[];
  readonly categories: readonly string[];
  readonly verbs: readonly Verb[];
  readonly subresources: readonly Subresource[];
  /** undefined = nothing of it is ever stored. */
  readonly storagePrefix: string | undefined;
  /** How its objects are stored, where not as this version has them (autoscaling/v1 as v2): pure, and back again without loss. */
  readonly storedAs?: {
    toStored(object: ApiObject): ApiObject;
    fromStored(object: ApiObject): ApiObject;
  };
  /** Of a custom resource: the version in which it is stored, served or not. */
  readonly storageVersion?: string;
  /** Defined by a client (a CustomResourceDefinition): there is no protobuf of it, and items of lists say their kind. */
  readonly isCustom?: boolean;
  /** Of its lists; absent = the kind and `List`. */
  readonly listKind?: string;
  /** The schema of a custom resource as its definition publishes it; absent = anything goes. */
  readonly publishedSchema?: JsonMap;
  /** Of a custom resource: the fields that select, for OpenAPI to tell. */
  readonly selectableFields?: readonly string[];
}

export function listKindOf({
  kind,
  listKind = `${kind}List`,
}: Pick<ServedResource, 'kind' | 'listKind'>): string {
  return listKind;
}

/** A served kind whose objects are stored, and how it behaves. */
export interface Resource extends ServedResource {
  /** Keys are `prefix/namespace/name` or `prefix/name`; no trailing slash. */
  readonly storagePrefix: string;
  /** The type of its objects. */
  readonly schema: Struct;
  /** How a webhook makes one version of another; absent = nobody is asked. */
  readonly conversion?: Conversion;
  /** What its subresource `scale` shows and sets; absent = it has none. */
  readonly scaling?: Scaling;
  /** A warning for everybody who uses the kind. */
  readonly deprecation?: string;
  readonly columns: readonly Column[];
  /** Field selector labels beyond what every kind has (metadata.name, and metadata.namespace if namespaced). */
  readonly selectableFields: readonly string[];
  /** Reads a selectable field, metadata.* included; absent fields are ''. undefined: it is none. */
  fieldReader(label: string): ((object: ApiObject) => string) | undefined;
  /** One row's cells, in the order of `columns`. `nowMillis` is what ages are measured against. */
  cellsOf(object: ApiObject, nowMillis: number): readonly unknown[];
  readonly rowConditionsOf?: (object: ApiObject) => readonly RowCondition[] | undefined;
  readonly strategy: Strategy;
}

/** What a row of a table says besides its cells: that its object has come to an end. */
export interface RowCondition {
  readonly type: 'Completed';
  readonly status: 'True';
  readonly reason: string;
  readonly message: string;
}

export interface Conversion {
  /** `example.com/v1`: in which version objects are stored. */
  readonly storedVersion: string;
  /** The `webhook` of the definition's spec.conversion. */
  readonly webhook: JsonMap;
}

/** `pods/status`, `replicationcontrollers/scale`. */
export interface Subresource {
  readonly name: string;
  /** Of the body; group and version are those of the kind, which need not be its parent's. */
  readonly kind: string;
  readonly group: string;
  readonly version: string;
  readonly verbs: readonly Verb[];
}

/** Where a kind says how many there should be, and are. */
export interface Scaling {
  /** The names of the fields that lead to each number. */
  readonly specReplicas: readonly string[];
  readonly statusReplicas: readonly string[];
  /** The selector of those that count, as text: `app=web`. */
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

/** Takes a sentence for a `Warning` header. */
export type Warn = (sentence: string) => void;

/** What the server knows when an object is written. */
export interface WriteContext {
  readonly nowMillis: number;
  /** Who writes; absent where nobody does, and an object is only looked at. */
  readonly user?: {
    readonly name: string;
    readonly uid: string;
    readonly groups: readonly string[];
    readonly extra: Readonly<Record<string, readonly string[]>>;
  };
}

/**
 * How a kind behaves (registry/rest's strategies). The order on create is: applyDefaults, prepareForCreate,
 * validate; on update: applyDefaults, prepareForUpdate (or prepareForStatusUpdate), validateUpdate.
 *
 * The registry owns the rest of the metadata: name, namespace, uid, creationTimestamp, resourceVersion and
 * the deletion fields.
 */
export interface Strategy {
  /** Whether a PUT of a name that does not exist creates it. */
  readonly allowCreateOnUpdate: boolean;
  /** Whether an update without resourceVersion is taken. */
  readonly allowUnconditionalUpdate: boolean;
  /**
   * How many seconds the object lingers after a DELETE; 0 removes it at once. Absent = the kind has no
   * graceful deletion. `requestedSeconds` is what the client asked for.
   */
  gracefulDeletion?(object: ApiObject, requestedSeconds: number | undefined): number;
  /**
   * What becomes of the objects that it owns when a DELETE does not say (DefaultGarbageCollectionPolicy).
   * Absent = they go after it; `none`: the garbage collector does not look at the kind, whatever a DELETE says.
   */
  readonly dependents?: 'orphan' | 'none';
  /** Told to those whose DELETE does not say it, where what becomes of them would surprise. */
  readonly dependentsWarning?: string;
  /** What becomes of an object when it is first asked to go: finalizers of its kind, a status that says so. */
  prepareForDelete?(object: ApiObject, nowMillis: number): ApiObject;
  /** Clears what a client may not set (status), sets generation 1 where the kind counts them. */
  prepareForCreate(object: ApiObject, context: WriteContext): ApiObject;
  /** Keeps the old status, and the old generation or its successor when the spec changed. */
  prepareForUpdate(object: ApiObject, old: ApiObject): ApiObject;
  /** Keeps everything but the status (and the metadata that status writers may set). */
  prepareForStatusUpdate?(object: ApiObject, old: ApiObject, context: WriteContext): ApiObject;
  /** What a subresource that writes a part of the object makes of it, and what is wrong with that. */
  updatePart?(
    subresource: string,
    object: ApiObject,
    old: ApiObject,
    context: WriteContext,
  ): { readonly object: ApiObject; readonly problems: readonly FieldError[] };
  validate(object: ApiObject): readonly FieldError[];
  /** `warn` hears of what is wrong and forgiven, for it was so before. */
  validateUpdate(object: ApiObject, old: ApiObject, warn?: Warn): readonly FieldError[];
  validateStatusUpdate?(object: ApiObject, old: ApiObject, warn?: Warn): readonly FieldError[];
  /**
   * Fills in what Kubernetes documents as defaults. Idempotent. `complete` came out of here before: what `object` shares with it has
   * its defaults.
   */
  applyDefaults(object: ApiObject, complete?: ApiObject): ApiObject;
  /** Warnings for the creator or updater: sentences for `Warning` headers. `old` is what an update changed. */
  warningsOf?(object: ApiObject, old?: ApiObject): readonly string[];
}

/** `v1`, `apps/v1`: what objects of the resource carry as apiVersion. */
export function apiVersionOf(resource: Pick<Resource, 'group' | 'version'>): string {
  return resource.group === '' ? resource.version : `${resource.group}/${resource.version}`;
}

/** 'apps/v1' → apps, v1; 'v1' → '', v1. */
export function splitGroupVersion(groupVersion: string): {
  readonly group: string;
  readonly version: string;
} {
  const slash = groupVersion.indexOf('/');
  return { group: groupVersion.slice(0, Math.max(slash, 0)), version: groupVersion.slice(slash + 1) };
}

/** The key of an object in the store. */
export function storageKey(resource: Resource, namespace: string, name: string): string {
  return resource.namespaced
    ? `${resource.storagePrefix}/${namespace}/${name}`
    : `${resource.storagePrefix}/${name}`;
}
