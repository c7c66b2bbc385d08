import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';

import { RotatingFile } from '../../src/host/files/rotating-file.ts';

let directory: string;
beforeEach(() => void (directory = mkdtempSync(join(tmpdir(), 'drydock-rotating-'))));
afterEach(() => rmSync(directory, { recursive: true, force: true }));

const fail = (error: Error): never => {
  throw error;
};
const defaults = { bytesMax: 10, backupsMax: Infinity, daysMax: Infinity, compresses: false };
const open = (bounds: Partial<typeof defaults> = {}): RotatingFile =>
  new RotatingFile(join(directory, 'audit.log'), { ...defaults, ...bounds }, fail);
/** File names, oldest first. The active file sorts last. */
const files = (): readonly string[] => readdirSync(directory).toSorted();
const texts = (): readonly string[] => files().map((name) => readFileSync(join(directory, name), 'utf8'));

it('rotates before a file exceeds its size limit, without losing writes', async () => {
  const log = open();
  for (const text of ['1234\n', '5678\n', 'a line of its own\n', 'b\n', 'c\n']) log.write(text);
  await vi.waitFor(() => expect(texts()).toEqual(['1234\n5678\n', 'a line of its own\n', 'b\nc\n']));
  expect(files()[0]).toMatch(/^audit-\d{4}-\d\d-\d\dT\d\d-\d\d-\d\d\.\d{3}\.log$/);
  // A new process continues with the existing file and counts its size.
  open().write('1234567\n');
  await vi.waitFor(() => expect(texts().slice(2)).toEqual(['b\nc\n', '1234567\n']));
});

it('deletes backups beyond the count and age limits', async () => {
  const others = ['audit-2020-01-01.log', 'audit.log.1', 'other-2020-01-01T00-00-00.000.log'];
  for (const name of [...others, 'audit-2020-01-01T00-00-00.000.log']) {
    writeFileSync(join(directory, name), name);
  }
  const log = open({ backupsMax: 2, daysMax: 30 });
  expect(files()).toEqual([...others, 'audit.log'].toSorted());
  for (const text of ['first', 'second', 'third', 'fourth']) log.write(`${text}....\n`);
  const own = (): readonly string[] => texts().filter((text) => text.endsWith('\n'));
  await vi.waitFor(() => expect(own()).toEqual(['second....\n', 'third....\n', 'fourth....\n']));
  expect(files()).toEqual(expect.arrayContaining(others));
});

it('compresses backups, including those left by an earlier process', async () => {
  const left = 'audit-2026-01-01T00-00-00.000.log';
  writeFileSync(join(directory, left), 'left over\n');
  const log = open({ compresses: true, backupsMax: 2 });
  for (const text of ['first', 'second', 'third']) log.write(`${text}....\n`);
  const old = (): readonly string[] => files().filter((name) => name !== 'audit.log');
  await vi.waitFor(() => expect(old().map((name) => name.slice(-7))).toEqual(['.log.gz', '.log.gz']));
  const unpacked = old().map((name) => gunzipSync(readFileSync(join(directory, name))).toString());
  expect(unpacked).toEqual(['first....\n', 'second....\n']);
  expect(readFileSync(join(directory, 'audit.log'), 'utf8')).toBe('third....\n');
});
