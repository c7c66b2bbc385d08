/**
 * The rotated files of a log. They have a UTC timestamp, as in `audit-2026-01-31T10-20-30.456.log`. The names match
 * those of kube-apiserver, so that existing tools find them.
 */

import { createReadStream, createWriteStream } from 'node:fs';
import { readdir, rm } from 'node:fs/promises';
import { dirname, join, parse } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';

import { syncEntries } from '../../platform/os/disk/os-disk.ts';

export interface Retention {
  /** Maximum number of backups, and their maximum age in days. */
  readonly backupsMax: number;
  readonly daysMax: number;
  /** Whether backups are compressed with gzip. */
  readonly compresses: boolean;
}

/** A rotated file. During compression, the plain and the compressed file briefly both exist. */
interface Backup {
  readonly path: string;
  /** The timestamp in the file name. These strings sort chronologically. */
  readonly time: string;
}

const dayMillis = 86_400_000;
const gzipSuffix = '.gz';

export function backupPathOf(log: string, millis: number): string {
  const { dir, name, ext } = parse(log);
  return join(dir, `${name}-${timeText(millis)}${ext}`);
}

/** Returns the backups of `log` among the `names` in its directory, newest first. */
export function selectBackups(log: string, names: readonly string[]): readonly Backup[] {
  const { dir, name: stem, ext } = parse(log);
  return names
    .toSorted()
    .toReversed()
    .flatMap((name) => {
      const plain = name.endsWith(gzipSuffix) ? name.slice(0, -gzipSuffix.length) : name;
      if (!plain.startsWith(`${stem}-`) || !plain.endsWith(ext)) return [];
      const time = plain.slice(stem.length + 1, plain.length - ext.length);
      return /^\d{4}-\d\d-\d\dT\d\d-\d\d-\d\d\.\d{3}$/.test(time) ? [{ path: join(dir, name), time }] : [];
    });
}

/** Deletes the backups beyond the limits and compresses the others, including those left by an earlier process. */
export async function applyRetention(
  log: string,
  { backupsMax, daysMax, compresses }: Retention,
): Promise<void> {
  const oldest = timeText(Math.max(0, Date.now() - daysMax * dayMillis));
  const backups = selectBackups(log, await readdir(dirname(log)));
  const times = [...new Set(backups.map(({ time }) => time))];
  const retained = new Set(times.filter((time, index) => index < backupsMax && time >= oldest));
  for (const { path, time } of backups) if (!retained.has(time)) await rm(path, { force: true });
  if (!compresses) return;
  for (const { path, time } of backups)
    if (retained.has(time) && !path.endsWith(gzipSuffix)) await compress(path);
}

async function compress(path: string): Promise<void> {
  const target = path + gzipSuffix;
  try {
    await pipeline(
      createReadStream(path),
      createGzip(),
      createWriteStream(target, { mode: 0o600, flush: true }),
    );
    await syncEntries(dirname(path));
  } catch (error) {
    await rm(target, { force: true });
    throw error;
  }
  await rm(path, { force: true });
}

/** Formats a time in UTC for use in a file name. */
function timeText(millis: number): string {
  return new Date(millis).toISOString().slice(0, -1).replaceAll(':', '-');
}
