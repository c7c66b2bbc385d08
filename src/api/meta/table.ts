import { apiVersionOf } from './resource.ts';
import type { Column, Resource, RowCondition } from './resource.ts';
import type { ApiObject, ListMeta } from '../types/meta.ts';

/** The part of a resource that is needed to print it as a Table. */
export type Tabular = Pick<
  Resource,
  'group' | 'version' | 'kind' | 'columns' | 'cellsOf' | 'rowConditionsOf'
>;

/** The versions in which Tables and PartialObjectMetadata are served. They have the same fields. */
export type MetaVersion = 'meta.k8s.io/v1' | 'meta.k8s.io/v1beta1';

export interface TableOptions {
  /** Defaults to meta.k8s.io/v1. */
  readonly apiVersion?: MetaVersion;
  readonly includeObject: 'None' | 'Metadata' | 'Object';
  /** The current time in milliseconds, from which ages are computed. */
  readonly now: number;
  /** Whether to include column definitions, which later events of a watch omit. Defaults to true. */
  readonly columnDefinitions?: boolean;
}

/** meta.k8s.io/v1 Table: what `kubectl get` prints. */
export interface Table {
  readonly kind: 'Table';
  readonly apiVersion: MetaVersion;
  readonly metadata: Partial<ListMeta>;
  readonly columnDefinitions: readonly Column[] | null;
  readonly rows: readonly TableRow[];
}

export interface TableRow {
  readonly cells: readonly unknown[];
  readonly conditions?: readonly RowCondition[];
  readonly object?: unknown;
}

/** Returns a Table with one row per object, in order. */
export function toTable(
  resource: Tabular,
  objects: readonly ApiObject[],
  options: TableOptions,
  listMeta: Partial<ListMeta> = {},
): Table {
  return {
    kind: 'Table',
    apiVersion: options.apiVersion ?? 'meta.k8s.io/v1',
    metadata: listMeta,
    columnDefinitions: options.columnDefinitions === false ? null : resource.columns,
    rows: objects.map((object) => ({
      ...rowOf(resource, object, options.now),
      ...rowObject(resource, object, options),
    })),
  };
}

/** Returns the row for an object, without its `object` field. */
export function rowOf(resource: Tabular, object: ApiObject, nowMillis: number): TableRow {
  const cells = resource.cellsOf(object, nowMillis);
  const conditions = resource.rowConditionsOf?.(object);
  return conditions === undefined ? { cells } : { cells, conditions };
}

function rowObject(
  resource: Tabular,
  object: ApiObject,
  { includeObject, apiVersion }: TableOptions,
): { readonly object?: unknown } {
  switch (includeObject) {
    case 'None':
      return { object: null };
    case 'Metadata':
      return { object: partialMetadata(object, apiVersion) };
    case 'Object':
      return { object: { ...object, kind: resource.kind, apiVersion: apiVersionOf(resource) } };
  }
}

/** Returns the PartialObjectMetadata of an object. */
export function partialMetadata(
  object: ApiObject,
  apiVersion: MetaVersion = 'meta.k8s.io/v1',
): Record<string, unknown> {
  return { kind: 'PartialObjectMetadata', apiVersion, metadata: object.metadata };
}
