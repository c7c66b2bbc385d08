import { apiVersionOf } from './resource.ts';
import type { Column, Resource, RowCondition } from './resource.ts';
import type { ApiObject, ListMeta } from '../types/meta.ts';

/** What a kind must say to be shown as a Table. */
export type Tabular = Pick<
  Resource,
  'group' | 'version' | 'kind' | 'columns' | 'cellsOf' | 'rowConditionsOf'
>;

/** The versions in which Tables and PartialObjectMetadata are served. They have the same fields. */
export type MetaVersion = 'meta.k8s.io/v1' | 'meta.k8s.io/v1beta1';

export interface TableOptions {
  /** Default meta.k8s.io/v1. */
  readonly apiVersion?: MetaVersion;
  readonly includeObject: 'None' | 'Metadata' | 'Object';
  /** What ages are measured against, in milliseconds. */
  readonly now: number;
  /** Later events of a watch leave the column definitions out. Default true. */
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

/** The objects as rows, in their order. */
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

/** An object's row, but for the object itself. */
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

/** The PartialObjectMetadata of an object. */
export function partialMetadata(
  object: ApiObject,
  apiVersion: MetaVersion = 'meta.k8s.io/v1',
): Record<string, unknown> {
  return { kind: 'PartialObjectMetadata', apiVersion, metadata: object.metadata };
}
