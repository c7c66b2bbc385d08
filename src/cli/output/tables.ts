import Table from 'cli-table3';

import { builtinResources } from '../../api/meta/resources.ts';
import { must } from '../../base/assert.ts';
import { toTable } from '../../api/meta/table.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import type { Node } from '../../api/types/node.ts';
import type { Pod } from '../../api/types/pod.ts';

/** Formats a table with aligned columns and no borders, like kubectl. */
export function textTable(head: readonly string[], rows: readonly (readonly unknown[])[]): string {
  const noBorders = {
    top: '',
    'top-mid': '',
    'top-left': '',
    'top-right': '',
    bottom: '',
    'bottom-mid': '',
    'bottom-left': '',
    'bottom-right': '',
    left: '',
    'left-mid': '',
    mid: '',
    'mid-mid': '',
    right: '',
    'right-mid': '',
    middle: '  ',
  };
  const table = new Table({
    head: [...head],
    chars: noBorders,
    style: { head: [], border: [], 'padding-left': 0, 'padding-right': 0 },
  });
  table.push(...rows.map((row) => row.map((cell) => String(cell))));
  return table.toString().replace(/ +$/gm, '');
}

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
