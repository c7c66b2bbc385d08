import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';

import { soak, type SoakOptions } from '../../../../sim/live/soak/soak.ts';

const command = [
  process.execPath,
  resolve(import.meta.dirname, '../../../../dist/program/cli/drydock.js'),
  'etcd',
];

/** A short version of `npm run soak`. Finding rare bugs takes hundreds of cycles. */
describe('members that are killed while clients write', () => {
  let directory: string;

  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'drydock-soak-test-'));
  });

  afterEach(() => rmSync(directory, { recursive: true, force: true }));

  const options = (more: Partial<SoakOptions>): SoakOptions => ({
    seed: 1,
    cycles: 3,
    members: 1,
    workers: 8,
    directory,
    command,
    basePort: 27_300,
    ...more,
  });

  it('keep all guarantees with one member', async () => {
    const figures = await soak(options({}));
    expect(figures.kills).toBeGreaterThanOrEqual(3);
    expect(figures.acknowledged).toBeGreaterThan(50);
    expect(figures.watchEvents).toBeGreaterThan(50);
  }, 120_000);

  it('keep all guarantees with three members', async () => {
    const figures = await soak(options({ cycles: 2, members: 3, basePort: 27_310 }));
    expect(figures.kills).toBeGreaterThanOrEqual(2);
    expect(figures.acknowledged).toBeGreaterThan(50);
  }, 120_000);

  // Either the member refuses to start because its backend is ahead of its log, or the checker finds the lost
  // writes.
  it('are caught violating a guarantee if the end of their log is lost', async () => {
    const loseTail = (data: string): void => {
      const walDirectory = join(data, 'wal');
      const newest = readdirSync(walDirectory)
        .filter((name) => name.endsWith('.wal'))
        .toSorted()
        .at(-1);
      const file = join(walDirectory, newest!);
      const bytes = readFileSync(file);
      // Find the end of the written data, before the preallocated zeros.
      let end = bytes.length;
      while (end > 0 && bytes[end - 1] === 0) end--;
      writeFileSync(file, bytes.fill(0, Math.max(Math.floor(end * 0.6), 500)));
    };
    await expect(soak(options({ cycles: 5, basePort: 27_320, whileDown: loseTail }))).rejects.toThrow(
      /exited unexpectedly|went back from|acknowledged at revision|is lost|reports revision/,
    );
  }, 120_000);
});
