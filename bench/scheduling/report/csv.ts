export type Cell = string | number | boolean | null;
export type Row = Readonly<Record<string, Cell>>;

/** Formats rows as CSV with a header. The columns are the keys of all rows. */
export function csvOf(rows: readonly Row[]): string {
  const columns = new Set<string>();
  for (const row of rows) for (const column of Object.keys(row)) columns.add(column);
  const names = [...columns];
  return csvLine(names) + rows.map((row) => csvLine(names.map((name) => row[name] ?? null))).join('');
}

export function csvLine(cells: readonly Cell[]): string {
  return `${cells.map(csvCell).join(',')}\n`;
}

/** Text that a spreadsheet would evaluate as a formula gets a leading apostrophe. */
function csvCell(cell: Cell): string {
  if (typeof cell !== 'string') return String(cell ?? '');
  const isFormula = /^(\s*[=+\-@]|[\t\r\n])/.test(cell) && !/^-\d+(\.\d+)?$/.test(cell);
  const text = isFormula ? `'${cell}` : cell;
  return /[",;\t\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}
