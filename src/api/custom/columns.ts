import { humanDuration } from '../formats/duration.ts';
import { escapeJsonLikeGo, sortedJson, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { isJsonNumber } from '../formats/large-integers.ts';
import type { Column } from '../meta/resource.ts';
import { parseTime } from '../formats/time.ts';
import { parseJsonPath } from './json-path.ts';
import type { JsonPath } from './json-path.ts';

/** The table of a custom resource: the name, followed by the printer columns of its definition. */
export interface Columns {
  readonly columns: readonly Column[];
  cellsOf(object: JsonMap, nowMillis: number): readonly unknown[];
}

const nameDescription =
  'Name must be unique within a namespace. Is required when creating resources, although some resources may allow a client to request the generation of an appropriate name automatically. Name is primarily intended for creation idempotence and configuration definition. Cannot be updated. More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names#names';
const ageDescription =
  'CreationTimestamp is a timestamp representing the server time when this object was created. It is not guaranteed to be set in happens-before order across separate operations. Clients may not set this value. It is represented in RFC3339 form and is in UTC.\n\nPopulated by the system. Read-only. Null for lists. More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#metadata';

/**
 * These limits bound the size of a table, which is one string in which every column could repeat the whole
 * object.
 */
const columnsMax = 100;
const cellLengthMax = 16_384;

/** The column for a definition that has no printer columns. */
const ageColumn: JsonMap = {
  name: 'Age',
  type: 'date',
  description: ageDescription,
  jsonPath: '.metadata.creationTimestamp',
};

export function columnsOf(definitions: readonly JsonMap[]): Columns {
  const own = definitions.length === 0 ? [ageColumn] : definitions.slice(0, columnsMax);
  const readers = own.map((column) => ({
    type: textOf(column['type']),
    read: parseJsonPath(textOf(column['jsonPath'])) ?? (() => []),
  }));
  return {
    columns: [
      { name: 'Name', type: 'string', format: 'name', description: nameDescription, priority: 0 },
      ...own.map(columnOf),
    ],
    cellsOf: (object, nowMillis) => [
      textOf((object['metadata'] as JsonMap | undefined)?.['name']),
      ...readers.map(({ type, read }) => cellOf(type, read, object, nowMillis)),
    ],
  };
}

function columnOf(column: JsonMap): Column {
  const path = textOf(column['jsonPath']);
  return {
    name: textOf(column['name']),
    type: textOf(column['type']) as Column['type'],
    format: textOf(column['format']),
    description:
      textOf(column['description']) || `Custom resource definition column (in JSONPath format): ${path}`,
    priority: Number(column['priority'] ?? 0),
  };
}

/** Returns the first value that the path matches, or null if it does not have the type of the column. */
function cellOf(type: string, read: JsonPath, object: JsonMap, nowMillis: number): unknown {
  const [value] = read(object);
  if (value === undefined) return null;
  switch (type) {
    case 'string':
      return formatValue(value).slice(0, cellLengthMax);
    case 'integer':
      if (typeof value === 'bigint') return value;
      return typeof value === 'number' ? Math.trunc(value) : null;
    case 'number':
      return isJsonNumber(value) ? Number(value) : null;
    case 'boolean':
      return typeof value === 'boolean' ? value : null;
    default: {
      if (typeof value !== 'string') return null;
      if (value === '') return '<unknown>';
      const time = parseTime(value);
      return time === undefined ? '<invalid>' : humanDuration(nowMillis - time);
    }
  }
}

/** Formats a value as Go prints it. Lists and objects become JSON. */
function formatValue(value: unknown): string {
  if (value === null) return '<no value>';
  if (typeof value === 'string') return value;
  return escapeJsonLikeGo(sortedJson(value));
}
