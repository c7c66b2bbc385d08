/**
 * This directory has the schema model that describes every API type, and the walkers over it.
 *
 * Built-in types come from the generated texts (`library.ts`), and custom resources from their
 * openAPIV3Schema (`structural.ts`). Both become the types below, so walkers do not distinguish between them.
 *
 * The walkers are `canonical.ts` (strict decoding to the JSON that the Go struct would produce),
 * `protobuf-reader.ts`, `protobuf-writer.ts`, `defaults.ts` and `prune.ts`. Others are in ../managed,
 * ../patch and ../openapi.
 *
 * Invariants:
 * - A walker never modifies its input. If nothing changes, it returns the same value.
 * - No input makes a walker throw or recurse without bound, because the decoders limit depth before they
 *   build values.
 * - A canonical value is a fixed point of `canonicalize` and survives a protobuf round trip. As in Go, the
 *   exception is an empty list without omitempty, which comes back as null.
 */

export type Scalar =
  | 'string'
  | 'bool'
  | 'int32'
  | 'int64'
  | 'float64'
  | 'bytes'
  | 'Quantity'
  | 'IntOrString'
  | 'Time'
  | 'MicroTime'
  /** Arbitrary JSON, preserved as received. In protobuf it is a message that wraps the JSON text. */
  | 'raw'
  /** Like `raw`, for managed fields. */
  | 'FieldsV1'
  /** Arbitrary JSON that is never encoded as protobuf. */
  | 'any';

export type FieldType = ScalarType | StructType | ListType | MapType | VariantType;

export interface ScalarType {
  readonly kind: 'scalar';
  readonly scalar: Scalar;
  /** The name of a named Go type, such as `v1.RestartPolicy`. */
  readonly name?: string;
  /** The known values of a named string type, in declaration order. */
  readonly values?: readonly string[];
  /** True if only `values` are valid. */
  readonly closed?: boolean;
}

export interface StructType {
  readonly kind: 'struct';
  readonly name: string;
  readonly struct: Struct;
  /** `atomic` if the struct is owned and replaced as a whole. */
  readonly structType?: string;
}

export interface ListType {
  readonly kind: 'list';
  readonly element: FieldType;
  readonly name?: string;
  /** True if protobuf wraps the list in a message: { 1: items }. */
  readonly wrapped?: boolean;
  /** `atomic` (the default), `set` or `map`. */
  readonly listType?: string;
  readonly listMapKeys: readonly string[];
}

export interface MapType {
  readonly kind: 'map';
  readonly element: FieldType;
  readonly name?: string;
  /** The name of the key type if it has one, such as `v1.ResourceName`. */
  readonly keyName?: string;
  /** `granular` (the default) or `atomic`. */
  readonly mapType?: string;
}

/**
 * A type with two JSON forms: an object, or the alternative that `form` names. In protobuf it is a message
 * that holds either.
 */
export interface VariantType {
  readonly kind: 'variant';
  readonly name: string;
  readonly form: 'object|bool' | 'object|array' | 'object|[]string' | 'object|any';
  /** The type of the object form. */
  readonly object: StructType;
}

export interface Field {
  readonly name: string;
  /** The position of the field in its struct. */
  readonly index: number;
  /** True if the field is always serialized to JSON, as null or its zero value if it is unset. */
  readonly always: boolean;
  /**
   * The protobuf field number in the message of the declaring struct. Absent if the field is not encoded in
   * protobuf.
   */
  readonly number?: number;
  readonly type: FieldType;
  /** True for a Go pointer, for which absent and zero differ. */
  readonly pointer: boolean;
  readonly omitEmpty: boolean;
  readonly omitZero: boolean;
  /** True if OpenAPI lists the field as required. */
  readonly required: boolean;
  /** True if null is a value, distinct from absent. */
  readonly nullable: boolean;
  /** The default for an absent value. */
  readonly default?: unknown;
  /** `merge`, `replace`, `retainKeys`, or two of them. */
  readonly patchStrategies: readonly string[];
  readonly patchMergeKey?: string;
  /** The feature gate that enables the field. */
  readonly gate?: string;
  /** True if the field selects the member of a union. */
  readonly discriminator: boolean;
  /** The union that the field belongs to. */
  readonly oneOf?: string;
  /** Declarative validation rules, such as `immutable` or `maxItems=32`. */
  readonly rules: readonly string[];
}

/** An inlined struct. It is a nested message in protobuf, but its fields belong to the outer JSON object. */
export interface Inline {
  readonly inline: Struct;
  readonly number: number;
  /** The index of its first field among those of the outer struct. */
  readonly offset: number;
}

export interface Struct {
  /**
   * For example `v1.Pod`, `meta/v1.ObjectMeta` or `coordination.k8s.io/v1.Lease`. A struct in a custom
   * resource is named by its path.
   */
  readonly name: string;
  /** The JSON fields in output order, with inlined structs flattened. */
  readonly fields: readonly Field[];
  readonly byName: ReadonlyMap<string, Field>;
  /** The protobuf fields, sorted by number. */
  readonly parts: readonly (Field | Inline)[];
  /** `parts` as a sparse array indexed by field number. */
  readonly byNumber: readonly (Field | Inline | undefined)[];
  /** The number of fields that are always serialized to JSON. */
  readonly alwaysCount: number;
  readonly structType?: string;
  /** True if unknown fields are preserved, instead of being dropped and reported. */
  readonly keepsUnknown: boolean;
  /** True for an embedded resource, which has its own apiVersion, kind and metadata. */
  readonly embedded: boolean;
}

const structLike: ReadonlySet<Scalar> = new Set([
  'Quantity',
  'IntOrString',
  'Time',
  'MicroTime',
  'raw',
  'FieldsV1',
]);

/** Reports whether a type is a Go struct, which omitempty never omits. */
export function isStructLike(type: FieldType): boolean {
  return (
    type.kind === 'struct' ||
    type.kind === 'variant' ||
    (type.kind === 'scalar' && structLike.has(type.scalar))
  );
}

/** Reports whether a field is serialized to JSON even if it is unset. */
export function isAlwaysWritten(field: Pick<Field, 'type' | 'pointer' | 'omitEmpty' | 'omitZero'>): boolean {
  if (field.omitZero) return false;
  return !field.omitEmpty || (!field.pointer && isStructLike(field.type));
}

/**
 * Builds a struct and its lookup tables. `fields` are in JSON order, and `parts` defaults to the fields that
 * have a number.
 */
export function makeStruct(
  name: string,
  fields: readonly Field[],
  options: {
    readonly parts?: readonly (Field | Inline)[];
    readonly structType?: string | undefined;
    readonly keepsUnknown?: boolean;
    readonly embedded?: boolean;
  } = {},
): Struct {
  const parts = (options.parts ?? fields)
    .filter((part) => part.number !== undefined)
    .toSorted((a, b) => a.number! - b.number!);
  const byNumber: (Field | Inline | undefined)[] = [];
  for (const part of parts) byNumber[part.number!] = part;
  return {
    name,
    fields,
    byName: new Map(fields.map((field) => [field.name, field])),
    parts,
    byNumber,
    alwaysCount: fields.filter((field) => field.always).length,
    ...(options.structType === undefined ? {} : { structType: options.structType }),
    keepsUnknown: options.keepsUnknown ?? false,
    embedded: options.embedded ?? false,
  };
}

/** Refers to a built-in type by name ('v1.Pod'), or to a custom type by its struct. */
export type TypeReference = string | Struct;

/** Returns the name of a type, such as 'v1.Pod' or 'example.com/v1.Widget'. */
export function typeNameOf(type: TypeReference): string {
  return typeof type === 'string' ? type : type.name;
}

/** Returns the schema type name of a kind: ('', 'v1', 'Pod') gives 'v1.Pod'. */
export function typeName(group: string, version: string, kind: string): string {
  return group === '' ? `${version}.${kind}` : `${group}/${version}.${kind}`;
}
