import { execFileSync } from 'node:child_process';
import {
  closeSync,
  constants,
  openSync,
  symlinkSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';

import { ConsoleLogger } from '../../src/platform/os/console-logger.ts';
import { openRecording } from '../../src/host/files/recording-file.ts';
import { RotatingFile } from '../../src/host/files/rotating-file.ts';

let directory: string;
beforeEach(() => void (directory = mkdtempSync(join(tmpdir(), 'drydock-rotating-'))));
afterEach(() => rmSync(directory, { recursive: true, force: true }));

let logged: string;
beforeEach(() => void (logged = ''));
const logger = new ConsoleLogger({ format: 'text', level: 'info', write: (line) => (logged += line) });
const defaults = { bytesMax: 10, backupsMax: Infinity, daysMax: Infinity, compresses: false };
const open = (bounds: Partial<typeof defaults> = {}): RotatingFile =>
  new RotatingFile(join(directory, 'audit.log'), { ...defaults, ...bounds }, logger);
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
  await vi.waitFor(() => expect(files()).toEqual([...others, 'audit.log'].toSorted()));
  for (const text of ['first', 'second', 'third', 'fourth']) await log.write(`${text}....\n`);
  const own = (): readonly string[] => texts().filter((text) => text.endsWith('\n'));
  await vi.waitFor(() => expect(own()).toEqual(['second....\n', 'third....\n', 'fourth....\n']));
  expect(files()).toEqual(expect.arrayContaining(others));
});

it('compresses backups, including those left by an earlier process', async () => {
  const left = 'audit-2026-01-01T00-00-00.000.log';
  writeFileSync(join(directory, left), 'left over\n');
  const log = open({ compresses: true, backupsMax: 2 });
  for (const text of ['first', 'second', 'third']) await log.write(`${text}....\n`);
  const old = (): readonly string[] => files().filter((name) => name !== 'audit.log');
  await vi.waitFor(() => expect(old().map((name) => name.slice(-7))).toEqual(['.log.gz', '.log.gz']), 20_000);
  const unpacked = old().map((name) => gunzipSync(readFileSync(join(directory, name))).toString());
  expect(unpacked).toEqual(['first....\n', 'second....\n']);
  expect(readFileSync(join(directory, 'audit.log'), 'utf8')).toBe('third....\n');
});

it.each([
  ['full', '/dev/full', 'ENOSPC'],
  ['missing', 'unmounted/audit.log', 'ENOENT'],
])('drops lines while its volume is %s, reports that once, and resumes', async (_, target, code) => {
  symlinkSync(target, join(directory, 'audit.log'));
  const log = open();
  expect([await log.write('a\n'), await log.write('b\n')]).toEqual([false, false]);
  rmSync(join(directory, 'audit.log'));
  expect(await log.write('c\n')).toBe(true);
  expect(texts()).toEqual(['c\n']);
  expect(logged.match(/failed to write a log file.*/g)).toEqual([expect.stringContaining(code)]);
  expect(logged).toMatch(/resumed writing a log file .* droppedLines=2/);
});

it('bounds the lines that wait for a pipe that is not being read', async () => {
  const path = join(directory, 'audit.log');
  execFileSync('mkfifo', [path]);
  const reader = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  const log = open();
  expect(await log.write('more than the size limit\n')).toBe(true);
  const waiting = log.write('x'.repeat(32 * 2 ** 20));
  expect(await log.write('a\n')).toBe(false);
  closeSync(reader);
  expect(await waiting).toBe(false);
  expect(files()).toEqual(['audit.log']);
});

it('stops a scheduler recording that cannot be written', async () => {
  openRecording('/dev/full', 1, logger)({ type: 'begun' });
  await vi.waitFor(
    () => expect(logged).toMatch(/failed to write the recording, stopping it .*ENOSPC/),
    20_000,
  );
});
