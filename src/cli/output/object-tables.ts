import { builtinResources } from '../../api/meta/resources.ts';
import { must } from '../../base/assert.ts';
import { toTable } from '../../api/meta/table.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import type { Node } from '../../api/types/node.ts';
import type { Pod } from '../../api/types/pod.ts';
import { textTable } from './tables.ts';

/**
 * Formats the selected columns of objects as `kubectl get` would, using the API server's Table conversion.
 */
function objectTable(
  resource: string,
  objects: readonly ApiObject[],
  columns: readonly string[],
  now: number,
): string {
  const definition = must(builtinResources.find((candidate) => candidate.resource === resource));
  const names = definition.columns.map((column) => column.name);
  const indexes = columns.map((column) => names.indexOf(column));
  const { rows } = toTable(definition, objects, { includeObject: 'None', now });
  return textTable(
    columns.map((column) => column.toUpperCase()),
    rows.map((row) => indexes.map((index) => row.cells[index])),
  );
}

export function nodesTable(nodes: readonly Node[], now: number): string {
  return objectTable('nodes', nodes, ['Name', 'Status', 'Age', 'Version', 'Internal-IP'], now);
}

export function podsTable(pods: readonly Pod[], now: number): string {
  return objectTable('pods', pods, ['Name', 'Ready', 'Status', 'Restarts', 'Age', 'IP', 'Node'], now);
}
