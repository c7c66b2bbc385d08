/** The output of `etcdutl snapshot status`, byte for byte, because backup scripts parse it. */

import type { SnapshotStatus } from '../../host/backup/snapshot-status.ts';

export const statusFormats = {
  simple: (status: SnapshotStatus) => [cellsOf(status).join(', ')],
  json: (status: SnapshotStatus) => [JSON.stringify(status)],
  table: (status: SnapshotStatus) => tableLines(cellsOf(status)),
  fields: ({ hash, revision, totalKey, totalSize, version }: SnapshotStatus) => [
    `"Hash" : ${hash}`,
    `"Revision" : ${revision}`,
    `"Keys" : ${totalKey}`,
    `"Size" : ${totalSize}`,
    `"Version" : ${version}`,
  ],
} as const;

function cellsOf({ hash, revision, totalKey, totalSize, version }: SnapshotStatus): readonly string[] {
  return [hash.toString(16), String(revision), String(totalKey), sizeText(totalSize), version];
}

function tableLines(cells: readonly string[]): readonly string[] {
  const head = ['HASH', 'REVISION', 'TOTAL KEYS', 'TOTAL SIZE', 'VERSION'];
  const widths = head.map((title, i) => Math.max(title.length, cells[i]!.length));
  const rule = `+${widths.map((width) => '-'.repeat(width + 2)).join('+')}+`;
  const titles = head.map((title, i) => title.padStart((widths[i]! + title.length) >> 1).padEnd(widths[i]!));
  const values = cells.map((cell, i) => cell.padStart(widths[i]!));
  return [rule, `| ${titles.join(' | ')} |`, rule, `| ${values.join(' | ')} |`, rule];
}

/** Rounds as Go's humanize.Bytes does: first to tenths, and from 10 on to an integer, with ties to even. */
function sizeText(bytes: number): string {
  const exponent = Math.floor(Math.log10(bytes) / 3);
  const tenths = Math.floor((bytes / 1000 ** exponent) * 10 + 0.5);
  const rounded = tenths % 20 === 5 ? Math.floor(tenths / 10) : Math.round(tenths / 10);
  return `${tenths < 100 ? (tenths / 10).toFixed(1) : rounded} ${['B', 'kB', 'MB', 'GB', 'TB'][exponent]}`;
}
