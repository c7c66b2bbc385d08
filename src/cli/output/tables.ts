import Table from 'cli-table3';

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
